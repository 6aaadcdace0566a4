#include "workload/image/image_peers.h"

#include "core/wire/image_reference.h"
#include "lib/os/clock.h"
#include "lib/os/disk_usage.h"
#include "lib/os/file.h"
#include "workload/image/image_blobs.h"
#include "workload/image/image_json.h"
#include "workload/image/image_link.h"
#include "workload/runtime/architecture.h"
#include "workload/runtime/images.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#define NO_BLOB         UINT64_MAX
#define GREETING_WAIT_S 1800 /* the sender may import the image from a layout first */
#define JSON_MAX_BYTES  (8u << 20)
#define SENDFILE_CHUNK  (1u << 30)
#define PARTIAL         "partial" /* in the layout */

typedef char digest_text[IMAGES_SUM_DIGITS + 1];

static bool read_digest(int fd, digest_text ret)
{
    ret[IMAGES_SUM_DIGITS] = '\0';
    return image_link_read(fd, ret, IMAGES_SUM_DIGITS) &&
           strspn(ret, "0123456789abcdef") == IMAGES_SUM_DIGITS;
}

/* ---- receiving ---- */

enum { UNUSABLE = FETCH_LATER + 1 }; /* the sender's copy is unusable, but the link still works */

struct receiver {
    struct fetch *fetch;
    const char *host;
    struct image_link link;
    uint64_t bytes;
    kith_time reported_us;
};

static int set_peer_error(struct receiver *r, int rc, const char *why)
{
    r->fetch->peer_error = arena_printf(&r->fetch->mem, "from %s: %s", r->host, why);
    return rc;
}

static int fail_link(struct receiver *r)
{
    return set_peer_error(r, FETCH_LATER, image_link_error(&r->link, &r->fetch->mem));
}

static void report_progress(struct receiver *r)
{
    if (clock_now_us() < r->reported_us + KITH_SEC)
        return;
    r->reported_us = clock_now_us();
    fetch_report("copying %s from %s: %" PRIu64 " MiB so far", r->fetch->label, r->host,
                 r->bytes >> 20);
}

static int receive_into(struct receiver *r, int fd, uint64_t size, digest_text ret_digest)
{
    crypto_hash_sha256_state state;
    uint8_t chunk[1 << 16], sum[crypto_hash_sha256_BYTES];
    crypto_hash_sha256_init(&state);
    while (size > 0) {
        size_t len = size < sizeof chunk ? (size_t)size : sizeof chunk;
        if (!image_link_read(r->link.data, chunk, len))
            return fail_link(r);
        if (!image_link_write(fd, bytes_of(chunk, len)))
            return fetch_fail(r->fetch, "store");
        crypto_hash_sha256_update(&state, chunk, len);
        size -= len;
        r->bytes += len;
        report_progress(r);
    }
    crypto_hash_sha256_final(&state, sum);
    sodium_bin2hex(ret_digest, sizeof(digest_text), sum, sizeof sum);
    return FETCH_DONE;
}

static int store_blob(struct receiver *r, const char *digest, uint64_t size)
{
    struct fetch *f = r->fetch;
    digest_text actual = "";
    const char *partial = arena_printf(&f->mem, "%s/" PARTIAL, f->layout);
    int fd = open(partial, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0644);
    if (fd < 0)
        return fetch_fail(f, "store");
    int rc = receive_into(r, fd, size, actual);
    if (close(fd) != 0 && rc == FETCH_DONE)
        rc = fetch_fail(f, "store");
    if (rc == FETCH_DONE && strcmp(actual, digest) != 0)
        rc = set_peer_error(r, UNUSABLE,
                            arena_printf(&f->mem, "its blob sha256:%.12s is corrupt", digest));
    if (rc == FETCH_DONE && rename(partial, image_blobs_path(f, digest)) != 0)
        rc = fetch_fail(f, "store");
    unlink(partial);
    return rc;
}

