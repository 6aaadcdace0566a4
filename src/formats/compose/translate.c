#include "formats/compose/translation.h"

#include "core/control/catalog/service_data.h"
#include "core/wire/container_rules.h"
#include "core/wire/image_reference.h"
#include "formats/compose/bind_sources.h"
#include "formats/compose/key_table.h"
#include "formats/spec/keys/service_keys.h"
#include "lib/base/name_syntax.h"

#include <string.h>

/* ---- shared ---- */

bool translation_is_ignored(const struct translation *t, const char *key)
{
    for (uint32_t i = 0; i < t->options->ignore.count; i++) {
        const char *ignored = t->options->ignore.items[i];
        size_t len = strlen(ignored);

        if (strncmp(key, ignored, len) == 0 && (!key[len] || key[len] == '.'))
            return true;
    }
    return false;
}

const struct tree *translation_get_unless_ignored(struct translation *t, const char *key)
{
    const struct tree *node = tree_get(t->service, key);

    if (!node || !translation_is_ignored(t, key))
        return node;
    translation_note(t, "%s is ignored, although Kith supports it", key);
    return NULL;
}

void translation_refuse(struct translation *t, const struct tree *node, const char *key,
                        const char *format, ...)
{
    struct buf why = {0};
    va_list args;

    va_start(args, format);
    buf_vprintf(&why, format, args);
    va_end(args);
    if (translation_is_ignored(t, key))
        translation_note(t, "%s is ignored: %s", key, buf_cstr(&why));
    else
        compose_error(
            t->c, node->key_at, "%s%s%s cannot be honoured: %s (--ignore %s deploys without it)",
            t->service ? t->service->key : "", t->service ? ": " : "", key, buf_cstr(&why), key);
    buf_deinit(&why);
}

void translation_note_item(struct translation *t, struct bytes item, const char *text)
{
    struct tree *services = tree_ensure(t->c, t->notes, text, TREE_MAP);

    if (!t->service)
        return;
    struct tree *items = tree_ensure(t->c, services, t->service->key, TREE_MAP);

    if (item.len)
        tree_put(t->c, items, arena_str(t->mem, item), TREE_NULL, "");
}

void translation_note(struct translation *t, const char *format, ...)
{
    struct buf text = {0};
    va_list args;

    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    translation_note_item(t, (struct bytes){0}, arena_str(t->mem, buf_bytes(&text)));
    buf_deinit(&text);
}

static const struct tree *format_notes(const struct translation *t)
{
    struct tree *lines = tree_new(t->c, TREE_MAP, t->notes->at);
    const struct tree *note, *service, *item;

    TREE_EACH (note, t->notes) {
        struct buf line = {0};

        TREE_EACH (service, note) {
            buf_printf(&line, "%s%s", service_i ? ", " : "", service->key);
            TREE_EACH (item, service)
                buf_printf(&line, "%s%s", item_i ? ", " : " (", item->key);
            if (service->count)
                buf_byte(&line, ')');
        }
        buf_printf(&line, "%s%s", line.len ? ": " : "", note->key);
        tree_put(t->c, lines, arena_str(t->mem, buf_bytes(&line)), TREE_NULL, "");
        buf_deinit(&line);
    }
    return lines;
}

struct bytes translation_full_name(const struct translation *t, const char *service)
{
    return stack_full_name(t->mem, bytes_str(t->project->name), bytes_str(service));
}

struct service_spec *translation_spec_of(const struct translation *t, const char *service)
{
    const struct tree *services = tree_get(t->project->model, "services");
    uint32_t position = tree_position(services, service);

    return position < tree_count(services) ? &t->result->specs[position] : NULL;
}

const struct bytes *translation_texts(struct arena *mem, const struct tree *list, uint32_t *ret_n)
{
    struct bytes *texts = arena_array(mem, tree_count(list), sizeof(*texts));

    for (*ret_n = 0; *ret_n < tree_count(list); ++*ret_n)
        texts[*ret_n] = bytes_str(list->items[*ret_n]->text);
    return texts;
}

