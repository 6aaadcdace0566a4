#include "workload/runner/supervisor.h"

#include "lib/base/mem.h"
#include "lib/base/own_user.h"
#include "lib/os/clock.h"
#include "lib/os/procfs.h"
#include "workload/runner/child.h"
#include "workload/runner/container.h"
#include "workload/runner/guard.h"
#include "workload/runner/hook.h"
#include "workload/runner/isolation.h"
#include "workload/runner/lease.h"
#include "workload/runner/network.h"
#include "workload/runner/oom_cause.h"
#include "workload/runner/output.h"
#include "workload/runner/reload.h"
#include "workload/runner/secrets.h"
#include "workload/runner/stopper.h"
#include "workload/runtime/confine.h"
#include "workload/runtime/numa.h"
#include "workload/runtime/procenv.h"
#include "workload/runtime/rundir.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

enum { HOOK_FAILED = CHILD_HOST_ERROR + 1 };

struct run {
    const char *dir;
    struct arena mem;
    struct run_intent intent;
    struct output output;
    struct output_pipes pipes; /* of a process that has just started */
    int signal_fd, memory_fd, guard_fd;
    struct confined confined;
    struct container_run container;
    struct stopper stopper; /* for the first process and its descendants */
    struct stop_hook hook;
    struct files files;
    struct run_secrets secrets;
    struct isolation isolation;
    struct reload reload;
    bool up;                /* the main process has started */
    bool hook_in_container; /* before_start is running in the container, which outlives it */
    struct run_lease_watch lease;
    int64_t started_ms, status;
    struct oom_evidence oom;
    enum oom_cause oom_cause;
};

/* ---- reports to kithd ---- */

/* Reports the result of the start (rundir.h). Errors are ignored, since kithd may be gone. */
static void report_result(char sign, const char *why, bool host_error)
{
    char text[RUNDIR_REPORT_MAX];
    int len = snprintf(text, sizeof text, "%c%s", sign, why);
    size_t used = (size_t)len < sizeof text ? (size_t)len : sizeof text - 1;
    used += host_error; /* a trailing NUL marks a problem of the host */
    ssize_t ignored = write(RUNDIR_FD_REPORT, text, used);
    (void)ignored;
    close(RUNDIR_FD_REPORT);
    if (sign != '+')
        fprintf(stderr, "kith-run: %s\n", why);
}

/* Sent before the file `state` is written, which takes as long as the whole rest of a start. */
static void report_started(const struct run *r)
{
    char text[64];
    snprintf(text, sizeof text, RUNDIR_STARTED_FORMAT, (uint32_t)r->stopper.first, r->started_ms);
    report_result('+', text, /* host_error= */ false);
    sched_yield(); /* with few CPUs, let kithd handle the report first */
}

static void report_progress(const char *status)
{
    char text[RUNDIR_REPORT_MAX];
    int len = snprintf(text, sizeof text, "%c%s", RUNDIR_PROGRESS, status);
    ssize_t ignored =
        write(RUNDIR_FD_REPORT, text, (size_t)len < sizeof text ? (size_t)len : sizeof text - 1);
    (void)ignored;
}

static int write_state(struct run *r)
{
    char boot_id[PROCFS_BOOT_ID_LEN + 1];
    procfs_boot_id(boot_id);
    struct run_state state = {
        .boot_id = bytes_str(boot_id),
        .runner_pid = (uint32_t)getpid(),
        .runner_start = procfs_start_time(getpid()),
        .pid = (uint32_t)r->stopper.first,
        .start = procfs_start_time_any(r->stopper.first),
        .started_ms = r->started_ms > 0 ? r->started_ms : clock_wall_us() / KITH_MS,
    };
    struct buf out = {0};
    run_state_encode(&out, &state);
    int rc = rundir_write(r->dir, "state", buf_bytes(&out), /* sync= */ false);
    buf_deinit(&out);
    return rc;
}

static int write_exit(const struct run *r)
{
    struct run_exit e = {.status = r->status,
                         .ended_ms = clock_wall_us() / KITH_MS,
                         .oom_killed = r->oom_cause == OOM_CAUSE_LIMIT,
                         .host_oom = r->oom_cause == OOM_CAUSE_HOST};
    e.lease_expired = r->lease.expired;
    struct buf out = {0};
    run_exit_encode(&out, &e);
    int rc = rundir_write(r->dir, "exit", buf_bytes(&out), /* sync= */ true);
    buf_deinit(&out);
    return rc;
}

