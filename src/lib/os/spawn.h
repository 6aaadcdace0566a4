#ifndef KITH_OS_SPAWN_H
#define KITH_OS_SPAWN_H
/*
 * Starts child processes. A plan states how the child differs from its parent, and the child inherits everything
 * else. scripts/lint/processes.py keeps other files from calling fork() or posix_spawn().
 *
 * posix_spawn() starts the program, which is cheap in a large process and safe in one with threads. It cannot set a
 * death signal or call a hook, so a plan with either one uses fork(). Then a program that cannot be executed is not an
 * error of spawn_start(): the child exits with SPAWN_ABSENT.
 */
#include "lib/base/buf.h"
#include "lib/base/time.h"

#include <sys/types.h>

#define SPAWN_FDS_MAX 6
#define SPAWN_ABSENT  127

#define SPAWN_SIGNAL(number) (UINT64_C(1) << ((number)-1))
#define SPAWN_ALL_SIGNALS    UINT64_MAX

enum {                     /* in place of a descriptor. -1 remains an invalid one */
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

    /* The child's descriptor i is the parent's fds[i]. They are assigned all at once, so they may overlap. */
    int fds[SPAWN_FDS_MAX];
    int fds_n;
    bool close_others; /* descriptors from fds_n on */

    bool sets_mask; /* the signal mask is `blocked` instead of the parent's */
    uint64_t blocked;
    uint64_t defaults; /* signals that are not ignored even if the parent ignores them */
    enum spawn_group group;
    int death_signal; /* sent to the child when the calling thread exits; 0: none */

    /* Hooks run in the child, and may exit. */
    void (*before_exec)(const void *arg);
    void (*exec_failed)(const void *arg); /* with errno */
    const void *arg;
};

/* For an argv of `char *`, which C does not convert implicitly. */
#define SPAWN_ARGV(argv) ((const char *const *)(argv))

/* Returns 0 or an errno. The caller must reap the child. */
int spawn_start(pid_t *ret, const struct spawn_plan *plan);
/* The same with a new pipe. On success, *ret_fd is its reading end. */
int spawn_piped(pid_t *ret, int *ret_fd, const struct spawn_plan *plan);

/* Reaps a child. Returns the status of waitpid(), or -1. It is async-signal-safe. */
int spawn_wait(pid_t pid);

struct spawn_result {
    int error;  /* 0; an errno of spawn_start(); ETIMEDOUT or EFBIG: it was killed at that limit */
    int status; /* of waitpid(); -1 with an error */
};

/* Runs a program to its end. */
struct spawn_result spawn_run(const struct spawn_plan *plan);
/* The same, and appends what it writes to SPAWN_PIPE, also after an error. `timeout_us` 0: there is no deadline. */
struct spawn_result spawn_capture(struct buf *out, const struct spawn_plan *plan, size_t max_bytes,
                                  kith_time timeout_us);

/* As fork(), for a child that continues in this program. `death_signal` 0: the child may outlive its parent. */
pid_t spawn_fork(int death_signal);
/* Sets this process's death signal, which a change of user clears. False: `parent` has already exited. */
bool spawn_die_with(pid_t parent, int death_signal);

#endif
