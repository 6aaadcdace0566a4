#include "cmd/kith/digests.h"

#include "cmd/kith/ask.h"
#include "image/image_inspect.h"

#define INSPECT_TIMEOUT_S 20

static bool needs_digest(const struct service_spec *spec)
{
    return spec->stack.name.len && spec->container.image.len && !spec->container.digest.len &&
           !bytes_starts(spec->container.image, bytes_str("oci:"));
}

static struct bytes present_digest(struct kith *k, const struct service_spec *spec,
                                   struct arena *mem)
{
    struct ask a = ask_once(k, WIRE_GET_SERVICES, &(struct get_services){.service = spec->name},
                            ask_timeout_ms(k, ASK_TIMEOUT_MS));
    const struct services *all =
        a.result == KITH_CLIENT_OK && a.kind == WIRE_SERVICES ? a.answer : NULL;
    const struct service_spec *is = all && all->services_n ? all->services[0].spec : NULL;

    if (!is || args_has(&k->args, FLAG_PULL) ||
        !bytes_equal(is->container.image, spec->container.image))
        return (struct bytes){0};
    return arena_bytes(mem, is->container.digest);
}

/* The entry of this reference, which is added if it is new. */
static struct image_facts *entry_of(struct image_facts *images, uint32_t *count,
                                    struct bytes reference)
{
    uint32_t i = 0;

    while (i < *count && !bytes_equal(images[i].reference, reference))
        i++;
    *count += i == *count;
    images[i].reference = reference;
    return &images[i];
}

void digests_pin(struct kith *k, struct service_file *file, struct arena *mem)
{
    struct service_spec *specs = arena_array(mem, file->count, sizeof(*specs));
    struct image_facts *images = arena_array(mem, file->count, sizeof(*images));
    struct buf why = {0};
    uint32_t count = 0;

    for (uint32_t i = 0; i < file->count; i++) {
        specs[i] = file->specs[i];
        if (needs_digest(&specs[i]))
            specs[i].container.digest = present_digest(k, &specs[i], mem);
        if (needs_digest(&specs[i]))
            (void)entry_of(images, &count, specs[i].container.image);
    }
    if (!image_inspect(images, count, INSPECT_TIMEOUT_S, mem, &why))
        kith_tell("warning: %seach host resolves the tag, so replicas may run different images",
                  buf_cstr(&why));
    buf_deinit(&why);
    for (uint32_t i = 0; i < file->count; i++) {
        if (needs_digest(&specs[i]))
            specs[i].container.digest = entry_of(images, &count, specs[i].container.image)->digest;
    }
    file->specs = specs;
}
