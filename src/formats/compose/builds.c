#include "formats/compose/builds.h"

#include "core/wire/image_reference.h"
#include "formats/compose/scalars.h"
#include "formats/compose/translation.h"

#include <ctype.h>
#include <string.h>

/* ---- pull policy ---- */

#define EVERY "every_"

static struct pull_policy refresh_after(const char *duration)
{
    int64_t ns;

    if (!scalars_parse_duration(duration, &ns) || ns < 0)
        return (struct pull_policy){.kind = PULL_INVALID};
    return (struct pull_policy){PULL_REFRESH, ns / 1000000};
}

struct pull_policy pull_policy_of(const struct tree *service)
{
    static const struct {
        const char *name;
        enum pull_kind kind;
        const char *age;
    } words[] = {{"", PULL_DEFAULT, NULL},        {"build", PULL_DEFAULT, NULL},
                 {"missing", PULL_MISSING, NULL}, {"never", PULL_NEVER, NULL},
                 {"always", PULL_REFRESH, "0"},   {"daily", PULL_REFRESH, "1d"},
                 {"weekly", PULL_REFRESH, "1w"}};
    const char *text = tree_text(service, "pull_policy");

    for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++) {
        if (strcmp(text, words[i].name) == 0)
            return words[i].age ? refresh_after(words[i].age)
                                : (struct pull_policy){.kind = words[i].kind};
    }
    if (strncmp(text, EVERY, strlen(EVERY)) == 0)
        return refresh_after(text + strlen(EVERY));
    if (strcmp(text, "refresh") == 0)
        return refresh_after(tree_text(service, "pull_refresh_after"));
    return (struct pull_policy){.kind = PULL_INVALID};
}

/* ---- builds ---- */

#define SECRET_VARIABLE "KITH_BUILD_SECRET_"

struct build_planner {
    struct translation *t;
    const struct tree *model;
    struct compose_build *build;
    struct build_option **end;
};

const char *compose_build_platform(const struct compose_build *build, struct bytes architecture,
                                   struct arena *mem)
{
    const char *native = arena_printf(mem, "linux/" BYTES_FMT, BYTES_ARG(architecture));
    size_t len = strlen(native);
    const struct tree *item;

    if (*build->platform)
        return build->platform;
    TREE_EACH (item, build->platforms) {
        if (strncmp(item->text, native, len) == 0 && (!item->text[len] || item->text[len] == '/'))
            return item->text;
    }
    return tree_count(build->platforms) ? build->platforms->items[0]->text : native;
}

/* ---- options ---- */

/* `value` is NULL for a flag without an argument. Returns NULL if the key is ignored. */
static struct build_option *add_option(struct build_planner *b, const char *key, const char *flag,
                                       const char *value)
{
    struct arena *mem = b->t->mem;
    const char *path = arena_printf(mem, "build.%s", key);

    if (translation_is_ignored(b->t, path)) {
        translation_note(b->t, "%s is ignored", path);
        return NULL;
    }
    struct build_option *option = *b->end = arena_alloc(mem, sizeof(*option));

    option->key = path;
    option->argument = value ? arena_printf(mem, "%s=%s", flag, value) : flag;
    b->end = &option->next;
    b->build->options_n++;
    return option;
}

/* One option for a scalar, for each item of a list, or for each NAME=VALUE of a map. */
static void add_plain_options(struct build_planner *b)
{
    static const char *const flags[][2] = {{"additional_contexts", "--build-context"},
                                           {"args", "--build-arg"},
                                           {"cache_from", "--cache-from"},
                                           {"cache_to", "--cache-to"},
                                           {"entitlements", "--allow"},
                                           {"labels", "--label"},
                                           {"network", "--network"},
                                           {"no_cache", "--no-cache"},
                                           {"no_cache_filter", "--no-cache-filter"},
                                           {"pull", "--pull"},
                                           {"shm_size", "--shm-size"},
                                           {"tags", "--tag"},
                                           {"target", "--target"}};

    for (size_t i = 0; i < sizeof(flags) / sizeof(*flags); i++) {
        const char *key = flags[i][0], *flag = flags[i][1];
        const struct tree *value = tree_get(b->model, key), *item;

        if (tree_is_scalar(value) && value->kind == TREE_BOOL) {
            if (tree_is_true(b->model, key))
                add_option(b, key, flag, /* value= */ NULL);
        } else if (tree_is_scalar(value) && *value->text) {
            add_option(b, key, flag, value->text);
        }
        TREE_EACH (item, value)
            add_option(b, key, flag,
                       value->kind == TREE_MAP
                           ? arena_printf(b->t->mem, "%s=%s", item->key, item->text)
                           : item->text);
    }
}

