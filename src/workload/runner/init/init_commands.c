#include "workload/runner/init/init_commands.h"

#include "workload/runner/exec_error.h"
#include "workload/runner/init/sealed_words.h"
#include "workload/runtime/init_call.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define ARGS_MAX 256

void call_send_packet(int fd, const void *packet, size_t len)
{
    ssize_t ignored = send(fd, packet, len, MSG_NOSIGNAL | MSG_DONTWAIT);
    (void)ignored;
}

void call_report_exit(int fd, int status)
{
    struct init_call_end end = {.kind = INIT_CALL_ENDED};
    if (WIFSIGNALED(status))
        end.signal = (uint8_t)WTERMSIG(status);
    else
        end.status = (uint8_t)WEXITSTATUS(status);
    call_send_packet(fd, &end, sizeof end);
}

void call_report_failure(int failure, const char *program)
{
    char text[512] = {INIT_CALL_FAILED};
    int len = exec_error_format(text + 1, sizeof text - 1, program, errno);
    ssize_t ignored =
        write(failure, text, 1 + ((size_t)len < sizeof text - 1 ? (size_t)len : sizeof text - 2));
    (void)ignored;
}

void call_reset_signals(void)
{
    sigset_t none;
    for (int s = 1; s < NSIG; s++)
        signal(s, SIG_DFL);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
}

pid_t call_get_parent_pid(pid_t pid)
{
    char path[32], text[512] = "";
    int parent = 0;
    snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t got = fd >= 0 ? read(fd, text, sizeof text - 1) : 0;
    if (fd >= 0)
        close(fd);
    /* The name may contain any character. */
    const char *name_end = got > 0 ? strrchr(text, ')') : NULL;
    return name_end != NULL && sscanf(name_end + 1, " %*c %d", &parent) == 1 ? parent : 0;
}

static bool writes_to_null(pid_t pid, int fd)
{
    char path[48];
    struct stat stream, null;
    snprintf(path, sizeof path, "/proc/%d/fd/%d", (int)pid, fd);
    return stat(path, &stream) == 0 && stat("/dev/null", &null) == 0 && S_ISCHR(stream.st_mode) &&
           stream.st_rdev == null.st_rdev;
}

/* As daemon(3) leaves a process: in another session than the command, and without its output streams. */
static bool is_daemon(pid_t pid, pid_t command)
{
    return getsid(pid) != command && writes_to_null(pid, STDOUT_FILENO) &&
           writes_to_null(pid, STDERR_FILENO);
}

/* Kills the direct children that are not daemons, and returns whether there were any. Their orphans are reparented to
 * this process, and killed in the next round. */
static bool kill_children(pid_t command)
{
    DIR *d = opendir("/proc");
    bool found = d == NULL;
    for (struct dirent *e; d != NULL && (e = readdir(d)) != NULL;) {
        int pid = atoi(e->d_name);
        if (pid > 1 && call_get_parent_pid(pid) == getpid() && !is_daemon(pid, command)) {
            kill(pid, SIGKILL);
            found = true;
        }
    }
    if (d != NULL)
        closedir(d);
    return found;
}

[[noreturn]] static void exec_command(char **argv, const int fds[3], int failure)
{
    for (int i = 0; i < 3; i++)
        dup2(fds[i], i);
    setsid();
    if (isatty(0)) {
        ioctl(0, TIOCSCTTY, 0);
        setenv("TERM", "xterm", /* overwrite= */ 0);
    }
    call_reset_signals();
    call_report_failure(failure, sealed_words_exec(argv));
    _exit(127);
}

/* Waits for the program's exit or SIGTERM, then kills descendants until only daemons are left. */
static void supervise_command(pid_t program, int fd)
{
    static const struct timespec interval = {.tv_nsec = 10 * 1000 * 1000};
    sigset_t all;
    bool stopping = false;
    sigfillset(&all);
    for (;;) {
        int status;
        pid_t pid = waitpid(-1, &status, WNOHANG);
        if (pid < 0)
            return;
        if (pid == program) {
            call_report_exit(fd, status);
            stopping = true;
        }
        if (pid > 0)
            continue;
        if (stopping && !kill_children(program))
            return;
        int got = sigtimedwait(&all, /* info= */ NULL, stopping ? &interval : NULL);
        stopping = stopping || got == SIGTERM;
    }
}

[[noreturn]] static void run_command(char **argv, const int fds[3], int fd)
{
    char text[512];
    int failure[2];
    close(INIT_CALL_FD); /* if the server dies, later calls must be refused rather than wait */
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    pid_t program = pipe2(failure, O_CLOEXEC) == 0 ? fork() : -1;
    if (program == 0)
        exec_command(argv, fds, failure[1]);
    if (program < 0) {
        call_report_failure(fd, argv[0]);
        _exit(1);
    }
    close(failure[1]);
    for (int i = 0; i < 3; i++)
        close(fds[i]);
    for (int i = 0; i < 3; i++) /* so that pipes reach EOF when the program exits */
        close(i);
    ssize_t got = read(failure[0], text, sizeof text);
    call_send_packet(fd, got > 0 ? text : (char[]){INIT_CALL_UP}, got > 0 ? (size_t)got : 1);
    if (got <= 0)
        supervise_command(program, fd);
    else /* process 1 may never reap an orphan */
        waitpid(program, NULL, 0);
    _exit(0);
}

pid_t call_start(char *words, size_t len, const int fds[3], int fd)
{
    char *argv[ARGS_MAX + 1];
    int n = 0;
    for (char *at = words; at < words + len && n < ARGS_MAX; at += strlen(at) + 1)
        argv[n++] = at;
    argv[n] = NULL;
    pid_t pid = n > 0 ? fork() : -1;
    if (pid == 0)
        run_command(argv, fds, fd);
    return pid;
}
