#include "formats/spec/service_check.h"

#include "core/wire/config_rules.h"
#include "formats/spec/keys/artifact_keys.h"
#include "formats/spec/keys/container_keys.h"
#include "formats/spec/keys/file_keys.h"
#include "formats/spec/keys/function_keys.h"
#include "formats/spec/keys/job_keys.h"
#include "formats/spec/keys/mesh_keys.h"
#include "formats/spec/keys/messages_keys.h"
#include "formats/spec/keys/peering_keys.h"
#include "formats/spec/keys/place_keys.h"
#include "formats/spec/keys/scale_keys.h"
#include "formats/spec/keys/secret_keys.h"
#include "formats/spec/service_file.h"
#include "lib/base/name_syntax.h"
#include "lib/base/variables.h"

#include <string.h>

/* ---- variables ---- */

static bool has_port(const struct service_spec *spec, struct bytes name)
{
    for (uint32_t i = 0; i < spec->ports_n; i++) {
        if (bytes_equal(spec->ports[i].name, name))
            return true;
    }
    return false;
}

static bool is_in_list(struct bytes name, const struct bytes *list, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (bytes_equal(list[i], name))
            return true;
    }
    return false;
}

/* ${slot.1.client} refers to another slot of the service. It is allowed only in files, which are rewritten when the
 * value changes. */
static void check_slot(struct schema_context *c, const struct service_spec *spec, struct bytes arg,
                       bool in_file, struct spec_at at)
{
    uint32_t number, slots = spec->scale.max > spec->count ? spec->scale.max : spec->count;
    struct bytes port;

    if (!in_file)
        spec_error(c->errors, at, "${slot." BYTES_FMT "} is available only in `files`",
                   BYTES_ARG(arg));
    else if (!variable_parse_slot(arg, &number, &port) || !has_port(spec, port))
        spec_error(c->errors, at,
                   "${slot." BYTES_FMT
                   "}: write ${slot.0.NAME}, with a port that is declared under ports",
                   BYTES_ARG(arg));
    else if (spec->every_host)
        spec_error(c->errors, at,
                   "${slot." BYTES_FMT "}: with `count: every` slots have no numbers",
                   BYTES_ARG(arg));
    else if (number >= slots)
        spec_error(c->errors, at, "${slot." BYTES_FMT "}: there are slots 0 to %u", BYTES_ARG(arg),
                   slots - 1);
}

static void check_variable(struct schema_context *c, const struct service_spec *spec,
                           const struct variable *v, bool in_file, struct spec_at at)
{
    static const char *const plain[] = {"addr",    "instance", "slot", "data",
                                        "devices", "token",    "$"};

    if (!v->closed) {
        spec_error(c->errors, at, "${ without }: write ${addr}, for example");
        return;
    }
    for (size_t i = 0; i < SCHEMA_COUNT(plain); i++) {
        if (bytes_equal_str(v->name, plain[i]) && !v->arg.len)
            return;
    }
    if (bytes_equal_str(v->name, "artifact") && !v->arg.len) {
        if (!spec->artifact.url.len)
            spec_error(c->errors, at,
                       "${artifact}: the service has no artifact; write artifact: {url: URL, "
                       "sha256: SUM}");
    } else if (bytes_equal_str(v->name, "slot")) {
        check_slot(c, spec, v->arg, in_file, at);
    } else if (bytes_equal_str(v->name, "port")) {
        if (!has_port(spec, v->arg))
            spec_error(c->errors, at, "${port." BYTES_FMT "}: no such port; declare it under ports",
                       BYTES_ARG(v->arg));
    } else if (bytes_equal_str(v->name, "messages")) {
        messages_check_variable(c, spec, v->arg, at);
    } else if (bytes_equal_str(v->name, "mesh") && v->arg.len &&
               memchr(v->arg.data, '@', v->arg.len)) {
        return; /* a service of a remote cluster is not a start dependency */
    } else if (bytes_equal_str(v->name, "endpoint") || bytes_equal_str(v->name, "mesh")) {
        if (!is_in_list(v->arg, spec->needs, spec->needs_n) &&
            !is_in_list(v->arg, spec->wants, spec->wants_n))
            spec_error(c->errors, at,
                       "${" BYTES_FMT "." BYTES_FMT
                       "}: not in needs or wants; list it in one of them",
                       BYTES_ARG(v->name), BYTES_ARG(v->arg));
    } else {
        spec_error(
            c->errors, at,
            "unknown variable; there are ${addr}, ${port.NAME}, ${endpoint.SERVICE}, "
            "${mesh.SERVICE}, ${messages.key}, ${messages.authority}, ${token}, ${instance}, ${slot}, ${slot.N.PORT}, ${data}, ${devices} and ${artifact}; a literal "
            "${ is written ${$}{");
    }
}