/* Reports an error and returns false if `text` has a comma, because builders split these values at commas. */
static bool check_no_comma(struct build_planner *b, const struct tree *node, const char *key,
                           const char *text)
{
    if (strchr(text, ','))
        translation_refuse(b->t, node, key, "a builder cannot be given the comma in %s", text);
    return !strchr(text, ',');
}

static void add_secret(struct build_planner *b, const struct tree *use)
{
    struct translation *t = b->t;
    const char *source = tree_text(use, "source"), *target = tree_text(use, "target");
    const struct tree *declared = tree_get(tree_get(t->project->model, "secrets"), source);
    const char *id = *target ? target : source, *file = tree_text(declared, "file");
    const char *name = tree_text(declared, "environment");
    const char *value = *name ? interpolate_lookup(&t->project->scope, name) : NULL;
    const char *variable = arena_printf(t->mem, SECRET_VARIABLE "%u", b->build->options_n);

    if (!check_no_comma(b, use, "build.secrets", id) ||
        !check_no_comma(b, use, "build.secrets", file))
        return;
    if (*file) {
        add_option(b, "secrets", "--secret", arena_printf(t->mem, "id=%s,src=%s", id, file));
    } else if (value) {
        struct build_option *option = add_option(
            b, "secrets", "--secret", arena_printf(t->mem, "id=%s,env=%s", id, variable));

        if (option)
            option->variable = arena_printf(t->mem, "%s=%s", variable, value);
    } else {
        translation_refuse(t, use, "build.secrets",
                           "the secret %s needs a `file`, or an `environment` variable that is set",
                           source);
    }
}

/* ID, or ID=PATH. */
static void add_ssh(struct build_planner *b, const struct tree *node, const char *text)
{
    struct translation *t = b->t;
    int id_len = (int)strcspn(text, "=");
    const char *path = text[id_len] ? text + id_len + 1 : "";
    const char *home = *path == '~' ? interpolate_lookup(&t->project->scope, "HOME") : NULL;

    if (!tree_is_scalar(node) && node->kind != TREE_NULL)
        compose_error(t->c, node->at, "build.ssh must be a list of ID or ID=PATH, or a mapping");
    if (bytes_starts(bytes_str(path), bytes_str("~/")) && home)
        path = scalars_join_path(t->mem, home, path + 2);
    else if (*path)
        path = scalars_join_path(t->mem, t->project->directory, path);
    if (check_no_comma(b, node, "build.ssh", path))
        add_option(b, "ssh", "--ssh",
                   arena_printf(t->mem, "%.*s%s%s", id_len, text, *path ? "=" : "", path));
}

static void add_other_options(struct build_planner *b)
{
    struct arena *mem = b->t->mem;
    const struct tree *ssh = tree_get(b->model, "ssh"), *item;

    TREE_EACH (item, tree_get(b->model, "secrets"))
        add_secret(b, item);
    if (tree_is_scalar(ssh))
        add_ssh(b, ssh, ssh->text);
    TREE_EACH (item, ssh)
        add_ssh(b, item,
                ssh->kind == TREE_MAP
                    ? arena_printf(mem, "%s=%s", item->key, tree_text(ssh, item->key))
                    : item->text);
    TREE_EACH (item, tree_get(b->model, "extra_hosts")) {
        int len = (int)strcspn(item->text, "=");

        add_option(b, "extra_hosts", "--add-host",
                   arena_printf(mem, "%.*s:%s", len, item->text,
                                item->text + len + (item->text[len] != '\0')));
    }
    TREE_EACH (item, tree_get(b->model, "ulimits")) {
        bool one = tree_is_scalar(item);

        add_option(b, "ulimits", "--ulimit",
                   arena_printf(mem, "%s=%s:%s", item->key,
                                one ? item->text : tree_text(item, "soft"),
                                one ? item->text : tree_text(item, "hard")));
    }
    TREE_EACH (item, tree_get(b->model, "additional_contexts")) {
        if (strncmp(item->text, "service:", 8) == 0)
            translation_refuse(
                b->t, item, "build.additional_contexts",
                "%s: give that service an `image`, list it first, and write docker-image://NAME",
                item->text);
    }
}

