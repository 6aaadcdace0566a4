#ifndef KITH_CONTROL_REGISTRATION_H
#define KITH_CONTROL_REGISTRATION_H
/*
 * Endpoints that Kith did not start: a client has registered them with their host's daemon. Each has one own row (table
 * registration), which is durable before the response. Lookups and `kith service endpoints` list them with the
 * service's instances, if there are any: the service need not be managed by Kith.
 *
 * The daemon that accepted a registration is responsible for it. While that daemon is neither alive nor restarting,
 * only its registrations that still respond are shown (orphaned_registrations.h); all of them return with it. With a
 * TTL, the registrant must repeat the registration in time, or the daemon deletes the row, as `deregister_endpoint`
 * does. An unchanged registration writes nothing, so it costs the cluster nothing. Every TTL starts again when the
 * daemon starts.
 *
 * A registrant can report its endpoint's health (`report_endpoint`, which also renews). A critical endpoint is omitted
 * from lookups, and listed for clients that request all endpoints. A registration with `keep_on_expiry` becomes
 * critical instead of expiring when it is not renewed. If it has `deregister_after_ms`, it is removed after being
 * critical for that long. A registration with several checks has a list of them, and the health of the worst
 * (checklist.h); check_ttl.h keeps their timers.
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
#define REGISTRATION_TTL_MIN_MS 500u /* A smaller value was probably meant as seconds. */

struct context;
struct endpoint_set;
struct row;
struct catalog;

struct registration_timer; /* The expiry timer of a local registration. */

/* Holds only the sort keys, because there may be hundreds of thousands. registration_read() decodes the rest on
 * demand. */
struct registration {
    struct content *content;          /* A reference to the row, whose key is node and id. */
    struct registration_timer *timer; /* NULL if no timer is running. */
    uint16_t service_offset;          /* Offset of the service's name in the row's value. */
    uint8_t service_len;
    uint8_t ports_n;
    uint32_t service_hash : 31;  /* Hash of the service's name. */
    uint32_t has_check_list : 1; /* The row has a list of checks. */
};

TREE_HEAD(due_tree, registration_timer);

struct registrations { /* A zeroed struct is valid and empty. */
    struct sorted_list by_node;
    struct sorted_list by_service; /* Grouped by service, then sorted by node and id. */
    struct due_tree timers;        /* Timers of local registrations. */
    uint32_t local_n;              /* Number of this host's registrations. */
    uint32_t host_checks_n;        /* Number of registrations that hold a member's host checks. */
};

const struct ulid *registration_node(const struct registration *r); /* The responsible host. */
const struct ulid *registration_id(const struct registration *r);   /* A hash of its name. */
/* Decodes the row, with its lists in mem. Strings stay valid while the registration exists, and for the rest of the
 * step. */
const struct registration_row *registration_read(const struct registration *r, struct arena *mem);

void registrations_deinit(struct registrations *r);

/* Handles a row of table registration that changed or was loaded at startup. */
void registrations_on_row(struct endpoint_set *ep, struct context *c, const struct turn *t,
                          const struct row *row);
/* Schedules a member's registrations for publication, for example after it joined or was lost. */
void registrations_republish_node(struct endpoint_set *ep, struct context *c,
                                  const struct ulid *node);
/* Schedules all registrations for publication. */
void registrations_republish_all(struct endpoint_set *ep);
/* Deletes this host's expired registrations, or marks them critical. Returns the next deadline. */
kith_time registrations_reconcile(struct endpoint_set *ep, struct context *c, struct turn *t);

/* Iterate over a node's registrations in order of id. Return NULL at the end. */
const struct registration *registrations_first_on_node(const struct endpoint_set *ep,
                                                       const struct ulid *node);
const struct registration *registrations_next_on_node(const struct endpoint_set *ep,
                                                      const struct registration *r);

/* Iterates over the visible registrations of a service, in order of node and id. No registration may be added or
 * removed meanwhile. */
struct registrations_walk {
    bool just_lost; /* Include those whose host was lost a moment ago. */
    const struct endpoint_set *ep;
    const struct context *c;
    struct bytes service;
    struct sorted_list_pos next;
};

struct registrations_walk registrations_of_service(const struct endpoint_set *ep,
                                                   const struct context *c, struct bytes service);
const struct registration *registrations_next(struct registrations_walk *walk);
/* Whether the service has a visible registration. */
bool registrations_has_any(const struct endpoint_set *ep, const struct context *c,
                           struct bytes service);

/* Returns the row with a host's checks, decoded into mem, or NULL. */
const struct registration_row *registrations_host_checks(const struct endpoint_set *ep,
                                                         const struct ulid *node,
                                                         struct arena *mem);
/* Returns the worst result of the host's checks, which caps the health of its endpoints. */
enum endpoint_health registrations_host_health(const struct endpoint_set *ep,
                                               const struct ulid *node);
/* Returns the visible registration of an external (non-member) host with this id, decoded into mem, or NULL. */
const struct registration_row *registrations_external_host(const struct endpoint_set *ep,
                                                           const struct context *c,
                                                           const struct ulid *id,
                                                           struct arena *mem);
/* Returns a value of the row's meta; empty if the key is absent. */
struct bytes registration_meta(const struct registration_row *row, const char *name);
/* Whether the registration is for an external host, to which the responsible member's host checks do not apply. */
bool registration_is_external(const struct registration_row *row);

/* ---- for registrar.h: this host's registrations ---- */

/* Returns NULL if the id is unknown. */
struct registration *registrations_find(const struct endpoint_set *ep, const struct context *c,
                                        const struct ulid *id);
struct bytes registration_service(const struct registration *r);
/* Whether the registration is critical and stays until it is reaped (deleted after `deregister_after_ms`), if ever. Its
 * TTL does not apply then. */
bool registration_awaits_reaping(const struct registration_row *row);
/* Restarts the registration's timer. */
void registrations_renew(struct endpoint_set *ep, struct context *c, const struct turn *t,
                         struct registration *r);
/* Returns the row's key, which the caller frees. */
struct buf registrations_key(const struct context *c, const struct ulid *id);
/* Replaces a registration's row and updates the index, which may free `r`. Returns as state_put(). */
int registrations_rewrite(struct endpoint_set *ep, struct context *c, struct turn *t,
                          const struct registration *r, const struct registration_row *row);
/* Deletes a registration. Returns as state_delete(). */
int registrations_delete(struct endpoint_set *ep, struct context *c, struct turn *t,
                         const struct ulid *id);

#endif
