#include "daemon/supervise/shell_adopt.h"
#include "lib/os/clock.h"
#include "lib/os/log.h"
#include "lib/os/procfs.h"
#include "workload/runtime/host_paths.h"
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define POLL_MS 10

/* True if a kith-run holds the directory's lock. */
static bool is_locked(const char *dir)
{
    int fd = rundir_lock(dir);
    if (fd >= 0) {
        close(fd);
        return false;
    }
    return errno == EWOULDBLOCK;
}

static bool is_same_boot(const struct run_state *s)
{
    char boot_id[PROCFS_BOOT_ID_LEN + 1];
    procfs_boot_id(boot_id);
    return bytes_equal_str(s->boot_id, boot_id);
}

static bool open_runner(struct adopted *a)
{
    return is_same_boot(&a->state) &&
           process_open(&a->runner, (pid_t)a->state.runner_pid, a->state.runner_start);
}

/* Returns the session id of a dead kith-run, or 0. The kernel does not reuse that pid while the session has members.
 * So if a different process has the pid, the session is empty. */
static pid_t session_of(const struct run_state *s)
{
    if (s->runner_pid == 0 || !is_same_boot(s))
        return 0;
    uint64_t start = procfs_start_time_any((pid_t)s->runner_pid);
    return start == 0 || start == s->runner_start ? (pid_t)s->runner_pid : 0;
}

static void kill_leftovers(const struct adopted *a)
{
    char marker[64];
    struct ulid_text id = ulid_text(&a->intent.instance);
    snprintf(marker, sizeof marker, "%s=%s", RUNDIR_MARKER, id.s);
    pid_t session = session_of(&a->state);
    int killed = procfs_kill_instance(session, marker);
    if (killed > 0)
        log_line(LOG_WARN_, "instance %s: its kith-run is gone; killed %d leftover processes", id.s,
                 killed);
}

/* Kills a kith-run that is still fetching its image, because its reports went to the previous daemon. Returns false
 * if the instance has already started. */
static bool kill_if_fetching(struct adopted *a, kith_time until_us)
{
    if (a->state.pid != 0)
        return false;
    process_signal(&a->runner, SIGKILL, /* value= */ 0);
    while (is_locked(a->dir) && clock_now_us() < until_us)
        poll(NULL, 0, POLL_MS);
    process_close(&a->runner);
    rundir_clean(a->dir);
    return true;
}

bool shell_adopt(struct adopted *ret, const char *data, const char *name, struct arena *mem,
                 kith_time until_us)
{
    char dir[RUNDIR_PATH_MAX], run[RUNDIR_PATH_MAX];
    struct ulid instance;
    *ret = (struct adopted){.runner.pidfd = -1};
    if (ulid_parse(&instance, bytes_str(name)) != 0 || !rundir_path(run, data, "run", NULL) ||
        !rundir_path(dir, run, name, NULL) || !rundir_read_intent(dir, &ret->intent, mem) ||
        !ulid_equal(&instance, &ret->intent.instance))
        return false;
    ret->dir = arena_str(mem, bytes_str(dir));
    while (is_locked(dir)) {
        ret->running = rundir_read_state(dir, &ret->state, mem) && open_runner(ret);
        if (ret->running && ret->state.pid != 0 && !host_paths_adopt(data, &ret->intent))
            log_line(LOG_WARN_, "instance %s: cannot record its host paths: %s", name,
                     strerror(errno));
        if (ret->running)
            return !kill_if_fetching(ret, until_us);
        if (clock_now_us() >= until_us)
            break;
        poll(NULL, 0, POLL_MS);
    }
    if (!rundir_read_state(dir, &ret->state, mem))
        ret->state = (struct run_state){0};
    kill_leftovers(ret);
    return true;
}
