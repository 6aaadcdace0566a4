#ifndef KITH_OS_SPAWN_H
#define KITH_OS_SPAWN_H
/*
 * Starts child processes. A plan states how the child differs from its parent, and the child inherits everything
 * else. scripts/lint/processes.py keeps other files from calling fork() or posix_spawn().
 *
 * posix_spawn() starts the program, which is cheap in a large process and safe in one with threads. It cannot set a
 * death signal or call a hook, so a plan with either one uses fork(). Then a program that cannot be executed is not an
 * error of spawn_start(): the child exits with SPAWN_EXEC_FAILED.
 */
#include "lib/base/buf.h"
#include "lib/base/time.h"

#include <sys/types.h>

#define SPAWN_FDS_MAX     6
#define SPAWN_EXEC_FAILED 127

#define SPAWN_SIGNAL(number) (UINT64_C(1) << ((number)-1))
#define SPAWN_ALL_SIGNALS    UINT64_MAX

enum {                     /* special values for `fds`; -1 is still invalid */
       SPAWN_INHERIT = -2, /* the parent's, unless it is close-on-exec */
       SPAWN_NULL = -3,    /* /dev/null */
       SPAWN_PIPE = -4,    /* the pipe of spawn_piped() or spawn_capture() */
};

enum spawn_group { SPAWN_SAME_GROUP, SPAWN_OWN_GROUP, SPAWN_OWN_SESSION };

struct spawn_plan {
    const char *const *argv;
    const char *program; /* NULL: argv[0] */
    bool no_search;      /* a program without a slash is not looked up in PATH */
    char *const *env;    /* NULL: the parent's */
    const char *cwd;     /* NULL: the parent's */

    /* The child's descriptor i is the parent's fds[i]. Sources and targets may overlap. */
    int fds[SPAWN_FDS_MAX];
    int fds_n;
    bool close_others; /* close descriptors from fds_n up */

    bool sets_mask; /* the signal mask is `blocked` instead of the parent's */
    uint64_t blocked;
    uint64_t reset_signals; /* signals that are not ignored even if the parent ignores them */
    enum spawn_group group;
    int death_signal; /* sent to the child when the calling thread exits; 0: none */

    /* Hooks run in the child, and may exit. */
    void (*before_exec)(const void *arg);
    void (*exec_failed)(const void *arg); /* called with errno set */
    const void *arg;
};

/* For an argv of `char *`, which C does not convert implicitly. */
#define SPAWN_ARGV(argv) ((const char *const *)(argv))

/* Returns 0 or an errno. The caller must reap the child. */
int spawn_start(pid_t *ret, const struct spawn_plan *plan);
/* Like spawn_start(), with a new pipe. On success, *ret_fd is its read end. */
int spawn_piped(pid_t *ret, int *ret_fd, const struct spawn_plan *plan);

/* Reaps a child. Returns the status of waitpid(), or -1. It is async-signal-safe. */
int spawn_wait(pid_t pid);

struct spawn_result {
    int error;  /* 0, an errno of spawn_start(), or ETIMEDOUT or EFBIG if killed at a limit */
    int status; /* from waitpid(); -1 on error */
};

/* Runs a program and waits for it to exit. */
struct spawn_result spawn_run(const struct spawn_plan *plan);
/* Like spawn_run(), and appends the child's output on SPAWN_PIPE, even after an error. A `timeout_us` of 0 means no
 * timeout. */
struct spawn_result spawn_capture(struct buf *out, const struct spawn_plan *plan, size_t max_bytes,
                                  kith_time timeout_us);

/* As fork(), for a child that continues in this program. `death_signal` 0: the child may outlive its parent. */
pid_t spawn_fork(int death_signal);
/* Sets this process's parent-death signal, which a change of user clears. Returns false if `parent` has already
 * exited. */
bool spawn_set_death_signal(pid_t parent, int death_signal);

#endif
