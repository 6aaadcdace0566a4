#include "workload/runner/tool.h"

#include "lib/os/spawn.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

int tool_run_and_wait(char *const argv[], const int *fds, int fds_n)
{
    struct spawn_plan plan = {
        .argv = SPAWN_ARGV(argv), .fds_n = fds_n, .sets_mask = true, .death_signal = SIGKILL};
    for (int i = 0; i < fds_n; i++)
        plan.fds[i] = fds[i] >= 0 ? fds[i] : SPAWN_INHERIT;
    int status = spawn_run(&plan).status;
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128;
}

void tool_remove_tree(const char *path)
{
    char *argv[] = {"rm", "-rf", "--one-file-system", "--", (char *)path, NULL};
    tool_run_and_wait(argv, NULL, 0);
}

#define ID_OUTPUT_MAX (8 << 10)

/* Captures the output of `id NAME`. Returns 1 on failure. */
static int call_id(const char *name, char text[ID_OUTPUT_MAX])
{
    struct spawn_plan plan = {.argv = (const char *const[]){"id", "--", name, NULL},
                              .fds = {SPAWN_INHERIT, SPAWN_PIPE, SPAWN_NULL},
                              .fds_n = 3};
    struct buf output = {0};
    int status = spawn_capture(&output, &plan, SIZE_MAX, /* timeout_us= */ 0).status;
    snprintf(text, ID_OUTPUT_MAX, "%s", buf_cstr(&output));
    buf_deinit(&output);
    return status != 0;
}

/* uid=1000(ada) gid=1000(ada) groups=1000(ada),27(sudo) */
int tool_lookup_user(const char *name, struct child_user *ret)
{
    char text[ID_OUTPUT_MAX];
    unsigned uid, gid;
    const char *at;
    if (call_id(name, text) != 0 || sscanf(text, "uid=%u", &uid) != 1 ||
        (at = strstr(text, " gid=")) == NULL || sscanf(at, " gid=%u", &gid) != 1)
        return 1;
    ret->uid = uid;
    ret->gid = gid;
    ret->groups_n = 0;
    at = strstr(text, " groups=");
    for (at = at != NULL ? at + strlen(" groups") : NULL;
         at != NULL && ret->groups_n < CHILD_GROUPS_MAX; at = strchr(at + 1, ','))
        ret->groups[ret->groups_n++] = (gid_t)strtoul(at + 1, NULL, 10);
    return at != NULL; /* fail instead of dropping groups */
}
