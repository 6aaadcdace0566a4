#ifndef KITH_CONTROL_CHECK_LOG_H
#define KITH_CONTROL_CHECK_LOG_H
/*
 * The last results of an instance's checks, in its host's memory. Most checks repeat the previous output, so equal
 * outputs are stored once: the full log of a stable instance takes 2.4 KiB.
 */
#include "core/wire/gen/health.h"

#define CHECK_LOG_CAPACITY HEALTH_REPORT_RESULTS_MAX_ITEMS

struct check_log { /* valid and empty when zeroed */
    struct check_entry *entries;
    uint32_t count, next; /* a ring: `next` is written next */
};

void check_log_deinit(struct check_log *l);
/* The output may be any bytes. It is copied, and truncated to CHECK_RECORD_OUTPUT_MAX. */
void check_log_add(struct check_log *l, const struct check_record *record);
/* Returns all l->count records, newest first, allocated in `mem`. */
const struct check_record *check_log_read(const struct check_log *l, struct arena *mem);

#endif
