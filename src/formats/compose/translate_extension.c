/* x-kith: keys of a service file within a Compose service. src/formats/spec parses them as if they were in a service
 * file. */
#include "formats/compose/translation.h"

#include "core/control/catalog/service_data.h"
#include "formats/spec/keys/service_keys.h"
#include "formats/spec/service_check.h"
#include "lib/base/volume_names.h"

#include <string.h>

/* Keys that x-kith must not set, mostly because they would conflict with Compose's own. The first match applies. */
static const struct {
    const char *path, *advice;
} reserved[] = {
    {"service", "the name is STACK-SERVICE, from the project's name and the key under `services`"},
    {"stack", "use the top-level `name`, or -p"},
    {"run.function",
     "it starts a program of the host for each call. A container gives each of its x-kith.functions a path"},
    {"run.exec", "it starts a program of the host. Use `entrypoint` and `command`"},
    {"run", "use `image`, `command`, `working_dir` and `extra_hosts`"},
    {"volumes", "use Compose's `volumes`"},
    {"mounts", "use `volumes`, `tmpfs`, `configs` and `secrets`"},
    {"container.digest", "use `image: NAME@DIGEST`"},
    {"container",
     "use Compose's key for that setting, such as `read_only` or `security_opt`: see `kith compose keys`"},
    {"network", "use `network_mode`, `networks`, `ports`, `links`, `external_links` and `dns`"},
    {"depends_on", "use Compose's `depends_on`"},
};

/* A scalar means what it does in a service file, so 0640 and 1.10 stay as written. Where the schema has rejected that
 * spelling, such as 1_000 for a count, Compose's value is used. The decimal value of a file mode is never right. */
static const char *scalar_text(const struct tree *node, const struct spec_errors *rejected)
{
    if (!node->literal)
        return node->text;
    for (uint32_t i = 0; i < rejected->count && strcmp(node->key, "mode") != 0; i++) {
        struct spec_at at = rejected->list[i].at;

        if (at.line == node->at.at.line && at.column == node->at.at.column)
            return node->text;
    }
    return node->literal;
}

static struct yaml_node *to_yaml(struct arena *mem, const struct tree *node,
                                 const struct spec_errors *rejected)
{
    struct yaml_node *yaml = arena_alloc(mem, sizeof(*yaml)), **end = &yaml->items;

    *yaml = (struct yaml_node){
        .kind = node->kind == TREE_NULL   ? YAML_NULL
                : node->kind == TREE_LIST ? YAML_LIST
                : node->kind == TREE_MAP  ? YAML_MAP
                                          : YAML_TEXT,
        .at = node->at.at,
        .text = bytes_str(scalar_text(node, rejected)),
        .block = true, /* variable substitution has shifted the columns within the value */
        .plain = node->kind != TREE_TEXT,
        .key = bytes_str(node->key_literal ? node->key_literal : node->key),
        .key_at = node->key_at.at,
        .count = node->count};
    for (uint32_t i = 0; i < node->count; i++) {
        *end = to_yaml(mem, node->items[i], rejected);
        end = &(*end)->next;
    }
    return yaml;
}

static bool is_within_item_limit(const struct tree *node)
{
    for (uint32_t i = 0; i < node->count; i++) {
        if (!is_within_item_limit(node->items[i]))
            return false;
    }
    return node->count <= YAML_MAX_ITEMS;
}

static bool validate_extension(struct translation *t, const struct tree *extension)
{
    uint32_t errors = t->c->errors_n;
    const struct tree *item;

    if (extension->kind != TREE_MAP || !is_within_item_limit(extension))
        compose_error(t->c, extension->key_at,
                      "x-kith must be a mapping with keys of a service file");
    for (size_t i = 0; i < SCHEMA_COUNT(reserved) && t->c->errors_n == errors; i++) {
        if ((item = tree_find(extension, reserved[i].path)) != NULL)
            compose_error(t->c, item->key_at, "x-kith cannot set %s: %s", reserved[i].path,
                          reserved[i].advice);
    }
    TREE_EACH (item, tree_get(extension, "env")) {
        if (tree_get(tree_get(t->service, "environment"), item->key))
            compose_error(t->c, item->key_at, "%s is set under environment too: remove one",
                          item->key);
    }
    if ((item = tree_get(extension, "on_rollback")) != NULL &&
        !tree_is(extension, "on_rollback", "keep") && !tree_is(extension, "on_rollback", "revert"))
        compose_error(t->c, item->key_at, "on_rollback must be keep or revert");
    return t->c->errors_n == errors;
}

