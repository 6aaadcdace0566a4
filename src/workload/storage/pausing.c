#include "workload/storage/pausing.h"

#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/procfs.h"
#include "lib/os/spawn.h"
#include "workload/runtime/confine.h"
#include "workload/runtime/rundir.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define RECHECK_US 2000
/* After this time, a thread that is still in a system call, such as fsync(), counts as stopped. A crash could have
 * interrupted that call too. */
#define SETTLE_US (2 * KITH_SEC)

enum { GUARD_RELEASED, GUARD_TIMED_OUT };

/* ---- the guard ---- */

/* Children first, so that no parent sees one that is still stopped. */
static void continue_all(const struct buf *stopped)
{
    struct procfs_process proc;

    for (size_t at = stopped->len; at >= sizeof(proc); at -= sizeof(proc)) {
        memcpy(&proc, stopped->data + at - sizeof(proc), sizeof(proc));
        if (procfs_start_time_any(proc.pid) == proc.start_time)
            kill(proc.pid, SIGCONT);
    }
}

/* The guard sends SIGSTOP itself, so that none can arrive after it has resumed the processes. */
static int run_guard(int from, kith_time until_us)
{
    struct buf stopped = {0};
    struct procfs_process proc;
    sigset_t all;

    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, NULL);
    setsid(); /* kithd kills the job's process group */
    for (kith_time left_us; (left_us = until_us - clock_now_us()) > 0;) {
        if (poll(&(struct pollfd){.fd = from, .events = POLLIN}, 1, (int)(left_us / KITH_MS) + 1) <=
            0)
            continue;
        if (recv(from, &proc, sizeof(proc), 0) != sizeof(proc)) {
            continue_all(&stopped);
            return GUARD_RELEASED;
        }
        buf_append(&stopped, &proc, sizeof(proc));
        if (procfs_start_time_any(proc.pid) == proc.start_time)
            kill(proc.pid, SIGSTOP);
    }
    continue_all(&stopped);
    return GUARD_TIMED_OUT;
}

/* ---- stopping ---- */

static bool is_among(const struct buf *known, const struct procfs_process *proc)
{
    const struct procfs_process *all = (const void *)known->data;

    for (size_t i = 0; i < known->len / sizeof(*all); i++) {
        if (all[i].pid == proc->pid && all[i].start_time == proc->start_time)
            return true;
    }
    return false;
}

/* One pass over an instance's processes. Those that were already stopped are not resumed later. Returns false if a
 * thread can still run. A process that is frozen without its lease takes the signal when it is thawed. */
static bool stop_instance(struct pausing *p, const struct run_state *state, const struct ulid *id)
{
    bool is_frozen = confine_is_frozen(ulid_text(id).s);
    bool settling = clock_now_us() < p->began_us + SETTLE_US, stopped = true;
    struct procfs_process *all = NULL;
    size_t count = procfs_start_time((pid_t)state->runner_pid) == state->runner_start
                       ? procfs_descendants((pid_t)state->runner_pid, &all)
                       : 0;

    for (size_t i = 0; i < count; i++) {
        enum procfs_run_state run_state = procfs_run_state_of(all[i].pid);

        if (run_state != PROCFS_STOPPED && !is_among(&p->targets, &all[i])) {
            buf_append(&p->targets, &all[i], sizeof(all[i]));
            (void)send(p->to_guard, &all[i], sizeof(all[i]), MSG_NOSIGNAL);
            stopped = false;
        }
        stopped = stopped && (is_frozen || run_state == PROCFS_STOPPED ||
                              (run_state == PROCFS_IN_KERNEL && !settling));
    }
    mem_free(all);
    return stopped;
}

/* A process may fork between the listing and its stop, so two consecutive passes must find nothing running. */
static bool stop_all(struct pausing *p, struct backup_job *job)
{
    struct run_state *states = arena_array(&job->mem, job->order.instances_n, sizeof(*states));
    unsigned clean_passes = 0;

    for (uint32_t i = 0; i < job->order.instances_n; i++) {
        const char *id = arena_printf(&job->mem, "%s", ulid_text(&job->order.instances[i]).s);

        if (!rundir_read_state(arena_printf(&job->mem, "%s/run/%s", job->data, id), &states[i],
                               &job->mem))
            return backup_job_fail(job, "the instance %s has just started or ended", id);
    }
    while (clean_passes < 2 && clock_now_us() < p->began_us + job->order.pause_ms * KITH_MS) {
        bool stopped = true;

        for (uint32_t i = 0; i < job->order.instances_n; i++)
            stopped = stop_instance(p, &states[i], &job->order.instances[i]) && stopped;
        clean_passes = stopped ? clean_passes + 1 : 0;
        if (!stopped)
            usleep(RECHECK_US);
    }
    return clean_passes == 2 || backup_job_fail(job, "the service's processes did not stop");
}

bool pausing_begin(struct pausing *ret, struct backup_job *job)
{
    int pair[2];

    *ret = (struct pausing){.began_us = clock_now_us()};
    if (!job->order.instances_n)
        return true;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0 ||
        (ret->guard = spawn_fork(/* death_signal= */ 0)) < 0)
        return backup_job_fail(job, "cannot start a process: %s", strerror(errno));
    if (ret->guard == 0) {
        close(pair[0]);
        _exit(run_guard(pair[1], ret->began_us + job->order.pause_ms * KITH_MS));
    }
    close(pair[1]);
    ret->to_guard = pair[0];
    return stop_all(ret, job);
}

bool pausing_end(struct pausing *p, struct backup_job *job)
{
    int status = 0;

    if (p->guard <= 0)
        return true;
    close(p->to_guard);
    waitpid(p->guard, &status, 0);
    job->result.paused_ms = (uint32_t)((clock_now_us() - p->began_us) / KITH_MS) + 1;
    if (!WIFEXITED(status)) /* the guard was killed, so the processes are still stopped */
        continue_all(&p->targets);
    buf_deinit(&p->targets);
    if (!WIFEXITED(status) || WEXITSTATUS(status) == GUARD_RELEASED)
        return true;
    return backup_job_fail(
        job,
        "copying the last changes took %u ms, and the service was continued after "
        "%u ms: %s",
        job->result.paused_ms, job->order.pause_ms,
        job->order.inventory ? "stop it for the export"
                             : "raise backup.pause, or back up a dump with `pause: off`");
}
