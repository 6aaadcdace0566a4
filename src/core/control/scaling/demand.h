#ifndef KITH_CONTROL_DEMAND_H
#define KITH_CONTROL_DEMAND_H
/*
 * The load of services with `scale:`, computed by work.h. Each host reports what it sees whenever its metrics are
 * sampled, and immediately when the mesh sees a large increase. Reports go to the service's coordinator and to the host
 * that would succeed it (placement/place.h), so the successor has all of them when the coordinator is lost.
 *
 * A host's report expires after DEMAND_FRESH.
 */
#include "core/control/alerts/facts.h"
#include "core/control/common/context.h"
#include "core/control/scaling/resizing.h"
#include "core/wire/gen/client.h"

#define DEMAND_FRESH (25 * KITH_SEC)
#define DEMAND_MAX   4096u /* services and hosts that are known of; more are not taken */

struct demand_entry {
    struct ulid service, node;
    uint64_t busy;    /* thousandths of an instance */
    uint32_t ceiling; /* see work_add() */
    bool slow;
    bool elsewhere;    /* this host's own, and others are to know it */
    bool blind;        /* nothing of it shows there: it only tells what it was told */
    bool worked;       /* this host's own: there was work since it is told */
    kith_time work_us; /* when its node said last that there is work; 0: not yet */
    kith_time
        quiet_us; /* as its node knows, there has been no work since then; KITH_NEVER: it does not know */
    struct instance_size needs; /* the most that one instance there does */
    kith_time at_us;
};

struct demand { /* a zeroed one is valid and empty */
    struct demand_entry *items;
    uint32_t count, room;
};

void demand_deinit(struct demand *d);

/* Whether this service is scaled. NULL: it is not, or is not to run. */
const struct scale_spec *demand_scales(const struct catalog *c, const struct service *s);

/* The figures were measured. `mesh` is the latest report of this host's mesh. */
void demand_measure(struct demand *d, struct context *c, const struct facts *facts,
                    const struct mesh_status *mesh, struct turn *t);
/* In between, of the same figures as they are now: tells at once of what has much more to do. */
void demand_hurry(struct demand *d, struct context *c, const struct facts *facts,
                  const struct mesh_status *mesh, struct turn *t);
/* Another host says what it sees (message tell_demand). */
void demand_receive(struct demand *d, const struct turn *t, const struct incoming *in);

/* Since when there has been no work, as far as this host and whoever decided before know; `now_us`: there is some. */
kith_time demand_quiet(const struct demand *d, const struct ulid *service, const struct ulid *self,
                       kith_time now_us);

/* The most that one of its instances needs. */
struct instance_size demand_needs(const struct demand *d, const struct ulid *service);

/* All that is known of it. False: nothing is. */
bool demand_of(const struct demand *d, const struct ulid *service, kith_time now_us,
               uint64_t *ret_busy, bool *ret_slow);

#endif
