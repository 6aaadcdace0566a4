#include "workload/runner/devices.h"

#include "workload/runner/child.h"

#include <dirent.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

struct search {
    struct buf found; /* of struct container_device */
    struct arena *mem;
    const char *access;
};

/* The container gets its own instances of these. */
static bool is_private(const char *path)
{
    static const char *const paths[] = {"/dev/pts", "/dev/ptmx", "/dev/shm", "/dev/mqueue",
                                        "/dev/console"};
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        if (strcmp(path, paths[i]) == 0)
            return true;
    return false;
}

static void add_tree(struct search *s, const char *path, const char *at, const struct stat *st)
{
    if (S_ISCHR(st->st_mode) || S_ISBLK(st->st_mode)) {
        struct container_device device = {at,
                                          s->access,
                                          S_ISBLK(st->st_mode),
                                          major(st->st_rdev),
                                          minor(st->st_rdev),
                                          st->st_mode & 0777,
                                          st->st_uid,
                                          st->st_gid};
        buf_append(&s->found, &device, sizeof device);
    }
    DIR *d = S_ISDIR(st->st_mode) ? opendir(path) : NULL;
    if (d == NULL)
        return;
    for (const struct dirent *e; (e = readdir(d)) != NULL;) {
        const char *inner = arena_printf(s->mem, "%s/%s", path, e->d_name);
        struct stat inner_st;
        if (e->d_name[0] != '.' && !is_private(inner) && lstat(inner, &inner_st) == 0)
            add_tree(s, inner, arena_printf(s->mem, "%s/%s", at, e->d_name), &inner_st);
    }
    closedir(d);
}

static bool add_path(struct search *s, const char *path, const char *at)
{
    size_t before = s->found.len;
    struct stat st;
    if (stat(path, &st) == 0)
        add_tree(s, path, at, &st);
    return s->found.len > before;
}

int devices_find(const struct container_spec *spec, const struct container_device **ret,
                 uint32_t *ret_n, struct arena *mem, char *why, size_t why_size)
{
    struct search s = {.mem = mem, .access = "rwm"};
    int rc = 0;
    if (spec->privileged)
        add_path(&s, "/dev", "/dev");
    for (uint32_t i = 0; rc == 0 && i < spec->devices_n; i++) {
        const struct device_spec *d = &spec->devices[i];
        const char *path = arena_str(mem, d->host);
        if (path[0] != '/')
            continue; /* a CDI name: see cdi.h */
        s.access = d->access.len > 0 ? arena_str(mem, d->access) : "rwm";
        if (!add_path(&s, path, d->target.len > 0 ? arena_str(mem, d->target) : path)) {
            snprintf(why, why_size, "this host has no device %s", path);
            rc = CHILD_HOST_ERROR;
        }
    }
    *ret_n = (uint32_t)(s.found.len / sizeof **ret);
    *ret = *ret_n > 0 ? memcpy(arena_alloc(mem, s.found.len), s.found.data, s.found.len) : NULL;
    buf_deinit(&s.found);
    return rc;
}
