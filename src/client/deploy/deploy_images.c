#include "client/deploy/deploy_images.h"

#include "client/deploy/builder_image.h"
#include "client/deploy/project_client.h"
#include "core/wire/image_reference.h"
#include "formats/compose/deployment.h"
#include "workload/image/image_recipe.h"

#include <string.h>

struct built_image {
    struct image_recipe recipe; /* zero for an image that was only added */
    struct image_builder builder;
    const struct image_gap *gaps; /* those of `builder` */
    struct image_local image;
    struct bytes reference;
    struct built_image *next;
};

struct builders {
    struct image_builder own, from_image;
    bool has_tried_image, has_image;
    bool has_host; /* a build on this host can replace `own` */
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

/* Returns NULL unless the stack runs an image of that name, as after an import from Docker. */
static const struct image_metadata *find_deployed(const struct stack_list *found, const char *name)
{
    for (uint32_t i = 0; found->stacks_n && i < found->stacks->images_n; i++) {
        if (bytes_equal_str(found->stacks->images[i].reference, name))
            return &found->stacks->images[i];
    }
    return NULL;
}

static void assume_last_build(struct deploy_images *d, const struct lookup *l,
                              const struct stack_list *found, const struct compose_build *build)
{
    const struct image_metadata *deployed = find_deployed(found, build->image);
    struct image_metadata facts = {0};
    struct bytes reference = reference_of(l, build, &d->work.mem);
    uint32_t i = 0;

    while (i < l->request.names_n && !bytes_equal(d->pushed[i].pushed, reference))
        i++;
    kith_progress("note: %s: a dry run builds nothing, so the plan %s", build->service,
                  i < l->request.names_n ? "has the image of the last build"
                  : deployed             ? "has the settings of the deployed image"
                                         : "lacks the settings of its image");
    if (i < l->request.names_n)
        return;
    if (deployed)
        wire_copy(&d->work.mem, &image_metadata_struct, &facts, deployed);
    facts.digest = bytes_str(COMPOSE_UNBUILT);
    use_image(d, l, build, facts);
}

static int assume_last_builds(struct connection *conn, struct deploy_images *d,
                              const struct lookup *l, const struct compose_build *builds)
{
    int status;
    const struct stack_list *found = connection_request(
        conn, WIRE_GET_STACKS, &(struct get_stacks){l->request.stack}, WIRE_STACK_LIST, &status);

    for (const struct compose_build *b = builds; found && b; b = b->next)
        assume_last_build(d, l, found, b);
    return status;
}

static struct built_image *append_image(struct deploy_images *d)
{
    struct built_image **end = &d->built;

    while (*end)
        end = &(*end)->next;
    return *end = arena_alloc(&d->work.mem, sizeof(**end));
}

void deploy_images_add(struct deploy_images *d, const struct image_local *image,
                       struct bytes reference)
{
    *append_image(d) = (struct built_image){.image = *image, .reference = reference};
}

/* ---- choosing the builder ---- */

static bool can_image_help(const struct deploy_images *d, const struct image_gap *gaps)
{
    const char *image = d->sandbox ? d->sandbox->builder_image : BUILDER_IMAGE_NONE;
    unsigned newest = image ? BUILDER_BUILDKIT - 1 : IMAGE_GAPS_NEWEST;

    if (image && strcmp(image, BUILDER_IMAGE_NONE) == 0)
        return false;
    while (gaps && gaps->since > newest)
        gaps = gaps->next;
    return gaps != NULL;
}

static bool open_builder_image(struct deploy_images *d, struct builders *all)
{
    const char *image =
        d->sandbox->builder_image ? d->sandbox->builder_image : BUILDER_IMAGE_DEFAULT;

    if (all->has_tried_image)
        return all->has_image;
    all->has_tried_image = true;
    if (d->dry_run) {
        kith_progress("note: a deploy needs the builder image %s, which a dry run does not pull",
                      image);
        all->from_image = all->own;
        all->from_image.version = IMAGE_GAPS_NEWEST;
        return all->has_image = true;
    }
    all->has_image = builder_image_open(&all->from_image, &d->work, d->sandbox, image);
    if (!all->has_image)
        kith_progress("warning: cannot use the builder image %s: %s", image,
                      buf_cstr(&d->work.why));
    return all->has_image;
}

static void select_builder(struct deploy_images *d, struct built_image *built,
                           const struct image_builder *builder)
{
    built->builder = *builder;
    d->work.launcher = builder->launcher;
    built->gaps = image_recipe_find_gaps(&built->recipe, &d->work, builder);
}

/* Each service has its own builder, so that its image does not depend on which others are deployed with it. */
static void choose_builder(struct deploy_images *d, struct builders *all, struct built_image *built)
{
    select_builder(d, built, &all->own);
    if (can_image_help(d, built->gaps) && open_builder_image(d, all) &&
        all->from_image.version > all->own.version)
        select_builder(d, built, &all->from_image);
}

static const char *describe_gap(const struct built_image *built, const struct image_gap *gap,
                                struct arena *mem)
{
    const struct image_builder newer = {.kind = BUILDER_BUILDAH, .version = gap->since};
    bool names_version = built->builder.kind != BUILDER_DOCKER && gap->since <= IMAGE_GAPS_NEWEST;