struct bytes compose_escape(struct arena *mem, struct bytes text)
{
    struct buf out = {0};

    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] == '$' && i + 1 < text.len && text.data[i + 1] == '{')
            buf_str(&out, "${$}");
        else
            buf_byte(&out, text.data[i]);
    }
    text = arena_bytes(mem, buf_bytes(&out));
    buf_deinit(&out);
    return text;
}

uint32_t translation_ms(const struct tree *map, const char *path, uint32_t otherwise)
{
    int64_t ns = tree_int(map, path, -1), ms = ns / 1000000 + (ns % 1000000 > 0);

    return ns < 0 ? otherwise : ms > INT32_MAX ? INT32_MAX : (uint32_t)ms;
}

/* ---- keys that are not honoured ---- */

/* Reports refused keys, and collects the paths of the keys without effect in `no_effect`. */
static void check_key_support(struct translation *t, const struct compose_key *parent,
                              const struct tree *map, const char *prefix, struct tree *no_effect)
{
    const struct tree *item, *member;

    TREE_EACH (item, map) {
        const struct compose_key *key = compose_key_find(parent, item->key);
        const char *path = arena_printf(t->mem, "%s%s", prefix, item->key);
        const char *below = arena_printf(t->mem, "%s.", path);

        if (!key && strcmp(item->key, "x-kith") == 0 && map != t->service &&
            map != t->project->model && (t->service || strcmp(prefix, "volumes.") != 0))
            compose_error(t->c, item->key_at,
                          "x-kith belongs in a service, in a top-level volume or at the top level");
        if (!key || strcmp(path, "services") == 0)
            continue;
        if (key->support == COMPOSE_REFUSED)
            translation_refuse(t, item, path, "%s", key->note);
        else if (key->support == COMPOSE_NO_EFFECT)
            tree_put(t->c, no_effect, path, TREE_NULL, "");
        else if (key->type == COMPOSE_OBJECT)
            check_key_support(t, key, item, below, no_effect);
        if (key->support != COMPOSE_HONOURED ||
            (key->type != COMPOSE_OBJECTS && key->type != COMPOSE_NAMED))
            continue;
        TREE_EACH (member, item)
            check_key_support(t, key, member, below, no_effect);
    }
}

static void note_no_effect_keys(struct translation *t, const struct tree *no_effect)
{
    const struct tree *item;
    struct buf keys = {0};

    TREE_EACH (item, no_effect)
        buf_printf(&keys, "%s%s", keys.len ? ", " : "", item->key);
    if (keys.len)
        translation_note(t, "without effect on Kith: %s", buf_cstr(&keys));
    buf_deinit(&keys);
}

/* ---- one service ---- */

static void translate_labels(struct translation *t)
{
    struct tree *all = tree_new(t->c, TREE_MAP, t->service->key_at), *item;
    struct pair *meta = arena_array(t->mem, SERVICE_SPEC_META_MAX_ITEMS, sizeof(*meta));

    TREE_EACH (item, tree_find(t->service, "deploy.labels"))
        tree_set(t->c, all, item->key, item);
    TREE_EACH (item, tree_get(t->service, "labels"))
        tree_set(t->c, all, item->key, item);
    t->spec->meta = meta;
    t->spec->stack.private_meta = tree_count(all) && !tree_find(t->service, "x-kith.meta");
    TREE_EACH (item, all) {
        if (t->spec->meta_n == SERVICE_SPEC_META_MAX_ITEMS || strlen(item->key) > PAIR_KEY_MAX ||
            strlen(item->text) > PAIR_VALUE_MAX)
            translation_refuse(t, item, "labels",
                               "at most %d labels, with names of %d and values of %d bytes",
                               SERVICE_SPEC_META_MAX_ITEMS, PAIR_KEY_MAX, PAIR_VALUE_MAX);
        else
            meta[t->spec->meta_n++] = (struct pair){bytes_str(item->key), bytes_str(item->text)};
    }
}

