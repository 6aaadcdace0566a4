#include "workload/runner/postgres_switch.h"

#include "lib/os/file.h"
#include "workload/runner/tool.h"
#include "workload/runtime/beneath.h"
#include "workload/runtime/postgres_files.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define DRAFT      "draft"
#define RETAINING  "retaining"
#define INSTALLING "installing"
#define RECORD_MAX 4096

/* PG_VERSION is handled apart. From `*.conf` on, these are what postgres_upgrade.sh copies. */
static const char *const own_files[] = {
    "base",          "global",          "pg_*",   "postmaster.*", "current_logfiles",
    "backup_label*", "backup_manifest", "*.conf", "conf.d",       "*.crt",
    "*.crl",         "*.key",           "*.pem"};

static bool close_after(int fd, bool ok)
{
    int error = errno;

    if (fd >= 0)
        close(fd);
    errno = error;
    return ok;
}

static int open_directory(int dir, struct bytes path, struct arena *mem)
{
    return beneath_open(dir, arena_printf(mem, "./" BYTES_FMT, BYTES_ARG(path)),
                        O_RDONLY | O_DIRECTORY, BENEATH_NO_LINKS);
}

/* Returns the directory, which is created if it is missing, or -1. */
static int make_directory(int dir, struct bytes path, const struct stat *owner, struct arena *mem)
{
    const char *name;

    return beneath_make_parent(dir, arena_printf(mem, BYTES_FMT "/-", BYTES_ARG(path)),
                               &(struct beneath_owner){owner->st_uid, owner->st_gid, 0755},
                               BENEATH_NO_LINKS, &name);
}

/* ---- retained directories ---- */

/* Returns the highest number of those of `major`, or of all if that is NULL; 0 if there is none. */
static unsigned long find_last_number(int work, const char *major, struct arena *mem)
{
    unsigned long last = 0;

    for (const char **name = postgres_list_names(work, mem); name && *name; name++) {
        const char *dash = strchr(*name, '-');
        unsigned long number = dash ? strtoul(dash + 1, NULL, 10) : 0;

        if (number > last && number < INT32_MAX &&
            (!major || bytes_equal_str(bytes_of(*name, (size_t)(dash - *name)), major)))
            last = number;
    }
    return last;
}

const char *postgres_switch_find_retained(int root, const char *major, struct arena *mem)
{
    int work = open_directory(root, bytes_str(POSTGRES_SWITCH_DIRECTORY), mem);
    unsigned long number = work >= 0 ? find_last_number(work, major, mem) : 0;

    return close_after(work, number > 0) ? arena_printf(mem, "%s-%lu", major, number) : NULL;
}

/* ---- the two steps ---- */

static bool is_own_file(const char *name)
{
    for (size_t i = 0; i < sizeof(own_files) / sizeof(*own_files); i++) {
        if (fnmatch(own_files[i], name, 0) == 0)
            return true;
    }
    return false;
}

static bool move_files(int from, int to, struct arena *mem)
{
    const char **name = postgres_list_names(from, mem);

    for (; name && *name; name++) {
        if (is_own_file(*name) && renameat(from, *name, to, *name) != 0)
            return false;
    }
    return name != NULL;
}

/* It leaves first and arrives last, so that no server takes half a directory for a whole one. */
static bool move_version(int from, int to)
{
    return renameat(from, "PG_VERSION", to, "PG_VERSION") == 0 || errno == ENOENT;
}

/* initdb refuses a directory that is not empty, so 18/docker must not stay behind in a new PGDATA. */
static void remove_if_empty(int root, struct bytes path, struct arena *mem)
{
    char *parent = arena_printf(mem, "./" BYTES_FMT, BYTES_ARG(path));

    for (char *slash; (slash = strrchr(parent, '/'));) {
        *slash = '\0';
        int dir = open_directory(root, bytes_str(parent), mem);

        (void)close_after(dir, dir >= 0 && unlinkat(dir, slash + 1, AT_REMOVEDIR) == 0);
    }
}

static bool retain_present(const struct postgres_switch *s, const struct postgres_switch_record *r)
{
    struct stat st;
    int from = open_directory(s->root, r->from, s->mem), retained = -1;
    bool ok = from >= 0 && fstat(from, &st) == 0 &&
              (retained = make_directory(s->work, r->retained, &st, s->mem)) >= 0 &&
              fchmod(retained, 0700) == 0 && move_version(from, retained) &&
              move_files(from, retained, s->mem);

    return close_after(from, close_after(retained, ok)) && syncfs(s->work) == 0 &&
           renameat(s->work, RETAINING, s->work, INSTALLING) == 0 && fsync(s->work) == 0;
}

/* The next image may have another user, and its entrypoint hands over only PGDATA itself. */
static bool allow_traversal(const struct postgres_switch *s, const struct postgres_switch_record *r)
{
    struct stat st;
    int from = open_directory(s->root, r->from, s->mem);

    return from < 0 || close_after(from, fstat(from, &st) == 0 &&
                                             fchmod(from, (st.st_mode & 07777) | 0111) == 0);
}

