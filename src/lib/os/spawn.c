#include "lib/os/spawn.h"

#include "lib/os/clock.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define EXIT_POLL_MS 5 /* on a kernel without pidfd_open() */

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

static bool search_directories(char *ret, size_t size, const char *dirs, const char *name)
{
    while (*dirs) {
        size_t len = strcspn(dirs, ":");
        struct stat st;

        if (*dirs == '/' && (size_t)snprintf(ret, size, "%.*s/%s", (int)len, dirs, name) < size &&
            access(ret, X_OK) == 0 && stat(ret, &st) == 0 && S_ISREG(st.st_mode))
            return true;
        dirs += len + (dirs[len] == ':');
    }
    return false;
}

bool spawn_find_program(char *ret, size_t size, const char *name)
{
    const char *path = getenv("PATH");

    return (path && search_directories(ret, size, path, name)) ||
           search_directories(ret, size, "/usr/local/sbin:/usr/sbin:/sbin", name);
}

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

int spawn_create_memfd(struct bytes content)
{
    int fd = memfd_create("kith", MFD_CLOEXEC);

    if (fd < 0)
        return -1;
    if (fchmod(fd, 0600) == 0 &&
        (!content.len || pwrite(fd, content.data, content.len, 0) == (ssize_t)content.len))
        return fd;
    close(fd);
    return -1;
}

/* ---- monitoring ---- */

enum { OUTPUT, ERRORS, PIPES };
enum { EXIT = PIPES, WAKE, POLLED };

static void close_if_open(int *fd)
{
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
}

/* Reads what the pipe holds now, and no more, because a descendant may never stop writing. Closes it at its end. */
static size_t read_pipe(struct pollfd *from, struct buf *into)
{
    int queued = 0;

    if (!into || from->fd < 0)
        return 0;
    if (ioctl(from->fd, FIONREAD, &queued) != 0 || queued == 0) {
        if (from->revents & POLLHUP)
            close_if_open(&from->fd);
        return 0;
    }
    buf_reserve(into, (size_t)queued);
    ssize_t got = read(from->fd, into->data + into->len, (size_t)queued);

    if (got <= 0)
        return 0;
    into->len += (size_t)got;
    return (size_t)got;
}

/* Does not reap the child. */
static bool has_exited(pid_t pid)
{
    siginfo_t info = {0};

    return waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid;
}

/* Returns 0 once the child has exited, or the reason to kill it. */
static int monitor_child(pid_t pid, struct pollfd fds[POLLED], const struct spawn_monitor *m)
{
    kith_time deadline_us = m->timeout_us ? clock_now_us() + m->timeout_us : KITH_NEVER;
    kith_time interval_ms = fds[EXIT].fd >= 0 ? SPAWN_PROGRESS_MS : EXIT_POLL_MS;
    size_t output_bytes = 0;

    for (kith_time left_us; (left_us = deadline_us - clock_now_us()) > 0;) {
        if (m->wake)
            fds[WAKE] = *m->wake;
        (void)poll(fds, POLLED, (int)kith_time_min(left_us / KITH_MS + 1, interval_ms));
        if (m->wake)
            *m->wake = fds[WAKE];
        bool exited = has_exited(pid); /* before the reads, so that they get its last output */

        output_bytes += read_pipe(&fds[OUTPUT], m->output);
        (void)read_pipe(&fds[ERRORS], m->errors);
        if (m->output_max && output_bytes > m->output_max)
            return EFBIG;
        if (m->on_progress && !m->on_progress(m->arg))
            return ECANCELED;
        if (exited)
            return 0;
    }
    return ETIMEDOUT;
}

/* Stores the read ends in `fds`, also after an error. Returns 0 or an errno. */
static int start_with_pipes(pid_t *ret, struct pollfd fds[PIPES], const struct spawn_plan *plan,
                            const struct spawn_monitor *m)
{
    struct spawn_plan p = *plan;
    int ends[PIPES][2] = {{-1, -1}, {-1, -1}};
    bool failed = (m->output && pipe2(ends[OUTPUT], O_CLOEXEC) != 0) ||
                  (m->errors && pipe2(ends[ERRORS], O_CLOEXEC) != 0);

    for (int fd = 0; fd < p.fds_n; fd++) {
        if (p.fds[fd] == SPAWN_PIPE || p.fds[fd] == SPAWN_ERROR_PIPE)
            p.fds[fd] = ends[p.fds[fd] == SPAWN_PIPE ? OUTPUT : ERRORS][1];
    }
    int error = failed ? errno : spawn_start(ret, &p);

    for (int i = 0; i < PIPES; i++) {
        fds[i] = (struct pollfd){.fd = ends[i][0], .events = POLLIN};
        close_if_open(&ends[i][1]);
    }
    return error;
}

struct spawn_result spawn_run_monitored(const struct spawn_plan *plan,
                                        const struct spawn_monitor *monitor)
{
    struct pollfd fds[POLLED] = {[EXIT] = {.fd = -1, .events = POLLIN}, [WAKE] = {.fd = -1}};
    pid_t pid = 0;
    int status = -1, error = start_with_pipes(&pid, fds, plan, monitor);

    if (!error) {
        fds[EXIT].fd = (int)syscall(SYS_pidfd_open, pid, 0);
        error = monitor_child(pid, fds, monitor);
        if (error)
            kill(pid, SIGKILL);
        status = spawn_wait(pid);
    }
    for (int i = 0; i <= EXIT; i++)
        close_if_open(&fds[i].fd);
    return (struct spawn_result){error, error ? -1 : status};
}

struct spawn_result spawn_capture(struct buf *out, const struct spawn_plan *plan, size_t max_bytes,
                                  kith_time timeout_us)
{
    struct spawn_monitor monitor = {
        .output = out, .output_max = max_bytes, .timeout_us = timeout_us};

    return spawn_run_monitored(plan, &monitor);
}