/* Docker also accepts the architecture names of uname and Debian. */
static const char *normalize_platform(const char *platform)
{
    static const struct {
        const char *alias, *name;
    } aliases[] = {{"linux/x86_64", "linux/amd64"},  {"linux/x86-64", "linux/amd64"},
                   {"linux/aarch64", "linux/arm64"}, {"linux/i386", "linux/386"},
                   {"linux/armhf", "linux/arm/v7"},  {"linux/armel", "linux/arm/v6"}};

    for (size_t i = 0; i < sizeof(aliases) / sizeof(*aliases); i++) {
        if (strcmp(platform, aliases[i].alias) == 0)
            return aliases[i].name;
    }
    return platform;
}

static bool has_platform(const struct image_metadata *image, const char *platform)
{
    for (uint32_t i = 0; i < image->platforms_n; i++) {
        if (bytes_starts(bytes_str(platform), image->platforms[i]))
            return true;
    }
    return !image->platforms_n;
}

static void translate_image(struct translation *t)
{
    const struct tree *platform = tree_get(t->service, "platform");
    struct container_spec *container = &t->spec->container;

    container->image = bytes_str(tree_text(t->service, "image"));
    translate_build(t);
    if (!container->image.len &&
        (translation_is_ignored(t, "build") || !tree_get(t->service, "build")))
        compose_error(t->c, t->service->key_at, "%s: it has no image: add `image: NAME`",
                      t->service->key);
    t->image = NULL;
    for (uint32_t i = 0; i < t->options->images_n; i++) {
        if (bytes_equal(t->options->images[i].reference, container->image))
            t->image = &t->options->images[i];
    }
    if (t->image) {
        container->digest = t->image->digest;
        if (t->image->pushed.len)
            container->image = t->image->pushed;
        image_reference_set_platforms(container, t->image->platforms, t->image->platforms_n,
                                      t->mem);
    }
    if (t->image && platform && !has_platform(t->image, normalize_platform(platform->text)))
        translation_refuse(t, platform, "platform", "the image does not exist for %s",
                           platform->text);
    else if (t->image && platform && t->image->platforms_n > 1)
        translation_note(t,
                         "despite `platform`, a host prefers the image's variant for its own CPU; "
                         "to force one, name that variant's digest");
}

/* The cluster validates the mounts, because mounts of local paths are not complete yet. */
static bool has_valid_settings(const struct service_spec *spec, struct buf *why)
{
    struct service_spec without_mounts = *spec;

    without_mounts.container.mounts_n = 0;
    return container_rules_check(&without_mounts, why);
}

static void check_bounds(struct translation *t)
{
    struct buf why = {0};
    struct wire_error err;

    if (wire_check(&service_spec_struct, t->spec, &err) ||
        wire_check(&bundle_struct, t->bundle, &err))
        compose_error(t->c, t->service->key_at, "%s: a value is beyond Kith's limits: %s %s",
                      t->service->key, err.field, err.why);
    else if (t->spec->container.image.len && !has_valid_settings(t->spec, &why))
        compose_error(t->c, t->service->key_at, "%s: %s", t->service->key, buf_cstr(&why));
    buf_deinit(&why);
}

/* Docker never runs two containers of one name, and a scheduler may rely on that. A service with a port still starts
 * first, to avoid downtime. The ingress needs a port too. */
static bool is_singleton(const struct tree *service, const struct service_spec *spec)
{
    return tree_get(service, "container_name") && spec->order == UPDATE_ORDER_DEFAULT &&
           !spec->ports_n && !spec->network.publish_n && !tree_count(tree_get(service, "expose"));
}

