#ifndef KITH_HTTP_ROUTE_H
#define KITH_HTTP_ROUTE_H
/*
 * Selects the handler of a request: the first match in a table of methods and path patterns. Pure.
 *
 * A pattern is a path in which ":" matches any non-empty segment: "/v1/health/service/:". The matched segments are
 * passed to the handler in order. A final "*" matches the rest of the path, including slashes, and may be empty.
 */
#include "api/http/target.h"
#include "core/auth/authority.h"
#include "lib/base/buf.h"

enum http_method {                 /* bits of a set */
                   METHOD_GET = 1, /* HEAD too: its answer just has no body */
                   METHOD_PUT = 2,
                   METHOD_POST = 4,
                   METHOD_DELETE = 8,
};

struct exchange;
typedef void route_handler(struct exchange *x);

/* Whatever the method: older clients of Consul send some changes by GET. Secrets are what reading alone does not show
 * everybody on the host: what programs print (AUTHORITY_LOGS), and the environment that they are given. What is open
 * says nothing of the cluster, and is for everybody, also while the peer starts: pages, and the way to sign in. */
enum route_effect { ROUTE_READS, ROUTE_SECRETS, ROUTE_CHANGES, ROUTE_OPEN };

/* What a client with roles needs before the handler is called. A zeroed one admits only administrators. */
struct route_permission {
    enum {
        ROUTE_SCOPE_ADMIN,
        ROUTE_SCOPE_NONE, /* the handler passes the client's identity to the peer, or filters what it lists */
        ROUTE_SCOPE_ALL,   /* `right` on all objects of the kind */
        ROUTE_SCOPE_HOST,  /* on the object that has this host's name */
        ROUTE_SCOPE_NAMED, /* on the object that the first argument of the path names */
    } scope;
    enum access_right right;
    enum object_kind object;
};

/* The last initializer of a route in a table that is not generated. */
#define ROUTE_ADMIN     .permission = {.scope = ROUTE_SCOPE_ADMIN}
#define ROUTE_UNCHECKED .permission = {.scope = ROUTE_SCOPE_NONE}
#define ROUTE_ON_HOST(right, object)                                                               \
    .permission = {ROUTE_SCOPE_HOST, ACCESS_RIGHT_##right, OBJECT_KIND_##object}

struct route {
    unsigned methods; /* a set */
    enum route_effect effect;
    const char *path;
    route_handler *handle;
    struct route_permission permission;
    const void *data; /* for a handler that serves several routes */
};

#define ROUTE_ARGS_MAX 4

struct route_table {
    const struct route *routes;
    size_t n;
};

struct route_match {
    const struct route *route;
    struct bytes args[ROUTE_ARGS_MAX];
    unsigned args_n;
    unsigned methods; /* that the path would take, when the method was wrong */
};

enum { ROUTE_UNKNOWN = 1, ROUTE_METHOD = 2 };

/* The method by its name; 0: none that is known. */
unsigned route_method(const char *name);
/* "GET, PUT": a set as it stands in the header Allow. */
void route_allow(struct buf *out, unsigned methods);

/* In these tables (NULL is behind the last), one after the other. 0, ROUTE_UNKNOWN: no such path, or ROUTE_METHOD: not
 * with this method. */
int route_find(struct route_match *ret, const struct route_table *const *tables, unsigned method,
               const struct target *t);

/* The permission that the matched route needs. False: none. `host` is this host's name. */
bool route_needs(struct access_rule *ret, const struct route_match *match, struct bytes host);

#endif
