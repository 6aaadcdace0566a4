#include "workload/runner/once.h"

#include "lib/os/spawn.h"
#include "workload/runner/container.h"
#include "workload/runner/probe.h"
#include "workload/runtime/confine.h"
#include "workload/runtime/program_fd.h"
#include "workload/runtime/rundir.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#define LOCK_FD (PROGRAM_FD + 1)

struct once {
    struct run_intent intent;
    struct run_secret login;
    struct run_secrets secrets;
    struct files files;
    struct confined confined;
    struct container_run container;
    int signals;
    char why[RUNDIR_REPORT_MAX];
    struct arena mem;
};

static void ignore_progress(const char *text)
{
    (void)text;
}

/* The caller's death must not kill this process, which has to remove the container. */
static int open_signals(void)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGCHLD);
    sigaddset(&set, SIGTERM);
    sigprocmask(SIG_SETMASK, &set, NULL);
    signal(SIGPIPE, SIG_IGN);
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    (void)setpgid(0, 0);
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

static bool start_container(struct once *o, const char *dir, pid_t *ret_pid)
{
    struct output_pipes none;

    o->login = (struct run_secret){.use.name = o->intent.container.login, .value = o->intent.login};
    o->secrets = (struct run_secrets){o->intent.instance, &o->login, o->intent.login.len > 0};
    o->files.dir = dir;
    o->container.files = &o->files;
    o->container.secrets = &o->secrets;
    o->container.is_tool = true;
    return (!confine_has_limits(&o->intent.limits) ||
            confine_make(&o->confined, "", &o->intent.limits, ulid_text(&o->intent.instance).s,
                         o->why, sizeof o->why) == 0) &&
           container_create(&o->container, dir, &o->intent, o->signals, ignore_progress, o->why,
                            sizeof o->why) == 0 &&
           container_start(&o->container, ret_pid, &none, o->why, sizeof o->why) == 0;
}

/* Returns the exit status, or the negated signal. */
static int64_t await_exit(const struct once *o, pid_t pid)
{
    struct signalfd_siginfo info;
    int status = 0;

    while (waitpid(pid, &status, WNOHANG) == 0) {
        (void)poll(&(struct pollfd){.fd = o->signals, .events = POLLIN}, 1, -1);
        if (read(o->signals, &info, sizeof info) == sizeof info && info.ssi_signo != SIGCHLD)
            kill(pid, SIGKILL);
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
}

int once_run(const char *data)
{
    static struct once o = {.why = "kith-run once was given no description"};
    const char *parent = arena_printf(&o.mem, "%s/" CONTAINER_TOOL_LOCKS, data), *dir = NULL;
    int64_t status = ONCE_FAILED;
    pid_t pid = 0;

    (void)fcntl(LOCK_FD, F_SETFD, FD_CLOEXEC);
    o.signals = open_signals();
    if (probe_read_intent(&o.intent, &o.mem))
        dir = arena_printf(&o.mem, "%s/%s", parent, ulid_text(&o.intent.instance).s);
    close(PROGRAM_FD);
    bool is_locked =
        dir && rundir_make(parent, 0700) && rundir_make(dir, 0700) && rundir_lock(dir) >= 0;

    if (dir && !is_locked)
        snprintf(o.why, sizeof o.why, "cannot lock %s: %s", dir, strerror(errno));
    if (is_locked && start_container(&o, dir, &pid))
        status = await_exit(&o, pid);
    else
        fprintf(stderr, "kith-run: %s\n", o.why);
    container_destroy(&o.container, &status);
    confine_remove(&o.confined);
    files_deinit(&o.files);
    if (is_locked)
        rundir_remove(dir);
    arena_deinit(&o.mem);
    return (int)(status < 0 ? 128 - status : status);
}

pid_t once_spawn(const char *data, struct run_intent *intent, const int streams[3], int lock)
{
    struct wire_error err;
    struct buf encoded = {0};
    pid_t pid = 0;

    errno = E2BIG;
    if (getrandom(&intent->instance, sizeof intent->instance, 0) < 0 ||
        wire_check(&run_intent_struct, intent, &err) != 0)
        return 0;
    run_intent_encode(&encoded, intent);
    int fd = spawn_create_memfd(buf_bytes(&encoded));

    buf_deinit(&encoded);
    if (fd < 0)
        return 0;
    struct arena mem = {0};
    int error = spawn_start(
        &pid,
        &(struct spawn_plan){
            .argv = (const char *[]){fetch_sibling_path(&mem, "kith-run"), "once", data, NULL},
            .fds = {streams[0], streams[1], streams[2], [PROGRAM_FD] = fd, [LOCK_FD] = lock},
            .fds_n = LOCK_FD + 1,
            .close_others = true,
            .death_signal = SIGTERM});

    close(fd);
    arena_deinit(&mem);
    errno = error;
    return error ? 0 : pid;
}
