#ifndef KITH_RUNTIME_MEMORY_GROUP_H
#define KITH_RUNTIME_MEMORY_GROUP_H
/*
 * The memory cgroup of a process, in either cgroup version, and the memory of the host. `root` is a prefix for
 * all paths; "" for the real host. Formats: cgroup-v1/memory.rst and cgroup-v2.rst of the kernel's documentation.
 */
#include "lib/base/time.h"

#include <stdint.h>
#include <sys/types.h>

struct memory_group { /* zeroed: there is none, and all its counters are 0 */
    char *dir;
    size_t mount_len; /* of the part of `dir` that is the mount point */
    bool v2;
};

struct memory_level {
    uint64_t total_bytes, available_bytes;
};

struct memory_group memory_group_find(const char *root, pid_t pid);
/* The nearest group of the process, or above it, that has this limit. */
struct memory_group memory_group_find_limited(const char *root, pid_t pid, uint64_t limit_bytes);
void memory_group_deinit(struct memory_group *g);

/* The bytes that the kernel cannot drop to stay below the limit: anonymous, shared and swapped memory, and with v2 the
 * kernel's own. It includes the groups below. */
uint64_t memory_group_measure_held(const struct memory_group *g);

/* How many of its own processes the OOM killer has killed, whichever limit was reached, plus the recorded kills. */
uint64_t memory_group_count_kills(const struct memory_group *g);
/* Call before killing the group in the kernel's place, so that kith-run finds the cause of the exit. The count is
 * an extended attribute of the group, as with systemd-oomd. */
void memory_group_record_kill(const struct memory_group *g);
/* How often the group has run out of memory at its own limit. Only v2 counts that. */
uint64_t memory_group_count_ooms(const struct memory_group *g);

/* Whether the OOM killer ends all its processes once it has chosen one of them. Only v2 can do that. */
void memory_group_set_kill_all(const struct memory_group *g, bool enabled);

/* How soon a gauge notices the first limit of a group that had none. */
#define MEMORY_GAUGE_LIMIT_INTERVAL (10 * KITH_SEC)

struct memory_faults {
    size_t source_len; /* as in the gauge */
    kith_time time_us;
    uint64_t refaults; /* pages of files that were dropped, and read again */
    uint64_t major_faults;
};

/* Is read once a second on an idle host, so it keeps its files open. */
struct memory_gauge {
    const struct memory_group *group; /* borrowed */
    int meminfo_fd, vmstat_fd;
    kith_time unlimited_until_us;
    size_t
        source_len; /* of the part of the group's path that the last level is from; 0: the host */
    struct memory_faults faults; /* zeroed while enough is available */
};

struct memory_gauge memory_gauge_open(const char *root, const struct memory_group *g);
void memory_gauge_close(struct memory_gauge *m);
/* The level of whichever has the least available: the host, the group or an ancestor. Page cache is available. */
struct memory_level memory_gauge_measure(struct memory_gauge *m, kith_time now_us);
/* Whether less than a sixteenth of the memory is available, and programs wait for their code because all of the page
 * cache is replaced each second. Call with each measured level. */
bool memory_gauge_detect_thrashing(struct memory_gauge *m, struct memory_level level,
                                   kith_time now_us);
/* How many processes the OOM killer has killed on the whole host. */
uint64_t memory_gauge_count_kills(const struct memory_gauge *m);

#endif
