#ifndef KITH_GATEWAY_DIRECTORY_H
#define KITH_GATEWAY_DIRECTORY_H
/*
 * What a gateway knows: the functions and queues of the whole cluster, and the instances of its own host
 * (proto/gateway.toml). A directory is a snapshot. Each new plan makes a new one, and work in progress keeps a
 * reference to the one that it began with. Snapshots share their versions, so a schema is parsed only once.
 */
#include "addons/bus/rpc/function_book.h"
#include "core/wire/gen/gateway.h"

struct declared_version;

struct declared_handler {
    struct declared_version *version;
    const struct handler_spec *spec;
    struct known_function *function; /* its name on the bus and its schemas; a queue has one too */
};

struct declared_version { /* of a service */
    unsigned refs;
    struct arena mem;
    struct gateway_version declared;
    struct declared_handler *handlers; /* one for each of declared.handlers */
    struct function_book book;         /* those of `handlers`, then the cluster-wide functions */
};

/* Decodes a gateway_version. Returns one reference, or NULL if it is malformed. */
struct declared_version *declared_version_new(struct bytes encoded);
struct declared_version *declared_version_ref(struct declared_version *v);
void declared_version_unref(struct declared_version *v);

struct directory_entry {
    const struct declared_handler *handler;
    const struct gateway_service *service;
};

struct directory {
    unsigned refs;
    struct arena mem;
    struct gateway_plan plan;
    struct declared_version **versions;
    size_t versions_n;
    struct directory_entry *entries; /* the handlers of plan.services, in their order */
    size_t entries_n;
    struct function_book functions; /* all that can be called; borrows from `versions` */
};

/* Decodes a gateway_plan. Its versions are taken from `previous`, which may be NULL, and from `added`; others are
 * omitted. Returns one reference, or NULL if the plan is malformed. */
struct directory *directory_new(struct bytes encoded, const struct directory *previous,
                                struct declared_version *const *added, size_t added_n);
struct directory *directory_ref(struct directory *d);
void directory_unref(struct directory *d); /* Accepts NULL. */

bool version_id_equal(const struct gateway_version_id *a, const struct gateway_version_id *b);
struct declared_version *directory_find_version(const struct directory *d,
                                                const struct gateway_version_id *id); /* or NULL */

/* Identifies a caller by its bearer token or, without one, by its IPv4 source address. NULL if it is unknown. */
const struct gateway_instance *directory_find_caller(const struct directory *d, uint32_t source,
                                                     struct bytes token);

#endif
