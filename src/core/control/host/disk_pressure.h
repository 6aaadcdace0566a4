#ifndef KITH_CONTROL_DISK_PRESSURE_H
#define KITH_CONTROL_DISK_PRESSURE_H
/*
 * Finds out what fills this host's disks. Writable layers, data directories and volumes are measured only while their
 * disk is low (daemon/metrics/disk_gauge.h), and again when its free space has changed considerably.
 *
 * On a critical disk, the container that has recently written the most to its layer is evicted (eviction.h). A layer
 * that is small or at rest is spared, and so are all while something else accounts for most of the lost space.
 *
 * A volume that has most of a critical disk is marked in its stored row, so that it does not fail over to fill the next
 * one (catalog/copy_status.h).
 */
#include "core/control/common/context.h"
#include "core/control/host/local_instance.h"

struct disk_pressure *disk_pressure_new(void);
void disk_pressure_free(struct disk_pressure *d);

void disk_pressure_on_event(struct local_instances *locals, struct context *c, struct turn *t,
                            const struct event_pressure *e);
/* For all scopes but MEASURE_SCOPE_ROUTINE. */
void disk_pressure_on_measured(struct local_instances *locals, struct context *c, struct turn *t,
                               const struct event_disk_measured *e);

/* Whether the volume fills its disk. Returns `before` while that is not known. */
bool disk_pressure_blames_volume(const struct context *c, const struct ulid *volume, bool before);
/* As top_users_print(), for the disk of the daemon's directory. */
void disk_pressure_print_users(struct buf *out, const struct context *c);
/* Describes a disk that is critical, once its users are known. */
void disk_pressure_print_shortage(struct buf *out, const struct context *c, kith_time now_us);

#endif
