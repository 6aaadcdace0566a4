#include "workload/storage/local_copy.h"

#include "lib/base/fnv.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/disk_usage.h"
#include "lib/os/file.h"
#include "lib/os/procfs.h"
#include "workload/runtime/beneath.h"
#include "workload/runtime/rundir.h"
#include "workload/storage/subprocess.h"
#include "workload/storage/tree_scan.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#define MARGIN_S  2 /* file timestamps come from a coarse clock */
#define DEPTH_MAX 256
#define DIRECTORY (O_RDONLY | O_DIRECTORY)
#define LISTS     "directories" /* in the workspace: the `directories_file` of each part */

#define PATCH_MIN_BYTES   (4 << 20) /* a smaller file is copied quickly enough */
#define PATCH_READ_BYTES  (256 << 10)
#define PATCH_BLOCK_BYTES 4096

enum { RSYNC_PARTIAL = 23, RSYNC_VANISHED = 24 };

/* ---- writing only the changed blocks ---- */

/* A hole of the copy that is zero in the source stays a hole. */
static bool write_differences(int from, int to, off_t size)
{
    uint8_t *wanted = mem_alloc(2 * PATCH_READ_BYTES), *found = wanted + PATCH_READ_BYTES;
    bool ok = ftruncate(to, size) == 0;

    for (off_t at = 0; ok && at < size; at += PATCH_READ_BYTES) {
        size_t len = size - at < PATCH_READ_BYTES ? (size_t)(size - at) : PATCH_READ_BYTES;

        ok = pread(from, wanted, len, at) == (ssize_t)len &&
             pread(to, found, len, at) == (ssize_t)len;
        for (size_t k = 0; ok && k < len; k += PATCH_BLOCK_BYTES) {
            size_t n = len - k < PATCH_BLOCK_BYTES ? len - k : PATCH_BLOCK_BYTES;

            ok = memcmp(wanted + k, found + k, n) == 0 ||
                 pwrite(to, wanted + k, n, at + (off_t)k) == (ssize_t)n;
        }
    }
    mem_free(wanted);
    return ok;
}

static bool can_patch(int from, int to, struct stat *ret_source)
{
    char path[sizeof("/proc/self/fd/2147483647")];
    struct stat copy;

    if (fstat(from, ret_source) != 0 || fstat(to, &copy) != 0 || !S_ISREG(copy.st_mode) ||
        copy.st_nlink != 1 || ret_source->st_nlink != 1 || copy.st_size < PATCH_MIN_BYTES)
        return false;
    snprintf(path, sizeof(path), "/proc/self/fd/%d", to);
    return ret_source->st_blocks <= copy.st_blocks ||
           disk_has_space(disk_measure(path),
                          (uint64_t)(ret_source->st_blocks - copy.st_blocks) * 512);
}

