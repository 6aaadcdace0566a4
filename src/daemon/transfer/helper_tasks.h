#ifndef KITH_DAEMON_HELPER_TASKS_H
#define KITH_DAEMON_HELPER_TASKS_H
/* Runs kith-image and kith-backup. Each gets its order in a memory file, and replaces it with its result. */
#include "core/wire/event.h"
#include "daemon/transfer/program.h"

#include <bsd/sys/queue.h>

LIST_HEAD(helper_task_list, helper_task);

struct helper_tasks { /* the caller fills in all but `running`; what it points to is borrowed */
    struct pollset *set;
    void (*done)(void *arg, const struct event_data_moved *e);
    void *arg;
    struct helper_task_list running;
};

struct helper_plan {
    uint64_t number;
    const char *argv[PROGRAM_ARGS_MAX];
    struct bytes order;
    struct bytes name;     /* for helper_tasks_cancel(); may be empty */
    const char *too_large; /* static; the reason if the result does not fit a frame */
    /* If set, it is called in place of the common done(), and with NULL if the task is cancelled. */
    void (*done)(void *arg, const struct event_data_moved *e);
    void *arg;
};

struct helper_ends { /* the standard output and input of a task; the caller closes them */
    int from_fd, to_fd;
};

/* done() is called once, possibly from here. */
void helper_tasks_start(struct helper_tasks *all, const struct helper_plan *plan);
/* The same for a task that is joined to a stream. NULL: it has not started, for the reason appended to *why, and done()
 * is not called. */
struct helper_task *helper_tasks_join(struct helper_tasks *all, const struct helper_plan *plan,
                                      struct helper_ends *ret, struct buf *why);
/* Kills a task that has not ended. No done() is called. */
void helper_tasks_kill(struct helper_task *task);
/* Kills the task with this name, if there is one. It is not answered. */
void helper_tasks_cancel(struct helper_tasks *all, struct bytes name);
/* The same for all. */
void helper_tasks_deinit(struct helper_tasks *all);

#endif
