#ifndef KITH_CONTROL_FAILOVER_H
#define KITH_CONTROL_FAILOVER_H
/*
 * Other clusters that serve in place of a service of this one (`failover:` in its file). Each host decides for its own
 * lookups. There are two triggers.
 *
 * Down: no local endpoint is healthy, or the service is stopped. The endpoints of the first cluster in the list that
 * has any replace the local ones, until a local endpoint has been healthy for FAILOVER_FAILBACK_TIME.
 *
 * Busy (with `when: busy`): the hosts of the local endpoints have had less than FAILOVER_BUSY_PCT percent of their CPU
 * free for FAILOVER_BUSY_TIME. The endpoints of the first cluster with FAILOVER_REMOTE_FREE_PCT percent free are added,
 * each with half of that cluster's free percentage as its weight, until the local hosts have had FAILOVER_RECOVER_PCT
 * percent free for FAILOVER_RECOVER_TIME.
 *
 * Imported endpoints are never exported again (core/control/federation/exports.h), so they cannot form a cycle.
 */
#include "core/wire/effect.h"
#include "lib/base/arena.h"

#define FAILOVER_FAILBACK_TIME   (5 * KITH_SEC)
#define FAILOVER_BUSY_PCT        10u
#define FAILOVER_BUSY_TIME       (10 * KITH_SEC)
#define FAILOVER_RECOVER_PCT     25u
#define FAILOVER_RECOVER_TIME    (30 * KITH_SEC)
#define FAILOVER_REMOTE_FREE_PCT 20u
#define FAILOVER_INTERVAL        (1 * KITH_SEC) /* Between checks of the CPU load. */
#define FAILOVER_NEAR            "near" /* In the list, stands for all clusters, nearest first. */

struct context;
struct endpoint_set;
struct failover_service;
struct turn;

struct failover_cluster {     /* A remote cluster that can be a failover target. */
    struct bytes name;        /* The name of its bridge, the link to that cluster. */
    uint32_t rtt_us;          /* UINT32_MAX if unknown. */
    uint32_t free_pct_plus_1; /* Free CPU in percent, plus 1; 0 if unknown. */
};

struct failover {     /* A zeroed struct is valid and empty. */
    struct arena mem; /* Holds `items` and their names. */
    struct failover_service *items;
    uint32_t count;
    bool items_valid;                  /* `items` reflects the current specifications. */
    struct arena clusters_mem;         /* Holds `clusters`. */
    struct failover_cluster *clusters; /* the nearest first */
    uint32_t clusters_n;
    bool clusters_changed;
};

void failover_deinit(struct failover *f);

/* Sets the list of remote clusters, which may be in any order. */
void failover_set_clusters(struct failover *f, const struct failover_cluster *list, uint32_t n);
/* Updates which services are down or busy. Returns the time of the next call. */
kith_time failover_reconcile(struct endpoint_set *ep, struct context *c, const struct turn *t);

/* Returns the SERVICE@CLUSTER that replaces a service that is down, in mem; empty if there is none. */
struct bytes failover_replacement(const struct endpoint_set *ep, const struct context *c,
                                  const struct turn *t, struct bytes service, struct arena *mem);
/* Returns the SERVICE@CLUSTER that shares the load of a busy service, in mem; empty if there is none. */
struct bytes failover_overflow(const struct endpoint_set *ep, const struct context *c,
                               const struct turn *t, struct bytes service, struct arena *mem);
/* Returns what failover_replacement() would if the service were down. */
struct bytes failover_first_target(const struct endpoint_set *ep, const struct turn *t,
                                   const struct service_spec *spec, struct arena *mem);
/* Replaces the endpoints in *ret with the remote ones if the service is down, or adds those if it is busy. */
void failover_fill_lookup(const struct endpoint_set *ep, const struct context *c,
                          const struct turn *t, struct lookup_service *ret, struct arena *mem);

#endif
