#include "workload/storage/pool_verify.h"

#include "core/wire/text.h"
#include "lib/os/file.h"
#include "workload/runtime/beneath.h"
#include "workload/runtime/rundir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DEPTH_MAX     256
#define CHUNK_BYTES   ((off_t)1 << 20)
#define HASH_BYTES    16
#define CHECKSUMS_MAX ((size_t)256 << 20)

/* POOL_CHECKSUMS is a sorted array of these. */
struct checksum {
    uint8_t inode[HASH_BYTES], contents[HASH_BYTES];
};

struct verification {
    struct pool_set *set;
    struct buf previous, current; /* of struct checksum */
    uint8_t *chunk;
};

/* The functions of the walk return false to end it, after damage or a failure. */

/* File names are left out, because anyone who may list the volume sees this text. */
static bool report_damage(struct verification *v, const char *why)
{
    v->set->result.damage =
        wire_text_sanitize(&v->set->job->mem, bytes_str(why), POOL_RESULT_DAMAGE_MAX);
    return false;
}

static bool report_errno(struct verification *v)
{
    if (errno == EIO || errno == EUCLEAN || errno == EBADMSG)
        return report_damage(v, strerror(errno));
    return backup_job_fail(v->set->job, "%s", strerror(errno));
}

/* ---- files ---- */

static int compare_inodes(const void *a, const void *b)
{
    return memcmp(a, b, HASH_BYTES);
}

/* Skips holes. Zeros are not hashed either, so the result does not depend on how they are stored. */
static bool read_contents(struct verification *v, int fd, crypto_generichash_state *hash)
{
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    for (off_t at = 0; (at = lseek(fd, at, SEEK_DATA)) >= 0; at += CHUNK_BYTES) {
        size_t len = 0;
        ssize_t got;

        at -= at % CHUNK_BYTES;
        /* A read stops short of a bad block, and only the next one fails. */
        while ((got = pread(fd, v->chunk + len, (size_t)CHUNK_BYTES - len, at + (off_t)len)) > 0)
            len += (size_t)got;
        if (got < 0)
            return report_errno(v);
        if (hash && len && (v->chunk[0] || memcmp(v->chunk, v->chunk + 1, len - 1) != 0)) {
            crypto_generichash_update(hash, (const uint8_t *)&at, sizeof(at));
            crypto_generichash_update(hash, v->chunk, len);
        }
        (void)posix_fadvise(fd, at, CHUNK_BYTES, POSIX_FADV_DONTNEED);
        if (len < (size_t)CHUNK_BYTES)
            return true;
    }
    return errno == ENXIO || report_errno(v);
}

static bool verify_checksum(struct verification *v, int fd, const struct statx *st)
{
    const uint64_t identity[] = {st->stx_ino, (uint64_t)st->stx_btime.tv_sec,
                                 st->stx_btime.tv_nsec};
    crypto_generichash_state hash;
    struct checksum sum;

    crypto_generichash_init(&hash, /* key= */ NULL, 0, HASH_BYTES);
    if (!read_contents(v, fd, &hash))
        return false;
    crypto_generichash_final(&hash, sum.contents, HASH_BYTES);
    crypto_generichash(sum.inode, HASH_BYTES, (const uint8_t *)identity, sizeof(identity),
                       /* key= */ NULL, 0);
    if (v->current.len < CHECKSUMS_MAX)
        buf_append(&v->current, &sum, sizeof(sum));
    if (!v->previous.len)
        return true;
    const struct checksum *known =
        bsearch(&sum, v->previous.data, v->previous.len / sizeof(sum), sizeof(sum), compare_inodes);

    return !known || memcmp(known->contents, sum.contents, HASH_BYTES) == 0 ||
           report_damage(v, "a file does not match its checksum");
}

static bool verify_file(struct verification *v, int fd, const struct statx *st)
{
    if (fd < 0)
        return report_errno(v);
    bool ok = v->set->pool.no_btrfs_reason && (st->stx_mask & STATX_BTIME)
                  ? verify_checksum(v, fd, st)
                  : read_contents(v, fd, /* hash= */ NULL);

    close(fd);
    return ok;
}

/* Closes the descriptor. What is nested too deeply is skipped, or such a volume could never move. */
static bool verify_directory(struct verification *v, int dir, unsigned depth)
{
    DIR *entries = dir < 0 ? NULL : fdopendir(dir);
    bool ok = true;

    if (!entries) {
        report_errno(v);
        if (dir >= 0)
            close(dir);
        return false;
    }
    while (ok) {
        errno = 0;
        const struct dirent *e = readdir(entries);
        struct statx st;

        if (!e && !errno)
            break;
        if (!e || statx(dir, e->d_name, AT_SYMLINK_NOFOLLOW, STATX_TYPE | STATX_INO | STATX_BTIME,
                        &st) != 0)
            ok = report_errno(v);
        else if (S_ISREG(st.stx_mode))
            ok = verify_file(v, beneath_open(dir, e->d_name, O_RDONLY, BENEATH_NO_LINKS), &st);
        else if (S_ISDIR(st.stx_mode) && depth < DEPTH_MAX && strcmp(e->d_name, ".") != 0 &&
                 strcmp(e->d_name, "..") != 0)
            ok = verify_directory(
                v, beneath_open(dir, e->d_name, O_RDONLY | O_DIRECTORY, BENEATH_NO_LINKS),
                depth + 1);
    }
    closedir(entries);
    return ok;
}

/* ---- the snapshot ---- */

/* Passes may have replaced the order's snapshot by now. Returns NULL if there is none. */
static const char *pin_snapshot(struct pool_set *s)
{
    const char *path = pool_set_snapshot_path(s, &s->order->snapshot.id);
    struct backup_entries all = backup_job_list(s->job, pool_set_path(s, "snap"));

    while (!pool_subvolume_pin(path)) {
        if (!all.count)
            return NULL;
        path = pool_set_path(s, "snap/%s/d", all.items[--all.count].name);
    }
    return path;
}

/* A loop device without direct I/O reads through the page cache of its image. */
static void evict_image(const struct pool *p)
{
    int fd = p->image ? open(p->image, O_RDONLY | O_CLOEXEC) : -1;

    if (fd >= 0) {
        (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
        close(fd);
    }
}

bool pool_verify_snapshot(struct pool_set *s)
{
    struct verification v = {.set = s, .chunk = arena_alloc(&s->job->mem, (size_t)CHUNK_BYTES)};
    const char *path = pin_snapshot(s);

    if (!path)
        return backup_job_fail(s->job, "%s has no snapshot", s->directory);
    evict_image(&s->pool);
    (void)file_read(&v.previous, pool_set_path(s, POOL_CHECKSUMS), CHECKSUMS_MAX);
    bool is_sound =
        verify_directory(&v, open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC), /* depth= */ 0);

    if (is_sound && v.current.len) {
        qsort(v.current.data, v.current.len / sizeof(struct checksum), sizeof(struct checksum),
              compare_inodes);
        (void)rundir_write(s->directory, POOL_CHECKSUMS, buf_bytes(&v.current), /* sync= */ true);
    }
    buf_deinit(&v.previous);
    buf_deinit(&v.current);
    return is_sound || s->result.damage.len;
}
