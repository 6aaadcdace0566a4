#include "formats/compose/image_pins.h"

#include "core/wire/gen/client.h"
#include "core/wire/image_reference.h"

void image_pins_set_current(struct applied_service *s, enum wire_kind kind, const void *response,
                            struct arena *mem)
{
    const struct services *all = kind == WIRE_SERVICES ? response : NULL;

    s->is_new =
        kind == WIRE_FAILED && ((const struct failed *)response)->code == FAIL_CODE_NOT_FOUND;
    if (!all || !all->services_n || !all->services->spec)
        return;
    struct service_spec *copy = arena_alloc(mem, sizeof(*copy));

    wire_copy(mem, &service_spec_struct, copy, all->services->spec);
    s->current = copy;
}

bool image_pins_keep_digest(const struct applied_service *s, bool pull)
{
    struct service_spec *spec = s->spec;
    struct container_spec *next = &spec->container;
    const struct container_spec *current = s->current ? &s->current->container : NULL;
    bool same = current && bytes_equal(current->image, next->image),
         in_stack = spec->stack.name.len > 0;

    if (current && !same && next->digest.len && bytes_equal(current->digest, next->digest))
        buf_printf(s->notes,
                   "warning: " BYTES_FMT
                   " names another image, but container.digest still pins the "
                   "previous one; remove that key to run the new image\n",
                   BYTES_ARG(spec->name));
    if (next->digest.len)
        return false;
    if (image_reference_is_layout(next->image))
        return in_stack;
    if (same && !pull && (current->digest.len || !in_stack)) {
        next->digest = current->digest;
        return false;
    }
    return in_stack || !image_reference_digest(next->image).len;
}

bool image_pins_use_pushed(struct applied_service *s, const struct pushed_images *found,
                           struct arena *mem)
{
    struct container_spec *next = &s->spec->container;

    if (!found || !found->images_n || !found->images->metadata.digest.len)
        return image_reference_is_pushed(next->image); /* registries never have such a reference */
    struct image_metadata *image = arena_alloc(mem, sizeof(*image));

    wire_copy(mem, &image_metadata_struct, image, &found->images->metadata);
    s->image = image;
    next->image = image->pushed;
    next->digest = image->digest;
    image_reference_set_platforms(next, image->platforms, image->platforms_n, mem);
    return true;
}

struct bytes image_pins_reference(const struct container_spec *container, struct arena *mem)
{
    if (image_reference_is_pushed(container->image) || image_reference_is_layout(container->image))
        return (struct bytes){0};
    if (image_reference_digest(container->image).len)
        return container->image;
    if (!container->digest.len)
        return (struct bytes){0};
    return bytes_str(arena_printf(mem, BYTES_FMT "@" BYTES_FMT, BYTES_ARG(container->image),
                                  BYTES_ARG(container->digest)));
}
