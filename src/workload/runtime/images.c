#include "workload/runtime/images.h"

#include "core/wire/image_reference.h"
#include "lib/base/buf.h"
#include "lib/base/fnv.h"
#include "workload/runtime/rundir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

/* Prints the reference and, for a layout without a digest, the inode, size and mtime of its index. */
static void print_identity(struct buf *out, struct bytes reference)
{
    char path[PATH_MAX];
    struct stat st;
    size_t oci = strlen(IMAGE_REFERENCE_LAYOUT);

    buf_printf(out, BYTES_FMT, BYTES_ARG(reference));
    if (!image_reference_is_layout(reference) || image_reference_digest(reference).len)
        return;
    const uint8_t *colon = memrchr(reference.data, ':', reference.len);
    int len = (int)(colon - reference.data - (ptrdiff_t)oci);

    if (len > 0 &&
        snprintf(path, sizeof path, "%.*s/index.json", len, (const char *)reference.data + oci) <
            (int)sizeof path &&
        stat(path, &st) == 0)
        buf_printf(out, " %" PRIu64 " %" PRIu64 " %" PRIu64 ".%09" PRIu64, (uint64_t)st.st_ino,
                   (uint64_t)st.st_size, (uint64_t)st.st_mtim.tv_sec, (uint64_t)st.st_mtim.tv_nsec);
}

/* FNV-1a is enough for the file name, because the file contains the full identity. */
static uint64_t hash_identity(struct bytes identity)
{
    return fnv_add(FNV_INITIAL, identity);
}

bool images_get_artifact_dir(struct bytes reference, char ret[IMAGES_DIGEST_MAX])
{
    size_t head = strlen(IMAGES_ARTIFACT);

    if (!bytes_starts(reference, bytes_str(IMAGES_ARTIFACT)) ||
        reference.len <= head + IMAGES_SUM_DIGITS + 1)
        return false;
    /* The checksum alone is not enough, because the file's name comes from the URL. */
    snprintf(ret, IMAGES_DIGEST_MAX, "sha256-%.*s-%016" PRIx64, IMAGES_SUM_DIGITS,
             (const char *)reference.data + head, hash_identity(reference));
    return true;
}

bool images_is_artifact_directory(const char *name)
{
    size_t sum_end = strlen("sha256-") + IMAGES_SUM_DIGITS;

    return strlen(name) > sum_end && name[sum_end] == '-';
}

bool images_path(char ret[PATH_MAX], const char *store, const char *prefix, struct bytes reference,
                 const char *suffix)
{
    struct buf identity = {0};

    print_identity(&identity, reference);
    int len = snprintf(ret, PATH_MAX, "%s/%s%016" PRIx64 "%s", store, prefix,
                       hash_identity(buf_bytes(&identity)), suffix);

    buf_deinit(&identity);
    return len < PATH_MAX;
}

/* Returns false if the image is gone or being removed. */
static bool lock_image(struct image *ret)
{
    char path[PATH_MAX];
    struct stat locked, current;

    if (!rundir_path(path, ret->dir, "config", NULL))
        return false;
    ret->lock_fd = open(path, O_RDONLY | O_CLOEXEC);
    if (ret->lock_fd < 0)
        return false;
    if (flock(ret->lock_fd, LOCK_SH | LOCK_NB) == 0 && fstat(ret->lock_fd, &locked) == 0 &&
        stat(path, &current) == 0 && locked.st_ino == current.st_ino)
        return true;
    close(ret->lock_fd);
    return false;
}

const char *images_lower_dirs(uint32_t layers_n, struct arena *mem)
{
    struct buf text = {0};

    for (uint32_t i = layers_n; i-- > 0;)
        buf_printf(&text, IMAGES_LINKS "/%" PRIu32 "%s", i, i > 0 ? ":" : "");
    const char *ret = arena_str(mem, buf_bytes(&text));

    buf_deinit(&text);
    return ret;
}

/* Returns false on an error, because a container must never run with only some of its layers. */
static bool count_layers(struct image *image, struct arena *mem)
{
    struct stat st;

    image->layers_n = 0;
    while (lstat(arena_printf(mem, "%s/" IMAGES_LINKS "/%" PRIu32, image->dir, image->layers_n),
                 &st) == 0)
        image->layers_n++;
    return errno == ENOENT;
}

struct bytes images_directory(const char *store, struct bytes reference, struct arena *mem)
{
    char path[PATH_MAX];
    struct buf identity = {0};
    struct bytes ret = {0};