static int receive_blob(struct receiver *r, const char *digest, uint64_t max_bytes)
{
    struct fetch *f = r->fetch;
    uint64_t size;
    if (!image_link_write(r->link.data, bytes_str(digest)) ||
        !image_link_read(r->link.data, &size, sizeof size))
        return fail_link(r);
    size = be64toh(size);
    if (size == NO_BLOB)
        return set_peer_error(r, UNUSABLE,
                              arena_printf(&f->mem, "it lacks the blob sha256:%.12s", digest));
    if (size > max_bytes)
        return set_peer_error(r, FETCH_LATER,
                              arena_printf(&f->mem, "its blob sha256:%.12s is too large", digest));
    if (!disk_has_space(disk_measure(f->layout), size)) {
        fetch_report("this host has no disk space for %s", f->label);
        return FETCH_HOST_ERROR;
    }
    return store_blob(r, digest, size);
}

/* The digest of a pushed image is that of its configuration. */
static bool has_wrong_digest(struct bytes reference, const struct image_manifest *image,
                             struct arena *mem)
{
    return image_reference_is_pushed(reference) &&
           !bytes_equal_str(image_reference_digest(reference),
                            arena_printf(mem, "sha256:%s", image->config_digest));
}

static int receive_description(struct receiver *r, struct image_manifest *ret)
{
    struct fetch *f = r->fetch;
    digest_text manifest, config;
    struct buf why = {0};
    image_link_set_timeout(&r->link, GREETING_WAIT_S);
    if (!read_digest(r->link.data, manifest) || !read_digest(r->link.data, config))
        return fail_link(r);
    image_link_set_timeout(&r->link, FETCH_TIMEOUT_US / KITH_SEC);
    int rc = receive_blob(r, manifest, JSON_MAX_BYTES);
    if (rc == FETCH_DONE)
        rc = receive_blob(r, config, JSON_MAX_BYTES);
    if (rc == FETCH_DONE)
        rc = image_blobs_write_index(f, manifest);
    if (rc == FETCH_DONE && image_json_read_manifest(ret, f->layout, &f->mem, &why) != 0)
        rc = set_peer_error(r, UNUSABLE, buf_cstr(&why));
    else if (rc == FETCH_DONE && has_wrong_digest(f->reference, ret, &f->mem))
        rc = set_peer_error(r, UNUSABLE, "its copy has another digest");
    else if (rc == FETCH_DONE && !architecture_runs_here(ret->architecture))
        rc = set_peer_error(
            r, UNUSABLE,
            arena_printf(&f->mem, "its copy is for the CPU architecture %s", ret->architecture));
    buf_deinit(&why);
    return rc;
}

/* Continues after a corrupt blob, so that the next source has to supply only that blob. */
static int receive_layers(struct receiver *r, const struct image_manifest *image)
{
    struct fetch *f = r->fetch;
    uint64_t max_bytes = f->max_bytes > 0 ? f->max_bytes + r->bytes : UINT64_MAX;
    int result = FETCH_DONE;
    for (uint32_t i = 0; i < image->layers_n; i++) {
        const char *digest = image->layers[i].blob;
        int rc = access(image_blobs_path(f, digest), F_OK) == 0
                     ? FETCH_DONE
                     : receive_blob(r, digest, max_bytes - r->bytes);
        if (rc == UNUSABLE)
            result = rc;
        else if (rc != FETCH_DONE)
            return rc;
    }
    return result;
}

static int receive_image(struct fetch *f, const struct image_host *host)
{
    struct receiver r = {
        .fetch = f, .host = arena_str(&f->mem, host->name), .reported_us = clock_now_us()};
    struct image_manifest image = {0};
    fetch_report("copying %s from %s", f->label, r.host);
    int rc = image_link_open(&r.link, f->store, &(struct image_call){*host, {f->reference}})
                 ? receive_description(&r, &image)
                 : fail_link(&r);
    if (rc == FETCH_DONE)
        rc = receive_layers(&r, &image);
    image_link_close(&r.link);
    return rc;
}

