#ifndef KITH_WIRE_TASK_FLAGS_H
#define KITH_WIRE_TASK_FLAGS_H
/*
 * The flags in the number of a storage task, which its EVENT_DATA_MOVED repeats. They tell which module gets the
 * result. The bits below them are a counter, such as the id of a host query.
 *
 * Only the first bit has a value here, so no two flags can have the same one.
 */
#include <stdint.h>

enum task_bit {
    TASK_BIT_EXPORT_STEP = 52,
    TASK_BIT_RESTORES_FILE,
    TASK_BIT_LISTS_FILES,
    TASK_BIT_POOL_FULL, /* alone, it answers no effect: the host's pool has run out of space */
    TASK_BIT_INVENTORY_EXPORT,
    TASK_BIT_INVENTORY_CHANGE,
    TASK_BIT_INVENTORY_SCAN,
    TASK_BIT_IS_ELIGIBLE,
    TASK_BIT_INSPECTS_MOUNTS,
    TASK_BIT_READS_SECRETS,
    TASK_BIT_LISTS_SNAPSHOTS,
    TASK_BIT_END,
};

static_assert(TASK_BIT_END <= 64, "no bit is left: lower the first one");

#define TASK_FLAG(name) (UINT64_C(1) << TASK_BIT_##name)

#endif