    return arena_printf(
        mem, "%s: %s:%u: %s does not support %s%s: %s", built->recipe.build->service,
        built->recipe.file_name, gap->line, image_builder_describe(&built->builder, mem),
        gap->feature,
        names_version ? arena_printf(mem, " (%s does)", image_builder_describe(&newer, mem)) : "",
        gap->remedy);
}

static bool lists_feature(const struct image_gap *gaps, const char *feature)
{
    while (gaps && gaps->feature != feature)
        gaps = gaps->next;
    return gaps != NULL;
}

/* Refuses what is certain to fail or differ, and warns of the rest unless `known` has it. */
static bool report_gaps(struct deploy_images *d, const struct builders *all,
                        const struct built_image *built, const struct image_gap *known,
                        bool has_failed)
{
    struct image_work *w = &d->work;
    const char *refusals = "";

    for (const struct image_gap *gap = built->gaps; gap; gap = gap->next) {
        const char *text = describe_gap(built, gap, &w->mem);

        if (gap->needs_failure ? !has_failed : lists_feature(known, gap->feature))
            continue;
        if (!gap->is_certain || built->recipe.build->ignores_syntax) {
            kith_progress("warning: %s", text);
        } else if (all->has_host) {
            kith_progress("note: %s: %s does not support %s, so this deploy uses --builder host",
                          built->recipe.build->service,
                          image_builder_describe(&built->builder, &w->mem), gap->feature);
            d->needs_host = true;
            return false;
        } else {
            refusals = arena_printf(&w->mem, "%s%s\n", refusals, text);
        }
    }
    return !*refusals ||
           image_work_fail(
               w,
               "%sChange the Dockerfile, or build with Docker and its buildx plugin, or %s. --ignore " COMPOSE_BUILD_SYNTAX
               " tries the build anyway",
               refusals,
               d->sandbox ? "name an image of a newer buildah with --builder-image"
                          : "on a host with --builder host");
}

/* ---- building ---- */

/* The value is not shown, because that of a remote cache may contain a token. */
static void note_omitted_caches(struct image_work *w, const struct built_image *built)
{
    const struct compose_build *build = built->recipe.build;
    const char *name = image_builder_name(built->builder.kind), *noted = "";

    if (image_recipe_skips_cache(&built->recipe, w, &built->builder))
        kith_progress(
            "note: %s is built without the cache: %s would miss changes of here-documents, or of files that `RUN --mount` reads",
            build->service, name);
    for (const struct build_option *o = build->options; o; o = o->next) {
        if (!image_builder_omits(&built->builder, o) || strcmp(o->key, noted) == 0)
            continue;
        kith_progress(
            "note: %s: entries of %s with a tag or a type are omitted: %s accepts only a repository",
            build->service, o->key, name);
        noted = o->key;
    }
}

static bool prepare_build(struct deploy_images *d, const struct lookup *l, struct builders *all,
                          const struct compose_build *build)
{
    struct image_work *w = &d->work;
    struct built_image *built = append_image(d);
    const char *platform = compose_build_platform(build, l->found.architecture, &w->mem);

    if (!image_recipe_read(&built->recipe, w, &all->own, build, platform))
        return false;
    choose_builder(d, all, built);
    if (*build->context != '/' && !built->recipe.file && built->builder.version != BUILDER_BUILDKIT)
        kith_progress(
            "warning: %s: a remote Dockerfile is not checked, and %s may build it differently from BuildKit",
            build->service, image_builder_describe(&built->builder, &w->mem));
    return image_builder_check(&built->builder, w, build) &&
           report_gaps(d, all, built, /* known= */ NULL, /* has_failed= */ false);
}

static bool run_build(struct image_work *w, struct built_image *built)
{
    note_omitted_caches(w, built);
    kith_progress("building %s for %s with %s", built->recipe.build->service,
                  built->recipe.platform, image_builder_describe(&built->builder, &w->mem));
    w->launcher = built->builder.launcher;
    return image_recipe_build(&built->image, w, &built->builder, &built->recipe);
}

/* The first build pulls the base images. Their settings may need a warning or a newer builder, and may be why it has
 * failed. */
static bool build_and_review(struct deploy_images *d, struct builders *all,
                             struct built_image *built)
{
    struct image_work *w = &d->work;

