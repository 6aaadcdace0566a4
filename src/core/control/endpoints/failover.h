#ifndef KITH_CONTROL_FAILOVER_H
#define KITH_CONTROL_FAILOVER_H
/*
 * Other clusters that serve in place of a service of this one (`failover:` in its file). Each host decides for its own
 * lookups:
 *
 *   down   no local endpoint is healthy, or the service is stopped. The endpoints of the first cluster in the list that
 *          has any replace them, until a local one has been healthy for FAILOVER_BACK
 *   busy   with `when: busy`: the hosts of the local endpoints have had less than FAILOVER_FULL percent of their CPU
 *          free for FAILOVER_FULL_FOR. The endpoints of the first cluster with FAILOVER_GIVES percent free are added,
 *          each with half of that percentage as its weight, until the local hosts have had FAILOVER_CALM percent free
 *          for FAILOVER_CALM_FOR
 *
 * Imported endpoints are never exported again (core/control/federation/exports.h), so they cannot form a cycle.
 */
#include "core/wire/effect.h"
#include "lib/base/arena.h"

#define FAILOVER_BACK     (5 * KITH_SEC)
#define FAILOVER_FULL     10u
#define FAILOVER_FULL_FOR (10 * KITH_SEC)
#define FAILOVER_CALM     25u
#define FAILOVER_CALM_FOR (30 * KITH_SEC)
#define FAILOVER_GIVES    20u
#define FAILOVER_LOOK     (1 * KITH_SEC) /* at loads */
#define FAILOVER_NEAR     "near"         /* in the list: the others, the nearest first */

struct context;
struct endpoint_set;
struct failing;
struct turn;

struct failover_peer { /* another cluster */
    struct bytes name; /* of its bridge */
    uint32_t trip_us;  /* UINT32_MAX: not known */
    uint32_t free;     /* percent, and one more; 0: not known */
};

struct failover {     /* a zeroed one is valid and empty */
    struct arena mem; /* of items and their names */
    struct failing *items;
    uint32_t count;
    bool read;                   /* the services' files were */
    struct arena others;         /* of peers */
    struct failover_peer *peers; /* the nearest first */
    uint32_t peers_n;
    bool news; /* of them */
};

void failover_deinit(struct failover *f);

/* The clusters that there are, in any order. */
void failover_peers(struct failover *f, const struct failover_peer *list, uint32_t n);
/* Returns when to come again. */
kith_time failover_settle(struct endpoint_set *ep, struct context *c, const struct turn *t);

/* SERVICE@CLUSTER that answers in the place of a service now; empty: none does. In mem. */
struct bytes failover_instead(const struct endpoint_set *ep, const struct context *c,
                              const struct turn *t, struct bytes service, struct arena *mem);
/* The same of one that is busy: it answers beside the service's own. */
struct bytes failover_beside(const struct endpoint_set *ep, const struct context *c,
                             const struct turn *t, struct bytes service, struct arena *mem);
/* As failover_instead(), if the service were down. */
struct bytes failover_first(const struct endpoint_set *ep, const struct turn *t,
                            const struct service_spec *spec, struct arena *mem);
/* What is borrowed is added to the service's own endpoints, or takes their place. */
void failover_fill(const struct endpoint_set *ep, const struct context *c, const struct turn *t,
                   struct lookup_service *ret, struct arena *mem);

#endif
