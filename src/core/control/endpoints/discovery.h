#ifndef KITH_CONTROL_DISCOVERY_H
#define KITH_CONTROL_DISCOVERY_H
/*
 * Publishes service discovery data to the applications on this host, comparable to EndpointSlices in Kubernetes.
 * Applications resolve a name (a lookup) by reading a local table. For each service that changed, this module sends the
 * healthy endpoints, nearest first, to that table's writer in an EFFECT_LOOKUP. The writer decides whether an entry
 * really differs from the published one.
 *
 * An endpoint is one port of a healthy instance on a live host, as `kith service endpoints` lists them. An instance
 * without ports is listed once, by its address. Unhealthy instances on live hosts are listed separately. The hosts are
 * published too.
 *
 * One effect has at most DISCOVERY_BATCH services and as many hosts, so that a large registry does not stall the
 * daemon; the rest is due immediately. The first change after a pause is published immediately. Further changes are
 * delayed by at most DISCOVERY_DELAY, and a service is published once in that time. When more than a batch changes
 * together, as when a host joins and rows arrive in any order, DISCOVERY_BURST_DELAY applies instead. Publishing does
 * not wait for the disk: a lookup reads this host's own memory.
 */
#include "core/control/catalog/lookup_changes.h"
#include "core/state/turn.h"
#include "lib/base/time.h"

#define DISCOVERY_BATCH       512u
#define DISCOVERY_DELAY       (20 * KITH_MS) /* Watchers should see a change within 50 ms. */
#define DISCOVERY_BURST_DELAY KITH_SEC       /* The delay after more than one batch of changes. */
#define DISCOVERY_RETRY       (1 * KITH_SEC) /* After a failed write, everything is published again. */
#define DISCOVERY_NAMESPACE   "default"      /* The only namespace for services. */

struct context;
struct endpoint_set;

struct discovery {                 /* A zeroed struct is valid, with publishing disabled. */
    struct lookup_changes changes; /* Not published yet. */
    bool barrier_pending;          /* A client waits for the pending changes to be published. */
    uint64_t barrier;       /* Incremented when all changes that clients wait for are published. */
    bool start_full_sync;   /* The next effect starts a full publication. */
    bool full_sync_done;    /* The full publication is complete. */
    bool ingress_listening; /* this host listens for requests from outside */
    bool mesh_used;         /* This host needs the service mesh: see host/mesh_use.h. */
    kith_time mesh_used_us; /* When the mesh was last in use. */
    bool allow_pending;     /* Some service's `allow:` is not enforced yet: see discovery_mesh.c. */
    bool in_burst;          /* The current changes needed more than one batch. */
    kith_time next_publish_us;
};

void discovery_deinit(struct discovery *d);

/* Read-your-writes: returns the effect_lookup number from which local readers see this request's changes, and has
 * them published at the end of this step, without the usual delay. Returns 0 if the client does not read lookups on
 * this host. */
uint64_t discovery_barrier(struct discovery *d, const struct incoming *in);

/* Schedules a full publication for at_us: at startup, or after a failed write. */
void discovery_schedule_full(struct endpoint_set *ep, struct context *c, const struct turn *t,
                             kith_time at_us);
/* Builds the lookup entry of a service of this cluster, with its lists in mem. Returns false if there is no such
 * service. */
bool discovery_find_service(const struct endpoint_set *ep, const struct context *c,
                            struct bytes name, struct lookup_service *ret, struct arena *mem);
/* Publishes one batch of changes, if due. */
void discovery_publish(struct endpoint_set *ep, struct context *c, struct turn *t);
kith_time discovery_deadline(const struct discovery *d); /* When discovery_publish() is next due. */

#endif
