#include "formats/spec/keys/function_keys.h"

#include "core/wire/config_rules.h"
#include "core/wire/handlers.h"
#include "core/wire/ingress_names.h"
#include "formats/spec/yaml_json.h"
#include "formats/spec/yaml_write.h"
#include "lib/base/ascii.h"
#include "lib/base/controls.h"
#include "lib/base/subject.h"
#include "lib/jsonschema/schema_text.h"

#include <string.h>

#define FIELD(name) .offset = offsetof(struct handler_spec, name)
#define LIST(name)  FIELD(name), .offset_n = offsetof(struct handler_spec, name##_n)
#define TEXT(s)                                                                                    \
    {                                                                                              \
        (const uint8_t *)(s), sizeof(s) - 1                                                        \
    }

/* ---- reading ---- */

/* Pads a version to three numbers: 1.2 becomes 1.2.0. */
static void read_version(struct schema_context *c, const struct schema_key *key,
                         const struct yaml_node *node, void *field)
{
    struct bytes text = node->text;
    unsigned dots = 0;
    bool good = node->kind == YAML_TEXT && text.len && text.len < 24;

    for (size_t i = 0; good && i < text.len; i++) {
        bool dot = text.data[i] == '.';

        dots += dot;
        good = dot ? i && text.data[i - 1] != '.' && i + 1 < text.len && dots < 3
                   : ascii_is_digit(text.data[i]);
    }
    if (!good)
        schema_refuse(
            c, key, node->at,
            "must be MAJOR.MINOR.PATCH, where MAJOR increases with each incompatible change");
    else
        *(struct bytes *)field = bytes_str(arena_printf(c->mem, BYTES_FMT "%s", BYTES_ARG(text),
                                                        dots == 0   ? ".0.0"
                                                        : dots == 1 ? ".0"
                                                                    : ""));
}

static void read_schema(struct schema_context *c, const struct schema_key *key,
                        const struct yaml_node *node, void *field)
{
    struct buf text = {0}, why = {0};

    yaml_json_write(&text, node);
    if (text.len > key->max)
        schema_refuse(c, key, node->at, "is larger than %u KiB", (unsigned)key->max / 1024);
    else if (!schema_text_ok(buf_bytes(&text), &why))
        schema_refuse(c, key, node->at, "is not a valid JSON Schema: %s", buf_cstr(&why));
    else
        *(struct bytes *)field = arena_bytes(c->mem, buf_bytes(&text));
    buf_deinit(&text);
    buf_deinit(&why);
}

/* `true` stands for all stacks. */
static void read_export(struct schema_context *c, const struct schema_key *key,
                        const struct yaml_node *node, void *field)
{
    static const struct bytes all[] = {TEXT(HANDLER_ALL_STACKS)};
    struct schema_key names = {key->name, key->example, SCHEMA_NAMES, LIST(export_to),
                               .max_items = HANDLER_SPEC_EXPORT_TO_MAX_ITEMS};
    struct handler_spec *h = field;
    bool to_all = false;

    if (node->kind == YAML_LIST) {
        schema_read_value(c, &names, node, h);
        return;
    }
    schema_read_value(c, &(struct schema_key){key->name, key->example, .type = SCHEMA_BOOL}, node,
                      &to_all);
    h->export_to = all;
    h->export_to_n = to_all;
}

/* The keys that functions and queues share. */
/* clang-format off */
#define COMMON_KEYS                                                                                \
    {"version", "version: 1.2.0", SCHEMA_CUSTOM, FIELD(version), .read = read_version},            \
    {"about", "about: what an order costs", SCHEMA_TEXT, FIELD(description), .min = 1,             \
     .max = HANDLER_SPEC_DESCRIPTION_MAX},                                                         \
    {"input", "input: {type: object}", SCHEMA_CUSTOM, FIELD(input), .read = read_schema,           \
     .max = HANDLER_SPEC_INPUT_MAX},                                                               \
    {"output", "output: {type: number}", SCHEMA_CUSTOM, FIELD(output), .read = read_schema,        \
     .max = HANDLER_SPEC_OUTPUT_MAX},                                                              \
    {"input_type", "input_type: application/protobuf", SCHEMA_TEXT, FIELD(input_type), .min = 1,   \
     .max = HANDLER_SPEC_INPUT_TYPE_MAX},                                                          \
    {"output_type", "output_type: image/png", SCHEMA_TEXT, FIELD(output_type), .min = 1,           \
     .max = HANDLER_SPEC_OUTPUT_TYPE_MAX},                                                         \
    {"port", "port: 8000", SCHEMA_TEXT, FIELD(port), .min = 1, .max = HANDLER_SPEC_PORT_MAX},      \
    {"concurrency", "concurrency: 4", SCHEMA_U32, FIELD(concurrency), .min = 1, .max = 1024},      \
    {"export", "export: true, or [billing]", SCHEMA_CUSTOM, .read = read_export}
