#include "workload/image/image_accept.h"

#include "core/wire/gen/push.h"
#include "lib/base/volume_names.h"
#include "workload/image/image_blobs.h"
#include "workload/image/image_description.h"
#include "workload/image/image_link.h"
#include "workload/runtime/architecture.h"
#include "workload/runtime/rundir.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#define MEDIA_TYPE "application/vnd.oci.image."

struct push_state {
    struct fetch *fetch;
    int (*fetch_fn)(struct fetch *f);
    struct push_order order;
    struct image_description image;
    struct push_result result;
};

/* ---- the layout ---- */

/* The annotation gives each owner its own directory for the same image. */
static bool print_manifest(struct buf *out, struct fetch *f, const char *config)
{
    const struct image_description *image = f->push;

    buf_printf(
        out,
        "{\"schemaVersion\":2,\"annotations\":{\"kith.owner\":\"%s\"},\"config\":{\"mediaType\":\"" MEDIA_TYPE
        "config.v1+json\",\"digest\":\"sha256:%s\",\"size\":%zu},\"layers\":[",
        images_blob_directory(f->reference, &f->mem), config, image->config.len);
    for (uint32_t i = 0; i < image->layers_n; i++) {
        uint64_t bytes;
        const char *blob = image_blobs_find(f, image->diff_ids[i], &bytes);

        if (!blob)
            return false;
        buf_printf(out,
                   "%s{\"mediaType\":\"" MEDIA_TYPE
                   "layer.v1.tar+zstd\",\"digest\":\"sha256:%s\",\"size\":%" PRIu64 "}",
                   i ? "," : "", blob, bytes);
    }
    buf_str(out, "]}");
    return true;
}

int image_accept_write_layout(struct fetch *f)
{
    const char *blobs = image_blobs_path(f, "");
    const char *config = image_description_hash(f->push->config, &f->mem);
    struct buf text = {0};
    bool complete = print_manifest(&text, f, config);
    struct bytes manifest = arena_bytes(&f->mem, buf_bytes(&text));
    const char *digest = image_description_hash(manifest, &f->mem);

    buf_deinit(&text);
    if (!complete) {
        fetch_report("a layer of %s was damaged or removed on the host: try again", f->label);
        return FETCH_HOST_ERROR;
    }
    if (rundir_write(blobs, config, f->push->config, /* sync= */ false) != 0 ||
        rundir_write(blobs, digest, manifest, /* sync= */ false) != 0)
        return fetch_fail(f, "store");
    return image_blobs_write_index(f, digest);
}

/* ---- the layers ---- */

static int import_uploads(struct push_state *p)
{
    struct fetch *f = p->fetch;

    for (uint32_t i = 0; i < p->order.request.layers_n; i++) {
        const struct uploaded_layer *sent = &p->order.request.layers[i];

        if (!blob_digest_is_valid(sent->blob) || !blob_digest_is_valid(sent->diff_id)) {
            fetch_report("an uploaded layer has no SHA-256 digest");
            return FETCH_INVALID;
        }
        int rc =
            image_blobs_import_upload(f, &(struct image_layer){arena_str(&f->mem, sent->blob),
                                                               arena_str(&f->mem, sent->diff_id)});

        if (rc == IMAGE_BLOBS_DAMAGED)
            p->result.damaged = true;
        else if (rc != 0)
            return fetch_fail(f, "store");
    }
    return FETCH_DONE;
}

/* If the store already has the image, checks its blobs, so that corrupt ones are uploaded again. A client repeats a
 * push if other hosts could not copy the image, and only then is it worth reading all blobs. */
static void verify_if_present(struct push_state *p)
{
    struct fetch *f = p->fetch;
    struct image present;

    if (p->order.request.layers_n || !images_find(&present, f->store, f->reference, &f->mem))
        return;
    for (uint32_t i = 0; i < p->image.layers_n; i++) {
        uint64_t bytes;
        const char *blob = image_blobs_find(f, p->image.diff_ids[i], &bytes);

        if (blob && image_blobs_reopen_corrupt(f, blob))
            p->result.damaged = true;
    }
    close(present.lock_fd);
}

static bool is_repeated(const struct image_description *image, uint32_t position)
{
    for (uint32_t i = 0; i < position; i++) {
        if (strcmp(image->diff_ids[i], image->diff_ids[position]) == 0)
            return true;
    }
    return false;
}