int image_peers_fetch(struct fetch *f)
{
    struct arena mem = {0};
    const struct image_entry *entry = image_catalog_file_find(f->store, f->reference, &mem);
    int rc = FETCH_LATER;
    for (uint32_t i = 0; entry != NULL && i < entry->hosts_n && rc == FETCH_LATER; i++) {
        const char *host = arena_printf(&mem, "%s ", ulid_text(&entry->hosts[i].node).s);
        if (f->skipped_peers != NULL && strstr(f->skipped_peers, host) != NULL)
            continue;
        rc = receive_image(f, &entry->hosts[i]);
        if (rc != UNUSABLE)
            continue;
        f->skipped_peers =
            arena_printf(&f->mem, "%s%s", f->skipped_peers != NULL ? f->skipped_peers : "", host);
        rc = FETCH_LATER;
    }
    arena_deinit(&mem);
    return rc;
}

/* ---- sending ---- */

static bool send_blob(const char *path, int to)
{
    struct stat st;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool present = fd >= 0 && fstat(fd, &st) == 0;
    uint64_t left = present ? (uint64_t)st.st_size : 0, size = htobe64(present ? left : NO_BLOB);
    bool ok = image_link_write(to, bytes_of(&size, sizeof size));
    while (ok && left > 0) {
        ssize_t sent = sendfile(to, fd, NULL, left < SENDFILE_CHUNK ? left : SENDFILE_CHUNK);
        ok = sent > 0;
        left -= ok ? (uint64_t)sent : 0;
    }
    if (fd >= 0)
        close(fd);
    return ok;
}

static int serve_blobs(struct fetch *f, const struct image_manifest *image, int from, int to)
{
    digest_text digest;
    bool ok = image_link_write(to, bytes_str(image->digest)) &&
              image_link_write(to, bytes_str(image->config_digest));
    while (ok && read_digest(from, digest))
        ok = send_blob(image_blobs_path(f, digest), to);
    return ok ? FETCH_DONE : fetch_fail(f, "send");
}

int image_peers_send(struct fetch *f, int from, int to)
{
    struct image stored;
    struct image_manifest image;
    struct buf why = {0};
    if (!images_find(&stored, f->store, f->reference, &f->mem)) {
        fetch_report("it does not have the image");
        return FETCH_HOST_ERROR;
    }
    int rc = FETCH_HOST_ERROR;
    snprintf(f->layout, sizeof f->layout, "%s/layout", stored.dir);
    if (access(f->layout, F_OK) != 0)
        fetch_report("an earlier release has pulled the image, and has not kept its blobs");
    else if (image_json_read_manifest(&image, f->layout, &f->mem, &why) != 0)
        fetch_report("%s", buf_cstr(&why));
    else
        rc = serve_blobs(f, &image, from, to);
    buf_deinit(&why);
    close(stored.lock_fd);
    return rc;
}

#define CATALOG_MAX_BYTES (256u << 20)

bool image_catalog_file_read(struct image_catalog *ret, const char *store, struct arena *mem)
{
    struct buf encoded = {0};
    struct wire_error err;
    int rc = file_read(&encoded, arena_printf(mem, "%s/" IMAGES_CATALOG, store), CATALOG_MAX_BYTES);
    bool ok = rc == 0 && encoded.len > 0 &&
              image_catalog_decode(ret, arena_bytes(mem, buf_bytes(&encoded)), mem, &err) == 0;
    if (!ok)
        *ret = (struct image_catalog){0};
    buf_deinit(&encoded);
    return ok || rc == FILE_ABSENT;
}

const struct image_entry *image_catalog_file_find(const char *store, struct bytes reference,
                                                  struct arena *mem)
{
    struct image_catalog *catalog = arena_alloc(mem, sizeof *catalog);
    (void)image_catalog_file_read(catalog, store, mem);
    for (uint32_t i = 0; i < catalog->images_n; i++)
        if (bytes_equal(catalog->images[i].reference, reference))
            return &catalog->images[i];
    return NULL;
}