/* clang-format on */

static const struct schema_key function_keys[] = {
    {"path", "path: /price", SCHEMA_TEXT, FIELD(path), .min = 1, .max = HANDLER_SPEC_PATH_MAX},
    COMMON_KEYS,
    {"pure", "pure: true", SCHEMA_BOOL, FIELD(pure)},
    {"idempotent", "idempotent: true", SCHEMA_BOOL, FIELD(idempotent)},
};
const struct schema function_schema = {"a function", "functions.", function_keys,
                                       SCHEMA_COUNT(function_keys)};

static const struct schema_key queue_keys[] = {
    {"path", "path: /jobs/mail", SCHEMA_TEXT, FIELD(path), .min = 1, .max = HANDLER_SPEC_PATH_MAX,
     .required = true},
    COMMON_KEYS,
    {"deadline", "deadline: 5m", SCHEMA_DURATION_MS, FIELD(deadline_ms), .min = 1000,
     .max = 86400000},
    {"tries", "tries: 3", SCHEMA_U32, FIELD(tries), .min = 1, .max = 100},
    {"backoff", "backoff: [10s, 1m]", SCHEMA_DURATIONS_MS, LIST(backoff_ms), .min = 1,
     .max = 86400000, .max_items = HANDLER_SPEC_BACKOFF_MS_MAX_ITEMS},
    {"topics", "topics: [order.placed]", SCHEMA_TEXTS, LIST(topics), .min = 1,
     .max = HANDLER_SPEC_TOPICS_MAX, .max_items = HANDLER_SPEC_TOPICS_MAX_ITEMS},
};
const struct schema queue_schema = {"a queue", "queues.", queue_keys, SCHEMA_COUNT(queue_keys)};

static bool is_function_name(struct bytes name)
{
    return subject_is_valid(name) && memchr(name.data, '.', name.len) &&
           !memchr(name.data, '*', name.len) && !memchr(name.data, '>', name.len) &&
           name.len <= FUNCTION_SPEC_NAME_MAX;
}

/* Functions come before queues, in whichever order the file has the two keys. */
static void add_handler(struct schema_context *c, const struct schema_key *key,
                        const struct yaml_node *item, struct service_spec *spec,
                        const struct handler_spec *h)
{
    if (!handler_is_name(h->kind, h->name)) {
        schema_refuse(c, key, item->key_at,
                      BYTES_FMT " is not a valid name: use at most %u letters, digits, - and _%s",
                      BYTES_ARG(h->name), HANDLER_SPEC_NAME_MAX,
                      h->kind == HANDLER_KIND_QUEUE ? "" : ", and dots between words");
        return;
    }
    if (spec->handlers_n == SERVICE_SPEC_HANDLERS_MAX_ITEMS) {
        schema_refuse(c, key, item->key_at, "a service can have %u paths for functions and queues",
                      SERVICE_SPEC_HANDLERS_MAX_ITEMS);
        return;
    }
    struct handler_spec *all = arena_array(c->mem, spec->handlers_n + 1, sizeof(*all));
    uint32_t at = 0;

    for (uint32_t i = 0; i < spec->handlers_n; i++) {
        at += spec->handlers[i].kind <= h->kind;
        all[i + (i >= at)] = spec->handlers[i];
    }
    all[at] = *h;
    spec->handlers = all;
    spec->handlers_n++;
}