static void list_missing(struct push_state *p)
{
    uint32_t *missing = arena_array(&p->fetch->mem, p->image.layers_n + 1, sizeof(*missing));
    uint64_t bytes;

    p->result.missing = missing;
    p->result.missing_n = 0;
    for (uint32_t i = 0; i < p->image.layers_n; i++) {
        if (!image_blobs_find(p->fetch, p->image.diff_ids[i], &bytes) && !is_repeated(&p->image, i))
            missing[p->result.missing_n++] = i;
    }
}

/* Fetches the image's previous version from other hosts, for the layers that both versions share. Hosts are usually
 * closer to each other than to the client. If this fails, the client uploads more layers. */
static void copy_previous(struct push_state *p)
{
    const struct fetch *f = p->fetch;
    struct fetch previous = {.store = f->store,
                             .reference = p->order.previous,
                             .label = "the previous image",
                             .purpose = f->purpose,
                             .max_bytes = f->max_bytes};

    (void)p->fetch_fn(&previous);
    arena_deinit(&previous.mem);
    list_missing(p);
}

/* ---- the image ---- */

static int read_order(struct push_state *p, int file)
{
    struct fetch *f = p->fetch;
    struct buf input = {0}, why = {0};
    struct wire_error err;
    bool ok =
        lseek(file, 0, SEEK_SET) == 0 && image_link_read_all(file, &input) &&
        push_order_decode(&p->order, arena_bytes(&f->mem, buf_bytes(&input)), &f->mem, &err) == 0 &&
        image_description_read(&p->image, p->order.request.config, &f->mem, &why);

    if (!ok)
        fetch_report("%s", why.len ? buf_cstr(&why) : "the request is invalid");
    buf_deinit(&input);
    buf_deinit(&why);
    return ok ? FETCH_DONE : FETCH_INVALID;
}

static int check_host(const struct push_state *p)
{
    if (geteuid() != 0)
        fetch_report(
            "this host cannot store images, because its kithd does not run as root: use another host with -a");
    else if (!architecture_runs_here(p->image.architecture))
        fetch_report(
            "the image is built for %s, which is not this host's CPU architecture: build it for the host's, or "
            "use a host with %s with -a",
            p->image.architecture, p->image.architecture);
    else
        return FETCH_DONE;
    return FETCH_HOST_ERROR;
}

static int store_image(struct push_state *p)
{
    struct fetch *f = p->fetch;

    f->push = &p->image;
    int rc = p->fetch_fn(f);

    for (uint32_t i = 0; i < p->order.request.layers_n; i++)
        image_blobs_drop_upload(f, arena_str(&f->mem, p->order.request.layers[i].blob));
    if (rc != FETCH_DONE)
        image_blobs_sweep(f->store, INT32_MAX);
    p->image.facts.reference = p->image.facts.pushed = p->order.request.reference;
    p->result.metadata = &p->image.facts;
    f->push = NULL;
    return rc;
}

static int write_result(const struct push_state *p, int file)
{
    struct buf out = {0};

    push_result_encode(&out, &p->result);
    bool ok = ftruncate(file, 0) == 0 && lseek(file, 0, SEEK_SET) == 0 &&
              image_link_write(file, buf_bytes(&out));
    int rc = ok ? FETCH_DONE : fetch_fail(p->fetch, "report on");

    buf_deinit(&out);
    return rc;
}

int image_accept(struct fetch *f, int file, int (*fetch)(struct fetch *f))
{
    struct push_state p = {.fetch = f, .fetch_fn = fetch, .result.max_bytes = f->max_bytes};
    int rc = read_order(&p, file);

    if (rc != FETCH_DONE)
        return rc;
    f->label = "the image";
    f->reference = bytes_str(arena_printf(&f->mem, BYTES_FMT "@" BYTES_FMT,
                                          BYTES_ARG(p.order.request.reference),
                                          BYTES_ARG(p.image.facts.digest)));
    rc = check_host(&p);
    if (rc == FETCH_DONE)
        rc = import_uploads(&p);
    if (rc != FETCH_DONE)
        return rc;
    verify_if_present(&p);
    list_missing(&p);
    if (p.result.missing_n && p.order.previous.len && !p.order.request.layers_n)
        copy_previous(&p);
    if (!p.result.missing_n)
        rc = store_image(&p);
    return rc == FETCH_DONE ? write_result(&p, file) : rc;
}
