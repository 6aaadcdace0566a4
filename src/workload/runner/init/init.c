/* INIT_CALL_* are the packets of the protocol with kith-run. Sealed words are arguments that may contain secrets: they
 * arrive over that protocol, and replace placeholders in argv. */
#include "workload/runner/init/init.h"

#include "workload/runner/init/init_commands.h"
#include "workload/runner/init/sealed_words.h"
#include "workload/runtime/init_call.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define EXECS_MAX       64
#define ORPHAN_GRACE_MS 1000 /* time for leftover processes after an unrequested exit */
#define NO_TIME         INT64_MAX

struct exec_session { /* a command that runs next to the service, as with `docker exec` */
    int fd;           /* the connection; -1: free slot */
    pid_t pid;
};

struct init {
    int signals, listener, runner_fd; /* runner_fd: kith-run's connection */
    char command;                     /* INIT_CALL_GO, INIT_CALL_ENDED if kith-run is gone, or 0 */
    enum init_mode mode;
    long grace_ms;
    pid_t main_pid;
    int status; /* wait status of `main_pid`, once it has exited */
    bool main_exited;
    /* The SIGTERM, SIGINT or SIGQUIT that requested a stop; 0 if none has arrived. */
    int stop_signal;
    int64_t signal_others_ms, exit_at_ms; /* when to signal the other processes, and when to exit */
    struct exec_session execs[EXECS_MAX];
};

static int64_t now_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (int64_t)t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

/* ---- programs ---- */

/* Starts the service's program, and reports the result to kith-run. Returns -1 on failure. */
static pid_t start_service(char **argv, int runner_fd)
{
    char text[512];
    int failure[2];
    pid_t pid = pipe2(failure, O_CLOEXEC) == 0 ? fork() : -1;
    if (pid == 0) {
        setpgid(0, 0);
        call_reset_signals();
        call_report_failure(failure[1], sealed_words_exec(argv));
        _exit(127);
    }
    if (pid < 0) {
        call_report_failure(runner_fd, argv[0]);
        return -1;
    }
    close(failure[1]);
    ssize_t got = read(failure[0], text, sizeof text);
    close(failure[0]);
    call_send_packet(runner_fd, got > 0 ? text : (char[]){INIT_CALL_UP}, got > 0 ? (size_t)got : 1);
    return got > 0 ? -1 : pid;
}

/* ---- signals ---- */

static bool belongs_to_exec(const struct init *init, pid_t pid)
{
    for (; pid > 1; pid = call_get_parent_pid(pid))
        for (int i = 0; i < EXECS_MAX; i++)
            if (init->execs[i].fd >= 0 && init->execs[i].pid == pid)
                return true;
    return false;
}

/* Signals all processes except this one, those of execs, and the main process's group, which already got the
 * signal. */
static void signal_others(struct init *init, int signo)
{
    DIR *d = opendir("/proc");
    init->signal_others_ms = NO_TIME;
    if (d == NULL)
        return;
    for (struct dirent *e; (e = readdir(d)) != NULL;) {
        int pid = atoi(e->d_name);
        if (pid > 1 && getpgid(pid) != init->main_pid && !belongs_to_exec(init, pid))
            kill(pid, signo);
    }
    closedir(d);
}

static bool is_for_group(int signo)
{
    return signo == SIGTERM || signo == SIGINT || signo == SIGQUIT;
}

static void on_signal(struct init *init, int signo)
{
    if (signo == SIGCHLD || init->main_pid <= 0 || init->main_exited)
        return;
    bool stops_all = init->mode == INIT_MODE_GROUP && is_for_group(signo);
    kill(stops_all ? -init->main_pid : init->main_pid, signo);
    if (!stops_all)
        return;
    init->stop_signal = signo;
    init->signal_others_ms = now_ms() + init->grace_ms / 2;
}

/* After a stop request, the remaining processes get the rest of the grace period, which kith-run enforces. Otherwise
 * they get ORPHAN_GRACE_MS. */