static void check_variables(struct schema_context *c, const struct service_spec *spec,
                            const struct yaml_node *node, bool in_file)
{
    struct variable v = {0};
    struct spec_at at = node->at;
    size_t counted = 0;

    while (variable_next(node->text, v.end, &v)) {
        /* In a block scalar, only the start has a position. */
        for (; !node->block && counted < v.start; counted++)
            at.column += (node->text.data[counted] & 0xc0) != 0x80;
        check_variable(c, spec, &v, in_file, at);
    }
}

static void check_list_variables(struct schema_context *c, const struct service_spec *spec,
                                 const struct yaml_node *map, const char *key)
{
    const struct yaml_node *texts = map ? yaml_get(map, key) : NULL;

    if (!texts)
        return;
    for (const struct yaml_node *item = texts->items; item; item = item->next)
        check_variables(c, spec, item, /* in_file= */ false);
}

static void check_files(struct schema_context *c, const struct service_spec *spec,
                        const struct yaml_node *document)
{
    const struct yaml_node *files = yaml_get(document, "files");

    for (const struct yaml_node *item = files ? files->items : NULL; item; item = item->next) {
        const struct yaml_node *text = item->kind == YAML_MAP ? yaml_get(item, "text") : item;
        const struct yaml_node *reload = item->kind == YAML_MAP ? yaml_get(item, "reload") : NULL;

        if (text && text->kind == YAML_TEXT)
            check_variables(c, spec, text, /* in_file= */ true);
        if (reload && reload->kind == YAML_LIST)
            check_list_variables(c, spec, item, "reload");
        if (reload && reload->kind == YAML_MAP)
            check_list_variables(c, spec, reload, "exec");
    }
    file_keys_check(c, spec, document);
}

/* ---- data ---- */

static bool uses_data_variable(const struct yaml_node *texts)
{
    for (const struct yaml_node *item = texts ? texts->items : NULL; item; item = item->next) {
        struct variable v = {0};

        while (variable_next(item->text, v.end, &v)) {
            if (bytes_equal_str(v.name, "data"))
                return true;
        }
    }
    return false;
}

static bool hook_uses_data(const struct yaml_node *document, const char *key)
{
    const struct yaml_node *hook = yaml_get(document, key);

    return hook && uses_data_variable(yaml_get(hook, "exec"));
}

/* A service that uses a data directory is stateful by default. */
static void infer_data_kind(struct service_spec *spec, const struct yaml_node *document,
                            const struct yaml_node *run)
{
    if (spec->copies && (!spec->container.image.len || container_has_data(&spec->container)))
        spec->data = DATA_KIND_PERSISTENT;
    if (!yaml_get(document, "data") &&
        (uses_data_variable(run ? yaml_get(run, "exec") : NULL) ||
         uses_data_variable(yaml_get(document, "env")) ||
         hook_uses_data(document, "before_start") || hook_uses_data(document, "before_stop") ||
         file_keys_uses_data_dir(spec) || container_has_data(&spec->container)))
        spec->data = DATA_KIND_PERSISTENT;
}

/* ---- programs ---- */

static void check_program(struct schema_context *c, const struct yaml_node *map, const char *prefix)
{
    const struct yaml_node *exec = map ? yaml_get(map, "exec") : NULL;

    if (!exec || exec->kind != YAML_LIST)
        return;
    if (!exec->items || !exec->items->text.len)
        spec_error(c->errors, exec->at,
                   "%s.exec: the first item must be the program; write [prog, arg]", prefix);
}

/* A shell cannot use names with dots and hyphens, but programs such as Elasticsearch read settings from them. */
static bool is_env_name(struct bytes name)
{
    for (size_t i = 1; i < name.len; i++) {
        uint8_t pair[] = {'_', name.data[i]};

        if (pair[1] != '.' && pair[1] != '-' && !label_is_variable(bytes_of(pair, sizeof(pair))))
            return false;
    }
    return label_is_variable(bytes_of(name.data, 1));
}

static void check_env(struct schema_context *c, const struct yaml_node *document)
{
    const struct yaml_node *env = yaml_get(document, "env");

    if (!env)
        return;
    for (const struct yaml_node *item = env->items; item; item = item->next) {
        if (item->key.len && !is_env_name(item->key))
            spec_error(c->errors, item->key_at,
                       "env: a variable name must consist of letters, digits, _, . and -, and "
                       "start with a letter or _");
    }
}

/* ---- health checks ---- */

static void check_health_check(struct schema_context *c, const struct service_spec *spec,
                               const struct yaml_node *document, const char *key,
                               struct check_spec *check)
{
    const struct yaml_node *map = yaml_get(document, key);

