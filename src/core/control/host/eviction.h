#ifndef KITH_CONTROL_EVICTION_H
#define KITH_CONTROL_EVICTION_H
/*
 * Evicts a container whose writable layer fills the disk (disk_pressure.h): it is killed, and its layer is deleted.
 *
 * Unlike the kubelet, the host keeps the instance, which would fill the next disk too. It restarts here after a delay
 * that grows with each eviction. That is no failure, so neither the restart policy nor auto-remediation moves it. A
 * manual restart or a new version ends the delay. The run of a job fails instead.
 */
#include "core/control/common/context.h"
#include "core/control/host/local_instance.h"

#define EVICTION_FIRST_DELAY  (10 * KITH_SEC)
#define EVICTION_DELAY_FACTOR 4
#define EVICTION_MAX_DELAY    (1 * KITH_HOUR)
#define EVICTION_REPORT_TIME  (10 * KITH_MIN) /* and as long as the instance waits */

/* Whether the instance writes to a volume, a data directory or a host path. */
bool eviction_has_data(const struct context *c, const struct local_instance *i);
/* Whether eviction is on, and the instance is a container without data, and no migration. */
bool eviction_is_allowed(const struct context *c, const struct local_instance *i);
/* For PHASE_UP and PHASE_IDLE. `bytes` is the size of its layer. */
void eviction_begin(struct context *c, struct turn *t, struct local_instance *i, uint64_t bytes);
/* Call after the exit was handled. */
void eviction_on_exited(struct context *c, struct turn *t, struct local_instance *i,
                        const struct event_exited *e);
/* Describes the evictions that are to be reported. */
void eviction_print_recent(struct buf *out, const struct local_instances *locals,
                           const struct context *c, kith_time now_us);

#endif
