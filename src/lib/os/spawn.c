#include "lib/os/spawn.h"

#include "lib/os/clock.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define READ_BYTES   65536
#define POLL_MAX_MS  60000
#define EXIT_POLL_MS 1 /* a program that has closed its output is about to exit */

static sigset_t signal_set(uint64_t signals)
{
    sigset_t set;

    sigemptyset(&set);
    for (int number = 1; number <= 64; number++) {
        if (signals & SPAWN_SIGNAL(number))
            sigaddset(&set, number); /* fails harmlessly for the two signals that libc reserves */
    }
    return set;
}

static int null_flags(int fd)
{
    return fd == STDIN_FILENO ? O_RDONLY : O_WRONLY;
}

/* ---- with posix_spawn() ---- */

static int add_actions(posix_spawn_file_actions_t *actions, const struct spawn_plan *p)
{
    int error = 0;

    for (int fd = 0; fd < p->fds_n && !error; fd++) {
        if (p->fds[fd] == SPAWN_NULL)
            error = posix_spawn_file_actions_addopen(actions, fd, "/dev/null", null_flags(fd), 0);
        else if (p->fds[fd] != SPAWN_INHERIT)
            error = posix_spawn_file_actions_adddup2(actions, p->fds[fd], fd);
    }
    if (!error && p->close_others)
        error = posix_spawn_file_actions_addclosefrom_np(actions, p->fds_n);
    if (!error && p->cwd)
        error = posix_spawn_file_actions_addchdir_np(actions, p->cwd);
    return error;
}

static void set_attributes(posix_spawnattr_t *attributes, const struct spawn_plan *p)
{
    sigset_t blocked = signal_set(p->blocked), defaults = signal_set(p->reset_signals);
    int flags = (p->sets_mask ? POSIX_SPAWN_SETSIGMASK : 0) |
                (p->reset_signals ? POSIX_SPAWN_SETSIGDEF : 0) |
                (p->group == SPAWN_OWN_GROUP ? POSIX_SPAWN_SETPGROUP : 0) |
                (p->group == SPAWN_OWN_SESSION ? POSIX_SPAWN_SETSID : 0);

    posix_spawnattr_setsigmask(attributes, &blocked);
    posix_spawnattr_setsigdefault(attributes, &defaults);
    posix_spawnattr_setflags(attributes, (short)flags);
}

static int start_with_posix_spawn(pid_t *ret, const struct spawn_plan *p)
{
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;

    posix_spawn_file_actions_init(&actions);
    posix_spawnattr_init(&attributes);
    set_attributes(&attributes, p);
    int error = add_actions(&actions, p);

    if (!error)
        error = (p->no_search ? posix_spawn : posix_spawnp)(
            ret, p->program, &actions, &attributes, (char *const *)(uintptr_t)p->argv, p->env);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    return error;
}

/* ---- with fork() ---- */

bool spawn_set_death_signal(pid_t parent, int death_signal)
{
    prctl(PR_SET_PDEATHSIG, death_signal);
    return getppid() == parent;
}

pid_t spawn_fork(int death_signal)
{
    pid_t parent = getpid(), pid = fork();

    if (pid == 0 && death_signal && !spawn_set_death_signal(parent, death_signal))
        _exit(SPAWN_EXEC_FAILED);
    return pid;
}

static bool assign_descriptor(int source, int fd)
{
    if (source != SPAWN_NULL)
        return source == SPAWN_INHERIT || dup2(source, fd) == fd;
    int null = open("/dev/null", null_flags(fd));

    return null == fd || (null >= 0 && dup2(null, fd) == fd && close(null) == 0);
}

static bool set_up_child(const struct spawn_plan *p)
{
    sigset_t blocked = signal_set(p->blocked);

    for (int number = 1; number <= 64; number++) {
        if (p->reset_signals & SPAWN_SIGNAL(number))
            signal(number, SIG_DFL);
    }
    if (p->sets_mask)
        sigprocmask(SIG_SETMASK, &blocked, NULL);
    if ((p->group == SPAWN_OWN_GROUP && setpgid(0, 0) < 0) ||
        (p->group == SPAWN_OWN_SESSION && setsid() < 0))
        return false;
    for (int fd = 0; fd < p->fds_n; fd++) {
        if (!assign_descriptor(p->fds[fd], fd))
            return false;
    }
    if (p->close_others)
        closefrom(p->fds_n);
    return !p->cwd || chdir(p->cwd) == 0;
}