    if (!check || !map || map->kind != YAML_MAP)
        return;
    check_program(c, map, key);
    check_list_variables(c, spec, map, "exec");
    if (check->kind == CHECK_KIND_NONE && !yaml_get(map, "ttl"))
        spec_error(c->errors, map->at,
                   "%s: has nothing to check; write one of http: /, tcp: PORTNAME, exec: [prog]",
                   key);
    if (check->kind != CHECK_KIND_HTTP && check->kind != CHECK_KIND_TCP)
        return;
    if (!check->port.len && spec->ports_n == 1)
        check->port = spec->ports[0].name;
    if (!check->port.len)
        spec_error(c->errors, map->at, "%s: needs a port; write port: NAME, as in ports", key);
    else if (!has_port(spec, check->port))
        spec_error(c->errors, map->at, "%s: there is no port " BYTES_FMT "; declare it in ports",
                   key, BYTES_ARG(check->port));
}

/* ---- needs ---- */

static void check_needs(struct schema_context *c, const struct service_spec *spec,
                        const struct yaml_node *document)
{
    const struct yaml_node *wants = yaml_get(document, "wants");

    if (!wants)
        return;
    for (const struct yaml_node *item = wants->items; item; item = item->next) {
        if (is_in_list(item->text, spec->needs, spec->needs_n))
            spec_error(c->errors, item->at, "wants: " BYTES_FMT " is already in needs: remove one",
                       BYTES_ARG(item->text));
        if (bytes_equal(item->text, spec->name))
            spec_error(c->errors, item->at, "wants: a service cannot want itself: remove it");
    }
}

static void check_config_rules(struct schema_context *c, const struct service_spec *spec,
                               const struct yaml_node *document)
{
    struct buf why = {0};

    if (!c->errors->count && !config_rules_check(spec, &why))
        spec_error(c->errors, document->at, "%s", buf_cstr(&why));
    buf_deinit(&why);
}

static void check_size(struct schema_context *c, const struct service_spec *spec,
                       const struct yaml_node *document)
{
    struct buf encoded = {0};

    if (c->errors->count)
        return; /* the spec is incomplete */
    service_spec_encode(&encoded, spec);
    if (encoded.len > SERVICE_FILE_MAX_SPEC_BYTES)
        spec_error(c->errors, document->at, "this service is larger than %d KiB: make it smaller",
                   SERVICE_FILE_MAX_SPEC_BYTES / 1024);
    buf_deinit(&encoded);
}

static void check_limits(struct schema_context *c, const struct usage_limits *limits,
                         const struct yaml_node *resources)
{
    if (resources && !limits->memory_bytes &&
        (limits->swap_bytes || limits->oom_kill != OOM_KILL_DEFAULT))
        spec_error(c->errors, resources->key_at,
                   "resources.limits: swap and oom_kill need a memory limit: add one");
}

void service_check(struct schema_context *c, struct service_spec *spec,
                   const struct yaml_node *document)
{
    const struct yaml_node *run = yaml_get(document, "run");
    const struct yaml_node *pre_start = yaml_get(document, "before_start"),
                           *pre_stop = yaml_get(document, "before_stop");
    const struct yaml_node *backup = yaml_get(document, "backup"),
                           *dump = backup ? yaml_get(backup, "before") : NULL;

    container_check(c, spec, document);
    check_program(c, run, "run");
    check_program(c, pre_start, "before_start");
    check_program(c, pre_stop, "before_stop");
    check_program(c, dump, "backup.before");
    check_env(c, document);
    check_limits(c, &spec->limits, yaml_get(document, "resources"));
    secret_keys_check(c, document);
    check_health_check(c, spec, document, "check", &spec->check);
    check_health_check(c, spec, document, "startup", (struct check_spec *)(uintptr_t)spec->startup);
    check_health_check(c, spec, document, "liveness",
                       (struct check_spec *)(uintptr_t)spec->liveness);
    check_needs(c, spec, document);
    check_list_variables(c, spec, run, "exec");
    check_list_variables(c, spec, run, "function");
    check_list_variables(c, spec, run, "args");
    check_list_variables(c, spec, run, "hosts");
    check_list_variables(c, spec, pre_start, "exec");
    check_list_variables(c, spec, pre_stop, "exec");
    check_list_variables(c, spec, dump, "exec");
    check_list_variables(c, spec, document, "env");
    check_files(c, spec, document);
    artifact_keys_check(c, spec, document);
    infer_data_kind(spec, document, run);
    job_check(c, spec, document);
    mesh_check(c, spec, document);
    place_keys_check(c, spec, document);
    scale_check(c, spec, document);
    peering_keys_check(c, spec, document);
    functions_finalize(c, spec, document);
    check_config_rules(c, spec, document);
    check_size(c, spec, document);
}
