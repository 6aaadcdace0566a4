#ifndef KITH_CONTROL_FILE_WATCH_H
#define KITH_CONTROL_FILE_WATCH_H
/*
 * Finds out when an instance has modified a shipped file (workload/runtime/writable_files.h). The files are checked
 * periodically, before the instance gives up its slot, and after its process has exited.
 *
 * The first modification gives the slot's directory a lineage, and ends the checks. From then on it is data like any
 * other: it pins the slot (core/control/placement/slot_data.h), or is retained if the slot has left (data_dirs.h).
 */
#include "core/state/turn.h"

#define FILE_WATCH_INTERVAL (5 * KITH_SEC)

struct context;
struct event_data_moved;
struct local_instance;
struct local_instances;

struct file_watch {
    uint64_t check_id;      /* of the check in progress; 0: none */
    kith_time next_us;      /* of the next periodic check */
    kith_time may_leave_us; /* until then, the last result allows giving up the slot */
    /* The start time of the last process that was checked after its exit. */
    int64_t closed_started_ms;
    bool awaited; /* a decision waits for the check in progress */
};

/* Starts a check if one is due. Call it before an idle instance loads its next version. Returns when to call again. */
kith_time file_watch_tick(const struct local_instances *locals, struct context *c, struct turn *t,
                          struct local_instance *i);

/* Whether the instance may give up its slot. If its files need a check first, this starts one and returns false. */
bool file_watch_allows_leaving(struct context *c, struct turn *t, struct local_instance *i);

/* Whether a check in progress may delete the copies that `i` would mount. */
bool file_watch_blocks_start(const struct local_instances *locals, const struct local_instance *i);

/* Whether a stopped instance has to count as stopping, so that `kith down` waits for the data that it may leave. */
bool file_watch_delays_stop(const struct local_instance *i);

/* Returns false if the event is not the result of a check. */
bool file_watch_on_result(struct local_instances *locals, struct context *c, struct turn *t,
                          const struct event_data_moved *e);

#endif
