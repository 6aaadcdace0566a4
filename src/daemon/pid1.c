#include "daemon/pid1.h"
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static bool started_as_pid1;

/* Exits with the daemon's status, which stops the container, or re-executes kithd for PID1_RESTART. */
[[noreturn]] static void exit_or_restart(int status, const sigset_t *signals, char **argv)
{
    if (WIFSIGNALED(status))
        exit(128 + WTERMSIG(status));
    if (WEXITSTATUS(status) != PID1_RESTART)
        exit(WEXITSTATUS(status));
    sigprocmask(SIG_SETMASK, signals, NULL);
    execv("/proc/self/exe", argv);
    perror("kithd: cannot re-execute itself");
    exit(1);
}

/* Reaps all exited children. Returns true if the daemon was among them. */
static bool reap_children(pid_t daemon, int *ret_status)
{
    bool ended = false;
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        if (pid == daemon) {
            *ret_status = status;
            ended = true;
        }
    }
    return ended;
}

void pid1_fork_daemon(char **argv)
{
    sigset_t all, old_mask;
    int status = 0;
    if (getpid() != 1)
        return;
    started_as_pid1 = true;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &old_mask);
    pid_t daemon = fork();
    if (daemon == 0) {
        sigprocmask(SIG_SETMASK, &old_mask, NULL);
        return;
    }
    if (daemon < 0) {
        fprintf(stderr, "kithd: cannot fork: %s\n", strerror(errno));
        exit(1);
    }
    while (!reap_children(daemon, &status)) {
        siginfo_t info;
        int signal = sigwaitinfo(&all, &info);
        /* Signals from a terminal already reach the daemon directly. */
        if (signal > 0 && signal != SIGCHLD && info.si_code != SI_KERNEL)
            kill(daemon, signal);
    }
    exit_or_restart(status, &old_mask, argv);
}

bool pid1_is_ours(void)
{
    return started_as_pid1;
}