static bool install_next(const struct postgres_switch *s, const struct postgres_switch_record *r)
{
    struct stat st;
    int incoming = open_directory(s->work, r->incoming, s->mem), to = -1;

    if (incoming < 0 && errno != ENOENT)
        return false;
    bool ok = incoming < 0 ||
              (fstat(incoming, &st) == 0 && allow_traversal(s, r) &&
               (to = make_directory(s->root, r->to, &st, s->mem)) >= 0 && fchmod(to, 0700) == 0 &&
               move_files(incoming, to, s->mem) && move_version(incoming, to));

    if (!close_after(incoming, close_after(to, ok)))
        return false;
    remove_if_empty(s->work, r->incoming, s->mem);
    remove_if_empty(s->root, r->from, s->mem);
    /* The record must be gone before the first commit. */
    return syncfs(s->work) == 0 && unlinkat(s->work, INSTALLING, 0) == 0 && fsync(s->work) == 0;
}

/* ---- the record ---- */

static bool read_record(const struct postgres_switch *s, const char *name,
                        struct postgres_switch_record *ret)
{
    struct buf encoded = {0};
    struct wire_error err;
    int fd = beneath_open(s->work, name, O_RDONLY, BENEATH_NO_LINKS);

    if (fd < 0)
        return false;
    bool ok = file_read_all(fd, &encoded, RECORD_MAX) == 0 &&
              postgres_switch_record_decode(ret, arena_bytes(s->mem, buf_bytes(&encoded)), s->mem,
                                            &err) == 0;

    buf_deinit(&encoded);
    errno = EBADMSG;
    return close_after(fd, ok);
}

/* syncfs() also covers the incoming files, which were written without fsync. */
static bool write_record(const struct postgres_switch *s, const struct postgres_switch_record *r)
{
    struct buf encoded = {0};

    postgres_switch_record_encode(&encoded, r);
    (void)unlinkat(s->work, DRAFT, 0);
    int fd = openat(s->work, DRAFT, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    bool ok = fd >= 0 && file_write_all(fd, buf_bytes(&encoded)) == 0 && syncfs(s->work) == 0 &&
              renameat(s->work, DRAFT, s->work, RETAINING) == 0 && fsync(s->work) == 0;

    buf_deinit(&encoded);
    return close_after(fd, ok);
}

static bool complete_switch(const struct postgres_switch *s)
{
    struct postgres_switch_record r;

    if (read_record(s, RETAINING, &r) ? !retain_present(s, &r) : errno != ENOENT)
        return false;
    return read_record(s, INSTALLING, &r) ? install_next(s, &r) : errno == ENOENT;
}

bool postgres_switch_run(const struct postgres_switch *s, const char *from, const char *major,
                         const char *incoming, const char *to)
{
    unsigned long number = find_last_number(s->work, /* major= */ NULL, s->mem) + 1;
    struct postgres_switch_record r = {.from = bytes_str(from),
                                       .to = bytes_str(to),
                                       .retained =
                                           bytes_str(arena_printf(s->mem, "%s-%lu", major, number)),
                                       .incoming = bytes_str(incoming)};
    struct wire_error err;

    errno = ENAMETOOLONG;
    return wire_check(&postgres_switch_record_struct, &r, &err) == 0 && write_record(s, &r) &&
           complete_switch(s);
}

/* ---- the directory ---- */

static bool is_absent(int dir, const char *name)
{
    struct stat st;

    return fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) != 0 && errno == ENOENT;
}

static void remove_incomplete(const struct postgres_switch *s)
{
    if (!is_absent(s->work, POSTGRES_SWITCH_NEW) && is_absent(s->work, RETAINING) &&
        is_absent(s->work, INSTALLING))
        tool_remove_tree(
            arena_printf(s->mem, "/proc/%d/fd/%d/" POSTGRES_SWITCH_NEW, (int)getpid(), s->work));
}

bool postgres_switch_open(struct postgres_switch *s)
{
    s->work = open_directory(s->root, bytes_str(POSTGRES_SWITCH_DIRECTORY), s->mem);
    if (s->work < 0)
        return errno == ENOENT;
    if (flock(s->work, LOCK_EX) != 0 || !complete_switch(s))
        return false;
    remove_incomplete(s);
    return true;
}

bool postgres_switch_create(struct postgres_switch *s, uid_t uid, gid_t gid)
{
    if (s->work < 0 &&
        ((mkdirat(s->root, POSTGRES_SWITCH_DIRECTORY, 0700) != 0 && errno != EEXIST) ||
         !postgres_switch_open(s)))
        return false;
    return fchown(s->work, uid, gid) == 0;
}

void postgres_switch_close(struct postgres_switch *s)
{
    if (s->work < 0)
        return;
    remove_incomplete(s);
    (void)unlinkat(s->root, POSTGRES_SWITCH_DIRECTORY, AT_REMOVEDIR);
    close(s->work);
    s->work = -1;
}
