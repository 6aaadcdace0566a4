#include "image/image_blobs.h"

#include "runtime/rundir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define BLOBS "blobs"

const char *image_blobs_path(struct fetch *f, const char *digest)
{
    return arena_printf(&f->mem, "%s/blobs/sha256/%s", f->layout, digest);
}

static const char *stored_path(struct fetch *f, const char *digest)
{
    return arena_printf(&f->mem, "%s/" BLOBS "/%s", f->store, digest);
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

/* Symbolic links, so that the size of the layout is what this fetch has downloaded. */
int image_blobs_offer(struct fetch *f)
{
    remove_top_files(f->layout);
    bool ok = make_directory(stored_path(f, "")) && make_directory(f->layout) &&
              make_directory(arena_printf(&f->mem, "%s/blobs", f->layout)) &&
              make_directory(image_blobs_path(f, ""));
    DIR *d = ok ? opendir(stored_path(f, "")) : NULL;
    if (d == NULL)
        return fetch_fail(f, "store");
    for (struct dirent *e; ok && (e = readdir(d)) != NULL;)
        ok = e->d_name[0] == '.' ||
             symlink(arena_printf(&f->mem, "../../../../" BLOBS "/%s", e->d_name),
                     image_blobs_path(f, e->d_name)) == 0 ||
             errno == EEXIST;
    int rc = ok ? FETCH_DONE : fetch_fail(f, "store");
    closedir(d);
    return rc;
}

static int share(struct fetch *f, const char *digest, uint64_t *bytes)
{
    const char *own = image_blobs_path(f, digest), *stored = stored_path(f, digest);
    struct stat st;
    if (lstat(own, &st) != 0)
        return 1;
    bool added = S_ISREG(st.st_mode) && link(own, stored) == 0;
    if (!added && S_ISREG(st.st_mode) && errno != EEXIST)
        return 1;
    if (!added && (unlink(own) != 0 || link(stored, own) != 0 || stat(own, &st) != 0))
        return 1;
    *bytes += (uint64_t)st.st_size;
    return 0;
}

static bool is_named(const struct image_manifest *image, const char *digest)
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
        if (share(f, image->layers[i].blob, ret_bytes) != 0)
            return 1;
    DIR *d = opendir(image_blobs_path(f, ""));
    if (d == NULL)
        return 1;
    for (struct dirent *e; (e = readdir(d)) != NULL;)
        if (!is_named(image, e->d_name))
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
        const char *digest = image->layers[i].blob, *own = image_blobs_path(f, digest);
        if (!is_corrupt(own, digest))
            continue;
        fetch_say("deleted the corrupt blob sha256:%s of %s", digest, f->what);
        unlink(stored_path(f, digest));
        unlink(own);
        dropped = true;
    }
    return dropped;
}

void image_blobs_sweep(const char *store)
{
    char path[PATH_MAX];
    struct stat st;
    DIR *d = rundir_path(path, store, BLOBS, NULL) ? opendir(path) : NULL;
    if (d == NULL)
        return;
    for (struct dirent *e; (e = readdir(d)) != NULL;)
        if (fstatat(dirfd(d), e->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(st.st_mode) &&
            st.st_nlink == 1)
            unlinkat(dirfd(d), e->d_name, 0);
    closedir(d);
}