bool local_copy_patch(int from, int directory, const char *name)
{
    struct stat st;
    bool is_file = fstatat(directory, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(st.st_mode);
    int to = is_file ? openat(directory, name, O_RDWR | O_NOFOLLOW | O_CLOEXEC) : -1;
    bool ok = to >= 0 && can_patch(from, to, &st) && write_differences(from, to, st.st_size) &&
              futimens(to, (struct timespec[]){st.st_atim, st.st_mtim}) == 0;

    if (to >= 0)
        close(to);
    return ok;
}

static bool patch_file(int source, int copy, const char *name)
{
    int from = beneath_open(source, name, O_RDONLY, BENEATH_NO_LINKS);
    bool ok = from >= 0 && local_copy_patch(from, copy, name);

    if (from >= 0)
        close(from);
    return ok;
}

/* ---- finding changed files ---- */

static bool flush_file(int dir, const char *name)
{
    int fd = beneath_open(dir, name, O_RDONLY, BENEATH_NO_LINKS);
    bool ok = fd < 0 || fdatasync(fd) == 0;

    if (fd >= 0)
        close(fd);
    return ok;
}

/* Only root can write to a read-only directory. rsync restores its mode. */
static bool remove_stale_copy(int copy, const char *name)
{
    return copy < 0 || unlinkat(copy, name, 0) == 0 || errno == ENOENT || errno == EISDIR ||
           (errno == EACCES && fchmod(copy, 0700) == 0 &&
            (unlinkat(copy, name, 0) == 0 || errno == EISDIR));
}

/* With the size and time of the original, rsync sets only the other attributes. Hard links are left to rsync. */
static bool reflink_file(struct local_copy_pass *p, int source, int copy, const char *name,
                         const struct stat *st)
{
    int from = p->reflinks && copy >= 0 && st->st_nlink == 1
                   ? beneath_open(source, name, O_RDONLY, BENEATH_NO_LINKS)
                   : -1;

    if (from < 0)
        return false;
    int to = openat(copy, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    if (to >= 0) {
        p->reflinks = ioctl(to, FICLONE, from) == 0 &&
                      futimens(to, (struct timespec[]){st->st_atim, st->st_mtim}) == 0;
        if (!p->reflinks)
            (void)unlinkat(copy, name, 0);
        close(to);
    }
    close(from);
    return to >= 0 && p->reflinks;
}

/* `copy` is -1 if the directory has no copy yet. */
static bool scan_file(struct local_copy_pass *p, int source, int copy, const char *name,
                      const struct stat *st)
{
    bool changed = st->st_ctim.tv_sec >= p->since_s;

    if (changed && p->live && !flush_file(source, name))
        return false;
    if (changed && p->patches && copy >= 0 && st->st_size >= PATCH_MIN_BYTES &&
        patch_file(source, copy, name))
        return true;
    if (changed && !remove_stale_copy(copy, name))
        return false;
    if ((changed || copy < 0 || faccessat(copy, name, F_OK, AT_SYMLINK_NOFOLLOW) != 0) &&
        !reflink_file(p, source, copy, name, st))
        p->bytes += (uint64_t)st->st_blocks * 512 / (st->st_nlink ? st->st_nlink : 1);
    return true;
}

static int compare_identities(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(uint64_t));
}

/* The identity is a hash of the names and inodes on its path. */
static uint64_t identify_directory(uint64_t parent, const char *name, const struct stat *st)
{
    return fnv_add(fnv_add(parent, bytes_str(name)), bytes_of(&st->st_ino, sizeof(st->st_ino)));
}

/* Returns whether it was somewhere else during the last pass. */
static bool record_directory(struct local_copy_pass *p, uint64_t identity)
{
    buf_append(p->directories, &identity, sizeof(identity));
    return !p->known.len || !bsearch(&identity, p->known.data, p->known.len / sizeof(identity),
                                     sizeof(identity), compare_identities);
}

/* Closes both descriptors. Returns false with errno. Entries that vanish meanwhile are left to rsync. */
static bool scan_directory(struct local_copy_pass *p, int source, int copy, unsigned depth,
                           uint64_t identity)
{
    DIR *entries = source >= 0 && depth < DEPTH_MAX ? fdopendir(source) : NULL;
    bool ok = entries || (source < 0 && (errno == ENOENT || errno == ENOTDIR || errno == ELOOP));
    int64_t since_s = p->since_s;
    struct stat st;

    if (record_directory(p, identity))
        p->since_s = 0;
    errno = depth < DEPTH_MAX ? errno : ENAMETOOLONG;
    for (const struct dirent *e; ok && entries && (e = readdir(entries)) != NULL;) {
        if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0 ||
            (depth == 0 && tree_scan_is_excluded(p->excluded, e->d_name)) ||
            fstatat(source, e->d_name, &st, AT_SYMLINK_NOFOLLOW) != 0)
            continue;
        if (S_ISREG(st.st_mode)) {
            ok = scan_file(p, source, copy, e->d_name, &st);
        } else if (S_ISDIR(st.st_mode)) {
            if (p->reflinks && copy >= 0)
                (void)mkdirat(copy, e->d_name, 0700);
            int below = copy < 0 ? -1 : beneath_open(copy, e->d_name, DIRECTORY, BENEATH_NO_LINKS);

            ok = scan_directory(p, beneath_open(source, e->d_name, DIRECTORY, BENEATH_NO_LINKS),
                                below, depth + 1, identify_directory(identity, e->d_name, &st));
        } else if (st.st_ctim.tv_sec >= p->since_s) {
            /* A snapshot may have a hard link to its copy. */
            ok = remove_stale_copy(copy, e->d_name);
        }
    }
    int error = errno;

    p->since_s = since_s;
    if (entries)
        closedir(entries);
    else if (source >= 0)
        close(source);
    if (copy >= 0)
        close(copy);
    errno = error;
    return ok;
}

