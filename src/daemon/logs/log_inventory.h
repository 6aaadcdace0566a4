#ifndef KITH_DAEMON_LOGS_LOG_INVENTORY_H
#define KITH_DAEMON_LOGS_LOG_INVENTORY_H
/* Lists the instance logs that this host stores, one for each directory of DATA/run. A log's source is the service
 * and replica slot that produced it. */
#include "core/wire/gen/run.h"
#include "lib/base/arena.h"

struct stored_log {
    struct ulid instance;
    const char *dir;
    struct run_source source; /* has no service if an earlier release wrote the directory */
    bool running;
    uint64_t bytes, disk_bytes; /* size of the output alone, and with its metadata */
    int64_t first_ms, last_ms;
    int64_t oldest_end_ms; /* time of the last output in the oldest segment */
};

struct stored_logs {
    struct stored_log *items;
    size_t count;
};

/* Lists the directories and their sources, without sizes or times. Allocates in `mem`. */
struct stored_logs log_inventory_list(const char *run, struct arena *mem);

/* Fills in the sizes and times. Returns false if there are no output files; the times are then the directory's
 * mtime. */
bool log_inventory_measure(struct stored_log *log);

#endif
