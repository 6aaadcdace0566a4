#include "daemon/pid1.h"
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static bool ours;

/* Exits with the daemon's status, which stops the container, or re-executes kithd for PID1_RESTART. */
static _Noreturn void end_as(int status, const sigset_t *signals, char **argv)
{
    if (WIFSIGNALED(status))
        exit(128 + WTERMSIG(status));
    if (WEXITSTATUS(status) != PID1_AGAIN)
        exit(WEXITSTATUS(status));
    sigprocmask(SIG_SETMASK, signals, NULL);
    execv("/proc/self/exe", argv);
    perror("kithd: cannot re-execute itself");
    exit(1);
}

/* Reaps all exited children. Returns true if the daemon was among them. */
static bool reap(pid_t daemon, int *ret_status)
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

void pid1_divide(char **argv)
{
    sigset_t all, former;
    int status = 0;
    if (getpid() != 1)
        return;
    ours = true;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &former);
    pid_t daemon = fork();
    if (daemon == 0) {
        sigprocmask(SIG_SETMASK, &former, NULL);
        return;
    }
    if (daemon < 0) {
        fprintf(stderr, "kithd: cannot fork: %s\n", strerror(errno));
        exit(1);
    }
    while (!reap(daemon, &status)) {
        siginfo_t info;
        int signal = sigwaitinfo(&all, &info);
        /* Signals from a terminal already reach the daemon directly. */
        if (signal > 0 && signal != SIGCHLD && info.si_code != SI_KERNEL)
            kill(daemon, signal);
    }
    end_as(status, &former, argv);
}

bool pid1_is_ours(void)
{
    return ours;
}