static bool scan_tree(struct local_copy_pass *p, int source, const char *copy,
                      const struct stat *st)
{
    if (!scan_directory(p, source, open(copy, DIRECTORY | O_NOFOLLOW | O_CLOEXEC), /* depth= */ 0,
                        identify_directory(FNV_INITIAL, "", st)))
        return false;
    qsort(p->directories->data, p->directories->len / sizeof(uint64_t), sizeof(uint64_t),
          compare_identities);
    return true;
}

/* Errors are ignored: a list that is missing or short only makes the next pass copy more. */
static void write_directories(const char *path, struct bytes list)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    if (fd < 0)
        return;
    (void)file_write_all(fd, list);
    close(fd);
}

/* The old list is wrong once the scan has begun. The new one is right as soon as the stale files are gone, whether or
 * not rsync then succeeds. */
static bool scan_with_file(struct local_copy_pass *p, int source, const char *copy,
                           const struct stat *st)
{
    struct buf known = {0}, found = {0};

    (void)file_read(&known, p->directories_file, SIZE_MAX / 2);
    p->known = buf_bytes(&known);
    /* cppcheck-suppress autoVariables ; it is cleared below */
    p->directories = &found;
    bool ok = unlink(p->directories_file) == 0 || errno == ENOENT;

    if (ok)
        ok = scan_tree(p, source, copy, st);
    else
        close(source);
    if (ok)
        write_directories(p->directories_file, buf_bytes(&found));
    p->known = (struct bytes){0};
    p->directories = NULL;
    buf_deinit(&known);
    buf_deinit(&found);
    return ok;
}

/* ---- one directory ---- */

static bool run_rsync(struct local_copy_pass *p, int view, const char *copy)
{
    struct backup_job *job = p->job;
    enum { FIXED = 7, EXCLUDED_MAX = 4 };
    const char *argv[FIXED + EXCLUDED_MAX + 1] = {
        "rsync", "-aHAXS", "--numeric-ids", "--delete", "--modify-window=-1", "/proc/self/fd/0/",
        copy};
    struct subprocess rsync = {.argv = argv, .input = view};

    for (size_t i = 0; p->excluded && i < EXCLUDED_MAX && p->excluded[i]; i++)
        argv[FIXED + i] = arena_printf(&job->mem, "--exclude=/%s", p->excluded[i]);
    int status = subprocess_run(&rsync, &job->mem);

    p->partial |= status == RSYNC_PARTIAL;
    if (status == 0 || (status == RSYNC_VANISHED && p->live) ||
        (status == RSYNC_PARTIAL && !p->strict))
        return true;
    /* Use rsync's first line, because the last is only a summary. */
    const char *reason = *rsync.errors ? rsync.errors : subprocess_reason(&rsync, &job->mem);

    return backup_job_fail(job, "cannot copy the data: %.*s", (int)strcspn(reason, "\n"), reason);
}

int64_t local_copy_stamp(void)
{
    return clock_wall_us() / KITH_SEC - MARGIN_S;
}

