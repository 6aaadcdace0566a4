#include "workload/runner/guard.h"

#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/procfs.h"
#include "lib/os/spawn.h"
#include "workload/runtime/confine.h"
#include "workload/runtime/rundir.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#define RECHECK (250 * KITH_MS)

/* False after a normal exit, and when kithd has already cleaned the directory or started the instance again. */
static bool was_killed(const char *dir, pid_t runner)
{
    struct arena mem = {0};
    struct run_state state;
    struct run_exit ended;
    bool killed = !rundir_read_exit(dir, &ended) && rundir_read_state(dir, &state, &mem) &&
                  state.runner_pid == (uint32_t)runner;

    arena_deinit(&mem);
    return killed;
}

static void kill_processes(pid_t runner)
{
    struct procfs_process *all;
    size_t count = procfs_descendants(runner, &all);

    for (size_t i = 0; i < count; i++)
        kill(all[i].pid, SIGKILL);
    mem_free(all);
}

/* Returns whether there is input. The timeout of poll() does not count a suspend, but the timer does. */
static bool await_input(int timer, kith_time until_us)
{
    struct pollfd fds[] = {{.fd = STDIN_FILENO, .events = POLLIN}, {.fd = -1, .events = POLLIN}};
    struct itimerspec at = {
        .it_value = {.tv_sec = until_us / KITH_SEC, .tv_nsec = until_us % KITH_SEC * 1000}};
    kith_time left_us = kith_time_max(until_us - clock_boot_us(), 0);
    int timeout_ms = -1;

    if (until_us != KITH_NEVER && timerfd_settime(timer, TFD_TIMER_ABSTIME, &at, NULL) == 0)
        fds[1].fd = timer;
    else if (until_us != KITH_NEVER)
        timeout_ms = (int)(kith_time_min(left_us, RECHECK) / KITH_MS) + 1;
    return poll(fds, 2, timeout_ms) > 0 && fds[0].revents;
}

/* Returns when kith-run has exited. */
static void enforce_expiries(const char *group, pid_t runner)
{
    int timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
    kith_time until_us = KITH_NEVER;
    bool was_expired = false;

    for (;;) {
        kith_time now_us = clock_boot_us();
        bool expired = until_us <= now_us;

        if (expired && !confine_freeze(group, /* frozen= */ true))
            kill_processes(runner);
        else if (was_expired && !expired)
            (void)confine_freeze(group, /* frozen= */ false);
        was_expired = expired;
        if (await_input(timer, expired ? now_us + RECHECK : until_us) &&
            read(STDIN_FILENO, &until_us, sizeof until_us) != (ssize_t)sizeof until_us)
            break;
    }
    if (timer >= 0)
        close(timer);
}

/* Standard input is a pipe whose other end only kith-run has. */
static void run_guard(const char *dir, const struct ulid *instance, pid_t runner)
{
    struct ulid_text id = ulid_text(instance);
    char marker[64];

    enforce_expiries(id.s, runner);
    if (!was_killed(dir, runner))
        return;
    snprintf(marker, sizeof marker, "%s=%s", RUNDIR_MARKER, id.s);
    procfs_kill_instance(runner, marker);
    confine_sweep("", id.s);
}

/* Drops the run directory's lock, kith-run's session and its name. */
static int detach_guard(int pipe_end)
{
    sigset_t all;

    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, NULL);
    prctl(PR_SET_NAME, "kith-guard", 0, 0, 0);
    if (setsid() < 0 || dup2(pipe_end, STDIN_FILENO) < 0)
        return 1;
    closefrom(STDIN_FILENO + 1);
    return 0;
}

int guard_start(const char *dir, const struct ulid *instance)
{
    int ends[2];
    pid_t runner = getpid();

    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0)
        return -1;
    pid_t child = spawn_fork(/* death_signal= */ 0);

    if (child == 0) {
        pid_t grandchild = detach_guard(ends[0]) == 0 ? spawn_fork(/* death_signal= */ 0) : -1;

        if (grandchild == 0)
            run_guard(dir, instance, runner);
        _exit(grandchild < 0 ? errno : 0);
    }
    int error = child < 0 ? errno : 0, status = child > 0 ? spawn_wait(child) : 0;

    if (status > 0)
        error = WIFEXITED(status) ? WEXITSTATUS(status) : EINTR;
    close(ends[0]);
    if (error != 0)
        close(ends[1]);
    errno = error;
    return error == 0 ? ends[1] : -1;
}

bool guard_set_expiry(int guard, kith_time until_us)
{
    return write(guard, &until_us, sizeof until_us) == (ssize_t)sizeof until_us;
}
