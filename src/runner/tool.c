#include "runner/tool.h"

#include "os/spawn.h"

#include <errno.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

int tool_wait(char *const argv[], const int *fds, int fds_n)
{
    struct spawn_plan plan = {
        .argv = SPAWN_ARGV(argv), .fds_n = fds_n, .sets_mask = true, .death_signal = SIGKILL};
    for (int i = 0; i < fds_n; i++)
        plan.fds[i] = fds[i] >= 0 ? fds[i] : SPAWN_INHERIT;
    int status = spawn_run(&plan).status;
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128;
}

void tool_remove(const char *path)
{
    char *argv[] = {"rm", "-rf", "--one-file-system", "--", (char *)path, NULL};
    tool_wait(argv, NULL, 0);
}
