#include "workload/runtime/wal_mirror.h"

#include "workload/runtime/beneath.h"
#include "workload/runtime/file_copy.h"
#include "workload/runtime/wal_records.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DONE        ".done"
#define CHUNK_BYTES (32 * WAL_PAGE_BYTES)
#define SPARE_BYTES (UINT64_C(256) << 20) /* what may be written while a snapshot is taken */

static bool close_after(int fd, bool ok)
{
    int error = errno;

    if (fd >= 0)
        close(fd);
    errno = error;
    return ok;
}

static bool has_entry(int dir, const char *name)
{
    return faccessat(dir, name, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
}

/* Refuses links and special files, which a container may have put into a pg_wal. */
static int open_for_writing(int dir, const char *name)
{
    int checked = beneath_open(dir, name, O_RDONLY, BENEATH_NO_LINKS);
    char path[32];

    snprintf(path, sizeof(path), "/proc/self/fd/%d", checked);
    int fd = checked >= 0 ? open(path, O_RDWR | O_CLOEXEC) : -1;

    (void)close_after(checked, true);
    return fd;
}

/* The file gets the owner of the directory `model`, and no more permissions. */
static bool create_empty(int dir, const char *name, int model)
{
    int fd = openat(dir, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    struct stat st;

    return close_after(fd, fd >= 0 && fstat(model, &st) == 0 &&
                               fchown(fd, st.st_uid, st.st_gid) == 0 &&
                               fchmod(fd, st.st_mode & 0640) == 0);
}

static bool copy_file(int from, int to, const char *name)
{
    errno = file_copy_create(beneath_open(from, name, O_RDONLY, BENEATH_NO_LINKS), to, name);
    return errno == 0;
}

/* ---- the other files of pg_wal, which never change ---- */

static bool is_history_file(const char *name)
{
    const char *dot = strrchr(name, '.');

    return dot && (strcmp(dot, ".history") == 0 || strcmp(dot, ".backup") == 0 ||
                   strcmp(dot, ".partial") == 0);
}

/* A file that is gone or not a regular one is skipped. */
static bool sync_files(int from, int to, bool (*is_wanted)(const char *name), struct arena *mem)
{
    const char **wanted = postgres_list_names(from, mem), **present = postgres_list_names(to, mem);

    if (!wanted || !present)
        return false;
    for (; *present; present++) {
        if ((!is_wanted || is_wanted(*present)) && !has_entry(from, *present))
            (void)unlinkat(to, *present, 0);
    }
    for (; *wanted; wanted++) {
        if ((!is_wanted || is_wanted(*wanted)) && !has_entry(to, *wanted) &&
            !copy_file(from, to, *wanted) && errno != ENOENT && errno != ELOOP && errno != EINVAL)
            return false;
    }
    return true;
}

static bool is_segment_done(const char *name)
{
    return strlen(name) > WAL_NAME_LEN && strcmp(name + WAL_NAME_LEN, DONE) == 0;
}

static bool is_other_status(const char *name)
{
    return !is_segment_done(name);
}

/* The target may have segments that the server has archived and recycled. Unless they are marked, a server that gets
 * them archives them again, which the usual archive_command refuses forever. */
static bool sync_archive_status(const struct wal_mirror *m, int from, int to)
{
    const char **marks = postgres_list_names(to, m->mem);
    struct wal_listing all;

    if (!marks || !wal_list(&all, m->target, /* suffix= */ NULL, m->mem))
        return false;
    for (; *marks; marks++) {
        if (is_segment_done(*marks) &&
            !has_entry(m->target, arena_printf(m->mem, "%.*s", WAL_NAME_LEN, *marks)))
            (void)unlinkat(to, *marks, 0);
    }
    for (const struct wal_segment *s = all.items; s < all.items + all.count; s++) {
        const char *done = arena_printf(m->mem, "%s" DONE, s->file.s);

        if (!has_entry(to, done) && (has_entry(from, done) || !has_entry(m->source, s->file.s)) &&
            !create_empty(to, done, from))
            return false;
    }
    return sync_files(from, to, is_other_status, m->mem);
}

static bool sync_summaries(const struct wal_mirror *m, int from, int to)
{
    return sync_files(from, to, /* is_wanted= */ NULL, m->mem);
}

static bool sync_subdirectory(const struct wal_mirror *m, const char *name,
                              bool (*sync)(const struct wal_mirror *m, int from, int to))
{
    int from = beneath_open(m->source, name, O_RDONLY | O_DIRECTORY, BENEATH_NO_LINKS);
    struct stat st;

    if (from < 0)
        return errno == ENOENT;
    if (!has_entry(m->target, name) &&
        (fstat(from, &st) != 0 || mkdirat(m->target, name, st.st_mode & 0750) != 0 ||
         fchownat(m->target, name, st.st_uid, st.st_gid, AT_SYMLINK_NOFOLLOW) != 0))
        return close_after(from, false);
    int to = beneath_open(m->target, name, O_RDONLY | O_DIRECTORY, BENEATH_NO_LINKS);

    return close_after(from, close_after(to, to >= 0 && sync(m, from, to)));
}

static bool sync_other_files(const struct wal_mirror *m)
{
    return sync_files(m->source, m->target, is_history_file, m->mem) &&
           sync_subdirectory(m, "archive_status", sync_archive_status) &&
           sync_subdirectory(m, "summaries", sync_summaries);
}

/* ---- segments ---- */

/* Returns how many bytes at the start of the chunk belong to this segment. */
static size_t count_written(const uint8_t *chunk, size_t size, uint64_t lsn)
{
    size_t at = 0;

    while (at + WAL_PAGE_BYTES <= size && wal_is_page_at(chunk + at, lsn + at))
        at += WAL_PAGE_BYTES;
    return at;
}

static bool write_changes(int to, off_t offset, const uint8_t *chunk, size_t size)
{
    static uint8_t present[CHUNK_BYTES];
    ssize_t got = pread(to, present, size, offset);
    size_t same = 0;

    if (got < 0)
        return false;
    while (same + WAL_PAGE_BYTES <= (size_t)got &&
           memcmp(present + same, chunk + same, WAL_PAGE_BYTES) == 0)
        same += WAL_PAGE_BYTES;
    errno = ENOSPC; /* for a short write */
    return same == size ||
           pwrite(to, chunk + same, size - same, offset + (off_t)same) == (ssize_t)(size - same);
}

/* Truncating to the same length would still change the inode, and so cause a pass. */
static bool set_length(int fd, off_t length)
{
    struct stat st;

    return fstat(fd, &st) == 0 && (st.st_size == length || ftruncate(fd, length) == 0);
}

/* Returns the length of the written part, or -1. */
static off_t copy_pages(int from, int to, uint64_t lsn, uint32_t segment_bytes)
{
    static uint8_t chunk[CHUNK_BYTES];
    size_t written = CHUNK_BYTES;
    off_t end = 0;

    for (; written == CHUNK_BYTES && end < segment_bytes; end += (off_t)written) {
        ssize_t got = pread(from, chunk, CHUNK_BYTES, end);

        written = got > 0 ? count_written(chunk, (size_t)got, lsn + (uint64_t)end) : 0;
        if (got < 0 || !write_changes(to, end, chunk, written))
            return -1;
    }
    return end;
}

/* In a plain pool, snapshots share files by hard links. */
static int open_copy(const struct wal_mirror *m, const char *name)
{
    struct stat st;

    if (!m->keeps_inodes && fstatat(m->target, name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
        (st.st_nlink > 1 || !S_ISREG(st.st_mode)))
        (void)unlinkat(m->target, name, 0);
    if (!m->keeps_inodes && !has_entry(m->target, name) &&
        !create_empty(m->target, name, m->source))
        return -1;
    return open_for_writing(m->target, name);
}

static bool finish_segment(int dir, int fd, const char *open_name, uint32_t segment_bytes)
{
    char name[WAL_NAME_LEN + 1] = "";

    memcpy(name, open_name, WAL_NAME_LEN);
    return set_length(fd, segment_bytes) && fsync(fd) == 0 &&
           renameat(dir, open_name, dir, name) == 0;
}

/* Recycling renames a segment before it is overwritten. A whole copy then keeps its length, for close_orphans(). */
static bool mirror_segment(const struct wal_mirror *m, const struct wal_segment *s,
                           uint32_t segment_bytes, bool is_complete)
{
    struct wal_name name = wal_format_name(s->timeline, s->lsn, segment_bytes, WAL_OPEN);
    int from = beneath_open(m->source, s->file.s, O_RDONLY, BENEATH_NO_LINKS);
    int to = from >= 0 ? open_copy(m, name.s) : -1;
    off_t end = to >= 0 ? copy_pages(from, to, s->lsn, segment_bytes) : -1;
    bool ok = end >= 0 && has_entry(m->source, s->file.s) && set_length(to, end) &&
              (!is_complete || finish_segment(m->target, to, name.s, segment_bytes));

    if (!ok && errno == ENOENT)
        errno = ESTALE;
    return close_after(from, close_after(to, ok));
}

static size_t count_until_last_used(int dir, const struct wal_listing *all)
{
    size_t count = all->count;

    while (count && !wal_is_used(dir, &all->items[count - 1]))
        count--;
    return count;
}

static bool find_first_wanted(uint64_t *ret, const struct wal_mirror *m)
{
    struct wal_listing present;

    *ret = m->needed_lsn;
    if (!m->is_continuous)
        return true;
    if (!wal_list(&present, m->target, WAL_OPEN, m->mem))
        return false;
    size_t first = count_until_last_used(m->target, &present);

    while (first > 1 && present.items[first - 2].is_open)
        first--;
    if (!first || present.items[first - 1].lsn < *ret)
        *ret = first ? present.items[first - 1].lsn : 0;
    return true;
}

/* Settles the open copies whose originals were recycled. A short one must not pass for the whole segment later. */
static bool close_orphans(const struct wal_mirror *m, uint64_t before_lsn)
{
    struct wal_listing all;
    bool ok = wal_list(&all, m->target, WAL_OPEN, m->mem);

    for (const struct wal_segment *s = all.items; ok && s < all.items + all.count; s++) {
        const char *name = arena_printf(m->mem, "%.*s", WAL_NAME_LEN, s->file.s);
        struct stat st;

        if (!s->is_open || s->lsn >= before_lsn || has_entry(m->source, name))
            continue;
        ok = fstatat(m->target, s->file.s, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
             (st.st_size == all.segment_bytes ? renameat(m->target, s->file.s, m->target, name)
                                              : unlinkat(m->target, s->file.s, 0)) == 0;
    }
    return ok;
}

/* A segment is complete if it had a successor before it was read. */
bool wal_mirror_update(const struct wal_mirror *m)
{
    struct wal_listing all;
    uint64_t first_lsn;

    if (!find_first_wanted(&first_lsn, m) || !wal_list(&all, m->source, /* suffix= */ NULL, m->mem))
        return false;
    size_t count = count_until_last_used(m->source, &all);

    for (size_t i = 0; i < count; i++) {
        const struct wal_segment *s = &all.items[i];

        if (s->lsn + all.segment_bytes <= first_lsn || has_entry(m->target, s->file.s) ||
            !wal_is_used(m->source, s))
            continue;
        if (!mirror_segment(m, s, all.segment_bytes, /* is_complete= */ i + 1 < count))
            return false;
    }
    return close_orphans(m, count ? all.items[count - 1].lsn : 0) &&
           (m->keeps_inodes || sync_other_files(m));
}

bool wal_mirror_add_spares(const struct wal_mirror *m)
{
    struct wal_listing all;

    if (!wal_list(&all, m->target, WAL_OPEN, m->mem))
        return false;
    size_t count = count_until_last_used(m->target, &all);

    for (uint64_t ahead = 0; count && ahead < SPARE_BYTES;) {
        const struct wal_segment *last = &all.items[count - 1];

        ahead += all.segment_bytes;
        struct wal_name name =
            wal_format_name(last->timeline, last->lsn + ahead, all.segment_bytes, WAL_OPEN);

        if (!has_entry(m->target, name.s) && !create_empty(m->target, name.s, m->source))
            return false;
    }
    return true;
}

bool wal_mirror_prune(int dir, uint64_t lsn, struct arena *mem)
{
    struct wal_listing all;
    bool ok = wal_list(&all, dir, WAL_OPEN, mem);

    for (size_t i = 0; ok && i < all.count; i++) {
        if (all.items[i].lsn + all.segment_bytes <= lsn)
            ok = unlinkat(dir, all.items[i].file.s, 0) == 0;
    }
    return ok;
}

/* ---- between a mirror and a pg_wal ---- */

bool wal_mirror_complete(int dir, struct arena *mem)
{
    struct wal_listing all;
    bool ok = wal_list(&all, dir, WAL_OPEN, mem);

    for (size_t i = 0; ok && i < all.count; i++) {
        const struct wal_segment *s = &all.items[i];

        if (s->is_open && !wal_is_used(dir, s)) {
            ok = unlinkat(dir, s->file.s, 0) == 0;
        } else if (s->is_open) {
            int fd = open_for_writing(dir, s->file.s);

            ok = close_after(fd, fd >= 0 && finish_segment(dir, fd, s->file.s, all.segment_bytes));
        }
    }
    return ok && fsync(dir) == 0;
}

bool wal_mirror_reopen(int dir, uint64_t lsn, struct arena *mem)
{
    struct wal_listing all;
    bool ok = wal_list(&all, dir, WAL_OPEN, mem);
    size_t count = count_until_last_used(dir, &all);

    for (size_t i = 0; ok && i < all.count; i++) {
        const struct wal_segment *s = &all.items[i];

        if (s->is_open || s->lsn + all.segment_bytes <= lsn)
            continue;
        /* The last one has its full length without being whole, so the next update copies it again. */
        ok = (i + 1 < count && wal_is_used(dir, s)
                  ? renameat(dir, s->file.s, dir,
                             wal_format_name(s->timeline, s->lsn, all.segment_bytes, WAL_OPEN).s)
                  : unlinkat(dir, s->file.s, 0)) == 0;
    }
    return ok && fsync(dir) == 0;
}

static void read_segment(struct wal_records *reader, int dir, const struct wal_segment *s)
{
    int fd = beneath_open(dir, s->file.s, O_RDONLY, BENEATH_NO_LINKS);
    uint8_t page[WAL_PAGE_BYTES];

    while (fd >= 0 && !reader->has_ended &&
           pread(fd, page, sizeof(page), (off_t)(reader->lsn - s->lsn)) == sizeof(page))
        wal_records_add_page(reader, page);
    (void)close_after(fd, true);
}

/* A recovery would end at a torn record that begins in the previous segment, and overwrite the switch. */
static bool ends_with_switch(int dir, const struct wal_listing *all, const struct wal_segment *last)
{
    bool has_previous = last > all->items && last[-1].timeline == last->timeline &&
                        last[-1].lsn + all->segment_bytes == last->lsn;
    const struct wal_segment *s = last - has_previous;
    struct wal_records reader = {.lsn = s->lsn, .segment_bytes = all->segment_bytes};

    for (; s <= last; s++)
        read_segment(&reader, dir, s);
    return reader.resume_lsn > last->lsn;
}

bool wal_mirror_add_switched(const struct wal_mirror *m)
{
    struct wal_listing all;

    if (!wal_list(&all, m->source, /* suffix= */ NULL, m->mem))
        return false;
    size_t count = count_until_last_used(m->source, &all);

    return !count || !ends_with_switch(m->source, &all, &all.items[count - 1]) ||
           mirror_segment(m, &all.items[count - 1], all.segment_bytes, /* is_complete= */ true);
}

bool wal_mirror_copy_files(const struct wal_mirror *m)
{
    struct wal_listing all;
    bool ok = wal_list(&all, m->source, WAL_OPEN, m->mem);

    for (size_t i = 0; ok && i < all.count; i++) {
        const struct wal_segment *s = &all.items[i];

        if (s->lsn + all.segment_bytes > m->needed_lsn && wal_is_used(m->source, s))
            ok = copy_file(m->source, m->target, s->file.s);
    }
    return ok && sync_other_files(m) && fsync(m->target) == 0;
}
