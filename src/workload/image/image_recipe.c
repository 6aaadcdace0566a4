#include "workload/image/image_recipe.h"

#include "formats/compose/scalars.h"
#include "lib/os/file.h"
#include "workload/image/image_rewrite.h"
#include "workload/runtime/architecture.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Returns what follows the prefix, or NULL. */
static const char *skip_prefix(const char *text, const char *prefix)
{
    return bytes_starts(bytes_str(text), bytes_str(prefix)) ? text + strlen(prefix) : NULL;
}

static const char *find_option(const struct compose_build *build, const char *prefix)
{
    const char *value = NULL;

    for (const struct build_option *o = build->options; o && !value; o = o->next)
        value = skip_prefix(o->argument, prefix);
    return value;
}

/* ---- reading ---- */

static void add_platform_arguments(struct name_index *index, const char *prefix,
                                   const char *platform, struct arena *mem)
{
    static const char *const names[] = {"PLATFORM", "OS", "ARCH", "VARIANT"};
    char *rest = arena_str(mem, bytes_str(platform));

    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        const char *value = i == 0 ? platform : strsep(&rest, "/");

        (void)name_index_add(index, bytes_str(arena_printf(mem, "%s%s", prefix, names[i])),
                             value ? value : "", mem);
    }
}

static void add_argument(struct dockerfile_options *o, const char *assignment, struct arena *mem)
{
    struct bytes name = bytes_of(assignment, strcspn(assignment, "="));
    const char *value = assignment[name.len] ? assignment + name.len + 1 : getenv(assignment);

    if (value)
        (void)name_index_add(&o->arguments, name, value, mem);
}

static const struct dockerfile *parse_dockerfile(const struct image_recipe *r, struct bytes text,
                                                 struct arena *mem)
{
    struct dockerfile_options options = {.target = find_option(r->build, "--target=")};
    uint32_t count;
    const struct bytes *own = architecture_list(&count, mem);

    add_platform_arguments(&options.platform, "TARGET", r->platform, mem);
    add_platform_arguments(
        &options.platform, "BUILD",
        count ? arena_printf(mem, "linux/" BYTES_FMT, BYTES_ARG(*own)) : r->platform, mem);
    for (const struct build_option *o = r->build->options; o; o = o->next) {
        const char *assignment = skip_prefix(o->argument, "--build-arg=");

        if (assignment)
            add_argument(&options, o->variable ? o->variable : assignment, mem);
    }
    return dockerfile_parse(text, &options, mem);
}

static const char *find_ignore_file(const struct compose_build *build, enum builder_kind kind,
                                    struct arena *mem)
{
    const char *found = find_option(build, "--ignorefile=");
    const char *const *path =
        dockerignore_list_files(build->context, find_option(build, "--file="), mem);

    for (; !found && *path; path++) {
        bool is_read = kind != BUILDER_DOCKER || strcmp(strrchr(*path, '.'), ".dockerignore") == 0;

        found = is_read && access(*path, F_OK) == 0 ? *path : NULL;
    }
    return found;
}

/* The builder reports a file that cannot be read. */
static bool read_dockerfile(struct image_recipe *r, struct image_work *w)
{
    const char *path = find_option(r->build, "--file=/");
    struct buf text = {0};
    int status = FILE_ABSENT;

    if (r->build->dockerfile_inline) {
        r->file_name = "dockerfile_inline";
        r->file = parse_dockerfile(r, bytes_str(r->build->dockerfile_inline), &w->mem);
    } else if (path) {
        r->file_name = strrchr(path - 1, '/') + 1;
        status = file_read(&text, path - 1, DOCKERFILE_MAX_BYTES);
    }
    if (status == 0)
        r->file = parse_dockerfile(r, arena_bytes(&w->mem, buf_bytes(&text)), &w->mem);
    buf_deinit(&text);
    return status != FILE_TOO_LONG ||
           image_work_fail(w, "%s: %s is larger than %d MiB", r->build->service, r->file_name,
                           DOCKERFILE_MAX_BYTES >> 20);
}

bool image_recipe_read(struct image_recipe *ret, struct image_work *w,
                       const struct image_builder *builder, const struct compose_build *build,
                       const char *platform)
{
    *ret = (struct image_recipe){.build = build, .platform = platform};
    if (builder->version == BUILDER_BUILDKIT)
        return true;
    if (*build->context == '/')
        ret->context =
            (struct image_context){.directory = build->context,
                                   .ignore_file = find_ignore_file(build, builder->kind, &w->mem)};
    if (!image_context_read_rules(&ret->context, w) || !read_dockerfile(ret, w))
        return false;
    if (ret->file)
        ret->bases = arena_array(&w->mem, ret->file->stages_n + 1, sizeof(*ret->bases));
    return true;
}

/* ---- gaps ---- */

static struct image_base inspect_base(struct image_work *w, enum builder_kind kind,
                                      const char *image)
{
    json_t *inspected = image_builder_inspect(kind, w, image);
    const json_t *config =
        json_object_get(inspected, kind == BUILDER_BUILDAH ? "config" : "Config");
    const json_t *environment = json_object_get(config, "Env");
    const char *user = json_string_value(json_object_get(config, "User"));
    struct image_base base = {.has_volumes =
                                  json_object_size(json_object_get(config, "Volumes")) > 0,
                              .has_user = user && image_gaps_is_user(user)};

    for (size_t i = 0; i < json_array_size(environment); i++) {
        const char *pair = json_string_value(json_array_get(environment, i));

        if (pair)
            (void)name_index_add(&base.variables,
                                 arena_bytes(&w->mem, bytes_of(pair, strcspn(pair, "="))), image,
                                 &w->mem);
    }
    json_decref(inspected);
    return base;
}

