#include "workload/image/image_resolve.h"

#include "core/wire/image_reference.h"
#include "core/wire/text.h"
#include "lib/os/clock.h"
#include "workload/image/image_inspect.h"
#include "workload/image/image_link.h"
#include "workload/image/image_tool.h"
#include "workload/runtime/images.h"
#include "workload/runtime/rundir.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

struct resolving {
    const char *store;
    struct resolve_images request;
    struct image_metadata *images; /* one per requested reference */
    kith_time deadline_us;
    struct buf why, input;
    struct arena mem;
};

static unsigned seconds_left(const struct resolving *r)
{
    kith_time left_us = r->deadline_us - clock_now_us();
    return left_us > 0 ? (unsigned)(left_us / KITH_SEC) : 0;
}

static void inspect_here(struct resolving *r, unsigned timeout_s)
{
    uint32_t count = r->request.references_n;
    r->images = arena_array(&r->mem, count + 1, sizeof *r->images);
    for (uint32_t i = 0; i < count; i++)
        r->images[i].reference = r->request.references[i];
    (void)(r->request.digests_only ? image_inspect_digests : image_inspect)(
        r->images, count, timeout_s > 0 ? timeout_s : 1, &r->mem, &r->why);
    for (uint32_t i = 0; i < count; i++)
        if (r->images[i].digest.len == 0) /* partial facts may exceed the limits of the response */
            r->images[i] = (struct image_metadata){.reference = r->request.references[i]};
}

/* ---- other hosts ---- */

static bool call_host(struct resolving *r, const struct image_host *host,
                      const struct resolve_images *request, struct resolved_images *ret)
{
    struct image_link link;
    struct buf out = {0}, in = {0};
    struct wire_error err;
    resolve_images_encode(&out, request);
    bool ok = image_link_open(&link, r->store, &(struct image_call){.host = *host});
    if (ok)
        image_link_set_timeout(&link, seconds_left(r) + 1);
    ok = ok && image_link_write(link.data, buf_bytes(&out)) && shutdown(link.data, SHUT_WR) == 0 &&
         image_link_read_all(link.data, &in) && in.len > 0 &&
         resolved_images_decode(ret, arena_bytes(&r->mem, buf_bytes(&in)), &r->mem, &err) == 0;
    image_link_close(&link);
    buf_deinit(&out);
    buf_deinit(&in);
    return ok && ret->images_n == request->references_n;
}

static void resolve_on_host(struct resolving *r, const struct image_host *host, bool layouts_only)
{
    uint32_t count = r->request.references_n;
    struct bytes *references = arena_array(&r->mem, count + 1, sizeof *references);
    uint32_t *indexes = arena_array(&r->mem, count + 1, sizeof *indexes);
    struct resolve_images request = {.references = references,
                                     .digests_only = r->request.digests_only,
                                     .timeout_s = seconds_left(r) / 2};
    struct resolved_images response;
    for (uint32_t i = 0; i < count; i++) {
        if (r->images[i].digest.len > 0 ||
            (layouts_only && !image_reference_is_layout(r->images[i].reference)))
            continue;
        indexes[request.references_n] = i;
        references[request.references_n++] = r->images[i].reference;
    }
    if (request.references_n == 0 || !call_host(r, host, &request, &response))
        return;
    for (uint32_t i = 0; i < response.images_n; i++)
        if (bytes_equal(response.images[i].reference, references[i]))
            r->images[indexes[i]] = response.images[i];
}

/* ---- last known digest of a tag ---- */

/* Stores a resolved digest as a pinned reference, or falls back on the stored one. */
static void save_or_load_digest(struct resolving *r, struct image_metadata *image)
{
    char path[PATH_MAX];
    if (image_reference_is_layout(image->reference) ||
        !images_path(path, r->store, "tag-", image->reference, ""))
        return;
    const char *file = strrchr(path, '/') + 1;
    if (image->digest.len > 0) {
        struct container_spec pinned = {.image = image->reference, .digest = image->digest};
        (void)rundir_write(r->store, file, image_reference_of(&pinned, &r->mem), /* sync= */ false);
        return;
    }
    struct bytes known = rundir_read(r->store, file, &r->mem);
    if (!r->request.digests_only || !bytes_equal(image_reference_name(known), image->reference))
        return;
    image->digest = image_reference_digest(known);
    buf_printf(&r->why, BYTES_FMT " keeps the digest that it had when it was last looked up\n",
               BYTES_ARG(image->reference));
}

/* ---- the response ---- */

static int finish_resolving(struct resolving *r, bool ok, int to)
{
    struct buf out = {0};
    if (ok) {
        struct bytes why = wire_text_sanitize(&r->mem, buf_bytes(&r->why), RESOLVED_IMAGES_WHY_MAX);
        resolved_images_encode(&out,
                               &(struct resolved_images){r->images, r->request.references_n, why});
        ok = image_link_write(to, buf_bytes(&out));
    }
    if (!ok)
        fprintf(stderr, "cannot resolve images: %s\n",
                errno != 0 ? strerror(errno) : "the request is invalid");
    buf_deinit(&out);
    buf_deinit(&r->why);
    buf_deinit(&r->input);
    arena_deinit(&r->mem);
    return !ok;
}

/* inspect_here() has written one error line for each image that it could not read. Drops the lines of the images
 * that another host has resolved. */
static void drop_solved_errors(struct resolving *r, const bool *failed_here)
{
    char *lines = arena_str(&r->mem, buf_bytes(&r->why));
    buf_reset(&r->why);
    for (uint32_t i = 0; i < r->request.references_n; i++) {
        const char *line = failed_here[i] ? strsep(&lines, "\n") : NULL;
        if (line != NULL && r->images[i].digest.len == 0)
            buf_printf(&r->why, "%s\n", line);
    }
}

int image_resolve(const char *store, int file)
{
    struct resolving r = {.store = store};
    struct resolve_order order;
    struct wire_error err;
    if (lseek(file, 0, SEEK_SET) != 0 || !image_link_read_all(file, &r.input) ||
        resolve_order_decode(&order, buf_bytes(&r.input), &r.mem, &err) != 0 ||
        !image_login_use(order.logins, order.logins_n))
        return finish_resolving(&r, /* ok= */ false, file);
    uint32_t count = order.request.references_n;
    bool *failed_here = arena_array(&r.mem, count + 1, sizeof *failed_here);
    r.request = order.request;
    r.deadline_us = clock_now_us() + order.request.timeout_s * KITH_SEC;
    inspect_here(&r, order.request.timeout_s / 2);
    for (uint32_t i = 0; i < count; i++)
        failed_here[i] = r.images[i].digest.len == 0;
    for (uint32_t i = 0; i < order.hosts_n && seconds_left(&r) > 0; i++)
        resolve_on_host(&r, &order.hosts[i], /* layouts_only= */ i >= IMAGE_RESOLVE_REGISTRY_HOSTS);
    drop_solved_errors(&r, failed_here);
    for (uint32_t i = 0; i < count; i++)
        save_or_load_digest(&r, &r.images[i]);
    return finish_resolving(&r, ftruncate(file, 0) == 0 && lseek(file, 0, SEEK_SET) == 0, file);
}

int image_resolve_serve(int from, int to)
{
    struct resolving r = {0};
    struct wire_error err;
    bool ok = image_link_read_all(from, &r.input) &&
              resolve_images_decode(&r.request, buf_bytes(&r.input), &r.mem, &err) == 0;
    if (ok)
        inspect_here(&r, r.request.timeout_s);
    return finish_resolving(&r, ok, to);
}
