#include "client/deploy/digests.h"

#include "core/wire/gen/image.h"
#include "core/wire/gen/push.h"
#include "core/wire/image_reference.h"
#include "formats/compose/deployment.h"
#include "formats/compose/image_pins.h"
#include "workload/image/image_inspect.h"

#include <string.h>

#define INSPECT_TIMEOUT_S 5
#define APPLY_TIMEOUT_S   20
#define RESPONSE_MARGIN_S 10

/* ---- resolving on the hosts ---- */

static bool has_digests(const struct image_metadata *images, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (!images[i].digest.len)
            return false;
    }
    return true;
}

static void copy_resolved(const struct resolved_images *response, struct image_metadata *images,
                          uint32_t count, struct arena *mem)
{
    for (uint32_t i = 0, next = 0; i < count && next < response->images_n; i++) {
        if (!images[i].digest.len)
            wire_copy(mem, &image_metadata_struct, &images[i], &response->images[next++]);
    }
}

/* An earlier release does not respond at all. An empty request detects that without the long registry timeout. */
static struct conn_result request_digests(struct connection *conn,
                                          const struct resolve_images *request)
{
    struct resolve_images empty = {.service = request->service, .stack = request->stack};
    struct conn_result res = connection_try(conn, WIRE_RESOLVE_IMAGES, &empty, CONN_TIMEOUT_MS);

    if (res.result != KITH_CLIENT_OK || res.kind != WIRE_RESOLVED_IMAGES)
        return res;
    return connection_try(conn, WIRE_RESOLVE_IMAGES, request,
                          (int)(request->timeout_s + RESPONSE_MARGIN_S) * 1000);
}

/* Resolves the images that lack a digest. The hosts' errors replace those in *why. Most refusals, such as an older
 * cluster's, leave *why unchanged: the caller's next request is then refused too, or works without digests. */
static void resolve_on_hosts(struct connection *conn, struct resolve_images request,
                             struct image_metadata *images, uint32_t count, struct arena *mem,
                             struct buf *why)
{
    struct bytes *references = arena_array(mem, count + 1, sizeof(*references));
    struct wire_error err;

    request.references = references;
    for (uint32_t i = 0; i < count; i++) {
        if (!images[i].digest.len)
            references[request.references_n++] = images[i].reference;
    }
    if (!request.references_n || wire_check(&resolve_images_struct, &request, &err))
        return;
    struct conn_result res = request_digests(conn, &request);

    if (res.result != KITH_CLIENT_OK) {
        buf_str(why, "the host did not resolve the images: it may run an earlier release\n");
    } else if (res.kind == WIRE_RESOLVED_IMAGES) {
        const struct resolved_images *response = res.response;

        copy_resolved(response, images, count, mem);
        buf_reset(why);
        buf_append(why, response->why.data, response->why.len);
    } else if (res.kind == WIRE_FAILED) {
        const struct failed *failed = res.response;

        if (failed->code == FAIL_CODE_NOT_FOUND || failed->code == FAIL_CODE_BUSY)
            buf_printf(why, "the hosts cannot resolve images: " BYTES_FMT "\n",
                       BYTES_ARG(failed->text));
    }
}

bool digests_resolve(void *arg, struct image_metadata *images, uint32_t count, struct arena *mem,
                     struct buf *why)
{
    const struct digests_context *context = arg;
    struct resolve_images request = {.stack = context->stack,
                                     .timeout_s = COMPOSE_INSPECT_TIMEOUT_S};
    struct buf errors = {0};

    if (!image_inspect(images, count, request.timeout_s, mem, &errors))
        resolve_on_hosts(context->conn, request, images, count, mem, &errors);
    buf_append(why, errors.data, errors.len);
    buf_deinit(&errors);
    return has_digests(images, count);
}

/* ---- service files ---- */

static void read_current(struct connection *conn, struct applied_service *s, struct bytes name,
                         struct arena *mem)
{
    s->is_new = !name.len;
    if (s->is_new)
        return;
    struct conn_result res =
        connection_try(conn, WIRE_GET_SERVICES, &(struct get_services){.service = name},
                       connection_timeout_ms(conn, CONN_TIMEOUT_MS));

    if (res.result == KITH_CLIENT_OK)
        image_pins_set_current(s, res.kind, res.response, mem);
}

/* Points s->spec at the pushed image that it names. Returns true if no registry should be queried. That includes a
 * host that did not respond (*host_responds): a registry may have a different image of that name, and the host
 * repeats the lookup itself. */
static bool use_pushed(struct connection *conn, struct applied_service *s, bool *host_responds,
                       struct arena *mem)
{
    struct service_spec *spec = s->spec;
    struct container_spec *next = &spec->container;
    struct get_pushed request = {
        .names = &next->image, .names_n = 1, .stack = spec->stack.name, .service = spec->name};

    if (!image_reference_for_push((struct image_owner){.kind = IMAGE_OWNER_CLUSTER}, next->image,
                                  mem)
             .len)
        return false;
    if (!*host_responds)
        return true;
    struct conn_result res = connection_try(conn, WIRE_GET_PUSHED, &request, CONN_TIMEOUT_MS);
    const struct pushed_images *found =
        res.result == KITH_CLIENT_OK && res.kind == WIRE_PUSHED_IMAGES ? res.response : NULL;

    *host_responds = res.result == KITH_CLIENT_OK && !conn_result_is_busy(&res);
    if (!*host_responds) {
        kith_progress(
            "warning: the host did not resolve the images: it is busy, or runs an earlier release. Each host "
            "resolves a new tag of a registry, so replicas may run different images");
        return true;
    }
    return image_pins_use_pushed(s, found, mem);
}

static struct image_metadata *find_or_add_image(struct image_metadata *images, uint32_t *count,
                                                struct bytes reference)
{
    uint32_t i = 0;

