#include "daemon/transfer/staging_dir.h"

#include "lib/base/own_user.h"
#include "lib/base/volume_names.h"
#include "workload/runtime/data_disk.h"
#include "workload/runtime/procenv.h"

#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Lets services traverse the parents of their own directories. kith-run uses the same mode. */
#define PARENT_MODE 0711

static int find_user(struct staging_dir *dir, const char *user, struct buf *why)
{
    dir->uid = geteuid();
    dir->gid = getegid();
    if (dir->uid != 0 || user[0] == '\0')
        return 0;
    dir->uid = dir->gid = own_user_parse(bytes_str(user));
    if (dir->uid != 0)
        return 0;
    const struct passwd *p = getpwnam(user);

    if (!p) {
        buf_printf(why, "there is no user \"%s\" on this host", user);
        return 1;
    }
    dir->uid = p->pw_uid;
    dir->gid = p->pw_gid;
    return 0;
}

int staging_dir_init(struct staging_dir *ret, const char *data, struct bytes service,
                     struct bytes slot, const char *user, struct arena *mem, struct buf *why)
{
    char *target = procenv_data_dir(mem, data, service, slot);

    *ret = (struct staging_dir){0};
    if (!target) {
        buf_str(why, "its service or slot name is not a valid directory name");
        return 1;
    }
    ret->target = target;
    ret->service = arena_printf(mem, "%.*s", (int)(strrchr(target, '/') - target), target);
    ret->incoming = arena_printf(mem, "%s/." BYTES_FMT ".incoming", ret->service, BYTES_ARG(slot));
    return find_user(ret, user, why);
}

/* Creates a directory with exactly `mode`, regardless of the umask. An existing one is left alone. */
static int make_dir(const char *path, mode_t mode)
{
    if (mkdir(path, mode) == 0)
        return chmod(path, mode);
    return errno == EEXIST ? 0 : -1;
}

int staging_dir_make(const struct staging_dir *dir, struct buf *why)
{
    char parent[4096];

    snprintf(parent, sizeof(parent), "%.*s", (int)(strrchr(dir->service, '/') - dir->service),
             dir->service);
    /* Blobs can be fetched again. */
    if (strcmp(basename(dir->service), BLOBS_SERVICE) != 0 && !data_disk_check(parent, why))
        return 1;
    if (make_dir(parent, PARENT_MODE) == 0 && make_dir(dir->service, PARENT_MODE) == 0 &&
        make_dir(dir->incoming, 0700) == 0 && chown(dir->incoming, dir->uid, dir->gid) == 0)
        return 0;
    buf_printf(why, "cannot create %s: %s", dir->incoming, strerror(errno));
    return 1;
}
