#include "workload/runner/check.h"
#include "core/wire/oom_scores.h"
#include "lib/os/clock.h"
#include "workload/runner/call.h"
#include "workload/runner/child.h"
#include "workload/runner/isolation.h"
#include "workload/runner/stopper.h"
#include "workload/runtime/oom_score.h"
#include "workload/runtime/procenv.h"
#include "workload/runtime/rundir.h"
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

/* Margin after the timeout. kithd enforces the timeout, so this is only a fallback. */
#define TIMEOUT_MARGIN_US (1 * KITH_SEC)

struct check {
    struct stopper stopper;
    int status;            /* the program's wait status */
    kith_time deadline_us; /* KITH_NEVER: no timeout */
    uint64_t open_files;
};

/* Reads kithd's settings from RUNDIR_CHECK, and hides that variable from the program. */
static void read_settings(struct check *c)
{
    const char *text = getenv(RUNDIR_CHECK);
    int64_t timeout_ms = 0;
    c->deadline_us = KITH_NEVER;
    if (text == NULL)
        return;
    if (sscanf(text, RUNDIR_CHECK_FORMAT, &timeout_ms, &c->open_files) == 2 && timeout_ms > 0)
        c->deadline_us = clock_now_us() + timeout_ms * KITH_MS + TIMEOUT_MARGIN_US;
    unsetenv(RUNDIR_CHECK);
}

struct child_args {
    const struct child_user *who;
    const char *dir, *workdir;
    char **argv, **env;
    uint64_t open_files;
    pid_t parent;
};

/* Runs in the child. */
static int exec_program(void *arg)
{
    const struct child_args *p = arg;
    if (isatty(0)) { /* an interactive `kith exec` */
        setsid();
        ioctl(0, TIOCSCTTY, 0);
    }
    oom_score_write(/* pid= */ 0, oom_score_clamp(OOM_SCORE_OTHER));
    const char *failed = child_prepare_exec(p->who, p->dir, p->open_files, p->parent);
    /* After the change of user, so that root's permissions do not apply. */
    if (failed == NULL && p->workdir != NULL && chdir(p->workdir) != 0)
        failed = p->workdir;
    if (failed == NULL) {
        environ = p->env; /* so that execvp() searches the program's own PATH */
        execvp(p->argv[0], p->argv);
        failed = p->argv[0];
    }
    fprintf(stderr, "kith-run: %s: %s\n", failed, strerror(errno));
    _exit(127);
}

/* An interactive command needs TERM. */
static char **program_env(struct arena *mem)
{
    char **env = root_env_of_service(environ, mem);
    size_t n = 0;
    bool term_ok = !isatty(0);
    for (; env[n] != NULL; n++)
        term_ok = term_ok || strncmp(env[n], "TERM=", strlen("TERM=")) == 0;
    if (term_ok)
        return env;
    char **more = memcpy(arena_array(mem, n + 2, sizeof *more), env, n * sizeof *env);
    more[n] = arena_printf(mem, "TERM=xterm");
    return more;
}

/* Returns false if no child is left. */
static bool reap_children(struct check *c)
{
    for (;;) {
        int status;
        pid_t pid = waitpid(-1, &status, WNOHANG);
        if (pid <= 0)
            return pid == 0;
        if (pid == c->stopper.first && !c->stopper.first_exited) {
            c->stopper.first_exited = true;
            c->status = status;
        }
    }
}

static void supervise_check(struct check *c, const sigset_t *signals)
{
    while (reap_children(c)) {
        kith_time now_us = clock_now_us();
        if (!c->stopper.killing && (c->stopper.first_exited || now_us >= c->deadline_us))
            stopper_signal(&c->stopper, SIGKILL, SIGNAL_BY_KITHD);
        kith_time at_us = stopper_tick(&c->stopper);
        if (!c->stopper.killing)
            at_us = c->deadline_us;
        kith_time wait_us = at_us > now_us ? kith_time_min(at_us - now_us, KITH_HOUR) : 0;
        struct timespec wait = {.tv_sec = wait_us / KITH_SEC, .tv_nsec = wait_us % KITH_SEC * 1000};
        if (sigtimedwait(signals, /* info= */ NULL, &wait) == SIGRTMIN && !c->stopper.killing)
            stopper_signal(&c->stopper, SIGKILL, SIGNAL_BY_KITHD);
    }
}

int check_run(const char *user, const char *dir, char **argv)
{
    struct check c = {0};
    struct child_user who;
    char why[256] = "";
    sigset_t all, signals;
    pid_t parent = getppid();
    /* Block all signals and handle only these two, so that a script's `kill 0` does not affect this process. */
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, NULL);
    sigemptyset(&signals);
    sigaddset(&signals, SIGCHLD);
    sigaddset(&signals, SIGRTMIN);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    prctl(PR_SET_PDEATHSIG, SIGRTMIN);
    read_settings(&c);
    if (child_find_user(user, &who, why, sizeof why) != 0) {
        fprintf(stderr, "kith-run: %s\n", why);
        return 127;
    }
    if (!isolation_join()) {
        fprintf(stderr, "kith-run: cannot enter the instance's mount namespace: %s\n",
                strerror(errno));
        return 127;
    }
    if (getppid() != parent)
        return 127;
    struct arena mem = {0};
    char **saved_env = environ; /* the child shares this memory, and overwrites environ */
    struct child_args plan = {.who = &who,
                              .dir = dir,
                              .workdir = getenv(RUNDIR_WORKDIR),
                              .argv = argv,
                              .env = program_env(&mem),
                              .open_files = c.open_files,
                              .parent = getpid()};
    c.stopper.first = child_clone(exec_program, &plan);
    environ = saved_env;
    arena_deinit(&mem);
    if (c.stopper.first < 0) {
        fprintf(stderr, "kith-run: cannot fork: %s\n", strerror(errno));
        return 127;
    }
    supervise_check(&c, &signals);
    /* kithd sees the same as if it had run the program itself. */
    return WIFEXITED(c.status) ? WEXITSTATUS(c.status) : call_mirror_exit(WTERMSIG(c.status), 0);
}
