#ifndef KITH_CONTROL_SERVICE_LOAD_H
#define KITH_CONTROL_SERVICE_LOAD_H
/*
 * Computes the load of an autoscaled service from sampled metrics, in thousandths of a fully busy instance.
 *
 * When scaling by CPU, the load is the CPU that the instances use, divided by the reservation of one instance
 * (resources.cpu; default one CPU). Starting instances do not count.
 *
 * When scaling by requests or latency, the load follows the number of requests in flight: the request rate times the
 * request duration. Both come from the mesh for a service with `mesh:`, and otherwise from the applications' reports.
 * Where the mesh has its own, better estimate (core/mesh/concurrency.h), demand.h uses that instead.
 */
#include "core/control/scaling/vertical_scale.h"
#include "core/wire/gen/service.h"
#include "core/wire/wire_metric.h"

/* Computes a service's load from one host's metrics, in which the series of each instance or service must be
 * adjacent. *ret_slow is set if the latency objective is missed. Returns false if no metric concerns the service. */
bool service_load_measure(const struct service_spec *spec, const struct metric_value *metrics,
                          uint32_t n, uint64_t *ret_load, bool *ret_slow);

struct service_load_sum {        /* accumulates the reports of several hosts; empty when zeroed */
    uint64_t unbounded, bounded; /* load reported without a ceiling, and with one */
    uint64_t weighted_ceilings, weights;
};

/* Adds one host's load. `ceiling` is that host's upper bound for the service's total load (core/mesh/concurrency.h);
 * 0 means none. */
void service_load_add(struct service_load_sum *sum, uint64_t load, uint32_t ceiling);
/* The total load. The bounded part is limited to the mean of the ceilings, weighted by each host's load. */
uint64_t service_load_total(const struct service_load_sum *sum);

/* The largest resource needs of the service's instances on one host, as estimated from their usage. */
struct instance_size service_load_max_needs(const struct service_spec *spec,
                                            const struct metric_value *metrics, uint32_t n);

#endif
