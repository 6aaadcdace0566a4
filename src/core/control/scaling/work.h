#ifndef KITH_CONTROL_WORK_H
#define KITH_CONTROL_WORK_H
/*
 * Computes the load of a service with `scale:` from the metrics in the history, in thousandths of a fully busy
 * instance.
 *
 *   by cpu       the CPU that its instances use, divided by what one reserves (resources.cpu; default one CPU). An
 *                instance that is starting does not count
 *   by requests  the request rate times the duration of a request, which is the number in flight. From the mesh for a
 *   and latency  service with `mesh:`, otherwise as its applications report. For a service that is being scaled, the
 *                mesh has a better estimate (core/mesh/concurrency.h), which demand.h uses instead
 */
#include "core/control/scaling/resizing.h"
#include "core/wire/gen/service.h"
#include "core/wire/wire_metric.h"

/* Computes a service's load from one host's metrics, in which the series of each instance or service must be
 * adjacent. *ret_slow is set if the latency objective is missed. Returns false if no metric concerns the service. */
bool work_measure(const struct service_spec *spec, const struct metric_value *metrics, uint32_t n,
                  uint64_t *ret_busy, bool *ret_slow);

struct work_sum {                /* accumulates the reports of several hosts; empty when zeroed */
    uint64_t unbounded, bounded; /* load reported without a ceiling, and with one */
    uint64_t ceilings, weights;
};

/* Adds one host's load. `ceiling` is that host's upper bound for the service's total load (core/mesh/concurrency.h);
 * 0 means none. */
void work_add(struct work_sum *sum, uint64_t busy, uint32_t ceiling);
/* The total load. The bounded part is limited to the mean of the ceilings, weighted by each host's load. */
uint64_t work_total(const struct work_sum *sum);

/* The largest resource needs of the service's instances on one host, as estimated from their usage. */
struct instance_size work_max_needs(const struct service_spec *spec,
                                    const struct metric_value *metrics, uint32_t n);

#endif