/* ---- supervision ---- */

/* Returns false when there is nothing left to supervise. */
static bool reap_children(struct run *r)
{
    bool first_exited = false;
    for (;;) {
        int status;
        pid_t pid = waitpid(-1, &status, WNOHANG);
        if (pid < 0 && errno == EINTR)
            continue;
        if (pid <= 0) {
            if (pid == 0 && first_exited && !r->hook_in_container)
                stopper_on_first_exit(&r->stopper);
            return pid == 0 && !(first_exited && r->hook_in_container);
        }
        char error[RELOAD_ERROR_MAX];
        if (reload_handle_exit(&r->reload, pid, status, error) && error[0] != '\0')
            output_write_note(&r->output, "reload", error);
        if (hook_handle_exit(&r->hook, pid))
            stopper_signal(&r->stopper, r->hook.signal, SIGNAL_BY_KITHD);
        if (pid == r->stopper.first && !r->stopper.first_exited) {
            first_exited = true;
            r->status = WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
        }
    }
}

/* kithd has changed the instance's files or its retention. */
static void on_config_changed(struct run *r)
{
    char why[256] = "";
    uint32_t changed = files_update(&r->files, why, sizeof why);
    output_reload_retention(&r->output);
    if (why[0] != '\0')
        output_write_note(&r->output, "files", why);
    if (r->up && !r->stopper.first_exited)
        reload_notify(&r->reload, &r->files, changed, r->stopper.first);
}

static const char *bundle_of(const struct run *r)
{
    return r->container.dir[0] != '\0' ? r->container.dir : NULL;
}

static void on_kithd_signal(struct run *r, int signal)
{
    char why[256] = "";
    if (signal == RUNFILES_CHANGED) {
        on_config_changed(r);
        return;
    }
    /* The start of a hook in a frozen cgroup would keep this process from relaying the renewal. */
    bool may_run_hook =
        !r->stopper.first_exited && !(r->intent.lease_freezes && run_lease_is_ending(&r->lease));

    if (may_run_hook && hook_intercept_signal(&r->hook, &r->intent, bundle_of(r), &r->confined,
                                              signal, why, sizeof why)) {
        output_add(&r->output, &r->hook.pipes);
        return;
    }
    if (why[0] != '\0')
        output_write_note(&r->output, "before_stop", why);
    stopper_signal(&r->stopper, signal, SIGNAL_BY_KITHD);
}

static void on_signals(struct run *r)
{
    struct signalfd_siginfo s;
    while (read(r->signal_fd, &s, sizeof s) == (ssize_t)sizeof s) {
        if ((int)s.ssi_signo == SIGRTMIN)
            on_kithd_signal(r, s.ssi_int);
        else if (s.ssi_signo != SIGCHLD)
            stopper_signal(&r->stopper, (int)s.ssi_signo, stopper_source_of(s.ssi_pid));
    }
}

static void relay_lease(struct run *r)
{
    bool was_expired = r->lease.expired;

    if (!r->intent.lease_freezes)
        return;
    r->intent.lease_freezes = run_lease_relay(&r->lease, r->dir, r->guard_fd);
    if (r->lease.expired != was_expired)
        output_write_note(&r->output, "lease",
                          was_expired ? "renewed: the service continues"
                                      : "expired: the service is frozen");
}

static void on_lease(struct run *r)
{
    int signal = r->intent.stop.signal > 0 ? r->intent.stop.signal : SIGTERM;
    kith_time grace_us = r->intent.stop.grace_ms * KITH_MS;
    if (r->intent.lease_freezes) {
        relay_lease(r);
        return;
    }
    if (r->intent.lease_grace_ms)
        grace_us = kith_time_min(grace_us, r->intent.lease_grace_ms * KITH_MS);
    switch (run_lease_check(&r->lease, r->dir, grace_us)) {
    case RUN_LEASE_EXPIRED:
        output_write_note(&r->output, "ends", "its lease has expired");
        stopper_signal(&r->stopper, signal, SIGNAL_BY_KITHD);
        break;
    case RUN_LEASE_KILL:
        stopper_signal(&r->stopper, SIGKILL, SIGNAL_BY_KITHD);
        break;
    case RUN_LEASE_NO_ACTION:
        break;
    }
}

