#include "runner/user.h"
#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define SAID_MAX (8 << 10)

/* What `id NAME` says. 0, or 1. */
static int call_id(const char *name, char said[SAID_MAX])
{
    char *const argv[] = {"id", "--", (char *)name, NULL};
    posix_spawn_file_actions_t files;
    int out[2], status = 1;
    size_t len = 0;
    ssize_t got;
    pid_t pid;
    if (pipe2(out, O_CLOEXEC) < 0)
        return 1;
    posix_spawn_file_actions_init(&files);
    posix_spawn_file_actions_adddup2(&files, out[1], STDOUT_FILENO);
    posix_spawn_file_actions_addopen(&files, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
    int rc = posix_spawnp(&pid, argv[0], &files, /* attr= */ NULL, argv, environ);
    posix_spawn_file_actions_destroy(&files);
    close(out[1]);
    while (
        rc == 0 && len < SAID_MAX - 1 &&
        ((got = read(out[0], said + len, SAID_MAX - 1 - len)) > 0 || (got < 0 && errno == EINTR)))
        len += got > 0 ? (size_t)got : 0;
    said[len] = '\0';
    close(out[0]);
    while (rc == 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR)
        ;
    return rc != 0 || status != 0;
}

/* uid=1000(ada) gid=1000(ada) groups=1000(ada),27(sudo) */
int user_ask(const char *name, struct child_user *ret)
{
    char said[SAID_MAX];
    unsigned uid, gid;
    const char *at;
    if (call_id(name, said) != 0 || sscanf(said, "uid=%u", &uid) != 1 ||
        (at = strstr(said, " gid=")) == NULL || sscanf(at, " gid=%u", &gid) != 1)
        return 1;
    ret->uid = uid;
    ret->gid = gid;
    ret->groups_n = 0;
    at = strstr(said, " groups=");
    for (at = at != NULL ? at + strlen(" groups") : NULL;
         at != NULL && ret->groups_n < CHILD_GROUPS_MAX; at = strchr(at + 1, ','))
        ret->groups[ret->groups_n++] = (gid_t)strtoul(at + 1, NULL, 10);
    return at != NULL; /* not with fewer groups than it has */
}