static void translate_service(struct translation *t, const struct tree *services, const char *name)
{
    const struct tree *service = tree_get(services, name), *item;
    struct service_spec *spec = translation_spec_of(t, name);

    if (!spec || spec->name.len)
        return;
    *spec = service_defaults;
    spec->name = translation_full_name(t, name);
    spec->stack =
        (struct stack_member){.name = bytes_str(t->project->name), .service = bytes_str(name)};
    TREE_EACH (item, tree_get(service, "volumes_from"))
        translate_service(t, services,
                          arena_str(t->mem, bytes_of(item->text, strcspn(item->text, ":"))));
    t->service = service;
    t->spec = spec;
    t->bundle = &t->result->bundles[spec - t->result->specs];
    translate_image(t);
    translate_labels(t);
    translate_process(t);
    translate_scheduling(t);
    translate_container(t);
    translate_network(t);
    translate_mounts(t);
    if (spec->container.image.len)
        translate_extension(t);
    translate_remote(t);
    spec->stack.singleton = is_singleton(service, spec);
    translate_keep_host(t);
    check_bounds(t);
}

/* ---- across services ---- */

static void check_relations(struct translation *t, const struct tree *services)
{
    struct tree *names = tree_new(t->c, TREE_MAP, services->at), *service, *item;

    TREE_EACH (service, services) {
        const char *full = arena_str(t->mem, t->result->specs[service_i].name);
        const struct tree *duplicate = tree_get(names, full);

        if (duplicate)
            compose_error(t->c, service->key_at, "%s and %s would both be called %s: rename one",
                          duplicate->text, service->key, full);
        tree_put(t->c, names, full, TREE_TEXT, service->key);
        TREE_EACH (item, tree_get(service, "depends_on")) {
            const struct service_spec *other = translation_spec_of(t, item->key);

            if (other && t->options->images && tree_is(item, "condition", "service_healthy") &&
                other->check.kind == CHECK_KIND_NONE &&
                !bytes_equal_str(other->container.digest, COMPOSE_UNBUILT))
                compose_error(t->c, item->key_at,
                              "%s waits for %s to be healthy, but neither the file nor its image "
                              "gives it a healthcheck",
                              service->key, item->key);
        }
    }
}

/* An automatic rollback would run the previous version of a migration again. A partial deploy may leave out the
 * services that wait for it. */
static void disable_rollback_of_migrations(struct translation *t)
{
    const struct tree *service, *item;

    TREE_EACH (service, t->project->enabled) {
        TREE_EACH (item, tree_get(service, "depends_on")) {
            struct service_spec *other = translation_spec_of(t, item->key);

            if (other && tree_is(item, "condition", "service_completed_successfully"))
                other->rollback_ms = UINT32_MAX;
        }
    }
}

static bool share_volume(const struct container_spec *a, const struct container_spec *b)
{
    for (uint32_t i = 0; i < a->mounts_n; i++) {
        for (uint32_t k = 0; a->mounts[i].kind == MOUNT_KIND_VOLUME && k < b->mounts_n; k++) {
            if (b->mounts[k].kind == MOUNT_KIND_VOLUME &&
                bytes_equal(a->mounts[i].volume, b->mounts[k].volume))
                return true;
        }
    }
    return false;
}

/* Services that are connected by volumes fail over together, if any of them has copies. */
static void mark_copied(const struct translated *all, uint32_t index, bool *is_copied)
{
    is_copied[index] = true;
    for (uint32_t i = 0; i < all->count; i++) {
        if (!is_copied[i] && share_volume(&all->specs[index].container, &all->specs[i].container))
            mark_copied(all, i, is_copied);
    }
}