/* A function without a path is served by a client of NATS, under a name of the whole cluster. */
static struct function_spec to_bus_function(struct schema_context *c, const struct schema_key *key,
                                            const struct yaml_node *item,
                                            const struct handler_spec *h)
{
    struct function_spec f = handler_as_function(/* stack= */ bytes_str(""), h, c->mem);

    f.name = h->name;
    if (!is_function_name(f.name))
        schema_refuse(
            c, key, item->key_at,
            BYTES_FMT
            " is not a valid function name: use words separated by dots, such as shop.price",
            BYTES_ARG(f.name));
    if (h->port.len || h->concurrency || h->export_to)
        spec_error(c->errors, item->at,
                   "functions." BYTES_FMT ": port, concurrency and export need a path",
                   BYTES_ARG(f.name));
    return f;
}

static bool expect_named(struct schema_context *c, const struct schema_key *key,
                         const struct yaml_node *node)
{
    if (!schema_expect(c, key, node, YAML_MAP))
        return false;
    if (node->count && node->count <= SERVICE_SPEC_FUNCTIONS_MAX_ITEMS)
        return true;
    schema_refuse(c, key, node->at, "must list 1 to %u %s", SERVICE_SPEC_FUNCTIONS_MAX_ITEMS,
                  key->name);
    return false;
}

void functions_read(struct schema_context *c, const struct schema_key *key,
                    const struct yaml_node *node, void *field)
{
    struct service_spec *spec = field;

    if (!expect_named(c, key, node))
        return;
    struct function_spec *all = arena_array(c->mem, node->count, sizeof(*all));

    for (const struct yaml_node *item = node->items; item; item = item->next) {
        struct handler_spec h = {.name = item->key, .version = TEXT("1.0.0")};

        if (item->kind != YAML_NULL && schema_expect(c, key, item, YAML_MAP))
            schema_read(c, &function_schema, item, &h);
        if (h.path.len) {
            add_handler(c, key, item, spec, &h);
            continue;
        }
        all[spec->functions_n++] = to_bus_function(c, key, item, &h);
        spec->functions = all;
        spec->bus.enabled = true;
    }
}

void queues_read(struct schema_context *c, const struct schema_key *key,
                 const struct yaml_node *node, void *field)
{
    for (const struct yaml_node *item = expect_named(c, key, node) ? node->items : NULL; item;
         item = item->next) {
        struct handler_spec h = {.kind = HANDLER_KIND_QUEUE, .name = item->key};

        if (!schema_expect(c, key, item, YAML_MAP))
            continue;
        schema_read(c, &queue_schema, item, &h);
        add_handler(c, key, item, field, &h);
    }
}

static struct spec_at locate_problem(const struct yaml_node *item, const struct handler_spec *h)
{
    const struct yaml_node *topics = yaml_get(item, "topics");

    if (!config_rules_is_path(h->path))
        return yaml_locate(item, "path");
    for (const struct yaml_node *t = topics ? topics->items : NULL; t; t = t->next) {
        if (!handler_is_name(HANDLER_KIND_FUNCTION, t->text))
            return t->at;
    }
    return item->key_at;
}

/* The check of the whole specification would find the same, but knows no positions. */
static void check_handler(struct schema_context *c, const struct service_spec *spec,
                          const struct handler_spec *h, const struct yaml_node *declarations)
{
    const struct yaml_node *item =
        declarations ? yaml_get(declarations, arena_str(c->mem, h->name)) : NULL;
    struct service_spec alone = *spec;
    struct buf why = {0};

    alone.handlers = h;
    alone.handlers_n = 1;
    if (item && !handlers_check(&alone, &why))
        spec_error(c->errors, locate_problem(item, h), "%s", buf_cstr(&why));
    buf_deinit(&why);
}

/* The default is the port of the mesh, or the only one. */
static void resolve_ports(struct schema_context *c, struct service_spec *spec,
                          const struct yaml_node *document)
{
    struct handler_spec *all = arena_array(c->mem, spec->handlers_n, sizeof(*all));

    for (uint32_t i = 0; i < spec->handlers_n; i++) {
        struct handler_spec *h = &all[i];

        *h = spec->handlers[i];
        const char *key = h->kind == HANDLER_KIND_QUEUE ? "queues" : "functions";
        struct bytes wanted = h->port.len ? h->port : spec->mesh.port;
        const struct port_spec *port = wanted.len           ? route_find_port(spec, wanted)
                                       : spec->ports_n == 1 ? spec->ports
                                                            : NULL;

        if (port)
            h->port = port->name;
        else if (h->port.len)
            spec_error(c->errors, yaml_locate(document, key),
                       "%s." BYTES_FMT ".port: there is no port " BYTES_FMT, key,
                       BYTES_ARG(h->name), BYTES_ARG(h->port));
        else
            spec_error(c->errors, yaml_locate(document, key),
                       "%s." BYTES_FMT ": the service has %s; write port: 8000", key,
                       BYTES_ARG(h->name), spec->ports_n ? "several ports" : "no port");
        if (!c->errors->count)
            check_handler(c, spec, h, yaml_get(document, key));
    }
    spec->handlers = spec->handlers_n ? all : NULL;
}