/* ---- the service ---- */

static bool is_same_text(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

static bool is_same_build(const struct compose_build *a, const struct compose_build *b)
{
    const struct build_option *x = a->options, *y = b->options;

    for (;
         x && y && is_same_text(x->argument, y->argument) && is_same_text(x->variable, y->variable);
         x = x->next)
        y = y->next;
    return !x && !y && is_same_text(a->context, b->context) &&
           is_same_text(a->dockerfile_inline, b->dockerfile_inline) &&
           is_same_text(a->platform, b->platform);
}

static void append_build(struct translation *t, const struct tree *model,
                         struct compose_build *build)
{
    struct compose_build **at = &t->result->builds;

    while (*at && strcmp((*at)->image, build->image) != 0)
        at = &(*at)->next;
    if (!*at)
        *at = build;
    else if (!is_same_build(*at, build))
        compose_error(t->c, model->key_at,
                      "%s and %s build different images under the name %s: rename one",
                      (*at)->service, build->service, build->image);
}

static void plan_build(struct translation *t, const struct tree *model, const char *image)
{
    struct compose_build *build = arena_alloc(t->mem, sizeof(*build));
    struct build_planner b = {t, model, build, &build->options};
    const struct tree *text = tree_get(model, "dockerfile_inline");
    const char *context = tree_text(model, "context"), *file = tree_text(model, "dockerfile");

    *build =
        (struct compose_build){.service = t->service->key,
                               .image = image,
                               .context = context,
                               .dockerfile_inline = text ? text->text : NULL,
                               .platforms = tree_get(model, "platforms"),
                               .platform = tree_text(t->service, "platform"),
                               .ignores_syntax = translation_is_ignored(t, COMPOSE_BUILD_SYNTAX)};
    if (text && *file)
        compose_error(t->c, text->key_at, "dockerfile and dockerfile_inline exclude each other");
    if (image_reference_is_pushed(bytes_str(image)) ||
        !image_reference_for_push(image_reference_owner_for(t->spec->stack.name, t->spec->name),
                                  bytes_str(image), t->mem)
             .len)
        compose_error(t->c, model->key_at,
                      "%s: a built image cannot be called %s: write `image: NAME:TAG`",
                      build->service, image);
    if (!text)
        add_option(&b, "dockerfile", "--file",
                   *context == '/' ? scalars_join_path(t->mem, context, file) : file);
    add_plain_options(&b);
    add_other_options(&b);
    append_build(t, model, build);
}

/* Returns PROJECT-SERVICE in lower case, as Docker Compose names a built image. */
static const char *default_image(const struct translation *t)
{
    char *name = arena_printf(t->mem, "%s-%s", t->project->name, t->service->key);

    for (char *c = name; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    return name;
}

void translate_build(struct translation *t)
{
    const struct tree *model = tree_get(t->service, "build");
    enum compose_building mode = t->options->building;
    enum pull_kind policy = pull_policy_of(t->service).kind;
    bool named = t->spec->container.image.len > 0;

    if (policy == PULL_INVALID)
        translation_refuse(
            t, tree_get(t->service, "pull_policy"), "pull_policy",
            "write missing, never, build, always, daily, weekly, every_12h, or refresh with pull_refresh_after");
    if (tree_get(t->service, "pull_refresh_after") &&
        !tree_is(t->service, "pull_policy", "refresh"))
        translation_note(t, "pull_refresh_after has no effect without `pull_policy: refresh`");
    if (!model)
        return;
    if (mode == BUILDING_REFUSED || translation_is_ignored(t, "build")) {
        translation_refuse(t, model, "build", "%s",
                           mode == BUILDING_REFUSED ? "only `kith deploy` builds images"
                                                    : "the service's `image` is used");
        return;
    }
    const char *image = named ? tree_text(t->service, "image") : default_image(t);
    bool pulls = named && (policy == PULL_MISSING || policy == PULL_REFRESH);

    t->spec->container.image = bytes_str(image);
    if (mode == BUILDING_ALWAYS || (mode == BUILDING_BY_POLICY && !pulls))
        plan_build(t, model, image);
    else if (mode == BUILDING_BY_POLICY)
        translation_note(t, "it is not built, because of its pull_policy; --build overrides that");
}
