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

#include <poll.h>
#include <sys/types.h>

#define SPAWN_FDS_MAX     6
#define SPAWN_EXEC_FAILED 127

#define SPAWN_SIGNAL(number) (UINT64_C(1) << ((number)-1))
#define SPAWN_ALL_SIGNALS    UINT64_MAX

/* Special values for `fds`. -1 is still invalid. */
enum {
    SPAWN_INHERIT = -2,    /* the parent's, unless it is close-on-exec */
    SPAWN_NULL = -3,       /* /dev/null */
    SPAWN_PIPE = -4,       /* the pipe of spawn_piped(), or the `output` of a monitor */
    SPAWN_ERROR_PIPE = -5, /* the `errors` of a monitor */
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

/* Finds an executable file in the absolute directories of PATH, and then in the sbin directories, which Debian omits
 * from the PATH of ordinary users. A path that does not fit into `size` bytes is skipped. */
bool spawn_find_program(char *ret, size_t size, const char *name);

/* Returns 0 or an errno. The caller must reap the child. */
int spawn_start(pid_t *ret, const struct spawn_plan *plan);
/* Like spawn_start(), with a new pipe. On success, *ret_fd is its read end. */
int spawn_piped(pid_t *ret, int *ret_fd, const struct spawn_plan *plan);

/* Reaps a child. Returns the status of waitpid(), or -1. It is async-signal-safe. */
int spawn_wait(pid_t pid);

struct spawn_result {
    int error;  /* 0, an errno of spawn_start(), or the reason for which it was killed */
    int status; /* from waitpid(); -1 on error */
};

#define SPAWN_PROGRESS_MS 100

/* How to watch a running program. All members are optional. */
struct spawn_monitor {
    struct buf *output, *errors; /* appended to, and kept after an error */
    size_t output_max;           /* more output kills it with EFBIG */
    kith_time timeout_us;        /* kills it with ETIMEDOUT */
    /* Called after each read, and at least every SPAWN_PROGRESS_MS. It may consume the buffers. Returning false kills
     * the program with ECANCELED. */
    bool (*on_progress)(void *arg);
    void *arg;
    struct pollfd *wake; /* a further cause of on_progress(), which may change it */
};

/* Runs a program until it exits, even if its descendants keep the pipes open. */
struct spawn_result spawn_run_monitored(const struct spawn_plan *plan,
                                        const struct spawn_monitor *monitor);
/* The same without a monitor. */
struct spawn_result spawn_run(const struct spawn_plan *plan);
/* The same with a monitor that has only `output` and its limits. */
struct spawn_result spawn_capture(struct buf *out, const struct spawn_plan *plan, size_t max_bytes,
                                  kith_time timeout_us);

/* Returns a close-on-exec file in memory with mode 0600, positioned at its start, or -1 with errno. Unlike a pipe, it
 * takes a child's whole input or output without blocking. */
int spawn_create_memfd(struct bytes content);

/* As fork(), for a child that continues in this program. `death_signal` 0: the child may outlive its parent. */
pid_t spawn_fork(int death_signal);
/* Sets this process's parent-death signal, which a change of user clears. Returns false if `parent` has already
 * exited. */
bool spawn_set_death_signal(pid_t parent, int death_signal);

#endif
