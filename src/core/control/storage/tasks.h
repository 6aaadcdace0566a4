#ifndef KITH_CONTROL_STORAGE_TASKS_H
#define KITH_CONTROL_STORAGE_TASKS_H
/*
 * Tracks the asynchronous disk operations on volumes that this host has requested from its daemon, and their results.
 *
 * Tasks are collected by mark and sweep. Every reconcile step calls tasks_get() for the tasks that each volume's state
 * requires. Any other task is freed, and its result is ignored. So all progress follows from the volume table, and a
 * restarted daemon repeats unfinished work.
 *
 * The TIMER and MARKER kinds run nothing. A timer's `updated_us` is the start of a delay.
 */
#include "core/state/turn.h"
#include "core/wire/gen/copy.h"
#include "lib/base/buf.h"

enum task_kind {
    TASK_CREATE,
    TASK_SYNC,
    TASK_PREFLIGHT,
    TASK_COPY,
    TASK_COPY_LAST,
    TASK_FLUSH_ROWS,
    TASK_REMOVE,
    TASK_MEASURE_SIZE,
    TASK_WAIT_TIMER,
    /* For copy sets, the groups of volumes that are snapshotted as a unit: */
    TASK_CONVERT_TIMER,
    TASK_CONVERT_COPY,
    TASK_CONVERT_SWITCH,
    TASK_OPEN,
    TASK_OPEN_RENAMED, /* like TASK_OPEN, after a data directory in the set was renamed */
    TASK_SNAPSHOT,
    /* The last snapshot before a move. */
    TASK_SNAPSHOT_MOVE,
    /* The snapshot at shutdown. */
    TASK_SNAPSHOT_FINAL,
    TASK_RESTORE_MARKER,
    TASK_IDLE_TIMER,
    TASK_COMPARE,
    TASK_PROBE,
    TASK_HISTORY_MARKER,
    TASK_WITHDRAWN_MARKER,
    TASK_ARMING_TIMER,
    TASK_FAILOVER_TIMER,
    TASK_REVOKE_TIMER,
    TASK_INCIDENT_TIMER,
    TASK_FIT_TIMER,
    TASK_OLDER_TIMER,
    TASK_HANDOVER_TIMER,
    TASK_ATTEMPT_TIMER,
    TASK_FETCH,
    TASK_VERIFY,
    TASK_DROP_SET,
    TASK_PURGE,
    /* Creates, restores and deletes user-visible snapshots (snapshot_home.h). */
    TASK_USER_SNAPSHOTS,
    TASK_FETCH_SAVED, /* snapshot_fetch.h */
    /* These three are for restored_pool.h. */
    TASK_LIST_SETS,
    TASK_FIND_SAVED,
    TASK_STRAY_MARKER,
    TASK_SNAPSHOT_TIMER,
    /* These are for the copies in a standby cluster (catalog/replicas.h). */
    TASK_SNAPSHOT_HANDOVER,
    TASK_REPLICA_FETCH,
    TASK_REPLICA_TIMER,
    TASK_UNLISTED_TIMER,
    /* Must be last. Each `sync_step` has a kind, from this one on. */
    TASK_SYNC_STEP,
    TASK_SYNC_STEP_LAST = TASK_SYNC_STEP + SYNC_STEP_DISCARD,
};
enum task_state { TASK_NEW, TASK_RUNNING, TASK_DONE, TASK_FAILED };
enum task_pause { TASK_PAUSE_NONE, TASK_PAUSE_WANTED, TASK_PAUSE_RUNNING };

struct task {
    struct task *next, *next_in_bucket;
    enum task_kind kind;
    struct ulid subject; /* a volume, a copy set, or a service */
    /* Distinguishes tasks of one kind and subject: the id of a move, a generation or a version. */
    struct ulid key;
    enum task_state state;
    bool in_use;
    uint64_t id;        /* matches the effect with its result event */
    uint32_t run_count; /* number of finished runs */
    uint32_t failures;  /* consecutive failures */
    uint64_t bytes;
    struct buf result;      /* result of the last successful run */
    kith_time began_us;     /* start time; only for pool tasks */
    struct buf error;       /* error of the last run */
    kith_time updated_us;   /* time of creation, or of the end of the last run */
    struct history_gap gap; /* only for TASK_HISTORY_MARKER */
    /* Only for pool_batch.h: */
    uint32_t batch_index;
    /* Only for pool tasks (copy_pause.h): */
    struct buf order, workspace;
    enum task_pause pause;
    kith_time pause_began_us;
    kith_time paused_us; /* how long the last run paused the writers */
};

struct tasks { /* valid and empty when zeroed */
    struct task *first;
    struct task *buckets[64]; /* by subject */
};

void tasks_deinit(struct tasks *tasks);
/* Finds or creates a task, and marks it as in use. The pointer is valid until tasks_sweep(). */
struct task *tasks_get(struct tasks *tasks, const struct turn *t, enum task_kind kind,
                       const struct ulid *subject, const struct ulid *key);
void task_set_running(struct task *task, uint64_t number);
/* Records the end of a run. `why` is the error, and is empty on success. */
void task_end(struct task *task, const struct turn *t, uint64_t bytes, struct bytes why);
/* The running task whose id is `number`, or NULL. */
struct task *tasks_find_running(struct tasks *tasks, uint64_t number);
/* Like task_end(), and keeps the result of a successful run. */
void task_record_result(struct task *task, const struct turn *t, const struct event_data_moved *e);
/* Records a task's result. Returns false if the event matches no task. */
bool tasks_on_result(struct tasks *tasks, const struct turn *t, const struct event_data_moved *e);
/* Frees the tasks that tasks_get() has not returned since the last sweep. */
void tasks_sweep(struct tasks *tasks);

#endif