/* ---- run.function: one process per call ---- */

/* The wrapper that runs the program: Kith's own bus client, which kith-run finds in its own directory. */
static const struct bytes wrapper_argv[] = {TEXT("kith-bus"), TEXT("functions"), TEXT("serve"),
                                            TEXT("--")};
#define WRAPPER_ARGC 4u

static const struct file_spec files[] = {
    {.path = TEXT("functions.json"), .text = TEXT("${messages.functions}")},
    {.path = TEXT("messages.nk"), .text = TEXT("${messages.key}"), .mode = 0600},
    {.path = TEXT("messages-ca.pem"), .text = TEXT("${messages.authority}")},
    {.path = TEXT("messages-servers"), .text = TEXT("${endpoint.kith-nats}")}};
#define FILES_N 4u

uint32_t functions_program_index(const struct service_spec *s)
{
    for (uint32_t i = 0; i < WRAPPER_ARGC; i++) {
        if (s->argv_n <= WRAPPER_ARGC || !bytes_equal(s->argv[i], wrapper_argv[i]))
            return 0;
    }
    return WRAPPER_ARGC;
}

static void add_arguments(struct service_spec *spec, struct arena *mem)
{
    struct bytes *argv = arena_array(mem, spec->argv_n + WRAPPER_ARGC, sizeof(*argv));

    memcpy(argv, wrapper_argv, sizeof(wrapper_argv));
    memcpy(argv + WRAPPER_ARGC, spec->argv, spec->argv_n * sizeof(*argv));
    spec->argv = argv;
    spec->argv_n += WRAPPER_ARGC;
}

static void add_files(struct service_spec *spec, struct arena *mem)
{
    struct file_spec *all = arena_array(mem, spec->files_n + FILES_N, sizeof(*all));

    for (uint32_t i = 0; i < spec->files_n; i++)
        all[i] = spec->files[i];
    for (uint32_t i = 0; i < FILES_N; i++) {
        bool exists = false;

        for (uint32_t k = 0; k < spec->files_n; k++)
            exists = exists || bytes_equal(all[k].path, files[i].path);
        if (!exists)
            all[spec->files_n++] = files[i];
    }
    spec->files = all;
}

static bool has_name(const struct bytes *names, uint32_t n, struct bytes name)
{
    while (n && !bytes_equal(names[n - 1], name))
        n--;
    return n > 0;
}

static void add_bus_dependency(struct service_spec *spec, struct arena *mem)
{
    struct bytes *needs = arena_array(mem, spec->needs_n + 1, sizeof(*needs));
    struct bytes bus = TEXT("kith-nats");

    if (has_name(spec->needs, spec->needs_n, bus) || has_name(spec->wants, spec->wants_n, bus))
        return;
    for (uint32_t i = 0; i < spec->needs_n; i++)
        needs[i] = spec->needs[i];
    needs[spec->needs_n++] = bus;
    spec->needs = needs;
}

void functions_finalize(struct schema_context *c, struct service_spec *spec,
                        const struct yaml_node *document)
{
    const struct yaml_node *run = yaml_get(document, "run");
    const struct yaml_node *program =
        run && run->kind == YAML_MAP ? yaml_get(run, "function") : NULL;

    resolve_ports(c, spec, document);
    if (!program || c->errors->count)
        return;
    if (yaml_get(run, "exec") || yaml_get(run, "image") || spec->job.kind != JOB_KIND_NONE)
        spec_error(
            c->errors, program->at,
            "run.function runs a program for each call: it cannot be used with exec, image or job");
    else if (!spec->argv_n || !spec->argv[0].len)
        spec_error(c->errors, program->at, "run.function: the first item must be the program");
    else if (!spec->functions_n)
        spec_error(c->errors, program->at,
                   "run.function needs functions to serve: write functions: {shop.price: {}}");
    else if (spec->files_n + FILES_N > SERVICE_SPEC_FILES_MAX_ITEMS ||
             spec->needs_n == SERVICE_SPEC_NEEDS_MAX_ITEMS ||
             spec->argv_n + WRAPPER_ARGC > SERVICE_SPEC_ARGV_MAX_ITEMS)
        spec_error(c->errors, program->at,
                   "too many files, needs or arguments: run.function adds some of its own");
    if (c->errors->count)
        return;
    add_arguments(spec, c->mem);
    add_files(spec, c->mem);
    add_bus_dependency(spec, c->mem);
}