const struct image_gap *image_recipe_find_gaps(struct image_recipe *r, struct image_work *w,
                                               const struct image_builder *builder)
{
    if (!r->file)
        return NULL;
    for (uint32_t i = 0; i < r->file->stages_n; i++) {
        const struct dockerfile_stage *s = &r->file->stages[i];

        if (s->is_used && s->base && !s->parent && strcmp(s->base, "scratch") != 0)
            r->bases[i] = inspect_base(w, builder->kind, s->base);
    }
    return image_gaps_find(r->file, builder, r->bases, &w->mem);
}

bool image_recipe_skips_cache(const struct image_recipe *r, struct image_work *w,
                              const struct image_builder *builder)
{
    return r->file ? image_gaps_has_unsafe_cache(r->file, builder, &w->mem)
                   : builder->kind != BUILDER_DOCKER;
}

/* ---- building ---- */

/* buildah mounts the directory itself: with its excluded files, and in old versions also for writing. */
static bool exposes_context(const struct image_recipe *r, const struct dockerfile_mount *m,
                            struct arena *mem)
{
    const char *source = m->source ? m->source + strspn(m->source, "/") : "";
    struct stat st;

    if (m->from || !dockerfile_mount_is(m, "bind"))
        return false;
    return m->is_writable ||
           (r->context.rules &&
            (stat(scalars_join_path(mem, r->context.directory, source), &st) != 0 ||
             !S_ISREG(st.st_mode)));
}

static bool must_copy_context(const struct image_recipe *r, const struct image_builder *builder,
                              struct arena *mem)
{
    const struct image_context *c = &r->context;
    struct dockerfile_mount mount;

    if (!c->directory)
        return false;
    /* Only BuildKit searches excluded directories for these. */
    if (dockerignore_has_wildcard_exception(c->rules))
        return true;
    if (builder->version == BUILDER_CLASSIC) /* it does not read DOCKERFILE.dockerignore */
        return c->ignore_file && strcmp(strrchr(c->ignore_file, '/'), "/.dockerignore") != 0;
    for (const struct dockerfile_step *step = r->file->steps; step; step = step->next) {
        for (uint32_t i = 0; step->stage && step->stage->is_used && i < step->flags.count; i++) {
            if (dockerfile_read_mount(&mount, step->flags.items[i], mem) &&
                exposes_context(r, &mount, mem))
                return true;
        }
    }
    return false;
}

/* Replaces the options that start with `flag`, in a list of its own. Without a value, it only removes them. */
static void set_option(struct compose_build *build, const char *flag, const char *value,
                       struct arena *mem)
{
    const struct build_option *old = build->options;
    struct build_option **end = &build->options;

    for (; old; old = old->next) {
        if (skip_prefix(old->argument, flag))
            continue;
        *end = memcpy(arena_alloc(mem, sizeof(*old)), old, sizeof(*old));
        end = &(*end)->next;
    }
    *end = value ? arena_alloc(mem, sizeof(**end)) : NULL;
    if (value)
        **end = (struct build_option){"build", arena_printf(mem, "%s%s", flag, value), NULL, NULL};
    build->options_n++;
}

/* The copy has been filtered, so the builder must not apply any rules again. */
static bool use_context_copy(struct compose_build *build, struct image_work *w,
                             const struct image_builder *builder, const struct image_recipe *r)
{
    const char *no_rules = image_work_write_file(w, bytes_str(""));
    const char *copy = no_rules ? image_context_copy(&r->context, w) : NULL;

    if (!copy)
        return false;
    build->context = copy;
    if (builder->kind == BUILDER_DOCKER)
        unlink(arena_printf(&w->mem, "%s/.dockerignore", copy));
    else
        set_option(build, "--ignorefile=", no_rules, &w->mem);
    return true;
}

static void use_rewritten_file(struct compose_build *build, struct image_work *w,
                               const struct image_builder *builder, const struct image_recipe *r)
{
    const char *text =
        image_rewrite(r->file, builder, r->context.directory ? &r->context : NULL, &w->mem);

    if (!text)
        return;
    build->dockerfile_inline = text;
    set_option(build, "--file=", /* value= */ NULL, &w->mem);
    if (builder->kind != BUILDER_DOCKER) /* its name may have come from that of the Dockerfile */
        set_option(build, "--ignorefile=", r->context.ignore_file, &w->mem);
}

bool image_recipe_build(struct image_local *ret, struct image_work *w,
                        const struct image_builder *builder, const struct image_recipe *r)
{
    struct compose_build build = *r->build;
    bool copies = r->file && must_copy_context(r, builder, &w->mem);

    if (r->file)
        use_rewritten_file(&build, w, builder, r);
    if (copies && !use_context_copy(&build, w, builder, r))
        return image_work_fail(w, "%s: %s", build.service, buf_cstr(&w->why));
    if (image_recipe_skips_cache(r, w, builder))
        set_option(&build, "--no-cache", "", &w->mem);
    bool ok = image_local_build(ret, w, builder, &build, r->platform);

    if (copies)
        image_context_remove_copy(build.context, w);
    return ok;
}
