#ifndef KITH_CONTROL_STORAGE_TASKS_H
#define KITH_CONTROL_STORAGE_TASKS_H
/*
 * The volume tasks that this host has requested from its daemon, and their results.
 *
 * In every step, the code that works on a volume requests the tasks that the volume's state requires. A task that is no
 * longer requested is forgotten, and its result is ignored. So all progress follows from the table of volumes, and a
 * restarted daemon repeats what it had not finished.
 */
#include "core/state/turn.h"
#include "lib/base/buf.h"

enum task_kind {
    TASK_CREATE,
    TASK_SYNC,
    TASK_PROBE,
    TASK_COPY,
    TASK_COPY_LAST,
    TASK_FLUSH,
    TASK_REMOVE,
    TASK_MEASURE,
    TASK_WAIT,
    /* Of copy sets: */
    TASK_PAUSE,
    TASK_PREPARE,
    TASK_SWITCH,
    TASK_OPEN,
    TASK_OPEN_RENAMED, /* the same, once a data directory in it has another name */
    TASK_SNAPSHOT,
    TASK_SNAPSHOT_LAST,
    TASK_SNAPSHOT_FINAL,
    TASK_RESTORING, /* this and the next run nothing */
    TASK_IDLE,
    TASK_FETCH,
    TASK_DROP,
    TASK_PURGE,
    TASK_SAVE,
    TASK_SAVE_WAIT,
};
enum task_state { TASK_NEW, TASK_RUNNING, TASK_DONE, TASK_FAILED };
enum task_pause { TASK_PAUSE_NONE, TASK_PAUSE_WANTED, TASK_PAUSE_RUNNING };

struct task {
    struct task *next;
    enum task_kind kind;
    struct ulid subject; /* a volume, a copy set, or a service */
    struct ulid move;
    enum task_state state;
    bool wanted;
    uint64_t number;   /* of its effect */
    uint32_t rounds;   /* how often it has ended */
    uint32_t failures; /* of those, the last ones in a row */
    uint64_t bytes;
    struct buf result;  /* of its last success */
    kith_time began_us; /* of a task in the pool */
    struct buf why;     /* it failed */
    kith_time at_us;    /* when it was first asked for, or last ended */
    /* Of a task in the pool (copy_pause.h): */
    struct buf order, workspace;
    enum task_pause pause;
    kith_time pause_began_us;
    kith_time paused_us; /* for how long its last run has paused the writers */
};

struct tasks { /* a zeroed one is valid and empty */
    struct task *first;
};

void tasks_deinit(struct tasks *all);
/* Valid until tasks_sweep(). */
struct task *tasks_get(struct tasks *all, const struct turn *t, enum task_kind kind,
                       const struct ulid *subject, const struct ulid *move);
void task_run(struct task *task, uint64_t number);
void task_end(struct task *task, const struct turn *t, uint64_t bytes, struct bytes why);
/* The task that waits for the answer with this number; NULL: none does. */
struct task *tasks_running(struct tasks *all, uint64_t number);
/* False: it was the answer to something else. */
bool tasks_answered(struct tasks *all, const struct turn *t, const struct event_data_moved *e);
/* Forgets those that were not asked for since the last call. */
void tasks_sweep(struct tasks *all);

#endif
