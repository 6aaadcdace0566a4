#ifndef KITH_CONTROL_INVENTORY_H
#define KITH_CONTROL_INVENTORY_H
/*
 * Keeps this host's inventory (catalog/inventory_rows.h) current, and runs the actions on its entries. kith-backup does
 * the work on the disk (workload/storage/retained_tasks.h).
 *
 * The disk is scanned when the host's data have changed, every INVENTORY_INTERVAL, and more often while a fault lasts.
 * A host without data scans nothing. A scan also deletes the retained data of removed volumes and purged services.
 *
 * One change runs at a time, and no scan meanwhile. It is atomic on the disk, so a restarted daemon does not resume it.
 */
#include "core/control/common/context.h"
#include "core/control/storage/volume_export.h"

#define INVENTORY_INTERVAL       (1 * KITH_MIN)
#define INVENTORY_FAULT_INTERVAL (2 * KITH_SEC)

struct local_instances;

struct inventory_tasks { /* valid when zeroed */
    uint64_t scans;      /* the number of the only scan whose result counts */
    bool is_scanning;
    uint64_t inputs_hash; /* at the start of that scan */
    kith_time scanned_us;
    uint64_t change;    /* the number of the change in progress; 0: none */
    struct buf restore; /* an encoded inventory_order that waits for instances to stop */
    struct volume_export volume_export;
};

void inventory_deinit(struct inventory_tasks *tasks);

/* Whether this host has data, and has scanned them. */
static inline bool inventory_has_data(const struct inventory_tasks *tasks)
{
    return tasks->inputs_hash && tasks->scanned_us;
}

/* Starts a scan if one is due. */
void inventory_tick(struct inventory_tasks *tasks, struct context *c, struct turn *t);

/* Starts the action of `order`, whose lists are filled in here. For a restore, the caller has taken the data lock. */
void inventory_start_action(struct inventory_tasks *tasks, struct context *c, struct turn *t,
                            struct inventory_order order, uint64_t query);

/* Continues a restore once nothing uses its data. */
void inventory_reconcile(struct inventory_tasks *tasks, const struct local_instances *locals,
                         struct context *c, struct turn *t);

/* Ignores the results of other tasks. */
void inventory_on_result(struct inventory_tasks *tasks, struct local_instances *locals,
                         struct context *c, struct turn *t, const struct event_data_moved *e);

#endif
