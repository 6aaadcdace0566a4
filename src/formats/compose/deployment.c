#include "formats/compose/deployment.h"

#include "core/wire/frame.h"
#include "core/wire/handlers.h"
#include "core/wire/image_reference.h"
#include "formats/compose/builds.h"
#include "formats/spec/function_changes.h"

#define ENVELOPE_RESERVE 8192 /* also covers the origin, and the token of an HTTP request */

/* Returns the image's index, or `count` if it is absent. */
static uint32_t find_image(const struct image_metadata *images, uint32_t count,
                           struct bytes reference)
{
    uint32_t i = 0;

    while (i < count && !bytes_equal(images[i].reference, reference))
        i++;
    return i;
}

const struct bytes *compose_image_names(const struct translated *services, struct arena *mem)
{
    struct bytes *names = arena_array(mem, services->count + 1, sizeof(*names));

    for (uint32_t i = 0; i < services->count; i++)
        names[i] = services->specs[i].container.image;
    return names;
}

bool compose_needs_deployed(const struct translated *services, struct bytes name)
{
    for (uint32_t i = 0; i < services->count; i++) {
        if (services->specs[i].functions_n || services->specs[i].handlers_n)
            return true; /* a function may move from one service to another */
    }
    for (uint32_t i = 0; i < services->count; i++) {
        if (bytes_equal(services->specs[i].name, name))
            return services->is_replay || services->specs[i].container.mounts_n > 0;
    }
    return false;
}

static bool is_built(const struct translated *services, struct bytes name)
{
    const struct compose_build *build = services->builds;

    while (build && !bytes_equal_str(name, build->image))
        build = build->next;
    return build != NULL;
}

static const struct image_metadata *find_deployed(const struct stack_info *stack, struct bytes name)
{
    uint32_t at = stack ? find_image(stack->images, stack->images_n, name) : 0;

    return stack && at < stack->images_n ? &stack->images[at] : NULL;
}

static bool can_be_pulled(const struct image_metadata *image)
{
    return !image->pushed.len || bytes_starts(image_reference_without_owner(image->pushed),
                                              bytes_str(COMPOSE_IMPORTED_IMAGE));
}

/* Returns the image for service number i. Returns NULL if it must be resolved from its registry or OCI layout, or
 * after reporting an error. */
static const struct image_metadata *choose_image(struct compose_context *c,
                                                 const struct translated *services,
                                                 const struct tree *model, uint32_t i,
                                                 const struct compose_resolver *r)
{
    struct bytes name = services->specs[i].container.image;
    const struct image_metadata *pushed =
        r->pushed && r->pushed[i].digest.len ? &r->pushed[i] : NULL;
    const struct image_metadata *deployed = find_deployed(r->deployed, name);
    struct pull_policy policy = pull_policy_of(model);
    bool has_registry =
        tree_get(model, "image") && policy.kind != PULL_NEVER && !image_reference_is_pushed(name);

    if (find_image(r->imported, r->imported_n, name) < r->imported_n)
        return &r->imported[find_image(r->imported, r->imported_n, name)];
    if (r->is_replay && deployed)
        return r->pull && has_registry && can_be_pulled(deployed) &&
                       !image_reference_is_layout(name)
                   ? NULL
                   : deployed;
    if (image_reference_is_layout(name)) /* a local OCI layout is always read again */
        return NULL;
    if (has_registry && policy.kind == PULL_REFRESH && !is_built(services, name)) {
        bool fresh = deployed && !deployed->pushed.len && deployed->resolved_ms <= r->now_ms &&
                     r->now_ms - deployed->resolved_ms < policy.max_age_ms;

        return fresh && !r->pull ? deployed : NULL;
    }
    if (pushed)
        return pushed;
    if (deployed && (!r->pull || !has_registry || !can_be_pulled(deployed)))
        return deployed;
    if (!has_registry)
        compose_error(c, model->key_at, "%s: the cluster has no image " BYTES_FMT ", and %s",
                      model->key, BYTES_ARG(name),
                      tree_get(model, "build")
                          ? "it was not built: deploy without --no-build"
                          : "it is not pulled from a registry: push it with `kith images push`");
    return NULL;
}

static bool has_inactive_user(const struct compose_project *project,
                              const struct image_metadata *image)
{
    const struct tree *service;

    TREE_EACH (service, project->inactive) {
        const struct tree *name = tree_get(service, "image");

        if (name && image->digest.len && bytes_equal_str(image->reference, name->text))
            return true;
    }
    return false;
}

/* Lists each distinct image once. It is resolved again if any of its services requires that. */
static struct image_metadata *list_images(struct translate_options *options,
                                          struct compose_context *c,
                                          const struct compose_project *project,
                                          const struct translated *services,
                                          const struct compose_resolver *resolver)
{
    const struct tree *models = tree_get(project->model, "services");
    struct image_metadata *images = arena_array(
        c->mem, services->count + (resolver->deployed ? resolver->deployed->images_n : 0),
        sizeof(*images));
    uint32_t count = 0;

    for (uint32_t i = 0; i < services->count; i++) {
        struct bytes reference = services->specs[i].container.image;
        const struct image_metadata *chosen =
            choose_image(c, services, models->items[i], i, resolver);
        uint32_t at = find_image(images, count, reference);

        if (!chosen)
            images[at] = (struct image_metadata){.reference = reference};
        else if (at == count)
            wire_copy(c->mem, &image_metadata_struct, &images[at], chosen);
        count += at == count;
    }
    /* An inactive service must keep its digest for its next deploy. */
    for (uint32_t i = 0; resolver->deployed && i < resolver->deployed->images_n &&
                         count < DEPLOYMENT_IMAGES_MAX_ITEMS;
         i++) {
        const struct image_metadata *image = &resolver->deployed->images[i];

        if (find_image(images, count, image->reference) == count &&
            has_inactive_user(project, image))
            wire_copy(c->mem, &image_metadata_struct, &images[count++], image);
    }
    options->images = images;
    options->images_n = count;
    return images;
}