static int start_forked(pid_t *ret, const struct spawn_plan *p)
{
    pid_t pid = spawn_fork(p->death_signal);

    if (pid < 0)
        return errno;
    if (pid > 0) {
        *ret = pid;
        return 0;
    }
    if (set_up_child(p)) {
        if (p->before_exec)
            p->before_exec(p->arg);
        (p->no_search ? execve : execvpe)(p->program, (char *const *)(uintptr_t)p->argv, p->env);
    }
    if (p->exec_failed)
        p->exec_failed(p->arg);
    _exit(SPAWN_EXEC_FAILED);
}

/* ---- common ---- */

int spawn_start(pid_t *ret, const struct spawn_plan *plan)
{
    struct spawn_plan p = *plan;
    int copies[SPAWN_FDS_MAX], copies_n = 0, error = 0;

    assert(p.fds_n >= 0 && p.fds_n <= SPAWN_FDS_MAX);
    p.program = p.program ? p.program : p.argv[0];
    p.env = p.env ? p.env : environ;
    /* Duplicate sources that are also targets: they could be overwritten before use, or keep their close-on-exec
     * flag. */
    for (int fd = 0; fd < p.fds_n && !error; fd++) {
        if (p.fds[fd] < 0 || p.fds[fd] >= p.fds_n)
            continue;
        p.fds[fd] = fcntl(p.fds[fd], F_DUPFD_CLOEXEC, p.fds_n);
        if (p.fds[fd] < 0)
            error = errno;
        else
            copies[copies_n++] = p.fds[fd];
    }
    if (!error)
        error = p.death_signal || p.before_exec || p.exec_failed ? start_forked(ret, &p)
                                                                 : start_with_posix_spawn(ret, &p);
    while (copies_n > 0)
        close(copies[--copies_n]);
    return error;
}

int spawn_piped(pid_t *ret, int *ret_fd, const struct spawn_plan *plan)
{
    struct spawn_plan p = *plan;
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) != 0)
        return errno;
    for (int fd = 0; fd < p.fds_n; fd++)
        p.fds[fd] = p.fds[fd] == SPAWN_PIPE ? ends[1] : p.fds[fd];
    int error = spawn_start(ret, &p);

    close(ends[1]);
    if (error)
        close(ends[0]);
    else
        *ret_fd = ends[0];
    return error;
}

int spawn_wait(pid_t pid)
{
    int status = -1;

    while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
        continue;
    return status;
}

struct spawn_result spawn_run(const struct spawn_plan *plan)
{
    pid_t pid = 0;
    int error = spawn_start(&pid, plan);

    return (struct spawn_result){error, error ? -1 : spawn_wait(pid)};
}

/* Returns 0 at the end of the output, or an errno. */
static int read_output(struct buf *out, int fd, size_t max_bytes, kith_time deadline_us)
{
    for (size_t before = out->len; out->len - before <= max_bytes;) {
        kith_time left_us = deadline_us - clock_now_us();

        if (left_us <= 0)
            return ETIMEDOUT;
        if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1,
                 (int)kith_time_min(left_us / KITH_MS + 1, POLL_MAX_MS)) <= 0)
            continue;
        buf_reserve(out, READ_BYTES);
        ssize_t n = read(fd, out->data + out->len, READ_BYTES);

        if (n == 0 || (n < 0 && errno != EINTR))
            return n == 0 ? 0 : errno;
        out->len += n > 0 ? (size_t)n : 0;
    }
    return EFBIG;
}

/* Returns false if the child still runs at the deadline. Does not reap the child. */
static bool wait_for_exit(pid_t pid, kith_time deadline_us)
{
    siginfo_t info = {0};

    while (waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) == 0 && !info.si_pid) {
        if (clock_now_us() >= deadline_us)
            return false;
        poll(NULL, 0, EXIT_POLL_MS);
    }
    return true;
}

struct spawn_result spawn_capture(struct buf *out, const struct spawn_plan *plan, size_t max_bytes,
                                  kith_time timeout_us)
{
    kith_time deadline_us = timeout_us ? clock_now_us() + timeout_us : KITH_NEVER;
    pid_t pid = 0;
    int fd = -1, error = spawn_piped(&pid, &fd, plan);

    if (error)
        return (struct spawn_result){error, -1};
    error = read_output(out, fd, max_bytes, deadline_us);
    close(fd);
    if (!error && timeout_us && !wait_for_exit(pid, deadline_us))
        error = ETIMEDOUT;
    if (error)
        kill(pid, SIGKILL);
    int status = spawn_wait(pid);

    return (struct spawn_result){error, error ? -1 : status};
}