/* Polls until the deadline. A finite wait is capped at an hour. */
static void poll_until(struct pollfd *fds, nfds_t count, kith_time until_us)
{
    kith_time now_us = clock_now_us();
    kith_time left_us = until_us > now_us ? kith_time_min(until_us - now_us, KITH_HOUR) : 0;
    struct timespec left = {left_us / KITH_SEC, left_us % KITH_SEC * 1000};
    ppoll(fds, count, until_us == KITH_NEVER ? NULL : &left, NULL);
}

static void supervise_children(struct run *r)
{
    output_add(&r->output, &r->pipes);
    while (reap_children(r)) {
        if (!r->stopper.first_exited)
            reload_start_next(&r->reload, &r->files, &r->intent);
        output_add(&r->output, &r->reload.pipes);
        struct pollfd fds[] = {{.fd = r->signal_fd, .events = POLLIN},
                               {.fd = r->lease.fd, .events = POLLIN},
                               {.fd = r->memory_fd, .events = POLLIN},
                               {.fd = r->isolation.fd, .events = POLLPRI},
                               {.fd = output_fd(&r->output), .events = POLLIN}};
        kith_time at_us = kith_time_min(stopper_tick(&r->stopper), hook_tick(&r->hook));
        at_us = kith_time_min(at_us, output_deadline(&r->output));
        poll_until(fds, sizeof fds / sizeof *fds, kith_time_min(at_us, reload_tick(&r->reload)));
        if (fds[0].revents != 0)
            on_signals(r);
        if (fds[1].revents != 0)
            on_lease(r);
        if (fds[2].revents != 0 && confine_handle_oom(&r->confined, r->memory_fd))
            stopper_signal(&r->stopper, SIGKILL, SIGNAL_BY_KITHD);
        if (fds[3].revents != 0)
            isolation_remount(&r->isolation);
        output_process(&r->output);
    }
    if (r->intent.lease_freezes) { /* runc must be able to work in the cgroup */
        r->lease.expired = r->lease.relayed_us <= clock_boot_us();
        (void)guard_set_expiry(r->guard_fd, KITH_NEVER);
    }
    output_drain(&r->output);
}

/* ---- start and exit ---- */

static int open_signals(void)
{
    sigset_t set;
    sigemptyset(&set);
    static const int signals[] = {SIGCHLD, SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2};
    for (size_t i = 0; i < sizeof signals / sizeof *signals; i++)
        sigaddset(&set, signals[i]);
    sigaddset(&set, SIGRTMIN);
    sigprocmask(SIG_BLOCK, &set, NULL);
    signal(SIGPIPE, SIG_IGN);
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

/* Consumes kithd's pending signals. Without a program to deliver them to, each one means stop. */
static bool is_start_cancelled(struct run *r)
{
    siginfo_t info;
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGRTMIN);
    while (sigtimedwait(&set, &info, &(struct timespec){0}) == SIGRTMIN) {
        if (info.si_value.sival_int != RUNFILES_CHANGED)
            return true;
        on_config_changed(r);
    }
    return false;
}

/* The preparations take long enough for the lease to expire, or for kithd to cancel the start. A database that is
 * killed while it initialises may never start again. Returns as child_start(). */
static int await_clearance(struct run *r, char *why, size_t why_size)
{
    if (r->intent.lease_freezes && !run_lease_await(&r->lease, r->dir))
        snprintf(why, why_size,
                 "its host's lease has expired: a majority of the voters must renew it");
    else if (is_start_cancelled(r))
        snprintf(why, why_size, "cancelled before its process had started");
    else
        return 0;
    return CHILD_HOST_ERROR;
}

