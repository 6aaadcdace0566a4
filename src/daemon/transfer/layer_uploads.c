#include "daemon/transfer/layer_uploads.h"

#include "core/wire/gen/push.h"
#include "lib/os/disk_usage.h"
#include "lib/os/file.h"
#include "workload/runtime/images.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Returns the size of the file. */
static uint64_t append_part(int fd, const char *path, const struct put_layer *part, struct buf *why)
{
    struct stat st;

    if (fstat(fd, &st) != 0 || ((uint64_t)st.st_size > part->size && ftruncate(fd, 0) != 0)) {
        buf_printf(why, "cannot read the upload: %s", strerror(errno));
        return 0;
    }
    uint64_t stored = (uint64_t)st.st_size > part->size ? 0 : (uint64_t)st.st_size;
    struct disk_space disk = disk_measure(path);

    if (stored < part->size && !disk_has_space(disk, part->size - stored)) {
        buf_printf(
            why,
            "this host has no disk space for a layer of %" PRIu64 " MiB (%" PRIu64
            " MiB are available): free some space with `kith images prune`, or use another host with -a",
            part->size >> 20, disk.usable >> 20);
        return 0;
    }
    if (stored != part->offset || !part->data.len)
        return stored;
    errno = ENOSPC; /* the error to report for a short write */
    if (pwrite(fd, part->data.data, part->data.len, (off_t)stored) != (ssize_t)part->data.len)
        buf_printf(why, "cannot store a layer: %s", strerror(errno));
    return stored + part->data.len;
}

static void write_part(const char *store, const struct put_layer *part, struct buf *result,
                       struct buf *why)
{
    struct arena mem = {0};
    const char *directory =
        arena_printf(&mem, "%s/%s", store, images_blob_directory(part->reference, &mem));
    const char *path =
        arena_printf(&mem, "%s/" IMAGES_UPLOAD BYTES_FMT, directory, BYTES_ARG(part->blob));
    int error = -file_make_directory(directory, 0700);
    int fd = error ? -1 : open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0644);

    if (fd < 0) {
        buf_printf(why, "cannot store a layer in %s: %s", directory,
                   strerror(error ? error : errno));
    } else {
        layer_received_encode(result, &(struct layer_received){append_part(fd, path, part, why)});
        close(fd);
    }
    if (why->len)
        unlink(path);
    arena_deinit(&mem);
}

void layer_uploads_write(const char *store, uint64_t max_bytes, struct bytes request,
                         struct buf *result, struct buf *why)
{
    struct arena mem = {0};
    struct put_layer part;
    struct wire_error err;

    if (put_layer_decode(&part, request, &mem, &err) != 0)
        buf_str(why, "the request is invalid");
    else if (max_bytes && part.size > max_bytes)
        buf_printf(why,
                   "a layer is larger than the %" PRIu64
                   " MiB that images may have (kithd --image-size)",
                   max_bytes >> 20);
    else
        write_part(store, &part, result, why);
    arena_deinit(&mem);
}
