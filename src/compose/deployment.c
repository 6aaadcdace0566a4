#include "compose/deployment.h"

#include "wire/frame.h"

#define ENVELOPE_ROOM 8192 /* also for the origin, and the token of a request over HTTP */

/* Its index; `count` if it is absent. */
static uint32_t find_image(const struct image_facts *images, uint32_t count, struct bytes reference)
{
    uint32_t i = 0;

    while (i < count && !bytes_equal(images[i].reference, reference))
        i++;
    return i;
}

/* A layout is local, so it is always read again. */
static struct image_facts *list_images(struct translate_options *options, struct arena *mem,
                                       const struct compose_project *project,
                                       const struct translated *services,
                                       const struct stack_info *deployed, bool pull)
{
    static const struct stack_info none;
    const struct stack_info *stack = deployed ? deployed : &none;
    const struct tree *models = tree_get(project->model, "services");
    struct image_facts *images = arena_array(mem, services->count, sizeof(*images));
    uint32_t count = 0;

    for (uint32_t i = 0; i < services->count; i++) {
        struct bytes reference = services->specs[i].container.image;
        uint32_t known = find_image(stack->images, stack->images_n, reference);
        uint32_t at = find_image(images, count, reference);

        if (known == stack->images_n || pull ||
            tree_is(models->items[i], "pull_policy", "always") ||
            bytes_starts(reference, bytes_str("oci:")))
            images[at] = (struct image_facts){.reference = reference};
        else if (at == count)
            wire_copy(mem, &image_facts_struct, &images[at], &stack->images[known]);
        count += at == count;
    }
    options->images = images;
    options->images_n = count;
    return images;
}

bool compose_resolve(struct translated *services, struct compose_context *c,
                     const struct compose_project *project, struct translate_options *options,
                     const struct compose_resolver *resolver)
{
    struct image_facts *images =
        list_images(options, c->mem, project, services, resolver->deployed, resolver->pull);

    if (resolver->run(resolver->arg, images, options->images_n, c->mem, &c->errors))
        return compose_translate(services, c, project, options);
    c->errors_n++;
    return false;
}

bool compose_deployment(struct get_plan *ret, struct compose_context *c,
                        const struct compose_project *project, const struct translated *services,
                        const struct translate_options *options)
{
    struct bytes *inactive = arena_array(c->mem, project->inactive->count, sizeof(*inactive));
    struct buf encoded = {0};

    for (uint32_t i = 0; i < project->inactive->count; i++)
        inactive[i] = bytes_str(project->inactive->items[i]->key);
    *ret = (struct get_plan){.specs = services->specs,
                             .specs_n = services->count,
                             .deployment = {.stack = bytes_str(project->name),
                                            .inactive = inactive,
                                            .inactive_n = project->inactive->count,
                                            .bundles = services->bundles,
                                            .bundles_n = services->count,
                                            .images = options->images,
                                            .images_n = options->images_n}};
    wire_write(&encoded, &get_plan_struct, ret);
    bool fits = encoded.len + ENVELOPE_ROOM <= FRAME_MAX_BYTES;

    if (!fits)
        compose_error(c, (struct compose_at){0}, "the stack's settings exceed %u MiB: split it",
                      FRAME_MAX_BYTES >> 20);
    buf_deinit(&encoded);
    return fits;
}
