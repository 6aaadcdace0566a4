#include "workload/image/image_store.h"

#include "core/wire/image_reference.h"
#include "lib/base/url.h"
#include "workload/image/image_artifact.h"
#include "workload/image/image_blobs.h"
#include "workload/image/image_json.h"
#include "workload/image/image_layers.h"
#include "workload/image/image_peers.h"
#include "workload/image/image_source.h"
#include "workload/image/image_sweep.h"
#include "workload/runtime/architecture.h"
#include "workload/runtime/images.h"
#include "workload/runtime/rundir.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define KEPT_SECONDS (7 * 24 * 3600) /* images unused for this long are removed */
#define PULL_TRIES   3 /* when a blob of the store turns out to be corrupt, or has just been swept */

enum { FETCH_PRESENT = FETCH_HOST_ERROR + 1 }; /* the store has it under another reference */

int image_store_write_seccomp(const char *store, uint64_t capabilities, bool hardened)
{
    char name[IMAGES_SECCOMP_NAME_MAX];
    struct buf text = {0}, why = {0};
    images_seccomp_name(name, capabilities, hardened);
    /* Containers that start together would share the temporary file. */
    int lock = open(store, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = lock < 0 || flock(lock, LOCK_EX) != 0 ||
             image_json_convert_seccomp(&text, IMAGES_SECCOMP_PROFILE, capabilities, hardened,
                                        &why) != 0 ||
             rundir_write(store, name, buf_bytes(&text), /* sync= */ true) != 0;
    if (rc != 0)
        fetch_report("cannot make a seccomp filter from %s: %s", IMAGES_SECCOMP_PROFILE,
                     why.len > 0 ? buf_cstr(&why) : strerror(errno));
    if (lock >= 0)
        close(lock);
    buf_deinit(&text);
    buf_deinit(&why);
    return rc == 0 ? FETCH_DONE : FETCH_HOST_ERROR;
}

/* A sweep that reads the store during the rename could miss the image's links to its layers. */
static int rename_image(const struct fetch *f, const char *to)
{
    int lock = image_layers_lock(f->store);
    if (lock < 0 && errno != ENOENT)
        return 1;
    int rc = rename(f->staging, to) != 0 && errno != ENOTEMPTY && errno != EEXIST;
    if (lock >= 0)
        close(lock);
    return rc;
}

/* Renames the staging directory to DIGEST, unless a fetch of another reference has created that meanwhile. Only
 * artifacts are accessible to other users, because images contain setuid programs. */
static int commit_staging(struct fetch *f, const struct image_config *config, const char *digest,
                          bool is_image)
{
    char to[PATH_MAX];
    struct buf text = {0};
    image_config_encode(&text, config);
    int rc = !rundir_path(to, f->store, digest, NULL) ||
             rundir_write(f->staging, "config", buf_bytes(&text), /* sync= */ false) != 0 ||
             (!is_image && chmod(f->staging, 0755) != 0) || fetch_sync(f->staging) != 0 ||
             rename_image(f, to) != 0 || images_set_reference(f->store, f->reference, digest) != 0;
    if (rc != 0)
        fetch_report("cannot keep %s: %s", f->label, strerror(errno));
    fetch_remove_tree(f->staging);
    buf_deinit(&text);
    return rc == 0 ? FETCH_DONE : FETCH_HOST_ERROR;
}

/* True if the store has this digest under another reference. Marks it as used, so that the sweep after this fetch
 * keeps it. */
static bool touch_if_stored(const struct fetch *f, const char *digest)
{
    char path[PATH_MAX];
    return rundir_path(path, f->store, digest, "config") && utimensat(AT_FDCWD, path, NULL, 0) == 0;
}

static int read_manifest(struct fetch *f, struct image_manifest *ret)
{
    struct buf why = {0};
    int rc =
        image_json_read_manifest(ret, f->layout, &f->mem, &why) == 0 ? FETCH_DONE : FETCH_INVALID;
    if (rc != FETCH_DONE) {
        fetch_report("no %s: %s", f->label, buf_cstr(&why));
    } else if (!architecture_runs_here(ret->architecture)) {
        fetch_report("%s is built for %s, which is not this host's CPU architecture", f->label,
                     ret->architecture);
        rc = FETCH_HOST_ERROR;
    }
    buf_deinit(&why);
    return rc;
}

/* Sets *ret_retry if the failure was due to a blob that another download will replace. */
static int pull_image(struct fetch *f, struct image_config *config, char digest[IMAGES_DIGEST_MAX],
                      bool *ret_retry)
{
    struct image_manifest image;
    uint64_t packed_bytes;
    *ret_retry = false;
    int rc = image_blobs_link_stored(f);
    if (rc == FETCH_DONE)
        rc = image_source_download(f);
    if (rc == FETCH_DONE)
        rc = read_manifest(f, &image);
    if (rc != FETCH_DONE)
        return rc;
    *config = image.config;
    snprintf(digest, IMAGES_DIGEST_MAX, "sha256-%s", image.digest);
    if (touch_if_stored(f, digest))
        return FETCH_PRESENT;
    if (image_blobs_adopt(f, &image, &packed_bytes) != 0) {
        *ret_retry = errno == ENOENT;
        return fetch_fail(f, "store the layers of");
    }
    rc = fetch_check_size(f, packed_bytes);
    if (rc == FETCH_DONE)
        rc = image_layers_unpack(f, &image);
    *ret_retry = rc != FETCH_DONE && image_blobs_drop_corrupt(f, &image);
    return *ret_retry ? FETCH_HOST_ERROR : rc;
}

/* Fills f->staging, or returns FETCH_PRESENT. */
static int fill_staging(struct fetch *f, struct image_config *config,
                        char digest[IMAGES_DIGEST_MAX], bool is_image)
{
    int rc = FETCH_PRESENT;
    bool again = is_image;
    if (!is_image && !touch_if_stored(f, digest)) {
        rc = artifact_fetch(f);
        if (rc == FETCH_DONE)
            fetch_remove_tree(f->layout);
    }
    for (int tries = 0; again && tries < PULL_TRIES; tries++)
        rc = pull_image(f, config, digest, &again);
    return rc;
}

static bool is_nearly_full(const char *dir)
{
    struct statvfs disk;
    return statvfs(dir, &disk) == 0 && disk.f_bavail < disk.f_blocks / 10;
}

static int add_to_store(struct fetch *f)
{
    struct image_config config = {0};
    char digest[IMAGES_DIGEST_MAX];
    bool is_image = !images_get_artifact_dir(f->reference, digest);
    if (!images_path(f->staging, f->store, "new-", f->reference, "")) {
        fetch_report("the data directory's path is too long");
        return FETCH_HOST_ERROR;
    }
    snprintf(f->layout, sizeof f->layout, "%s/layout", f->staging);
    snprintf(f->root, sizeof f->root, "%s/root", f->staging);
    if (!rundir_make(f->staging, 0700))
        return fetch_fail(f, "store");
    fetch_remove_tree(f->root);
    int rc = fill_staging(f, &config, digest, is_image);
    if (rc == FETCH_PRESENT) {
        rc = images_set_reference(f->store, f->reference, digest) == 0 ? FETCH_DONE
                                                                       : fetch_fail(f, "store");
        fetch_remove_tree(f->staging);
    } else if (rc == FETCH_DONE) {
        rc = commit_staging(f, &config, digest, is_image);
    } else { /* keep the download for the next attempt, unless that is pointless */
        bool useless = rc == FETCH_INVALID || f->push != NULL || is_nearly_full(f->store);
        fetch_remove_tree(useless ? f->staging : f->root);
    }
    return rc;
}

int image_store_fetch(struct fetch *f)
{
    char path[PATH_MAX];
    struct image found;
    if (!rundir_make(f->store, 0711)) {
        fetch_report("cannot create %s: %s", f->store, strerror(errno));
        return FETCH_HOST_ERROR;
    }
    if (!images_path(path, f->store, "ref-", f->reference, ".lock")) {
        fetch_report("the data directory's path is too long");
        return FETCH_HOST_ERROR;
    }
    int lock = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (lock < 0) {
        fetch_report("cannot write %s: %s", path, strerror(errno));
        return FETCH_HOST_ERROR;
    }
    if (flock(lock, LOCK_EX | LOCK_NB) != 0) {
        fetch_report("waits for %s, which is being fetched", f->label);
        while (flock(lock, LOCK_EX) != 0 && errno == EINTR)
            ;
    }
    int rc = FETCH_DONE;
    if (f->push != NULL || !images_find(&found, f->store, f->reference, &f->mem)) {
        rc = fetch_was_refused(f) ? fetch_refuse(f) : add_to_store(f);
        (void)image_sweep(f->store, KEPT_SECONDS);
    }
    close(lock);
    return rc;
}

/* An image of a layout is imported on demand, because no instance may ever run on the only host that has it. */
int image_store_serve(struct fetch *f, int from_fd, int to_fd)
{
    struct image found;
    int rc = FETCH_DONE;
    if (images_find(&found, f->store, f->reference, &f->mem))
        close(found.lock_fd);
    else if (image_source_is_local(f))
        rc = image_store_fetch(f);
    return rc == FETCH_DONE ? image_peers_send(f, from_fd, to_fd) : rc;
}

void image_store_prepare(struct fetch *f, const char *store, const char *reference,
                         uint64_t max_bytes)
{
    *f = (struct fetch){.store = store, .reference = bytes_str(reference), .max_bytes = max_bytes};
    char digest[IMAGES_DIGEST_MAX];
    bool artifact = images_get_artifact_dir(f->reference, digest);
    struct bytes plain = image_reference_strip_login(f->reference),
                 pin = image_reference_digest(plain);
    /* Abbreviate the digest, so that the error still fits in the instance's status. */
    int name_len = (int)(pin.len > 0 ? plain.len - IMAGES_SUM_DIGITS + 12 : plain.len);
    struct bytes url =
        url_redact(bytes_str(artifact ? strchr(strchr(reference, ':') + 1, ':') + 1 : ""), &f->mem);
    f->label = artifact ? arena_printf(&f->mem, "artifact " BYTES_FMT, BYTES_ARG(url))
                        : arena_printf(&f->mem, "image %.*s", name_len, arena_str(&f->mem, plain));
    f->purpose = artifact ? "unpack it" : "run containers";
}
