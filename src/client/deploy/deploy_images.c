#include "client/deploy/deploy_images.h"

#include "core/wire/image_reference.h"
#include "formats/compose/deployment.h"

#include <string.h>

struct built_image {
    struct image_local image;
    struct bytes reference;
};

struct lookup {
    struct get_pushed request;
    struct pushed_images found;
};

static struct bytes reference_of(const struct lookup *l, const struct compose_build *build,
                                 struct arena *mem)
{
    return image_reference_for_push((struct image_owner){IMAGE_OWNER_STACK, l->request.stack},
                                    bytes_str(build->image), mem);
}

/* Assigns the built image to all services that name it. */
static void use_image(struct deploy_images *d, const struct lookup *l,
                      const struct compose_build *build, struct image_metadata facts)
{
    facts.reference = bytes_str(build->image);
    facts.pushed = reference_of(l, build, &d->work.mem);
    for (uint32_t i = 0; i < l->request.names_n; i++) {
        if (bytes_equal(l->request.names[i], facts.reference))
            d->pushed[i] = facts;
    }
}

static void assume_last_build(struct deploy_images *d, const struct lookup *l,
                              const struct compose_build *build)
{
    struct bytes reference = reference_of(l, build, &d->work.mem);
    uint32_t i = 0;

    while (i < l->request.names_n && !bytes_equal(d->pushed[i].pushed, reference))
        i++;
    kith_progress("note: %s: a dry run builds nothing, so the plan %s", build->service,
                  i < l->request.names_n ? "has the image of the last build"
                                         : "lacks the settings of its image");
    if (i == l->request.names_n)
        use_image(d, l, build, (struct image_metadata){.digest = bytes_str(COMPOSE_UNBUILT)});
}

static bool build_image(struct deploy_images *d, const struct lookup *l,
                        const struct image_builder *builder, const struct compose_build *build)
{
    struct image_work *w = &d->work;
    struct built_image *built = &d->built[d->built_n++];
    const char *platform = compose_build_platform(build, l->found.architecture, &w->mem);

    kith_progress("building %s for %s with %s", build->service, platform,
                  image_builder_name(builder->kind));
    if (!image_local_build(&built->image, w, builder, build, platform))
        return false;
    built->reference = reference_of(l, build, &w->mem);
    use_image(d, l, build, built->image.files.description.facts);
    pushing_note_architectures(&l->found, build->image,
                               built->image.files.description.architecture);
    return true;
}

/* The value is not shown, because that of a remote cache may contain a token. */
static void note_omitted_caches(const struct image_builder *builder,
                                const struct compose_build *build)
{
    const char *noted = "";

    if (image_builder_has_unsafe_cache(builder, build))
        kith_progress(
            "note: %s is built without the cache: %s would miss changes of files that `RUN --mount` reads",
            build->service, image_builder_name(builder->kind));
    for (const struct build_option *o = build->options; o; o = o->next) {
        if (!image_builder_omits(builder, o) || strcmp(o->key, noted) == 0)
            continue;
        kith_progress(
            "note: %s: entries of %s with a tag or a type are omitted: %s accepts only a repository",
            build->service, o->key, image_builder_name(builder->kind));
        noted = o->key;
    }
}

static int build_all(struct deploy_images *d, const struct lookup *l,
                     const struct compose_build *builds)
{
    enum builder_kind wanted;
    struct image_builder builder;
    int status = pushing_parse_builder(d->builder, &wanted);

    if (status != KITH_DONE)
        return status;
    bool ok = image_builder_find(&builder, &d->work, wanted);

    for (const struct compose_build *b = builds; ok && b; b = b->next) {
        note_omitted_caches(&builder, b);
        ok = image_builder_check(&builder, &d->work, b);
    }
    d->built = arena_array(&d->work.mem, l->request.names_n, sizeof(*d->built));
    for (const struct compose_build *b = builds; ok && b; b = b->next)
        ok = build_image(d, l, &builder, b);
    if (ok)
        return KITH_DONE;
    kith_print_file_errors(&d->work.why);
    return kith_failed("nothing was deployed");
}

int deploy_images_build(struct connection *conn, struct deploy_images *d, struct bytes stack,
                        const struct translated *services)
{
    struct arena *mem = &d->work.mem;
    struct lookup l = {.request = {.names = compose_image_names(services, mem),
                                   .names_n = services->count,
                                   .stack = stack}};
    int status = pushing_lookup(conn, &l.request, &l.found, mem);

    if (status != KITH_DONE)
        return status;
    d->work.interrupt_message =
        "\nkith: interrupted, and nothing was deployed. Run the command again to resume\n";
    d->pushed = arena_array(mem, services->count, sizeof(*d->pushed));
    for (uint32_t i = 0; i < l.found.images_n; i++)
        d->pushed[i] = l.found.images[i].metadata;
    if (services->builds && !d->dry_run)
        return build_all(d, &l, services->builds);
    for (const struct compose_build *b = services->builds; b; b = b->next)
        assume_last_build(d, &l, b);
    return KITH_DONE;
}

int deploy_images_push(struct connection *conn, struct deploy_images *d)
{
    uint64_t sent_bytes;

    for (uint32_t i = 0; i < d->built_n; i++) {
        if (pushing_send(conn, &d->work, &d->built[i].image, d->built[i].reference, &sent_bytes) !=
            KITH_DONE)
            return kith_failed("nothing was deployed");
    }
    return KITH_DONE;
}
