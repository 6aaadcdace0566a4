#ifndef KITH_CONTROL_VOLUME_EXPORT_H
#define KITH_CONTROL_VOLUME_EXPORT_H
/*
 * Exports a volume or data directory that may be in use. The archive is of one instant, as a backup is: kith-backup
 * copies the data while the instances run, and completes the copy while they are paused. A host prepares one export at
 * a time. The parts of the archive are then read like those of retained data (inventory.h).
 */
#include "core/control/common/context.h"
#include "core/wire/gen/inventory.h"

#define VOLUME_EXPORT_PAUSE_MS 10000u

struct local_instances;

struct volume_export { /* valid when zeroed */
    uint64_t query;    /* the host query that waits for the first part; 0: none */
    struct buf order;  /* an encoded inventory_order */
    struct data_lock lock;
    enum export_step step;
    uint32_t passes;
};

void volume_export_deinit(struct volume_export *e);

/* `order` is for the first part, and `lock` covers its target. No other export may be in preparation. */
void volume_export_begin(struct volume_export *e, struct turn *t,
                         const struct inventory_order *order, const struct data_lock *lock,
                         uint64_t query);

/* Call with the result of a task that has TASK_FLAG(EXPORT_STEP). Returns why the export has failed, or nothing. */
struct bytes volume_export_on_result(struct volume_export *e, struct local_instances *locals,
                                     struct context *c, struct turn *t,
                                     const struct event_data_moved *result);

#endif
