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
static bool split_path(const char *dir, char parent[PATH_SIZE], char name[PATH_SIZE])
{
    const char *slash = strrchr(dir, '/');

    snprintf(parent, PATH_SIZE, "%.*s", (int)(slash - dir), dir);
    return snprintf(name, PATH_SIZE, ".%s.lineage", slash + 1) < PATH_SIZE;
}

/* Returns zero if the lineage file is missing or invalid. */
static struct ulid read_lineage_file(const char *dir)
{
    char parent[PATH_SIZE], name[PATH_SIZE];
    struct arena mem = {0};
    struct ulid ret = {0};

    if (split_path(dir, parent, name)) {
        struct bytes text = rundir_read(parent, name, &mem);

        if (text.len < ULID_TEXT_LEN || ulid_parse(&ret, bytes_of(text.data, ULID_TEXT_LEN)) != 0)
            ret = (struct ulid){0};
    }
    arena_deinit(&mem);
    return ret;
}

static int write_lineage_file(const char *dir, const struct ulid *data, struct buf *why)
{
    char parent[PATH_SIZE], name[PATH_SIZE], line[ULID_TEXT_LEN + 2];

    (void)split_path(dir, parent, name);
    snprintf(line, sizeof line, "%s\n", ulid_text(data).s);
    if (rundir_write(parent, name, bytes_str(line), /* sync= */ true) == 0)
        return 0;
    buf_printf(why, "cannot write %s/%s: %s", parent, name, strerror(errno));
    return LINEAGE_IO_ERROR;
}

/* An empty directory does not need to be retained. */
static bool has_entries(const char *dir)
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

static void print_retained_path(struct buf *out, const char *dir, const struct ulid *data)
{
    buf_printf(out, "%s.old-%s", dir, ulid_text(data).s);
}

void lineage_forget(const char *dir)
{
    char parent[PATH_SIZE], name[PATH_SIZE], path[2 * PATH_SIZE];

    (void)split_path(dir, parent, name);
    snprintf(path, sizeof path, "%s/%s", parent, name);
    (void)unlink(path);
}

void lineage_retire(struct buf *out, const char *dir, const struct ulid *data)
{
    struct ulid on_disk = read_lineage_file(dir);

    print_retained_path(out, dir, data);
    if (!ulid_equal(&on_disk, data))
        return;
    if (rename(dir, buf_cstr(out)) != 0 && errno != ENOENT) {
        buf_reset(out);
        buf_str(out, dir);
        return;
    }
    lineage_forget(dir);
}

/* Returns `on_disk` or, for a directory without a lineage file, an id made from its mtime and inode. */
static struct ulid lineage_or_fallback(const char *dir, const struct ulid *on_disk)
{
    struct ulid ret = *on_disk;
    struct stat st;

    if (!ulid_is_zero(on_disk) || stat(dir, &st) != 0)
        return ret;
    uint64_t ms = (uint64_t)st.st_mtim.tv_sec * 1000;

    for (int i = 5; i >= 0; i--, ms >>= 8)
        ret.b[i] = (uint8_t)ms;
    memcpy(ret.b + 8, &st.st_ino, 8);
    return ret;
}

static int retain_old_data(const char *dir, const struct ulid *on_disk, struct ulid *ret,
                           struct buf *why)
{
    struct ulid name = lineage_or_fallback(dir, on_disk);
    struct buf path = {0};
    int error = 0;

    if (!has_entries(dir)) {
        (void)unlink(dir); /* it may be a dangling link into the storage pool */
        return 0;
    }
    print_retained_path(&path, dir, &name);
    if (rename(dir, buf_cstr(&path)) == 0) {
        *ret = name;
    } else {
        buf_printf(why, "cannot set %s aside: %s", dir, strerror(errno));
        error = LINEAGE_IO_ERROR;
    }
    buf_deinit(&path);
    return error;
}

void lineage_make_parents(const char *dir)
{
    char service[PATH_SIZE], data_root[PATH_SIZE], name[PATH_SIZE];

    (void)split_path(dir, service, name);
    (void)split_path(service, data_root, name);
    if (mkdir(data_root, 0711) == 0)
        chmod(data_root, 0711);
    if (mkdir(service, 0711) == 0)
        chmod(service, 0711);
}

static int handle_mismatch(const char *dir, const struct lineage_want *want,
                           const struct ulid *on_disk, struct lineage_found *ret, struct buf *why)
{
    bool start_empty =
        want->start_empty || (ulid_equal(&want->data, &want->instance) && !want->already_created);
    bool has_data = has_entries(dir);

    if (!start_empty && ulid_is_zero(on_disk) && has_data)
        return 0; /* adopt data that predates lineage files */
    if (!start_empty && want->stateful) {
        buf_printf(why, "its data (lineage %s) is not on this host", ulid_text(&want->data).s);
        if (has_data)
            buf_printf(why, ", which has lineage %s", ulid_text(on_disk).s);
        return LINEAGE_ABSENT;
    }
    ret->data = want->start_empty ? want->data : want->instance;
    return retain_old_data(dir, on_disk, &ret->retained, why);
}

int lineage_prepare(const char *dir, const struct lineage_want *want, struct lineage_found *ret,
                    struct buf *why)
{
    struct ulid on_disk = read_lineage_file(dir);

    int error = 0;

    *ret = (struct lineage_found){.data = want->data};
    /* With an empty directory, the lineage file is a leftover of moved data. */
    if (ulid_is_zero(&want->data))
        ret->data = ulid_is_zero(&on_disk) || !has_entries(dir) ? want->instance : on_disk;
    else if (!ulid_equal(&want->data, &on_disk))
        error = handle_mismatch(dir, want, &on_disk, ret, why);
    if (error)
        return error;
    if (ulid_equal(&ret->data, &on_disk))
        return 0;
    lineage_make_parents(dir);
    return write_lineage_file(dir, &ret->data, why);
}

int lineage_adopt(const char *dir, const struct ulid *data, struct buf *why)
{
    lineage_make_parents(dir);
    return write_lineage_file(dir, data, why);
}

void lineage_reuse(const char *dir, const char *to, const struct ulid *data)
{
    struct ulid on_disk = read_lineage_file(dir);

    if (ulid_equal(&on_disk, data) && access(to, F_OK) != 0 && rename(dir, to) == 0)
        lineage_forget(dir); /* or an instance would mistake an empty directory for this data */
}

int lineage_install(const char *from, const char *dir, const struct ulid *data,
                    struct lineage_found *ret, struct buf *why)
{
    struct ulid on_disk = read_lineage_file(dir);
    char parent[PATH_SIZE], name[PATH_SIZE];

    *ret = (struct lineage_found){.data = *data};
    (void)split_path(dir, parent, name);
    if (retain_old_data(dir, &on_disk, &ret->retained, why) != 0 ||
        write_lineage_file(dir, data, why) != 0)
        return 1;
    if ((rmdir(dir) == 0 || errno == ENOENT) && rename(from, dir) == 0 && rundir_sync(parent) == 0)
        return 0;
    buf_printf(why, "cannot move %s into place: %s", dir, strerror(errno));
    return 1;
}