/* Runs before_start to completion. Returns HOOK_FAILED with the exit status in r->status, or as child_start(). */
static int run_before_start(struct run *r, char *why, size_t why_size)
{
    const struct hook_spec *hook = &r->intent.before_start;
    uint32_t before_stop_n = r->intent.before_stop.argv_n;
    int rc = await_clearance(r, why, why_size);
    if (rc != 0 || hook->argv_n == 0)
        return rc;
    struct run_intent intent = hook_make_intent(&r->intent, hook, bundle_of(r), &r->mem);
    r->hook_in_container = bundle_of(r) != NULL;
    r->intent.before_stop.argv_n = 0;       /* before_stop does not apply to this hook */
    const struct confined no_cgroups = {0}; /* the hook itself runs in the container's cgroups */
    rc = child_start(&intent, r->hook_in_container ? &no_cgroups : &r->confined, &r->stopper.first,
                     &r->pipes, why, why_size);
    if (rc != 0)
        return rc;
    kith_time until_us = clock_now_us() + hook->timeout_ms * KITH_MS;
    r->stopper.kill_us = until_us;
    relay_lease(r);
    write_state(r); /* for a kithd that starts meanwhile */
    supervise_children(r);
    r->intent.before_stop.argv_n = before_stop_n;
    r->hook_in_container = false;
    bool stop_requested = r->stopper.signal != 0;
    r->stopper = (struct stopper){.stop = r->intent.stop};
    if (r->status == 0 && !stop_requested)
        return await_clearance(r, why, why_size);
    if (r->status < 0 && clock_now_us() >= until_us)
        snprintf(why, why_size, "before_start was killed: it took longer than %u ms",
                 hook->timeout_ms);
    else
        snprintf(why, why_size, "before_start exited %s %d",
                 r->status < 0 ? "on signal" : "with status",
                 (int)(r->status < 0 ? -r->status : r->status));
    if (r->status == 0)
        r->status = -SIGTERM; /* it exited on a stop request */
    return HOOK_FAILED;
}

static int start_container(struct run *r, char *why, size_t why_size)
{
    r->stopper.in_container = true;
    write_state(r); /* for a kithd that starts while the image is fetched */
    int rc = container_create(&r->container, r->dir, &r->intent, r->signal_fd, report_progress, why,
                              why_size);
    if (rc == 0)
        oom_cause_watch_process(&r->oom, r->container.pid);
    if (rc == 0)
        rc = run_before_start(r, why, why_size);
    r->stopper.in_container = true;
    if (rc == 0)
        return container_start(&r->container, &r->stopper.first, &r->pipes, why, why_size);
    /* Before reporting to kithd, which may start the next run immediately. */
    container_destroy(&r->container, NULL);
    return rc;
}

/* Fetches the instance's artifact, if it has one, and locks it for the life of this process. Returns as
 * child_start(). */
static int get_artifact(struct run *r, char *why, size_t why_size)
{
    struct image found;
    struct fetch_options order = {.reference = procenv_artifact_ref(&r->mem, &r->intent.artifact),
                                  .max_bytes = r->intent.image_bytes,
                                  .signals = r->signal_fd,
                                  .on_progress = report_progress};
    if (order.reference.len == 0)
        return 0;
    order.store = arena_printf(&r->mem, "%s/../../images", r->dir); /* DATA/run/INSTANCE */
    write_state(r); /* for a kithd that starts meanwhile */
    fetch_confine(&r->intent);
    return fetch_image(&found, &order, &r->mem, why, why_size);
}