    while (i < *count && !bytes_equal(images[i].reference, reference))
        i++;
    *count += i == *count;
    images[i].reference = reference;
    return &images[i];
}

/* Reads the configurations of the pinned images. That takes separate requests, because their failure must not keep
 * the tags from being pinned. */
static void read_images(struct connection *conn, struct applied_service *services,
                        uint32_t services_n, struct arena *mem)
{
    struct image_metadata *images = arena_array(mem, services_n, sizeof(*images));
    struct buf ignored = {0};
    uint32_t count = 0;

    for (uint32_t i = 0; i < services_n; i++) {
        struct applied_service *s = &services[i];
        struct bytes reference = image_pins_reference(&s->spec->container, mem);
        struct resolve_images request = {.service = s->spec->name,
                                         .stack = s->spec->stack.name,
                                         .timeout_s =
                                             s->is_new ? APPLY_TIMEOUT_S : INSPECT_TIMEOUT_S};
        uint32_t known = count;

        if (!reference.len || !image_defaults_need_image(s))
            continue;
        struct image_metadata *image = find_or_add_image(images, &count, reference);

        if (count > known)
            resolve_on_hosts(conn, request, image, 1, mem, &ignored);
        if (image->digest.len)
            s->image = image;
        else if (s->is_new)
            image_defaults_note_unread(s);
    }
    buf_deinit(&ignored);
}

/* Resolves the tags of services that are all in a stack, or all outside of one. */
static void pin_all(struct connection *conn, struct service_spec **specs, uint32_t specs_n,
                    struct arena *mem)
{
    struct image_metadata *images = arena_array(mem, specs_n, sizeof(*images));
    struct resolve_images request = {.service = specs[0]->name,
                                     .stack = specs[0]->stack.name,
                                     .digests_only = true,
                                     .timeout_s = APPLY_TIMEOUT_S};
    struct buf why = {0};
    uint32_t count = 0;

    for (uint32_t i = 0; i < specs_n; i++)
        (void)find_or_add_image(images, &count, specs[i]->container.image);
    if (request.stack.len)
        (void)image_inspect_digests(images, count, APPLY_TIMEOUT_S, mem, &why);
    resolve_on_hosts(conn, request, images, count, mem, &why);
    if (why.len && has_digests(images, count))
        kith_progress("warning: %.*s", (int)why.len - 1, buf_cstr(&why));
    else if (why.len)
        kith_progress("warning: %seach host resolves the tag, so replicas may run different images",
                      buf_cstr(&why));
    buf_deinit(&why);
    for (uint32_t i = 0; i < specs_n; i++) {
        const struct image_metadata *image =
            find_or_add_image(images, &count, specs[i]->container.image);

        specs[i]->container.digest = image->digest;
        image_reference_set_platforms(&specs[i]->container, image->platforms, image->platforms_n,
                                      mem);
    }
}

static void apply_defaults(const struct applied_service *s, struct arena *mem)
{
    image_defaults_apply(s, mem);
    for (char *rest = arena_str(mem, buf_bytes(s->notes)); rest && *rest;)
        kith_progress("%s", strsep(&rest, "\n"));
    buf_reset(s->notes);
}

/* The file is applied after the steps of `earlier`. */
static void pin_file(struct connection *conn, struct service_file *file,
                     const struct submit_batch *earlier, bool pull, struct arena *mem)
{
    struct service_spec *specs = arena_array(mem, file->count, sizeof(*specs));
    struct applied_service *containers = arena_array(mem, file->count, sizeof(*containers));
    struct service_spec **groups[2]; /* indexed by in_stack */
    uint32_t counts[2] = {0, 0}, containers_n = 0;
    struct buf notes = {0};
    bool host_responds = true;

    for (int g = 0; g < 2; g++)
        groups[g] = arena_array(mem, file->count, sizeof(struct service_spec *));
    for (uint32_t i = 0; i < file->count; i++) {
        bool in_stack = file->specs[i].stack.name.len > 0;

        specs[i] = file->specs[i];
        if (!specs[i].container.image.len)
            continue;
        struct applied_service *s = &containers[containers_n++];

        *s = (struct applied_service){
            .spec = &specs[i], .explicit_keys = file->explicit_keys[i], .notes = &notes};
        read_current(conn, s, batch_file_name_before(earlier, specs[i].name), mem);
        bool resolves = image_pins_keep_digest(s, pull);
        bool kept = specs[i].container.digest.len && !file->specs[i].container.digest.len;

        if ((resolves || kept) && use_pushed(conn, s, &host_responds, mem))
            continue;
        if (resolves && !image_reference_is_pushed(specs[i].container.image))
            groups[in_stack][counts[in_stack]++] = &specs[i];
    }
    for (int g = 0; g < 2; g++) {
        if (counts[g])
            pin_all(conn, groups[g], counts[g], mem);
    }
    if (host_responds)
        read_images(conn, containers, containers_n, mem);
    for (uint32_t i = 0; i < containers_n; i++)
        apply_defaults(&containers[i], mem);
    buf_deinit(&notes);
    file->specs = specs;
}

void digests_pin(struct connection *conn, struct service_file *file, bool pull, struct arena *mem)
{
    pin_file(conn, file, &(struct submit_batch){0}, pull, mem);
}

void digests_pin_batch(struct connection *conn, struct batch_file *file, struct arena *mem)
{
    for (uint32_t k = 0; k < file->batch.steps_n; k++) {
        struct submit_batch earlier = {.steps = file->steps, .steps_n = k};

        pin_file(conn, &file->services[k], &earlier, /* pull= */ false, mem);
        file->steps[k].specs = file->services[k].specs;
        file->steps[k].specs_n = file->services[k].count;
    }
}