    for (;;) { /* at most twice, because the builder image is never left */
        const struct image_builder used = built->builder;
        const struct image_gap *known = built->gaps;
        bool ok = run_build(w, built);
        const char *why = arena_str(&w->mem, buf_bytes(&w->why));

        if (used.launcher)
            select_builder(d, built, &used);
        else
            choose_builder(d, all, built);
        bool is_final = built->builder.launcher == used.launcher;

        if (!report_gaps(d, all, built, known, is_final && !ok))
            return false;
        if (is_final)
            return ok || image_work_fail(w, "%s", why);
    }
}

static bool build_image(struct deploy_images *d, const struct lookup *l, struct builders *all,
                        struct built_image *built)
{
    const struct compose_build *build = built->recipe.build;

    if (!build_and_review(d, all, built))
        return false;
    built->reference = reference_of(l, build, &d->work.mem);
    use_image(d, l, build, built->image.files.description.facts);
    pushing_note_architectures(&l->found, build->image,
                               built->image.files.description.architecture);
    return true;
}

static int build_all(struct connection *conn, struct deploy_images *d, const struct lookup *l,
                     const struct compose_build *builds)
{
    enum builder_kind wanted;
    struct builders all = {0};
    int status = pushing_parse_builder(d->builder, &wanted);

    if (status != KITH_DONE)
        return status;
    bool ok = image_builder_find(&all.own, &d->work, wanted);

    all.has_host = d->may_use_host && wanted == BUILDER_ANY && project_client_can_build_here(conn);
    for (const struct compose_build *b = builds; ok && b; b = b->next)
        ok = prepare_build(d, l, &all, b);
    for (struct built_image *b = d->built; ok && !d->dry_run && b; b = b->next)
        ok = !b->recipe.build || build_image(d, l, &all, b);
    if (d->needs_host)
        return KITH_FAILED;
    if (d->dry_run && !ok)
        kith_progress("warning: a deploy is refused: %s", buf_cstr(&d->work.why));
    if (d->dry_run)
        return assume_last_builds(conn, d, l, builds);
    if (ok)
        return KITH_DONE;
    kith_print_file_errors(&d->work.why);
    return kith_failed("nothing was deployed");
}

/* ---- clones ---- */

/* A built image without a name of its own is called STACK-SERVICE. */
static const struct image_metadata *find_original(const struct stack_info *source,
                                                  struct bytes stack, struct bytes name,
                                                  struct arena *mem)
{
    struct bytes prefix = bytes_str(arena_printf(mem, BYTES_FMT "-", BYTES_ARG(stack)));
    struct bytes renamed = name;

    if (bytes_starts(name, prefix))
        renamed = bytes_str(arena_printf(mem, BYTES_FMT "%s", BYTES_ARG(source->name),
                                         arena_str(mem, name) + stack.len));
    for (const struct image_metadata *i = source->images; i < source->images + source->images_n;
         i++) {
        if (i->pushed.len &&
            (bytes_equal(i->reference, name) || bytes_equal(i->reference, renamed)))
            return i;
    }
    return NULL;
}

static bool is_built(const struct compose_build *builds, struct bytes name)
{
    while (builds && !bytes_equal_str(name, builds->image))
        builds = builds->next;
    return builds != NULL;
}

/* A clone needs `run` on its source, which is also the permission to run the source's images. */
static int use_original_images(struct connection *conn, struct deploy_images *d,
                               const struct lookup *l, const struct translated *services)
{
    struct arena *mem = &d->work.mem;
    int status;
    const struct stack_list *found =
        connection_request(conn, WIRE_GET_STACKS, &(struct get_stacks){bytes_str(d->clone_source)},
                           WIRE_STACK_LIST, &status);

    if (!found)
        return status;
    for (uint32_t i = 0; found->stacks_n && i < l->request.names_n; i++) {
        struct bytes name = l->request.names[i];
        const struct image_metadata *original =
            find_original(found->stacks, l->request.stack, name, mem);

        if (!original || d->pushed[i].digest.len || is_built(services->builds, name))
            continue;
        wire_copy(mem, &image_metadata_struct, &d->pushed[i], original);
        d->pushed[i].reference = name;
        kith_progress("note: " BYTES_FMT " gets the image of %s",
                      BYTES_ARG(services->specs[i].stack.service), d->clone_source);
    }
    return KITH_DONE;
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
    if (d->clone_source && (status = use_original_images(conn, d, &l, services)) != KITH_DONE)
        return status;
    return services->builds ? build_all(conn, d, &l, services->builds) : KITH_DONE;
}

int deploy_images_push(struct connection *conn, struct deploy_images *d)
{
    uint64_t sent_bytes;

    for (struct built_image *b = d->built; b; b = b->next) {
        d->work.launcher = b->builder.launcher;
        if (pushing_send(conn, &d->work, &b->image, b->reference, &sent_bytes) != KITH_DONE)
            return kith_failed("nothing was deployed");
    }
    return KITH_DONE;
}
