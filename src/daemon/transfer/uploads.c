#include "daemon/transfer/uploads.h"

#include "daemon/transfer/staging_dir.h"
#include "lib/base/mem.h"
#include "lib/base/volume_names.h"
#include "lib/os/clock.h"
#include "lib/os/disk_usage.h"
#include "workload/runtime/lineage.h"
#include "workload/runtime/rundir.h"
#include "workload/runtime/storage_layout.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct upload {
    uint64_t id, received;
    struct bytes digest;
    struct staging_dir dir;
    int fd;
    crypto_hash_sha256_state hash;
    kith_time last_write_us;
    struct arena mem;
};

static void drop_upload(struct upload **slot)
{
    if (!*slot)
        return;
    if ((*slot)->fd >= 0)
        close((*slot)->fd);
    arena_deinit(&(*slot)->mem);
    mem_free(*slot);
    *slot = NULL;
}

/* Returns the upload's slot, otherwise a free slot, otherwise NULL. */
static struct upload **find_slot(struct uploads *uploads, uint64_t id)
{
    struct upload **vacant = NULL;

    for (struct upload **slot = uploads->items; slot < uploads->items + UPLOADS_MAX; slot++) {
        if (*slot && (*slot)->id == id)
            return slot;
        if (!*slot)
            vacant = slot;
    }
    return vacant;
}

static struct upload *begin_upload(const char *data, const struct effect_blob *part,
                                   struct buf *why)
{
    struct upload *u = mem_alloc(sizeof(*u));

    u->id = part->upload;
    u->digest = arena_bytes(&u->mem, part->digest);
    u->fd = -1;
    crypto_hash_sha256_init(&u->hash);
    if (staging_dir_init(&u->dir, data, bytes_str(BLOBS_SERVICE), part->digest, "", &u->mem, why) !=
        0)
        return u;
    u->dir.incoming = arena_printf(&u->mem, "%s/.upload", u->dir.service);
    if (staging_dir_make(&u->dir, why) != 0)
        return u;
    u->fd = open(u->dir.incoming, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    if (u->fd < 0)
        buf_printf(why, "cannot create a file in %s: %s", u->dir.incoming, strerror(errno));
    return u;
}

static void append_part(struct upload *u, struct bytes data, struct buf *why)
{
    struct disk_space disk = disk_measure(u->dir.service);

    if (!disk_has_space(disk, 0)) {
        buf_printf(why, "the host has only %llu MiB free, which it needs as a reserve",
                   (unsigned long long)(disk.free >> 20));
        return;
    }
    errno = ENOSPC; /* the error to report for a short write */
    if (data.len && write(u->fd, data.data, data.len) != (ssize_t)data.len) {
        buf_printf(why, "cannot write to %s: %s", u->dir.incoming, strerror(errno));
        return;
    }
    /* Start writeback now, or the final fsync() of a large blob would stall this thread's streams. */
    (void)sync_file_range(u->fd, (off_t)u->received, (off_t)data.len, SYNC_FILE_RANGE_WRITE);
    crypto_hash_sha256_update(&u->hash, data.data, data.len);
    u->received += data.len;
    u->last_write_us = clock_now_us();
}

static void complete_upload(struct upload *u, struct buf *why)
{
    uint8_t digest[crypto_hash_sha256_BYTES];
    char hex[BLOB_DIGEST_LEN + 1];
    struct lineage_found found;
    struct ulid lineage = blob_lineage(u->digest);
    const char *file = arena_printf(&u->mem, "%s/" STORAGE_BLOB_FILE, u->dir.incoming);

    crypto_hash_sha256_final(&u->hash, digest);
    if (!bytes_equal_str(u->digest, sodium_bin2hex(hex, sizeof(hex), digest, sizeof(digest)))) {
        buf_printf(why, "the files changed while they were uploaded: their digest is now %s", hex);
        return;
    }
    if (access(arena_printf(&u->mem, "%s/" STORAGE_BLOB_FILE, u->dir.target), F_OK) == 0 ||
        staging_dir_make(&u->dir, why) != 0)
        return;
    (void)unlink(file); /* left by a crash */
    if (fsync(u->fd) != 0 ||
        linkat(AT_FDCWD, arena_printf(&u->mem, "/proc/self/fd/%d", u->fd), AT_FDCWD, file,
               AT_SYMLINK_FOLLOW) != 0 ||
        rundir_sync(u->dir.incoming) != 0)
        buf_printf(why, "cannot store %s: %s", file, strerror(errno));
    else
        (void)lineage_install(u->dir.incoming, u->dir.target, &lineage, &found, why);
}

void uploads_write(struct uploads *uploads, const char *data, const struct effect_blob *part,
                   struct buf *why)
{
    struct upload **slot = find_slot(uploads, part->upload);

    if (!slot) {
        buf_printf(why, "the host is receiving %d other uploads: try again", UPLOADS_MAX);
        return;
    }
    if (part->offset == 0) {
        drop_upload(slot);
        *slot = begin_upload(data, part, why);
    } else if (!*slot || (*slot)->received != part->offset ||
               !bytes_equal((*slot)->digest, part->digest)) {
        buf_str(why, "the upload was interrupted: try again");
    }
    if (!why->len)
        append_part(*slot, part->data, why);
    if (!why->len && (*slot)->received == part->size)
        complete_upload(*slot, why);
    if (why->len || (*slot)->received >= part->size)
        drop_upload(slot);
}

kith_time uploads_expire(struct uploads *uploads, kith_time now_us)
{
    kith_time at_us = KITH_NEVER;

    for (struct upload **slot = uploads->items; slot < uploads->items + UPLOADS_MAX; slot++) {
        if (*slot && now_us >= (*slot)->last_write_us + UPLOADS_IDLE_US)
            drop_upload(slot);
        if (*slot)
            at_us = kith_time_min(at_us, (*slot)->last_write_us + UPLOADS_IDLE_US);
    }
    return at_us;
}

void uploads_deinit(struct uploads *uploads)
{
    (void)uploads_expire(uploads, KITH_NEVER);
}
