#include "workload/runtime/container.h"

#include "lib/base/ascii.h"
#include "workload/runtime/beneath.h"

#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Opens a file of the image. Symbolic links cannot escape from `root`. */
static FILE *open_in_image(const char *root, const char *path)
{
    int fd = beneath_open_in(root, path, O_RDONLY, BENEATH_IN_ROOT);

    return fd >= 0 ? fdopen(fd, "r") : NULL;
}

static bool is_number(const char *text, unsigned *ret)
{
    char *end;
    unsigned long value = strtoul(text, &end, 10);

    *ret = (unsigned)value;
    return ascii_is_digit(text[0]) && !*end && value < UINT32_MAX;
}

/* Looks up a name or a number. A number without an entry is a user without supplementary groups. */
static bool find_user(struct container_user *ret, const char *root, const char *name,
                      char user_name[64])
{
    FILE *file = open_in_image(root, "/etc/passwd");
    bool number = is_number(name, &ret->uid), found = false;

    user_name[0] = '\0';
    /* cppcheck-suppress fgetpwentCalled ; kith-run has one thread */
    for (struct passwd *p; file && !found && (p = fgetpwent(file));) {
        found = number ? p->pw_uid == ret->uid : strcmp(p->pw_name, name) == 0;
        if (!found)
            continue;
        ret->uid = p->pw_uid;
        ret->gid = p->pw_gid;
        snprintf(user_name, 64, "%s", p->pw_name);
    }
    if (file)
        fclose(file);
    return found || number || strcmp(name, "root") == 0;
}

static bool is_member(const struct group *g, const char *name)
{
    bool found = false;

    for (char **member = g->gr_mem; *member && name[0]; member++)
        found = found || strcmp(*member, name) == 0;
    return found;
}

/* Resolves `group` or, if it is NULL, collects all groups of the user. */
static bool find_groups(struct container_user *ret, const char *root, const char *group,
                        const char *user_name)
{
    FILE *file = open_in_image(root, "/etc/group");
    bool found = !group || is_number(group, &ret->gid);

    /* cppcheck-suppress fgetgrentCalled ; as above */
    for (struct group *g; file && (g = fgetgrent(file));) {
        if (group && !found && strcmp(g->gr_name, group) == 0) {
            ret->gid = g->gr_gid;
            found = true;
        } else if (!group && is_member(g, user_name) && ret->groups_n < CONTAINER_GROUPS_MAX) {
            ret->groups[ret->groups_n++] = g->gr_gid;
        }
    }
    if (file)
        fclose(file);
    return found;
}

int container_find_user(struct container_user *ret, const char *root, const char *user,
                        struct buf *why)
{
    char name[256], user_name[64];

    *ret = (struct container_user){0};
    snprintf(name, sizeof(name), "%s", user[0] ? user : "0");
    char *group = strchr(name, ':');

    if (group)
        *group++ = '\0';
    if (!find_user(ret, root, name, user_name))
        buf_printf(why, "the image has no user \"%s\"", name);
    else if (!find_groups(ret, root, group && group[0] ? group : NULL, user_name))
        buf_printf(why, "the image has no group \"%s\"", group);
    else
        return 0;
    return 1;
}

int container_add_group(struct container_user *user, const char *root, const char *group,
                        struct buf *why)
{
    struct container_user found = {0};

    if (!find_groups(&found, root, group, "")) {
        buf_printf(why, "the image has no group \"%s\"", group);
        return 1;
    }
    if (user->groups_n == CONTAINER_GROUPS_MAX) {
        buf_printf(why, "its user would have more than %d groups", CONTAINER_GROUPS_MAX);
        return 1;
    }
    user->groups[user->groups_n++] = found.gid;
    return 0;
}
