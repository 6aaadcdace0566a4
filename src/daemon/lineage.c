#include "daemon/lineage.h"

#include "workload/runtime/rundir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATH_SIZE 4200 /* a data directory's path plus a suffix */

/* Derives the parent directory of `dir`, and the name of the lineage file in it. */
static bool split(const char *dir, char above[PATH_SIZE], char name[PATH_SIZE])
{
    const char *slash = strrchr(dir, '/');

    snprintf(above, PATH_SIZE, "%.*s", (int)(slash - dir), dir);
    return snprintf(name, PATH_SIZE, ".%s.lineage", slash + 1) < PATH_SIZE;
}

/* Returns zero if the lineage file is missing or invalid. */
static struct ulid read_mark(const char *dir)
{
    char above[PATH_SIZE], name[PATH_SIZE];
    struct arena mem = {0};
    struct ulid ret = {0};

    if (split(dir, above, name)) {
        struct bytes text = rundir_read(above, name, &mem);

        if (text.len < ULID_TEXT_LEN || ulid_parse(&ret, bytes_of(text.data, ULID_TEXT_LEN)) != 0)
            ret = (struct ulid){0};
    }
    arena_deinit(&mem);
    return ret;
}

static int write_mark(const char *dir, const struct ulid *data, struct buf *why)
{
    char above[PATH_SIZE], name[PATH_SIZE], line[ULID_TEXT_LEN + 2];

    (void)split(dir, above, name);
    snprintf(line, sizeof line, "%s\n", ulid_text(data).s);
    if (rundir_write(above, name, bytes_str(line), /* sync= */ true) == 0)
        return 0;
    buf_printf(why, "cannot write %s/%s: %s", above, name, strerror(errno));
    return LINEAGE_HOST;
}

/* An empty directory does not need to be retained. */
static bool has_any(const char *dir)
{
    DIR *d = opendir(dir);
    const struct dirent *e;
    bool any = false;

    while (d && !any && (e = readdir(d)) != NULL)
        any = strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0;
    if (d)
        closedir(d);
    return any;
}

static void print_aside(struct buf *out, const char *dir, const struct ulid *data)
{
    buf_printf(out, "%s.old-%s", dir, ulid_text(data).s);
}

void lineage_forget(const char *dir)
{
    char above[PATH_SIZE], name[PATH_SIZE], path[2 * PATH_SIZE];

    (void)split(dir, above, name);
    snprintf(path, sizeof path, "%s/%s", above, name);
    (void)unlink(path);
}

void lineage_retire(struct buf *out, const char *dir, const struct ulid *data)
{
    struct ulid mark = read_mark(dir);

    print_aside(out, dir, data);
    if (!ulid_equal(&mark, data))
        return;
    if (rename(dir, buf_cstr(out)) != 0 && errno != ENOENT) {
        buf_reset(out);
        buf_str(out, dir);
        return;
    }
    lineage_forget(dir);
}

/* Returns `mark` or, for a directory without a lineage file, an id made from its mtime and inode. */
static struct ulid name_of(const char *dir, const struct ulid *mark)
{
    struct ulid ret = *mark;
    struct stat st;

    if (!ulid_is_zero(mark) || stat(dir, &st) != 0)
        return ret;
    uint64_t ms = (uint64_t)st.st_mtim.tv_sec * 1000;

    for (int i = 5; i >= 0; i--, ms >>= 8)
        ret.b[i] = (uint8_t)ms;
    memcpy(ret.b + 8, &st.st_ino, 8);
    return ret;
}

static int put_aside(const char *dir, const struct ulid *mark, struct ulid *ret, struct buf *why)
{
    struct ulid name = name_of(dir, mark);
    struct buf path = {0};
    int bad = 0;

    if (!has_any(dir)) {
        (void)unlink(dir); /* it may be a dangling link into the storage pool */
        return 0;
    }
    print_aside(&path, dir, &name);
    if (rename(dir, buf_cstr(&path)) == 0) {
        *ret = name;
    } else {
        buf_printf(why, "cannot set %s aside: %s", dir, strerror(errno));
        bad = LINEAGE_HOST;
    }
    buf_deinit(&path);
    return bad;
}

void lineage_make_above(const char *dir)
{
    char service[PATH_SIZE], all[PATH_SIZE], name[PATH_SIZE];

    (void)split(dir, service, name);
    (void)split(service, all, name);
    if (mkdir(all, 0711) == 0)
        chmod(all, 0711);
    if (mkdir(service, 0711) == 0)
        chmod(service, 0711);
}

static int begin_other(const char *dir, const struct lineage_want *want, const struct ulid *mark,
                       struct lineage_found *ret, struct buf *why)
{
    bool anew = want->anew || (ulid_equal(&want->data, &want->instance) && !want->began);
    bool any = has_any(dir);

    if (!anew && ulid_is_zero(mark) && any)
        return 0; /* adopt data that predates lineage files */
    if (!anew && want->state) {
        buf_printf(why, "its data (lineage %s) is not on this host", ulid_text(&want->data).s);
        if (any)
            buf_printf(why, ", which has lineage %s", ulid_text(mark).s);
        return LINEAGE_ABSENT;
    }
    ret->data = want->anew ? want->data : want->instance;
    return put_aside(dir, mark, &ret->aside, why);
}

int lineage_begin(const char *dir, const struct lineage_want *want, struct lineage_found *ret,
                  struct buf *why)
{
    struct ulid mark = read_mark(dir);

    int bad = 0;

    *ret = (struct lineage_found){.data = want->data};
    /* With an empty directory, the lineage file is a leftover of moved data. */
    if (ulid_is_zero(&want->data))
        ret->data = ulid_is_zero(&mark) || !has_any(dir) ? want->instance : mark;
    else if (!ulid_equal(&want->data, &mark))
        bad = begin_other(dir, want, &mark, ret, why);
    if (bad)
        return bad;
    if (ulid_equal(&ret->data, &mark))
        return 0;
    lineage_make_above(dir);
    return write_mark(dir, &ret->data, why);
}

int lineage_adopt(const char *dir, const struct ulid *data, struct buf *why)
{
    lineage_make_above(dir);
    return write_mark(dir, data, why);
}

void lineage_reuse(const char *dir, const char *to, const struct ulid *data)
{
    struct ulid mark = read_mark(dir);

    if (ulid_equal(&mark, data) && access(to, F_OK) != 0 && rename(dir, to) == 0)
        lineage_forget(dir); /* or an instance would mistake an empty directory for this data */
}

int lineage_settle(const char *from, const char *dir, const struct ulid *data,
                   struct lineage_found *ret, struct buf *why)
{
    struct ulid mark = read_mark(dir);
    char above[PATH_SIZE], name[PATH_SIZE];

    *ret = (struct lineage_found){.data = *data};
    (void)split(dir, above, name);
    if (put_aside(dir, &mark, &ret->aside, why) != 0 || write_mark(dir, data, why) != 0)
        return 1;
    if ((rmdir(dir) == 0 || errno == ENOENT) && rename(from, dir) == 0 && rundir_sync(above) == 0)
        return 0;
    buf_printf(why, "cannot move %s into place: %s", dir, strerror(errno));
    return 1;
}
