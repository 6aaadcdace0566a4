#include "daemon/transfer/staging_dir.h"

#include "lib/base/own_user.h"
#include "workload/runtime/procenv.h"

#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* Lets services traverse the parents of their own directories. kith-run uses the same mode. */
#define PASSAGE 0711

static int find_user(struct operator_dir *f, const char *user, struct buf *why)
{
    f->uid = geteuid();
    f->gid = getegid();
    if (f->uid != 0 || user[0] == '\0')
        return 0;
    f->uid = f->gid = own_user_parse(bytes_str(user));
    if (f->uid != 0)
        return 0;
    const struct passwd *p = getpwnam(user);

    if (!p) {
        buf_printf(why, "there is no user \"%s\" on this host", user);
        return 1;
    }
    f->uid = p->pw_uid;
    f->gid = p->pw_gid;
    return 0;
}

int staging_dir_init(struct operator_dir *ret, const char *data, struct bytes service,
                     struct bytes slot, const char *user, struct arena *mem, struct buf *why)
{
    char *place = procenv_data_dir(mem, data, service, slot);

    *ret = (struct operator_dir){0};
    if (!place) {
        buf_str(why, "its service or slot name is not a valid directory name");
        return 1;
    }
    ret->place = place;
    ret->service = arena_printf(mem, "%.*s", (int)(strrchr(place, '/') - place), place);
    ret->incoming = arena_printf(mem, "%s/." BYTES_FMT ".incoming", ret->service, BYTES_ARG(slot));
    return find_user(ret, user, why);
}

/* Creates a directory with exactly `mode`, regardless of the umask. An existing one is left alone. */
static int make_one(const char *path, mode_t mode)
{
    if (mkdir(path, mode) == 0)
        return chmod(path, mode);
    return errno == EEXIST ? 0 : -1;
}

int staging_dir_make(const struct operator_dir *f, struct buf *why)
{
    char above[4096];

    snprintf(above, sizeof(above), "%.*s", (int)(strrchr(f->service, '/') - f->service),
             f->service);
    if (make_one(above, PASSAGE) == 0 && make_one(f->service, PASSAGE) == 0 &&
        make_one(f->incoming, 0700) == 0 && chown(f->incoming, f->uid, f->gid) == 0)
        return 0;
    buf_printf(why, "cannot create %s: %s", f->incoming, strerror(errno));
    return 1;
}

bool staging_dir_is_tight(const struct operator_dir *f, unsigned share, uint64_t most,
                          uint64_t *ret_free)
{
    struct statvfs s;

    if (statvfs(f->service, &s) != 0)
        return false;
    uint64_t all = (uint64_t)s.f_blocks * s.f_frsize, reserve = all / share;

    *ret_free = (uint64_t)s.f_bavail * s.f_frsize;
    return *ret_free < (reserve < most ? reserve : most);
}
