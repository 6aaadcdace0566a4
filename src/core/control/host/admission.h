#ifndef KITH_CONTROL_ADMISSION_H
#define KITH_CONTROL_ADMISSION_H
/*
 * Checks whether an instance (struct local) fits into this host's free capacity. If it does not, the instance's
 * `reason` text names the resource that is short.
 */
#include "core/control/host/local_instance.h"

struct catalog;
struct context;

/* Whether the instance reserves resources on this host. False for `except`. */
bool admission_is_reserving(const struct local_instance *i, const struct local_instance *except);
/* A lowered request counts at once, as it does for the scheduler. Otherwise the host would refuse the very replacement
 * that frees the difference. */
struct resources admission_reservation_of(const struct catalog *c, const struct local_instance *i);
struct resources admission_sum_reserved(const struct local_instances *locals,
                                        const struct catalog *c,
                                        const struct local_instance *except);

/* Whether anti-affinity (place.not_with) allows the instance here. Priority does not override this. */
bool admission_affinity_ok(const struct local_instances *locals, const struct context *c,
                           struct local_instance *i);
/* Checks CPU, memory and disk, and assigns devices. Returns false if the instance does not fit. */
bool admission_admit(const struct local_instances *locals, const struct context *c,
                     struct local_instance *i);
/* Like admission_admit(), for an instance that was admitted before. One with data may overcommit the host, because it
 * cannot start elsewhere. So may one that only an expired lease or a restart of the daemon has left stopped. */
bool admission_readmit(const struct local_instances *locals, const struct context *c,
                       struct local_instance *i);
/* Assigns the requested devices; false if they are not available. Call before each start, since the specification
 * may have changed. */
bool admission_assign_devices(const struct local_instances *locals, const struct context *c,
                              struct local_instance *i);

#endif