    if (!images_path(path, store, "ref-", reference, ""))
        return ret;
    print_identity(&identity, reference);
    buf_byte(&identity, '\n');
    struct bytes text = rundir_read(store, strrchr(path, '/') + 1, mem);

    if (text.len > identity.len && bytes_starts(text, buf_bytes(&identity)))
        ret = bytes_of(text.data + identity.len, text.len - identity.len);
    buf_deinit(&identity);
    return ret;
}

const char *images_blob_directory(struct bytes reference, struct arena *mem)
{
    struct image_owner owner = image_reference_owner(reference);

    if (owner.kind == IMAGE_OWNER_NONE)
        return IMAGES_BLOBS;
    if (owner.kind == IMAGE_OWNER_CLUSTER)
        return IMAGES_PUSHED "/cluster";
    return arena_printf(mem, IMAGES_PUSHED "/%s." BYTES_FMT,
                        owner.kind == IMAGE_OWNER_STACK ? "stack" : "service",
                        BYTES_ARG(owner.name));
}

bool images_find(struct image *ret, const char *store, struct bytes reference, struct arena *mem)
{
    struct bytes name = images_directory(store, reference, mem);
    struct wire_error err;

    if (!name.len || !rundir_path(ret->dir, store, arena_str(mem, name), NULL) || !lock_image(ret))
        return false;
    if (count_layers(ret, mem) &&
        image_config_decode(&ret->config, rundir_read(ret->dir, "config", mem), mem, &err) == 0)
        return true;
    close(ret->lock_fd);
    return false;
}

const struct bytes *images_list_references(const char *store, uint32_t *ret_n, struct arena *mem)
{
    struct buf all = {0};
    DIR *entries = opendir(store);

    for (const struct dirent *e; entries && (e = readdir(entries));) {
        if (strncmp(e->d_name, "ref-", strlen("ref-")) != 0 || strchr(e->d_name, '.'))
            continue;
        char *text = arena_str(mem, rundir_read(store, e->d_name, mem));
        struct bytes reference = bytes_of(text, strcspn(text, "\n"));

        /* Strip the three words that print_identity() added. The path may contain spaces too. */
        for (int words = 0;
             words < 3 && image_reference_is_layout(reference) &&
             !image_reference_digest(reference).len && memchr(text, ' ', reference.len);
             words++)
            reference.len = (size_t)((char *)memrchr(text, ' ', reference.len) - text);
        if (reference.len && !bytes_starts(reference, bytes_str(IMAGES_ARTIFACT)))
            buf_append(&all, &reference, sizeof(reference));
    }
    if (entries)
        closedir(entries);
    *ret_n = (uint32_t)(all.len / sizeof(struct bytes));
    struct bytes *ret = arena_array(mem, *ret_n, sizeof(*ret));

    if (all.len)
        memcpy(ret, all.data, all.len);
    buf_deinit(&all);
    return ret;
}

uint64_t images_bytes(const struct image *image)
{
    struct arena mem = {0};
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < image->layers_n; i++) {
        const char *layer = arena_printf(&mem, "%s/" IMAGES_LINKS "/%" PRIu32 "/..", image->dir, i);

        bytes += strtoull(arena_str(&mem, rundir_read(layer, "size", &mem)), NULL, 10);
    }
    arena_deinit(&mem);
    return bytes;
}

void images_seccomp_name(char ret[IMAGES_SECCOMP_NAME_MAX], uint64_t capabilities, bool hardened)
{
    struct stat st;

    snprintf(ret, IMAGES_SECCOMP_NAME_MAX, "seccomp-%s%" PRIx64 "-%" PRIx64 ".json",
             hardened ? "hardened2-" : "", capabilities,
             stat(IMAGES_SECCOMP_PROFILE, &st) == 0 ? (uint64_t)st.st_mtime : 0);
}

int images_set_reference(const char *store, struct bytes reference, const char *digest)
{
    char path[PATH_MAX];
    struct buf text = {0};

    if (!images_path(path, store, "ref-", reference, "")) {
        errno = ENAMETOOLONG;
        return 1;
    }
    print_identity(&text, reference);
    buf_printf(&text, "\n%s", digest);
    int rc = rundir_write(store, strrchr(path, '/') + 1, buf_bytes(&text), /* sync= */ true);

    buf_deinit(&text);
    return rc;
}