static bool is_at(struct compose_at position, struct spec_at at)
{
    return position.at.line == at.line && position.at.column == at.column;
}

/* The schema's errors have no file, and x-kith may have been merged from several. Returns NULL if nothing is there. */
static const struct compose_at *find_position(const struct tree *node, struct spec_at at)
{
    const struct compose_at *found = NULL;

    for (uint32_t i = node->count; !found && i > 0; i--)
        found = find_position(node->items[i - 1], at);
    if (found)
        return found;
    return is_at(node->key_at, at) ? &node->key_at : is_at(node->at, at) ? &node->at : NULL;
}

/* The daemon cannot check it, because it is sealed. */
static void validate_command(struct translation *t, const struct tree *extension)
{
    const struct bundle *b = t->bundle;
    const char *conflict = service_data_find_sync_conflict(t->spec, b->command, b->command_n);

    if (!conflict)
        conflict = service_data_find_sync_conflict(t->spec, b->entrypoint, b->entrypoint_n);
    if (conflict)
        compose_error(t->c, extension->key_at, SERVICE_DATA_SYNC_CONFLICT, conflict);
}

void translate_extension(struct translation *t)
{
    const struct tree *extension = tree_get(t->service, "x-kith");
    struct spec_errors errors;
    struct schema_context context = {.mem = t->mem, .errors = &errors, .prefix = ""};

    if (!extension || !validate_extension(t, extension))
        return;
    struct tree *document = tree_copy(t->c, extension);

    translate_route_references(t, tree_get(document, "ingress"));
    tree_remove(document, "on_rollback"); /* it belongs to the deployment */
    if (tree_is(document, "backup", "off") || tree_is(document, "backup", "false"))
        tree_remove(document, "backup"); /* it only declines the stack's default */
    tree_put(t->c, document, "service", TREE_TEXT, arena_str(t->mem, t->spec->name));
    tree_put(t->c, tree_ensure(t->c, document, "run", TREE_MAP), "image", TREE_TEXT,
             arena_str(t->mem, t->spec->container.image));
    /* The first pass only finds the spellings that the schema rejects. */
    spec_errors_init(&errors, "", (struct bytes){0}, t->mem);
    struct schema_context first_pass = context;

    schema_read(&first_pass, &service_schema, to_yaml(t->mem, document, &errors),
                &(struct service_spec){0});
    const struct yaml_node *yaml = to_yaml(t->mem, document, &errors);

    spec_errors_init(&errors, "", (struct bytes){0}, t->mem);
    schema_read(&context, &service_schema, yaml, t->spec);
    if (!t->c->errors_n)
        service_check(&context, t->spec, yaml);
    for (uint32_t i = 0; i < errors.count; i++) {
        const struct compose_at *at = find_position(extension, errors.list[i].at);

        compose_error(t->c, at ? *at : (struct compose_at){extension->at.source, errors.list[i].at},
                      "x-kith: %s", errors.list[i].message);
    }
    validate_command(t, extension);
}

/* ---- the defaults of a stack ---- */

/* The service's own `x-kith` has not been translated yet, so its anonymous volumes may still look like caches. */
#define ANONYMOUS_VOLUMES (DATA_DIRECTORIES | DATA_SET(CACHE))

static bool has_data_to_protect(const struct translation *t)
{
    SERVICE_DATA_FOREACH (item, t->spec, DATA_WRITABLE_VOLUMES | ANONYMOUS_VOLUMES) {
        if (!strstr(arena_str(t->mem, item.source), VOLUME_TMPFS_SUFFIX))
            return true;
    }
    return false;
}