bool local_copy_directory(struct local_copy_pass *p, const char *path, const char *copy)
{
    struct backup_job *job = p->job;
    int source = open(path, DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    int view = source >= 0 ? beneath_open_view(source) : -1;
    struct stat st;
    bool ok = view >= 0 && fstat(source, &st) == 0;

    assert(!p->directories != !p->directories_file);
    p->bytes = 0;
    if (ok && p->reflinks)
        (void)mkdir(copy, 0700);
    if (ok)
        ok = p->directories_file ? scan_with_file(p, source, copy, &st)
                                 : scan_tree(p, source, copy, &st);
    if (!ok)
        backup_job_fail(job, "cannot read %s: %s", path, strerror(errno));
    ok = ok && p->reserve(p->arg, p->bytes) && run_rsync(p, view, copy);
    if (view >= 0)
        close(view);
    else if (source >= 0)
        close(source);
    return ok;
}

/* ---- all parts ---- */

/* Returns 0 if the stamp is missing or in the future. */
static int64_t read_stamp(struct backup_job *job)
{
    struct bytes text = rundir_read(job->workspace, BACKUP_STAMP, &job->mem);
    int64_t stamp_s = strtoll(arena_str(&job->mem, text), NULL, 10);

    return stamp_s <= clock_wall_us() / KITH_SEC ? stamp_s : 0;
}

/* A copy that does not fit is removed: the service needs the space more. */
static bool check_space(void *arg, uint64_t bytes)
{
    struct local_copy_pass *p = arg;

    if (backup_job_check_space(p->job, p->job->root, bytes, "the local copy"))
        return true;
    if (p->live)
        (void)backup_job_remove(p->job, backup_job_path(p->job, BACKUP_COPY));
    return false;
}

static bool copy_all(struct local_copy_pass *p)
{
    struct backup_job *job = p->job;
    const char *copy = backup_job_path(job, BACKUP_COPY), *lists = backup_job_path(job, LISTS);

    p->since_s = read_stamp(job);
    p->reserve = check_space;
    p->arg = p;
    p->reflinks = true;
    if (!backup_job_mkdir(job, copy) || !backup_job_mkdir(job, lists))
        return false;
    for (uint32_t i = 0; i < job->order.parts_n; i++) {
        const struct backup_part *part = &job->order.parts[i];

        p->directories_file =
            arena_printf(&job->mem, "%s/" BYTES_FMT, lists, BYTES_ARG(part->name));
        if (!local_copy_directory(
                p, backup_job_source(job, part),
                arena_printf(&job->mem, "%s/" BYTES_FMT, copy, BYTES_ARG(part->name))))
            return false;
    }
    return true;
}

/* The copy is not synced, so after a power loss a file in it may have the right size and time but wrong contents.
 * The stamp is therefore valid only within one boot, and for the same parts. */
static const char *format_stamp_scope(struct backup_job *job)
{
    char boot[PROCFS_BOOT_ID_LEN + 1];
    const char *text;

    procfs_boot_id(boot);
    text = arena_printf(&job->mem, " %s", boot);
    for (uint32_t i = 0; i < job->order.parts_n; i++)
        text =
            arena_printf(&job->mem, "%s " BYTES_FMT "=%s", text,
                         BYTES_ARG(job->order.parts[i].name), ulid_text(&job->order.parts[i].id).s);
    return text;
}

/* The data and their copy grow together. */
static void warn_if_space_is_short(struct backup_job *job)
{
    struct disk_space disk = disk_measure(job->root);

    if (disk_is_under_pressure(disk) &&
        disk.usable < disk_measure_tree(backup_job_path(job, BACKUP_COPY)).allocated / 2)
        job->result.text = bytes_str(
            "the local copy may not fit once the data have grown by a quarter: add disk space");
}

bool local_copy_remove(struct backup_job *job)
{
    return backup_job_remove(job, backup_job_path(job, BACKUP_STAMP)) &&
           backup_job_remove(job, backup_job_path(job, LISTS)) &&
           backup_job_remove(job, backup_job_path(job, BACKUP_COPY));
}

bool local_copy_update(struct backup_job *job, bool strict)
{
    const char *identity = format_stamp_scope(job);
    const char *previous =
        strchr(arena_str(&job->mem, rundir_read(job->workspace, BACKUP_STAMP, &job->mem)), ' ');
    int64_t began_s = local_copy_stamp();
    struct local_copy_pass p = {.job = job, .live = true, .strict = strict};

    if ((!previous || strcmp(previous, identity) != 0) && !local_copy_remove(job))
        return false;
    if (!copy_all(&p))
        return false;
    warn_if_space_is_short(job);
    const char *stamp =
        arena_printf(&job->mem, "%" PRId64 "%s", p.partial ? p.since_s : began_s, identity);

    return rundir_write(job->workspace, BACKUP_STAMP, bytes_str(stamp), /* sync= */ false) == 0 ||
           backup_job_fail(job, "cannot write into %s: %s", job->workspace, strerror(errno));
}

bool local_copy_complete(struct backup_job *job)
{
    return copy_all(&(struct local_copy_pass){.job = job, .strict = true});
}