/* ---- writing ---- */

static void write_text(struct buf *out, const char *key, struct bytes text)
{
    if (!text.len)
        return;
    buf_printf(out, "    %s: ", key);
    yaml_write(out, text);
    buf_byte(out, '\n');
}

/* JSON is valid YAML. */
static void write_schema(struct buf *out, const char *key, struct bytes schema)
{
    if (!schema.len)
        return;
    buf_printf(out, "    %s: ", key);
    controls_escape_json(out, schema);
    buf_byte(out, '\n');
}

static void write_number(struct buf *out, const char *key, uint32_t number, const char *unit)
{
    if (number)
        buf_printf(out, "    %s: %u%s\n", key, (unsigned)number, unit);
}

static void write_list(struct buf *out, const char *key, const struct bytes *items, uint32_t n)
{
    if (n)
        buf_printf(out, "    %s: [", key);
    for (uint32_t i = 0; i < n; i++) {
        yaml_write(out, items[i]);
        buf_str(out, i + 1 < n ? ", " : "]\n");
    }
}

static void write_function(struct buf *out, struct bytes name, const struct function_spec *f)
{
    buf_str(out, "  ");
    yaml_write(out, name);
    buf_str(out, ":\n");
    if (f->version.len)
        buf_printf(out, "    version: " BYTES_FMT "\n", BYTES_ARG(f->version));
    write_text(out, "about", f->description);
    write_text(out, "input_type", f->input_type);
    write_text(out, "output_type", f->output_type);
    write_schema(out, "input", f->input);
    write_schema(out, "output", f->output);
    if (f->pure)
        buf_str(out, "    pure: true\n");
    if (f->idempotent)
        buf_str(out, "    idempotent: true\n");
}

static void write_handler(struct buf *out, const struct handler_spec *h)
{
    struct arena mem = {0};
    struct function_spec f = handler_as_function(/* stack= */ bytes_str(""), h, &mem);

    write_function(out, h->name, &f);
    arena_deinit(&mem);
    write_text(out, "path", h->path);
    write_text(out, "port", h->port);
    write_number(out, "concurrency", h->concurrency, "");
    if (h->export_to_n && bytes_equal_str(h->export_to[0], HANDLER_ALL_STACKS))
        buf_str(out, "    export: true\n");
    else
        write_list(out, "export", h->export_to, h->export_to_n);
    write_number(out, "deadline", h->deadline_ms, "ms");
    write_number(out, "tries", h->tries, "");
    for (uint32_t i = 0; i < h->backoff_ms_n; i++)
        buf_printf(out, "%s%ums", i ? ", " : "    backoff: [", (unsigned)h->backoff_ms[i]);
    buf_str(out, h->backoff_ms_n ? "]\n" : "");
    write_list(out, "topics", h->topics, h->topics_n);
}

static void write_handlers(struct buf *out, const struct service_spec *s, enum handler_kind kind)
{
    for (uint32_t i = 0; i < s->handlers_n; i++) {
        if (s->handlers[i].kind == kind)
            write_handler(out, &s->handlers[i]);
    }
}

void functions_write(struct buf *out, const struct service_spec *s)
{
    buf_str(out,
            s->functions_n || handlers_have_kind(s, HANDLER_KIND_FUNCTION) ? "functions:\n" : "");
    for (uint32_t i = 0; i < s->functions_n; i++)
        write_function(out, s->functions[i].name, &s->functions[i]);
    write_handlers(out, s, HANDLER_KIND_FUNCTION);
    buf_str(out, handlers_have_kind(s, HANDLER_KIND_QUEUE) ? "queues:\n" : "");
    write_handlers(out, s, HANDLER_KIND_QUEUE);
}