static bool runs_to_completion(const struct translation *t)
{
    const struct tree *other;

    TREE_EACH (other, t->project->enabled) {
        if (tree_is(tree_get(tree_get(other, "depends_on"), t->service->key), "condition",
                    "service_completed_successfully"))
            return true;
    }
    return t->spec->job.kind != JOB_KIND_NONE || tree_find(t->service, "x-kith.job");
}

const char *translate_find_obstacle_to_copies(const struct translation *t)
{
    bool has_replicas =
        t->spec->count > 1 || t->spec->every_host || tree_find(t->service, "x-kith.scale");

    if (service_data_has(t->spec, DATA_HOST_PATHS))
        return "it writes to a path of the host";
    return service_data_has(t->spec, ANONYMOUS_VOLUMES) && has_replicas
               ? "each of its replicas has data of its own"
               : NULL;
}

static void inherit_key(struct translation *t, const struct tree *setting)
{
    struct tree *service = tree_copy(t->c, t->service);

    tree_set(t->c, tree_ensure(t->c, service, "x-kith", TREE_MAP), setting->key,
             tree_copy(t->c, setting));
    t->service = service;
    t->has_inherited = true;
}

/* A service that only sets its own interval must not drop out of the stack's group. */
static void inherit_together(struct translation *t)
{
    const struct tree *together = tree_find(t->project->model, "x-kith.data.together");

    if (!together || tree_find(t->service, "x-kith.data.together") ||
        (!tree_find(t->service, "x-kith.data.copies") &&
         !tree_find(t->service, "x-kith.data.snapshots")))
        return;
    struct tree *data = tree_copy(t->c, tree_find(t->service, "x-kith.data"));
    struct tree *service = tree_copy(t->c, t->service);

    tree_set(t->c, data, together->key, tree_copy(t->c, together));
    tree_set(t->c, tree_ensure(t->c, service, "x-kith", TREE_MAP), "data", data);
    t->service = service;
    t->has_inherited = true;
}

void translate_inherit_defaults(struct translation *t)
{
    const struct tree *defaults = tree_get(t->project->model, "x-kith"),
                      *own = tree_get(t->service, "x-kith");
    const struct tree *backup = tree_get(own, "backup") ? NULL : tree_get(defaults, "backup");
    const struct tree *data = tree_get(own, "data") ? NULL : tree_get(defaults, "data");

    inherit_together(t);
    if ((!backup && !data) || (own && own->kind != TREE_MAP) || tree_is(own, "data", "cache"))
        return;
    const char *obstacle = translate_find_obstacle_to_copies(t);

    if (!has_data_to_protect(t))
        return;
    if (runs_to_completion(t)) {
        translation_note(t, "the top-level x-kith does not apply to jobs and migrations");
        return;
    }
    if (backup)
        inherit_key(t, backup);
    if (data && obstacle)
        translation_note(t, "`data` of the top-level x-kith does not apply: %s", obstacle);
    else if (data)
        inherit_key(t, data);
}

void translate_check_defaults(struct translation *t)
{
    const struct tree *defaults = tree_get(t->project->model, "x-kith");
    const struct tree *data = tree_get(defaults, "data");

    if (!defaults)
        return;
    uint32_t valid =
        (tree_get(defaults, "backup") ? 1u : 0u) + (data && data->kind == TREE_MAP ? 1u : 0u);
    uint32_t others = (tree_get(defaults, "traefik") ? 1u : 0u) +
                      (tree_is(defaults, "rehearsal", "required") ? 1u : 0u);

    if (!defaults->count || valid + others != defaults->count)
        compose_error(
            t->c, defaults->key_at,
            "the top-level x-kith takes only `traefik`, `rehearsal: required`, `backup` and `data: {copies: N}`; other keys belong in a service");
    else if (valid && !t->has_inherited && t->result->count == t->project->enabled->count)
        translation_note(t, "the top-level x-kith applies to none of these services");
}
