#include "workload/image/image_blobs.h"

#include "core/wire/image_reference.h"
#include "lib/os/file.h"
#include "workload/runtime/rundir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DIFF_ID_PREFIX "layer-"
#define UPLOAD_KEPT_S  ((time_t)24 * 3600)

const char *image_blobs_path(struct fetch *f, const char *digest)
{
    return arena_printf(&f->mem, "%s/blobs/sha256/%s", f->layout, digest);
}

static const char *stored_path(struct fetch *f, const char *digest)
{
    return arena_printf(&f->mem, "%s/%s/%s", f->store, images_blob_directory(f->reference, &f->mem),
                        digest);
}

static bool make_directory(const char *path)
{
    return mkdir(path, 0700) == 0 || errno == EEXIST;
}

/* An interrupted skopeo leaves partial blobs and perhaps a partial index here. Complete blobs are in blobs/. */
static void remove_top_files(const char *layout)
{
    DIR *d = opendir(layout);
    if (d == NULL)
        return;
    for (struct dirent *e; (e = readdir(d)) != NULL;)
        unlinkat(dirfd(d), e->d_name, 0);
    closedir(d);
}

/* Uses symbolic links, so that the layout's size counts only the bytes that this fetch has downloaded. */
int image_blobs_link_stored(struct fetch *f)
{
    remove_top_files(f->layout);
    bool ok = file_make_directory(stored_path(f, ""), 0700) == 0 && make_directory(f->layout) &&
              make_directory(arena_printf(&f->mem, "%s/blobs", f->layout)) &&
              make_directory(image_blobs_path(f, ""));
    DIR *d = ok ? opendir(stored_path(f, "")) : NULL;
    if (d == NULL)
        return fetch_fail(f, "store");
    const char *directory = images_blob_directory(f->reference, &f->mem);
    for (struct dirent *e; ok && (e = readdir(d)) != NULL;)
        ok = strlen(e->d_name) != IMAGES_SUM_DIGITS ||
             symlink(arena_printf(&f->mem, "../../../../%s/%s", directory, e->d_name),
                     image_blobs_path(f, e->d_name)) == 0 ||
             errno == EEXIST;
    int rc = ok ? FETCH_DONE : fetch_fail(f, "store");
    closedir(d);
    return rc;
}

int image_blobs_write_index(struct fetch *f, const char *manifest)
{
    struct stat st;
    if (stat(image_blobs_path(f, manifest), &st) != 0)
        return fetch_fail(f, "store");
    const char *index = arena_printf(
        &f->mem,
        "{\"schemaVersion\":2,\"manifests\":[{\"mediaType\":"
        "\"application/vnd.oci.image.manifest.v1+json\",\"digest\":\"sha256:%s\",\"size\":%jd,"
        "\"annotations\":{\"org.opencontainers.image.ref.name\":\"image\"}}]}",
        manifest, (intmax_t)st.st_size);
    if (rundir_write(f->layout, "index.json", bytes_str(index), /* sync= */ false) != 0 ||
        rundir_write(f->layout, "oci-layout", bytes_str("{\"imageLayoutVersion\":\"1.0.0\"}"),
                     /* sync= */ false) != 0)
        return fetch_fail(f, "store");
    return FETCH_DONE;
}

static int share_blob(struct fetch *f, const char *digest, uint64_t *bytes)
{
    const char *in_layout = image_blobs_path(f, digest), *stored = stored_path(f, digest);
    struct stat st;
    if (lstat(in_layout, &st) != 0)
        return 1;
    bool added = S_ISREG(st.st_mode) && link(in_layout, stored) == 0;
    if (!added && S_ISREG(st.st_mode) && errno != EEXIST)
        return 1;
    if (!added &&
        (unlink(in_layout) != 0 || link(stored, in_layout) != 0 || stat(in_layout, &st) != 0))
        return 1;
    *bytes += (uint64_t)st.st_size;
    return 0;
}

static const char *link_path(struct fetch *f, const char *diff_id)
{
    return stored_path(f, arena_printf(&f->mem, DIFF_ID_PREFIX "%s", diff_id));
}

const char *image_blobs_find(struct fetch *f, const char *diff_id, uint64_t *ret_bytes)
{
    struct stat st;
    char *digest = arena_alloc(&f->mem, IMAGES_SUM_DIGITS + 1);
    if (readlink(link_path(f, diff_id), digest, IMAGES_SUM_DIGITS) != IMAGES_SUM_DIGITS ||
        stat(stored_path(f, digest), &st) != 0)
        return NULL;
    *ret_bytes = (uint64_t)st.st_size;
    return digest;
}

static int index_by_diff_id(struct fetch *f, const struct image_layer *layer)
{
    uint64_t bytes;
    if (!image_reference_is_pushed(f->reference) ||
        image_blobs_find(f, layer->diff_id, &bytes) != NULL)
        return 0;
    unlink(link_path(f, layer->diff_id));
    return symlink(layer->blob, link_path(f, layer->diff_id)) != 0 && errno != EEXIST;
}

