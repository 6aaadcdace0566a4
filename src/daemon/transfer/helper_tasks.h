#ifndef KITH_DAEMON_HELPER_TASKS_H
#define KITH_DAEMON_HELPER_TASKS_H
/* Runs kith-image and kith-backup. Each gets its order (the encoded request) in a memfd, and replaces it with its
 * result. */
#include "core/wire/event.h"
#include "daemon/transfer/program.h"

#include <bsd/sys/queue.h>

LIST_HEAD(helper_task_list, helper_task);

struct helper_tasks { /* The caller sets all fields except `running`. The pointers are borrowed. */
    struct pollset *set;
    void (*done)(void *arg, const struct event_data_moved *e);
    void *arg;
    struct helper_task_list running;
};

struct helper_plan {
    uint64_t request_id;
    const char *argv[PROGRAM_ARGS_MAX];
    struct bytes order;
    struct bytes name;           /* for helper_tasks_cancel(); may be empty */
    const char *too_large_error; /* static; the reason if the result does not fit a frame */
    /* If set, it is called in place of the common done(), and with NULL if the task is cancelled. */
    void (*done)(void *arg, const struct event_data_moved *e);
    void *arg;
};

struct helper_fds { /* the standard output and input of a task; the caller closes them */
    int from_fd, to_fd;
};

/* Starts a task. done() is called once, before this returns if the task cannot start. */
void helper_tasks_start(struct helper_tasks *tasks, const struct helper_plan *plan);
/* Like helper_tasks_start(), but returns the task's stdout and stdin in *ret, for a stream. If the task cannot
 * start, returns NULL with the reason appended to *why, and does not call done(). */
struct helper_task *helper_tasks_start_piped(struct helper_tasks *tasks,
                                             const struct helper_plan *plan, struct helper_fds *ret,
                                             struct buf *why);
/* Kills and frees a task, without calling done(). */
void helper_tasks_kill(struct helper_task *task);
/* Kills the task with this name, if any. No result is reported; a task's own done() is called with NULL. */
void helper_tasks_cancel(struct helper_tasks *tasks, struct bytes name);
/* Cancels all tasks. */
void helper_tasks_deinit(struct helper_tasks *tasks);

#endif
