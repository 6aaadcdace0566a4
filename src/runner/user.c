#include "runner/user.h"
#include "os/spawn.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SAID_MAX (8 << 10)

/* What `id NAME` says. 0, or 1. */
static int call_id(const char *name, char said[SAID_MAX])
{
    struct spawn_plan plan = {.argv = (const char *const[]){"id", "--", name, NULL},
                              .fds = {SPAWN_INHERIT, SPAWN_PIPE, SPAWN_NULL},
                              .fds_n = 3};
    struct buf output = {0};
    int status = spawn_capture(&output, &plan, SIZE_MAX, /* timeout_us= */ 0).status;
    snprintf(said, SAID_MAX, "%s", buf_cstr(&output));
    buf_deinit(&output);
    return status != 0;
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