static void on_main_exit(struct init *init, int status)
{
    init->main_exited = true;
    init->status = status;
    if (init->mode == INIT_MODE_CHILD) {
        init->exit_at_ms = now_ms();
        return;
    }
    if (init->stop_signal != 0 && init->signal_others_ms != NO_TIME)
        signal_others(init, init->stop_signal);
    else if (init->stop_signal == 0)
        kill(-1, SIGTERM);
    init->exit_at_ms = now_ms() + (init->stop_signal != 0 ? init->grace_ms : ORPHAN_GRACE_MS);
}

/* ---- exec sessions ---- */

static void end_exec(struct exec_session *c)
{
    if (c->pid > 0)
        kill(c->pid, SIGTERM);
    close(c->fd);
    *c = (struct exec_session){.fd = -1};
}

static void accept_exec(struct init *init)
{
    int fd = accept4(init->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    for (int i = 0; i < EXECS_MAX && fd >= 0; i++) {
        if (init->execs[i].fd < 0) {
            init->execs[i] = (struct exec_session){.fd = fd};
            return;
        }
    }
    if (fd >= 0)
        close(fd);
}

static void read_exec(struct exec_session *c)
{
    static char packet[INIT_CALL_MAX + 1];
    char control[CMSG_SPACE(3 * sizeof(int))];
    struct iovec part = {.iov_base = packet, .iov_len = INIT_CALL_MAX};
    struct msghdr message = {.msg_iov = &part,
                             .msg_iovlen = 1,
                             .msg_control = control,
                             .msg_controllen = sizeof control};
    ssize_t got = recvmsg(c->fd, &message, MSG_CMSG_CLOEXEC);
    if (got < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    struct cmsghdr *head = got > 0 ? CMSG_FIRSTHDR(&message) : NULL;
    int fds[3] = {-1, -1, -1};
    if (head != NULL && head->cmsg_type == SCM_RIGHTS && head->cmsg_len == CMSG_LEN(sizeof fds))
        memcpy(fds, CMSG_DATA(head), sizeof fds);
    packet[got > 0 ? got : 0] = '\0';
    if (got > 1 && packet[0] == INIT_CALL_RUN && c->pid == 0 && fds[2] >= 0)
        c->pid = call_start(packet + 1, (size_t)got - 1, fds, c->fd);
    else
        end_exec(c);
    for (int i = 0; i < 3; i++)
        if (fds[i] >= 0)
            close(fds[i]);
    if (c->pid < 0)
        end_exec(c);
}

/* ---- main loop ---- */

/* Returns false if no child is left. */
static bool reap_children(struct init *init)
{
    for (;;) {
        int status;
        pid_t pid = waitpid(-1, &status, WNOHANG);
        if (pid <= 0)
            return pid == 0;
        if (pid == init->main_pid)
            on_main_exit(init, status);
        for (int i = 0; i < EXECS_MAX; i++) {
            struct exec_session *c = &init->execs[i];
            if (c->fd >= 0 && c->pid == pid) {
                c->pid = 0;
                end_exec(c);
            }
        }
    }
}

static int wait_ms(struct init *init)
{
    int64_t now = now_ms(), at = init->signal_others_ms < init->exit_at_ms ? init->signal_others_ms
                                                                           : init->exit_at_ms;
    if (at == NO_TIME)
        return -1;
    return at > now ? (int)(at - now) + 1 : 0;
}

/* Reads all pending packets, because the variables must be set before the first exec runs. */
static void read_runner_packets(struct init *init)
{
    static char packet[INIT_CALL_MAX + 1];
    ssize_t got;
    while ((got = recv(init->runner_fd, packet, INIT_CALL_MAX, MSG_DONTWAIT)) > 0 &&
           (packet[0] == INIT_CALL_SET || packet[0] == INIT_CALL_WORD)) {
        packet[got] = '\0';
        char *equals = strchr(packet, '=');
        if (equals != NULL)
            *equals = '\0';
        if (equals == NULL ||
            (packet[0] == INIT_CALL_WORD ? !sealed_words_add(packet + 1, equals + 1)
                                         : setenv(packet + 1, equals + 1, /* overwrite= */ 1) != 0))
            _exit(1);
    }
    if (got > 0)
        init->command = packet[0];
    else if (got == 0 || errno != EAGAIN)
        init->command = INIT_CALL_ENDED;
}

static void poll_once(struct init *init)
{
    struct pollfd fds[EXECS_MAX + 3] = {
        {.fd = init->signals, .events = POLLIN},
        {.fd = init->listener, .events = POLLIN},
        {.fd = init->command == 0 ? init->runner_fd : -1, .events = POLLIN},
    };
    struct signalfd_siginfo s;
    for (int i = 0; i < EXECS_MAX; i++)
        fds[3 + i] = (struct pollfd){.fd = init->execs[i].fd, .events = POLLIN};
    if (now_ms() >= init->signal_others_ms)
        signal_others(init, init->stop_signal);
    if (poll(fds, EXECS_MAX + 3, wait_ms(init)) < 0)
        return;
    while (read(init->signals, &s, sizeof s) == (ssize_t)sizeof s)
        on_signal(init, (int)s.ssi_signo);
    if (fds[2].revents != 0)
        read_runner_packets(init);
    for (int i = 0; i < EXECS_MAX; i++)
        if (fds[3 + i].revents != 0 && init->execs[i].fd >= 0)
            read_exec(&init->execs[i]);
    if (fds[1].revents != 0)
        accept_exec(init);
}

/* Serves execs, such as the before_start hook, until kith-run starts the service or disconnects. */
static void await_start_command(struct init *init)
{
    while (init->command == 0) {
        poll_once(init);
        reap_children(init);
    }
}

/* Waits for them, because process 1 may never reap an orphan. */
static void cancel_execs(struct init *init)
{
    for (int i = 0; i < EXECS_MAX; i++) {
        pid_t pid = init->execs[i].pid;
        if (pid > 0) {
            end_exec(&init->execs[i]);
            waitpid(pid, NULL, 0);
        }
    }
}

/* Forks a child that serves execs while the program runs. The child has no exit signal, so the program's wait() does
 * not see it. The parent-death signal only wakes it: Linux also sends that when the program's first thread ends, as in
 * an execve() from another thread. */
static int fork_exec_server(struct init *init)
{
    pid_t program = getpid();
    long pid = syscall(SYS_clone, 0, NULL, NULL, NULL, NULL);
    if (pid != 0)
        return pid < 0;
    prctl(PR_SET_PDEATHSIG, SIGCHLD);
    setsid();
    close(init->runner_fd);
    while (getppid() == program) {
        poll_once(init);
        reap_children(init);
    }
    _exit(0);
}

static int exec_program(struct init *init, char **argv)
{
    if (fork_exec_server(init) == 0) {
        call_send_packet(init->runner_fd, (char[]){INIT_CALL_UP}, 1);
        if (isatty(0))
            ioctl(0, TIOCSCTTY, 0);
        call_reset_signals();
        call_report_failure(init->runner_fd, sealed_words_exec(argv));
        return 127;
    }
    call_report_failure(init->runner_fd, argv[0]);
    return 127;
}

int init_run(char **argv, enum init_mode mode, long grace_ms)
{
    struct init init = {
        .mode = mode, .listener = INIT_CALL_FD, .signal_others_ms = NO_TIME, .exit_at_ms = NO_TIME};
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, NULL);
    init.signals = signalfd(-1, &all, SFD_CLOEXEC | SFD_NONBLOCK);
    init.grace_ms = grace_ms;
    for (int i = 0; i < EXECS_MAX; i++)
        init.execs[i].fd = -1;
    fcntl(init.listener, F_SETFD, FD_CLOEXEC);
    init.runner_fd = accept4(init.listener, NULL, NULL, SOCK_CLOEXEC);
    if (init.runner_fd < 0)
        return 1;
    await_start_command(&init);
    if (init.command != INIT_CALL_GO) {
        cancel_execs(&init);
        return 1;
    }
    /* By now runc has exited, so the parent-death signal refers to kith-run. */
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (mode == INIT_MODE_DIRECT)
        return exec_program(&init, argv);
    init.main_pid = start_service(argv, init.runner_fd);
    if (init.main_pid < 0)
        return 127;
    while (reap_children(&init) && now_ms() < init.exit_at_ms)
        poll_once(&init);
    call_report_exit(init.runner_fd, init.status);
    return WIFEXITED(init.status) ? WEXITSTATUS(init.status) : 128 + WTERMSIG(init.status);
}
