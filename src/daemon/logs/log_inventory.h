#ifndef KITH_DAEMON_LOGS_LOG_INVENTORY_H
#define KITH_DAEMON_LOGS_LOG_INVENTORY_H
/* Lists the outputs that this host stores, one for each directory of DATA/run. */
#include "core/wire/gen/run.h"
#include "lib/base/arena.h"

struct stored_log {
    struct ulid instance;
    const char *dir;
    struct run_source source; /* without a service: an earlier release wrote the directory */
    bool running;
    uint64_t bytes, disk_bytes; /* of its output; with its marks */
    int64_t first_ms, last_ms;
    int64_t oldest_end_ms; /* the last output of its oldest segment */
};

struct stored_logs {
    struct stored_log *items;
    size_t count;
};

/* Reads only whose they are, and allocates in `mem`. */
struct stored_logs log_inventory_list(const char *run, struct arena *mem);

/* Fills in the sizes and times. False: it has no output files, and the times are those of the directory. */
bool log_inventory_measure(struct stored_log *log);

#endif