static void note_volumes_without_standby(struct translation *t, const struct tree *services)
{
    const struct service_spec *specs = t->result->specs;
    bool *is_copied = arena_array(t->mem, t->result->count, sizeof(*is_copied));
    const struct tree *service;

    for (uint32_t i = 0; i < t->result->count; i++) {
        if (specs[i].copies && specs[i].copies->count)
            mark_copied(t->result, i, is_copied);
    }
    TREE_EACH (service, services) {
        const struct container_spec *container = &specs[service_i].container;

        if (is_copied[service_i] || tree_find(service, "x-kith.data.copies"))
            continue;
        t->service = service;
        t->spec = &t->result->specs[service_i];
        const char *obstacle = translate_find_obstacle_to_copies(t);
        const char *text =
            arena_printf(t->mem, "cannot fail over: it runs on the host of its volume%s%s",
                         obstacle ? ", and can have no standby because " : "; ",
                         obstacle ? obstacle : "`x-kith: {data: {copies: 1}}` adds a standby");

        for (uint32_t i = 0; i < container->mounts_n; i++) {
            if (container->mounts[i].kind == MOUNT_KIND_VOLUME)
                translation_note_item(t, container->mounts[i].volume, text);
        }
    }
}

static void note_omitted_data(struct translation *t, const struct service_spec *spec)
{
    for (enum data_operation op = 0; op < DATA_OPERATIONS; op++) {
        if (!service_data_is_configured(spec, op))
            continue;
        SERVICE_DATA_FOREACH (item, spec, service_data_kinds(op, DATA_OMITTED))
            translation_note(t, "%s", service_data_explain(&item, op, t->mem));
    }
}

static void check_options(struct translation *t)
{
    static const struct compose_at no_position;

    for (uint32_t i = 0; i < t->options->ignore.count; i++) {
        if (!compose_key_exists(t->options->ignore.items[i]) &&
            strcmp(t->options->ignore.items[i], COMPOSE_BUILD_SYNTAX) != 0)
            compose_error(t->c, no_position,
                          "--ignore %s: there is no such key; see `kith compose keys`",
                          t->options->ignore.items[i]);
    }
    for (uint32_t i = 0; i < t->options->publish.count; i++) {
        const char *rule = t->options->publish.items[i];

        if (!t->remapped[i] && strcmp(rule, "auto") != 0 && strcmp(rule, "none") != 0)
            compose_error(t->c, no_position,
                          "--publish %s matches no published port: write OLD=NEW, +OFFSET, auto "
                          "or none",
                          rule);
    }
    if (!stack_name_is_valid(bytes_str(t->project->name)))
        compose_error(t->c, no_position, STACK_NAME_RULE ": choose one with -p");
}

bool compose_translate(struct translated *ret, struct compose_context *c,
                       const struct compose_project *project,
                       const struct translate_options *options)
{
    const struct tree *services = tree_get(project->model, "services"), *service;
    struct tree *no_effect = tree_new(c, TREE_MAP, services->at);
    struct translation t = {.c = c,
                            .mem = c->mem,
                            .project = project,
                            .options = options,
                            .result = ret,
                            .notes = tree_copy(c, project->notes),
                            .remapped = arena_array(c->mem, options->publish.count, sizeof(bool))};

    *ret =
        (struct translated){.specs = arena_array(c->mem, services->count, sizeof(*ret->specs)),
                            .bundles = arena_array(c->mem, services->count, sizeof(*ret->bundles)),
                            .count = services->count};
    if (!services->count)
        compose_error(c, services->at, "no service is active: use --profile");
    bind_sources_collect(&t);
    TREE_EACH (service, services) {
        t.service = service;
        check_key_support(&t, compose_key_find(&compose_file_key, "services"), service, "",
                          no_effect);
        translate_service(&t, services, service->key);
    }
    note_volumes_without_standby(&t, services);
    TREE_EACH (service, services) {
        t.service = service;
        note_omitted_data(&t, &ret->specs[service_i]);
    }
    t.service = NULL;
    check_key_support(&t, &compose_file_key, project->model, "", no_effect);
    translate_check_defaults(&t);
    note_no_effect_keys(&t, no_effect);
    check_relations(&t, services);
    disable_rollback_of_migrations(&t);
    translate_route_relations(&t);
    check_options(&t);
    ret->notes = format_notes(&t);
    return !c->errors_n;
}
