#ifndef KITH_CONTROL_REGISTRATION_H
#define KITH_CONTROL_REGISTRATION_H
/*
 * Endpoints that Kith did not start: a client has registered them with their host's daemon. Each has one own row (table
 * registration), which is durable before the response. Lookups and `kith endpoints` list them with the service's
 * instances, if there are any: the service need not be managed by Kith.
 *
 * The daemon that accepted a registration is responsible for it. While that daemon is neither alive nor restarting,
 * only its registrations that still respond are shown (orphaned_registrations.h); all of them return with it. With a
 * TTL, the registrant must repeat the registration in time, or the daemon deletes the row, as `deregister_endpoint`
 * does. An unchanged registration writes nothing, so it costs the cluster nothing. Every TTL starts again when the
 * daemon starts.
 *
 * A registrant can report its endpoint's health (`report_endpoint`, which also renews). A critical endpoint is omitted
 * from lookups, and listed for clients that request all endpoints. A registration with `keep` becomes critical instead
 * of expiring when it is not renewed. If it has `reap_ms`, it is removed after being critical for that long. A
 * registration with several checks has a list of them, and the health of the worst (checklist.h); check_ttl.h keeps
 * their timers.
 *
 * The checks of the host are a registration too, with no service and id zero. No endpoint on that host is healthier
 * than the worst of them. A registration with no service and another id represents a host that is not a member, so that
 * the host is known although it has no endpoint.
 *
 * Registering different values under the same name changes the registration. A host accepts at most REGISTRATIONS_MAX;
 * this does not limit the total in the cluster.
 */
#include "core/state/turn.h"
#include "core/wire/gen/service.h"
#include "lib/base/arena.h"
#include "lib/base/sorted_list.h"
#include "lib/base/tree.h"

#define REGISTRATIONS_MAX       262144u
#define REGISTRATION_TTL_MIN_MS 500u /* less is more likely seconds that were meant */

struct context;
struct endpoint_set;
struct row;
struct catalog;

struct registration_due; /* of an own one that will lapse or end */

/* Of each what lists are ordered by; there may be hundreds of thousands. The rest is read when it is asked for:
 * registration_says(). */
struct registration {
    struct content *content;      /* of its row, a reference; its key is node and id */
    struct registration_due *due; /* NULL: never */
    uint16_t service_at;          /* the service's name, in the row's value */
    uint8_t service_len;
    uint8_t ports_n;
    uint32_t service_hash : 31; /* of its name */
    uint32_t listed : 1;        /* its row has a list of checks */
};

TREE_HEAD(due_tree, registration_due);

struct registrations {           /* a zeroed one is valid and empty */
    struct sorted_list all;      /* those of a node together */
    struct sorted_list services; /* those of a service together, by node and id */
    struct due_tree due;         /* own ones that are due at some time */
    uint32_t here;               /* how many of them this peer answers for */
    uint32_t hosts;              /* how many of them have the checks of a member */
};

const struct ulid *registration_node(const struct registration *r); /* which answers for it */
const struct ulid *registration_id(const struct registration *r);   /* a digest of its name */
/* All that was said of it; lists in mem, the rest is readable as long as the registration, and for the rest of the
 * step. */
const struct registration_row *registration_says(const struct registration *r, struct arena *mem);

void registrations_deinit(struct registrations *r);

/* A row of table registration changed, or is there at start. */
void registrations_row(struct endpoint_set *ep, struct context *c, const struct turn *t,
                       const struct row *row);
/* A member came or went: its registrations are shown, or not any more. */
void registrations_member(struct endpoint_set *ep, struct context *c, const struct ulid *node);
/* Those of every service, for whoever tells all again. */
void registrations_touch_all(struct endpoint_set *ep);
/* Ends those of this peer whose TTL has passed, or calls them critical. Returns when the next is due. */
kith_time registrations_settle(struct endpoint_set *ep, struct context *c, struct turn *t);

/* Those of a node, in order of id; NULL at the end. */
const struct registration *registrations_first(const struct endpoint_set *ep,
                                               const struct ulid *node);
const struct registration *registrations_after(const struct endpoint_set *ep,
                                               const struct registration *r);

/* The registrations of a service that are shown, in order of node and id; NULL at the end. None may come or go
 * meanwhile. */
struct registrations_walk {
    bool unsure; /* also those whose peer was lost a moment ago */
    const struct endpoint_set *ep;
    const struct context *c;
    struct bytes service;
    struct sorted_list_place next;
};

struct registrations_walk registrations_of(const struct endpoint_set *ep, const struct context *c,
                                           struct bytes service);
const struct registration *registrations_next(struct registrations_walk *walk);
/* There is one. */
bool registrations_any(const struct endpoint_set *ep, const struct context *c,
                       struct bytes service);

/* The checks of a host; NULL: it has none. Lists in mem. */
const struct registration_row *registrations_host(const struct endpoint_set *ep,
                                                  const struct ulid *node, struct arena *mem);
/* What answers on the host is at most as well as this. */
enum endpoint_health registrations_host_health(const struct endpoint_set *ep,
                                               const struct ulid *node);
/* A host that is no member, by the id of its registration, of any peer that lives; NULL: there is none. Lists in
 * mem. */
const struct registration_row *registrations_elsewhere(const struct endpoint_set *ep,
                                                       const struct context *c,
                                                       const struct ulid *id, struct arena *mem);
/* Of its meta; empty: it has none of that name. */
struct bytes registration_meta(const struct registration_row *row, const char *name);
/* It stands for a host that is no member, whose checks are not those of the peer that answers for it. */
bool registration_is_foreign(const struct registration_row *row);

/* -- for registrar.h: this peer's own -- */

/* NULL: none of that id. */
struct registration *registrations_find(const struct endpoint_set *ep, const struct context *c,
                                        const struct ulid *id);
struct bytes registration_service(const struct registration *r);
/* It is critical and stays until it is reaped, if ever; a TTL has nothing to say then. */
bool registration_is_lapsed(const struct registration_row *row);
/* Its time begins again. */
void registrations_renew(struct endpoint_set *ep, struct context *c, const struct turn *t,
                         struct registration *r);
/* The row's key; for the caller to free. */
struct buf registrations_key(const struct context *c, const struct ulid *id);
/* Says something else of one that is held, and holds it so. As state_put(). */
int registrations_rewrite(struct endpoint_set *ep, struct context *c, struct turn *t,
                          const struct registration *r, const struct registration_row *row);
/* As state_delete(). */
int registrations_end(struct endpoint_set *ep, struct context *c, struct turn *t,
                      const struct ulid *id);

#endif