bool compose_resolve(struct translated *services, struct compose_context *c,
                     const struct compose_project *project, struct translate_options *options,
                     const struct compose_resolver *resolver)
{
    struct image_metadata *images = list_images(options, c, project, services, resolver);
    bool *queried = arena_array(c->mem, options->images_n + 1, sizeof(*queried));

    if (c->errors_n)
        return false;
    for (uint32_t i = 0; i < options->images_n; i++)
        queried[i] = !images[i].digest.len;
    if (!resolver->run(resolver->arg, images, options->images_n, c->mem, &c->errors)) {
        c->errors_n++;
        return false;
    }
    for (uint32_t i = 0; i < options->images_n; i++) {
        if (queried[i])
            images[i].resolved_ms = resolver->now_ms;
    }
    return compose_translate(services, c, project, options);
}

static const struct rollback_policy *list_policies(const struct compose_project *project,
                                                   struct arena *mem)
{
    const struct tree *models = tree_get(project->model, "services");
    struct rollback_policy *policies = arena_array(mem, models->count, sizeof(*policies));

    for (uint32_t i = 0; i < models->count; i++) {
        policies[i].built = tree_get(models->items[i], "build") != NULL;
        if (tree_is(models->items[i], "x-kith.on_rollback", "keep"))
            policies[i].on_rollback = ON_ROLLBACK_KEEP;
        else if (tree_is(models->items[i], "x-kith.on_rollback", "revert"))
            policies[i].on_rollback = ON_ROLLBACK_REVERT;
    }
    return policies;
}

void compose_pin_services(struct translated *services, const struct path_hosts *choice,
                          struct arena *mem)
{
    for (uint32_t i = 0; i < choice->hosts_n && i < services->count; i++) {
        if (choice->hosts[i].len)
            (void)compose_pin_to_host(&services->specs[i], choice->hosts[i], mem);
    }
}

bool compose_request_fits(const struct get_plan *request)
{
    struct buf encoded = {0};

    wire_encode_unchecked(&encoded, &get_plan_struct, request);
    bool fits = encoded.len + ENVELOPE_RESERVE <= FRAME_MAX_BYTES;

    buf_deinit(&encoded);
    return fits;
}

/* Both would have the same subject on the bus, and a queue has one set of settings. */
static void check_queue_names(struct compose_context *c, const struct service_spec *spec,
                              const struct service_spec *other)
{
    for (uint32_t i = 0; i < spec->handlers_n; i++) {
        struct bytes name = spec->handlers[i].name;

        if (spec->handlers[i].kind != HANDLER_KIND_QUEUE)
            continue;
        if (handlers_find(other, HANDLER_KIND_FUNCTION, name))
            compose_error(c, (struct compose_at){0},
                          BYTES_FMT " is a queue of " BYTES_FMT " and a function of " BYTES_FMT
                                    ": rename one",
                          BYTES_ARG(name), BYTES_ARG(spec->stack.service),
                          BYTES_ARG(other->stack.service));
        if (spec < other && handlers_find(other, HANDLER_KIND_QUEUE, name))
            compose_error(c, (struct compose_at){0},
                          BYTES_FMT " and " BYTES_FMT " both consume the queue " BYTES_FMT
                                    ": give each its own, with the same `topics`",
                          BYTES_ARG(spec->stack.service), BYTES_ARG(other->stack.service),
                          BYTES_ARG(name));
    }
}

static bool check_functions(struct compose_context *c, const struct translated *services,
                            const struct deployed_mounts *deployed)
{
    size_t errors = c->errors.len;

    for (const struct service_spec *spec = services->specs;
         spec < services->specs + services->count; spec++) {
        struct buf why = {0};

        for (uint32_t i = 0; spec->handlers_n && i < services->count; i++)
            check_queue_names(c, spec, &services->specs[i]);
        for (uint32_t i = 0; i < deployed->specs_n && !why.len; i++) {
            if (!function_changes_check(&deployed->specs[i], spec, &why))
                compose_error(c, (struct compose_at){0}, BYTES_FMT ": %s",
                              BYTES_ARG(spec->stack.service), buf_cstr(&why));
        }
        buf_deinit(&why);
    }
    return c->errors.len == errors;
}

bool compose_build_request(struct get_plan *ret, struct compose_context *c,
                           const struct compose_project *project, const struct translated *services,
                           const struct translate_options *options)
{
    struct bytes *inactive = arena_array(c->mem, project->inactive->count, sizeof(*inactive));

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
                                            .images_n = options->images_n,
                                            .policies = list_policies(project, c->mem),
                                            .policies_n = services->count}};
    ret->deployment.requires_rehearsal = tree_is(project->model, "x-kith.rehearsal", "required");
    bool fits = compose_request_fits(ret);

    if (!fits)
        compose_error(c, (struct compose_at){0}, "the stack's settings exceed %u MiB: split it",
                      FRAME_MAX_BYTES >> 20);
    return fits && check_functions(c, services, &options->mounts);
}
