#ifndef KITH_CONTROL_DEMAND_H
#define KITH_CONTROL_DEMAND_H
/*
 * Collects the autoscaler's input: the load (service_load.h, queue_load.h) of services with `scale:`. Each host reports
 * its measurements whenever its metrics are sampled, and immediately after a large increase. Reports go to the
 * service's coordinator, the host that makes its scaling decisions, and to the host that would succeed the coordinator
 * (placement/coordinator.h), which can then take over with complete data.
 *
 * A report expires after DEMAND_TTL.
 */
#include "core/control/alerts/alert_inputs.h"
#include "core/control/common/context.h"
#include "core/control/scaling/queue_load.h"
#include "core/control/scaling/vertical_scale.h"
#include "core/wire/gen/client.h"

#define DEMAND_TTL (25 * KITH_SEC)
#define DEMAND_MAX 4096u /* (service, host) entries; further reports are dropped */

/* One host's latest report about one service. */
struct demand_entry {
    struct ulid service, node;
    uint64_t load;         /* load, in thousandths of a fully busy instance */
    uint32_t load_ceiling; /* the host's upper bound for the service's total load; 0 if none */
    /* The service misses its latency objective. */
    bool misses_slo;
    bool outbound_only; /* a local entry, on a host that is neither coordinator nor successor */
    bool unmeasured;    /* the host has no measurements, and only relays the idle time */
    bool seen_load; /* local entry only: load was seen since this host began to receive reports */
    kith_time last_load_us; /* when the host last reported any load; 0 if never */
    /* start of the idle period according to that host; KITH_NEVER if unknown */
    kith_time idle_since_us;
    struct instance_size needs; /* the largest CPU and memory needs of any instance on that host */
    kith_time reported_us;
};

struct demand { /* zero-initialize for an empty set */
    struct demand_entry *items;
    uint32_t count, capacity;
    struct queue_loads queues;
};

void demand_deinit(struct demand *d);

/* Returns the service's autoscaling settings, or NULL if it is inactive or not autoscaled. */
const struct scale_spec *demand_scale_spec(const struct catalog *c, const struct service *s);

/* Sends this host's reports. Call after each metrics sample. `mesh` is the latest status of this host's mesh. */
void demand_measure(struct demand *d, struct context *c, const struct alert_inputs *facts,
                    const struct mesh_status *mesh, struct turn *t);
/* Call between samples. Reports only services whose load has risen sharply, or from zero. */
void demand_report_spikes(struct demand *d, struct context *c, const struct alert_inputs *facts,
                          const struct mesh_status *mesh, struct turn *t);
/* Handles another host's report (message report_demand). */
void demand_receive(struct demand *d, const struct turn *t, const struct incoming *in);

/* Returns when the service became idle, including what earlier coordinators observed; `now_us` if unknown. */
kith_time demand_idle_since(const struct demand *d, const struct ulid *service,
                            const struct ulid *self, kith_time now_us);

/* The largest resource needs of any instance of the service. */
struct instance_size demand_max_needs(const struct demand *d, const struct ulid *service);

/* Sums the unexpired reports. *ret_slow is set if any reports a missed latency objective. Returns false if there are
 * none. */
bool demand_total(const struct demand *d, const struct ulid *service, kith_time now_us,
                  uint64_t *ret_load, bool *ret_slow);

#endif