/* Returns as run_before_start(). */
static int start_instance(struct run *r, char *why, size_t why_size)
{
    if (!rundir_read_intent(r->dir, &r->intent, &r->mem) ||
        (r->intent.argv_n == 0 && r->intent.container.image.len == 0)) {
        snprintf(why, why_size, "no valid intent in %s", r->dir);
        return CHILD_HOST_ERROR;
    }
    /* Its logs may be requested as soon as it is reported as running. */
    if (!output_open(&r->output, r->dir)) {
        snprintf(why, why_size, "cannot write output into %s: %s", r->dir, strerror(errno));
        return CHILD_HOST_ERROR;
    }
    if (r->intent.lease_us != 0 && (r->guard_fd = guard_start(r->dir, &r->intent.instance)) < 0) {
        snprintf(why, why_size, "cannot start kith-guard: %s", strerror(errno));
        return CHILD_HOST_ERROR;
    }
    if (geteuid() != 0 && own_user_parse(r->intent.user) >= OWN_USER_FIRST)
        output_write_note(&r->output, "warning",
                          "it runs as the daemon's user, because only root can give it its own");
    int rc = isolation_begin(&r->isolation, &r->intent, r->dir, why, why_size);
    if (rc == 0)
        rc = secrets_load(&r->secrets, &r->intent, &r->mem, why, why_size);
    if (rc != 0)
        return rc;
    if (r->intent.limits.numa_nodes > 0 && numa_pin_process(r->intent.limits.numa_nodes) != 0) {
        snprintf(why, why_size, "cannot pin it to its NUMA nodes: %s", strerror(errno));
        return CHILD_HOST_ERROR;
    }
    if (confine_has_limits(&r->intent.limits) &&
        confine_make(&r->confined, "", &r->intent.limits, ulid_text(&r->intent.instance).s, why,
                     why_size) != 0)
        return CHILD_HOST_ERROR;
    oom_cause_watch_limit(&r->oom, &r->confined);
    if (r->intent.limits.oom_kill != OOM_KILL_PROCESS)
        r->memory_fd = confine_watch_oom(&r->confined);
    if (!run_lease_begin(&r->lease, r->intent.lease_us)) {
        snprintf(why, why_size, "cannot watch its lease: %s", strerror(errno));
        return CHILD_HOST_ERROR;
    }
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    r->signal_fd = open_signals();
    r->stopper.stop = r->intent.stop;
    bool in_container = r->intent.container.image.len > 0;
    rc = in_container ? 0 : get_artifact(r, why, why_size);
    if (rc == 0 && !in_container)
        rc = network_confine(&r->intent, &r->confined, /* container= */ 0, why, why_size);
    if (rc == 0 && !in_container)
        rc = files_install(&r->files, &r->intent, why, why_size);
    if (in_container)
        return start_container(r, why, why_size);
    if (r->intent.lease_freezes) /* without the group, an expiry kills the process */
        (void)confine_make_unified(&r->confined, ulid_text(&r->intent.instance).s);
    if (rc == 0)
        rc = run_before_start(r, why, why_size);
    if (rc != 0)
        return rc;
    return child_start(&r->intent, &r->confined, &r->stopper.first, &r->pipes, why, why_size);
}

int supervisor_run(const char *dir)
{
    static struct run r; /* not on the stack: most of its pages are never touched */
    r.dir = dir;
    r.signal_fd = r.memory_fd = r.lease.fd = r.isolation.fd = -1;
    r.pipes = r.reload.pipes = r.hook.pipes = (struct output_pipes){-1, -1};
    r.files.dir = dir;
    r.container.files = &r.files;
    r.container.secrets = &r.secrets;
    char why[RUNDIR_REPORT_MAX];
    fcntl(RUNDIR_FD_REPORT, F_SETFD, FD_CLOEXEC);
    fcntl(RUNDIR_FD_LOCK, F_SETFD, FD_CLOEXEC);
    setsid(); /* fails harmlessly when kithd has made the session already */
    int rc = start_instance(&r, why, sizeof why);
    /* `notify_parent` means that kithd accepts the start report before the file `state` exists. */
    bool reported = rc == 0 && r.intent.notify_parent;
    r.started_ms = clock_wall_us() / KITH_MS;
    if (rc == 0)
        relay_lease(&r);
    if (reported)
        report_started(&r);
    if (rc == 0 && write_state(&r) != 0) {
        snprintf(why, sizeof why, "cannot write %s/state: %s", dir, strerror(errno));
        stopper_signal(&r.stopper, SIGKILL, SIGNAL_BY_KITHD);
        rc = CHILD_HOST_ERROR;
    }
    if (rc == HOOK_FAILED)
        write_exit(&r);
    if (!reported)
        report_result(rc == 0             ? '+'
                      : rc == HOOK_FAILED ? RUNDIR_HOOK_FAILED
                                          : '-',
                      rc == 0 ? "" : why, rc == CHILD_HOST_ERROR);
    else if (rc != 0)
        output_write_note(&r.output, "ends", why);
    r.up = rc == 0;
    oom_cause_watch_process(&r.oom, getpid()); /* unless it has a cgroup of its own */
    if (r.stopper.first > 0)
        supervise_children(&r);
    r.oom_cause = oom_cause_find(&r.oom, &r.confined, &r.intent.limits, r.status);
    oom_cause_deinit(&r.oom);
    container_destroy(&r.container, &r.status);
    secrets_remove_files(&r.secrets);
    confine_remove(&r.confined);
    if (rc == 0 || reported)
        rc = write_exit(&r);
    output_close(&r.output);
    files_deinit(&r.files);
    isolation_end(&r.isolation);
    arena_deinit(&r.mem);
    return rc != 0;
}
