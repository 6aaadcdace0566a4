#ifndef KITH_SIM_LEASES_H
#define KITH_SIM_LEASES_H
/*
 * Services with each `partition` mode, on hosts whose clocks drift by up to 1 % (SITE_DRIFT_PPM). The invariants under
 * all faults:
 *
 *     quorum  No process of a slot starts anywhere while another of that slot lives, and each has a higher fencing
 *             number. None loses a lease that it could renew: its daemon ran, more than half of the voters could reach
 *             it and each other, and nothing had changed for LEASES_QUIET_TIME
 *     owner   No process of a slot starts while another of that slot lives on another host that is absent
 */
#include "sim/site.h"

#define LEASES_QUIET_TIME (25 * KITH_SEC)

struct sim_leases;

struct sim_leases *sim_leases_new(void);
void sim_leases_free(struct sim_leases *l);

/* Assigns the partition modes to the operator's services in rotation. */
void sim_leases_assign_modes(struct service_spec *specs, size_t n);

/* Call when a host starts a process. Does nothing if w->leases is NULL. */
void sim_leases_on_start(struct site_world *w, uint32_t host, const struct effect_start *e,
                         kith_time now_us);
/* Call when the daemon or kith-run stops a process because its lease expires. */
void sim_leases_on_expiry(struct site_world *w, uint32_t host, const struct ulid *instance,
                          kith_time now_us);
/* Returns whether a majority of the voters remains if this host is lost permanently. Otherwise decided data could be
 * lost. */
bool sim_leases_can_spare(const struct site_world *w, uint32_t host);
/* Call when a fault begins or ends. */
void sim_leases_on_fault(struct site_world *w, kith_time now_us);

#endif
