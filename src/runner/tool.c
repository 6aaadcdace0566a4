#include "runner/tool.h"

#include <errno.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

int tool_wait(char *const argv[], const int *fds, int fds_n)
{
    int status = -1;
    pid_t parent = getpid(), pid = fork();
    if (pid == 0) {
        sigset_t none;
        sigemptyset(&none);
        sigprocmask(SIG_SETMASK, &none, NULL);
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        for (int i = 0; i < fds_n; i++)
            dup2(fds[i], i);
        if (getppid() == parent)
            execvp(argv[0], argv);
        _exit(TOOL_ABSENT);
    }
    while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR)
        ;
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128;
}

void tool_remove(const char *path)
{
    char *argv[] = {"rm", "-rf", "--one-file-system", "--", (char *)path, NULL};
    tool_wait(argv, NULL, 0);
}
