#include "daemon/user_ids.h"
#include "base/buf.h"
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <unistd.h>

#define GROUPS_MAX 64
#define ROOM       16384 /* for what NSS says of a user */

struct bytes user_ids(struct arena *mem, struct bytes name)
{
    const char *user = arena_str(mem, name);
    char *room = arena_alloc(mem, ROOM);
    struct passwd found, *p = NULL;
    gid_t groups[GROUPS_MAX];
    int n = GROUPS_MAX;
    struct buf text = {0};
    if (geteuid() != 0 || getpwnam_r(user, &found, room, ROOM, &p) != 0 || p == NULL ||
        getgrouplist(user, p->pw_gid, groups, &n) < 0)
        return (struct bytes){0};
    buf_printf(&text, "%u:%u:", (unsigned)p->pw_uid, (unsigned)p->pw_gid);
    for (int i = 0; i < n; i++)
        buf_printf(&text, "%s%u", i > 0 ? "," : "", (unsigned)groups[i]);
    struct bytes ids = arena_bytes(mem, buf_bytes(&text));
    buf_deinit(&text);
    return ids;
}