static bool is_in_manifest(const struct image_manifest *image, const char *digest)
{
    for (uint32_t i = 0; i < image->layers_n; i++)
        if (strcmp(image->layers[i].blob, digest) == 0)
            return true;
    return strcmp(image->digest, digest) == 0 || strcmp(image->config_digest, digest) == 0;
}

int image_blobs_adopt(struct fetch *f, const struct image_manifest *image, uint64_t *ret_bytes)
{
    *ret_bytes = 0;
    for (uint32_t i = 0; i < image->layers_n; i++)
        if (share_blob(f, image->layers[i].blob, ret_bytes) != 0 ||
            index_by_diff_id(f, &image->layers[i]) != 0)
            return 1;
    DIR *d = opendir(image_blobs_path(f, ""));
    if (d == NULL)
        return 1;
    for (struct dirent *e; (e = readdir(d)) != NULL;)
        if (!is_in_manifest(image, e->d_name))
            unlinkat(dirfd(d), e->d_name, 0);
    closedir(d);
    return 0;
}

static bool is_corrupt(const char *path, const char *digest)
{
    crypto_hash_sha256_state state;
    uint8_t chunk[1 << 16], sum[crypto_hash_sha256_BYTES];
    char text[IMAGES_SUM_DIGITS + 1];
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    crypto_hash_sha256_init(&state);
    for (ssize_t got; (got = read(fd, chunk, sizeof chunk)) > 0;)
        crypto_hash_sha256_update(&state, chunk, (size_t)got);
    close(fd);
    crypto_hash_sha256_final(&state, sum);
    return strcmp(sodium_bin2hex(text, sizeof text, sum, sizeof sum), digest) != 0;
}

bool image_blobs_drop_corrupt(struct fetch *f, const struct image_manifest *image)
{
    bool dropped = false;
    for (uint32_t i = 0; i < image->layers_n; i++) {
        const char *digest = image->layers[i].blob, *in_layout = image_blobs_path(f, digest);
        if (!is_corrupt(in_layout, digest))
            continue;
        fetch_report("deleted the corrupt blob sha256:%s of %s", digest, f->label);
        unlink(stored_path(f, digest));
        unlink(in_layout);
        dropped = true;
    }
    return dropped;
}

/* ---- uploads ---- */

static const char *upload_path(struct fetch *f, const char *digest)
{
    return stored_path(f, arena_printf(&f->mem, IMAGES_UPLOAD "%s", digest));
}

int image_blobs_import_upload(struct fetch *f, const struct image_layer *layer)
{
    const char *upload = upload_path(f, layer->blob);
    if (is_corrupt(upload, layer->blob))
        return truncate(upload, 0) == 0 ? IMAGE_BLOBS_DAMAGED : 1;
    if (link(upload, stored_path(f, layer->blob)) != 0 && errno != EEXIST)
        return errno != ENOENT;
    return index_by_diff_id(f, layer);
}

void image_blobs_drop_upload(struct fetch *f, const char *digest)
{
    unlink(upload_path(f, digest));
}

/* The file keeps its inode, so the next upload repairs every image that links to it. */
bool image_blobs_reopen_corrupt(struct fetch *f, const char *digest)
{
    const char *stored = stored_path(f, digest), *upload = upload_path(f, digest);
    if (!is_corrupt(stored, digest))
        return false;
    unlink(upload);
    if (truncate(stored, 0) != 0 || rename(stored, upload) != 0)
        unlink(stored);
    return true;
}

/* ---- the sweep ---- */

static bool is_garbage(int directory, const char *name, time_t upload_kept_s)
{
    struct stat st;
    if (fstatat(directory, name, &st, 0) != 0)
        return errno == ENOENT; /* a link whose blob is gone */
    if (bytes_starts(bytes_str(name), bytes_str(IMAGES_UPLOAD)))
        return st.st_mtime <= time(NULL) + 1 - upload_kept_s;
    return S_ISREG(st.st_mode) && st.st_nlink == 1;
}

static void sweep_directory(const char *path, time_t upload_kept_s)
{
    DIR *d = opendir(path);
    if (d == NULL)
        return;
    for (struct dirent *e; (e = readdir(d)) != NULL;)
        if (is_garbage(dirfd(d), e->d_name, upload_kept_s))
            unlinkat(dirfd(d), e->d_name, 0);
    closedir(d);
}

void image_blobs_sweep(const char *store, time_t kept_s)
{
    char path[PATH_MAX];
    if (rundir_path(path, store, IMAGES_BLOBS, NULL))
        sweep_directory(path, 0);
    DIR *d = rundir_path(path, store, IMAGES_PUSHED, NULL) ? opendir(path) : NULL;
    if (d == NULL)
        return;
    for (struct dirent *e; (e = readdir(d)) != NULL;)
        if (e->d_name[0] != '.' && rundir_path(path, store, IMAGES_PUSHED, e->d_name))
            sweep_directory(path, kept_s < UPLOAD_KEPT_S ? kept_s : UPLOAD_KEPT_S);
    closedir(d);
}
