#include "workload/storage/tree_scan.h"

#include "workload/runtime/beneath.h"
#include "workload/storage/subprocess.h"

#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DEPTH_MAX 256
#define DIRECTORY (O_RDONLY | O_DIRECTORY)

struct walk {
    const char *const *excluded;
    /* `old` is the same directory in the other tree, or -1. False ends the walk. */
    bool (*visit)(struct walk *w, int dir, int old, const char *name, const struct stat *st);
    kith_time from_us, until_us;
    int64_t settled_s;
    uid_t uid;
    gid_t gid;
    bool differs;
    struct tree_difference found;
};

bool tree_scan_is_excluded(const char *const *patterns, const char *name)
{
    for (; patterns && *patterns; patterns++) {
        if (fnmatch(*patterns, name, 0) == 0)
            return true;
    }
    return false;
}

static int open_below(int dir, const char *name, int flags)
{
    return dir < 0 ? -1 : beneath_open(dir, name, flags, BENEATH_NO_LINKS);
}

static void close_if_open(int fd)
{
    if (fd >= 0)
        close(fd);
}

/* Closes both descriptors. A directory is visited after its entries, so that its ctime reveals an entry removed
 * meanwhile. */
static bool walk_tree(struct walk *w, int dir, int old, unsigned depth)
{
    DIR *entries = dir >= 0 && depth < DEPTH_MAX ? fdopendir(dir) : NULL;
    bool ok = entries != NULL;
    struct stat st;

    for (const struct dirent *e; ok && (e = readdir(entries)) != NULL;) {
        const char *name = e->d_name;

        if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0 ||
            (depth == 0 && tree_scan_is_excluded(w->excluded, name)))
            continue;
        ok = fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
             (S_ISDIR(st.st_mode) ? walk_tree(w, open_below(dir, name, DIRECTORY),
                                              open_below(old, name, DIRECTORY), depth + 1)
                                  : w->visit(w, dir, old, name, &st));
    }
    ok = ok && fstat(dir, &st) == 0 && w->visit(w, dir, old, ".", &st);
    if (entries)
        closedir(entries);
    else
        close_if_open(dir);
    close_if_open(old);
    return ok;
}

static int open_top(const char *path)
{
    return path ? open(path, DIRECTORY | O_NOFOLLOW | O_CLOEXEC) : -1;
}

/* ---- one tree ---- */

static bool is_out_of_range(struct walk *w, int dir, int old, const char *name,
                            const struct stat *st)
{
    kith_time changed_us = st->st_ctim.tv_sec * KITH_SEC + st->st_ctim.tv_nsec / 1000;

    (void)dir, (void)old, (void)name;
    return changed_us < w->from_us || changed_us > w->until_us;
}

bool tree_scan_has_changes(const char *path, const char *const *excluded, kith_time from_us,
                           kith_time until_us)
{
    struct walk w = {
        .excluded = excluded, .visit = is_out_of_range, .from_us = from_us, .until_us = until_us};

    return !walk_tree(&w, open_top(path), /* old= */ -1, /* depth= */ 0);
}

/* ---- two trees ---- */

static bool is_same_time(struct timespec a, struct timespec b)
{
    return a.tv_sec == b.tv_sec && a.tv_nsec == b.tv_nsec;
}

static bool is_same_inode(const struct walk *w, const struct stat *a, const struct stat *b)
{
    return a->st_ino == b->st_ino &&
           (a->st_dev == b->st_dev ||
            (is_same_time(a->st_ctim, b->st_ctim) && a->st_ctim.tv_sec < w->settled_s));
}

static bool has_same_contents(int dir, int old, const char *name)
{
    int a = open_below(dir, name, O_RDONLY), b = open_below(old, name, O_RDONLY);
    bool same = a >= 0 && b >= 0;
    char x[64 << 10], y[sizeof(x)];

    for (ssize_t got = 1; same && got > 0;) {
        got = read(a, x, sizeof(x));
        same = got >= 0 && read(b, y, sizeof(y)) == got && memcmp(x, y, (size_t)got) == 0;
    }
    close_if_open(a);
    close_if_open(b);
    return same;
}

static bool compare_file(struct walk *w, int dir, int old, const char *name, const struct stat *st)
{
    struct stat old_st;

    w->found.other_owner |= st->st_uid != w->uid || st->st_gid != w->gid;
    if (!S_ISREG(st->st_mode))
        return true;
    if (old >= 0 && fstatat(old, name, &old_st, AT_SYMLINK_NOFOLLOW) == 0 &&
        old_st.st_size == st->st_size && is_same_time(old_st.st_mtim, st->st_mtim)) {
        if (is_same_inode(w, st, &old_st) || has_same_contents(dir, old, name))
            return true;
        w->found.needs_checksums = true;
    }
    w->differs = true;
    w->found.bytes += (uint64_t)st->st_blocks * 512;
    return true;
}

static bool has_same_attributes(struct backup_job *job, const char *path, const char *old)
{
    struct subprocess rsync = {
        .argv = (const char *[]){"rsync", "-aHAX", "--numeric-ids", "--delete",
                                 "--modify-window=-1", "--dry-run", "--itemize-changes",
                                 arena_printf(&job->mem, "%s/", path), old, NULL},
        .output_max = 1};

    return subprocess_run(&rsync, &job->mem) == 0 && !rsync.output.len;
}

struct tree_difference tree_scan_compare(struct backup_job *job, const char *path, const char *old,
                                         int64_t settled_s)
{
    struct walk w = {
        .visit = compare_file, .settled_s = settled_s, .uid = geteuid(), .gid = getegid()};

    if (!walk_tree(&w, open_top(path), open_top(old), /* depth= */ 0))
        w.found.needs_checksums = w.found.other_owner = true;
    else
        w.found.same = old && !w.differs && has_same_attributes(job, path, old);
    return w.found;
}
