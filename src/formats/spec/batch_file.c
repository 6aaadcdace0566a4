#include "formats/spec/batch_file.h"

#include "formats/spec/schema.h"
#include "formats/spec/service_file.h"
#include "lib/base/name_index.h"
#include "lib/base/nearest.h"

#define DEADLINE_MAX_MS (UINT64_C(7) * 24 * 3600 * 1000)
#define AFTER_MAX       BATCH_STEP_AFTER_MAX_ITEMS

/* One item of `commands`. */
struct file_command {
    const struct yaml_node *node, *apply;
    struct bytes name, expect, undo, path;
    struct service_file services;
    const struct bytes *after;
    uint32_t after_n, deadline_ms;
    struct change change;
    struct batch_step step;
    const struct file_command **deps; /* the commands that step.after names */
    bool sorted;
};

struct batch_header {
    struct bytes name, cause;
    enum on_failure on_failure;
    uint32_t deadline_ms;
    const struct yaml_node *commands;
};

static void keep_node(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *field)
{
    (void)c;
    (void)key;
    *(const struct yaml_node **)field = node;
}

#define AT(field) .offset = offsetof(struct file_command, field)
#define SERVICE_KEY(verb)                                                                          \
    {                                                                                              \
        .name = #verb, .example = #verb ": web", .type = SCHEMA_NAME, AT(change.service)           \
    }
#define HOST_KEY(verb)                                                                             \
    {                                                                                              \
        .name = #verb, .example = #verb ": h2", .type = SCHEMA_TEXT, .max = CHANGE_NODE_MAX,       \
        AT(change.node)                                                                            \
    }
#define BOOL_KEY(flag)                                                                             \
    {                                                                                              \
        .name = #flag, .example = #flag ": true", .type = SCHEMA_BOOL, AT(change.flag)             \
    }

static const struct schema_key command_keys[] = {
    {.name = "name", .example = "name: db", .type = SCHEMA_NAME, AT(name)},
    {.name = "apply",
     .example = "apply: web.yaml",
     .type = SCHEMA_CUSTOM,
     .read = keep_node,
     AT(apply)},
    SERVICE_KEY(scale),
    SERVICE_KEY(start),
    SERVICE_KEY(stop),
    SERVICE_KEY(restart),
    SERVICE_KEY(rollback),
    SERVICE_KEY(rename),
    SERVICE_KEY(rm),
    HOST_KEY(drain),
    HOST_KEY(undrain),
    {.name = "undo", .example = "undo: ID", .type = SCHEMA_TEXT, .max = 64, AT(undo)},
    {.name = "count",
     .example = "count: 3",
     .type = SCHEMA_U32,
     .max = SERVICE_FILE_MAX_COUNT,
     AT(change.count)},
    {.name = "to", .example = "to: shop", .type = SCHEMA_NAME, AT(change.name)},
    BOOL_KEY(cascade),
    BOOL_KEY(force),
    BOOL_KEY(purge),
    {.name = "after",
     .example = "after: [db]",
     .type = SCHEMA_TEXTS,
     .max = BATCH_STEP_AFTER_MAX,
     .max_items = AFTER_MAX,
     .offset_n = offsetof(struct file_command, after_n),
     AT(after)},
    {.name = "expect", .example = "expect: none", .type = SCHEMA_TEXT, .max = 64, AT(expect)},
    {.name = "deadline",
     .example = "deadline: 5m",
     .type = SCHEMA_DURATION_MS,
     .min = 1,
     .max = DEADLINE_MAX_MS,
     AT(deadline_ms)},
};
static const struct schema command_schema = {"a command", "", command_keys,
                                             SCHEMA_COUNT(command_keys)};

static const struct schema_choice failures[] = {{"undo", ON_FAILURE_UNDO, false},
                                                {"stop", ON_FAILURE_STOP, false},
                                                {"continue", ON_FAILURE_CONTINUE, false},
                                                {0}};

static const struct schema_key header_keys[] = {
    {.name = "batch",
     .example = "batch: release-7",
     .type = SCHEMA_TEXT,
     .max = SUBMIT_BATCH_NAME_MAX,
     .offset = offsetof(struct batch_header, name)},
    {.name = "on_failure",
     .example = "on_failure: stop",
     .type = SCHEMA_CHOICE,
     .choices = failures,
     .offset = offsetof(struct batch_header, on_failure)},
    {.name = "deadline",
     .example = "deadline: 10m",
     .type = SCHEMA_DURATION_MS,
     .min = 1,
     .max = DEADLINE_MAX_MS,
     .offset = offsetof(struct batch_header, deadline_ms)},
    {.name = "cause",
     .example = "cause: ID",
     .type = SCHEMA_TEXT,
     .max = 64,
     .offset = offsetof(struct batch_header, cause)},
    {.name = "commands",
     .example = "commands: [{scale: web, count: 3}]",
     .type = SCHEMA_CUSTOM,
     .read = keep_node,
     .required = true,
     .offset = offsetof(struct batch_header, commands)},
};
static const struct schema header_schema = {"a batch", "", header_keys, SCHEMA_COUNT(header_keys)};

/* ---- one command ---- */

#define KIND(name) (1u << COMMAND_KIND_##name)

static const uint32_t verbs = KIND(APPLY) | KIND(SCALE) | KIND(START) | KIND(STOP) | KIND(RESTART) |
                              KIND(ROLLBACK) | KIND(RENAME) | KIND(RM) | KIND(DRAIN) |
                              KIND(UNDRAIN) | KIND(UNDO);

/* Keys that are valid only with some commands. */
static const struct {
    const char *key;
    uint32_t verbs;
    bool required;
} options[] = {{"count", KIND(SCALE), true},
               {"to", KIND(RENAME), true},
               {"cascade", KIND(STOP) | KIND(RM), false},
               {"force", KIND(RM) | KIND(UNDO), false},
               {"purge", KIND(RM), false},
               {"expect", ~(KIND(DRAIN) | KIND(UNDRAIN) | KIND(UNDO)), false}};

/* Sets the command's kind. Reports an error and returns false unless exactly one key names a kind. */
static bool find_verb(struct schema_context *c, struct file_command *cmd)
{
    uint32_t found = 0;

    for (uint32_t kind = 0; kind < 32; kind++) {
        if (verbs & (1u << kind) &&
            yaml_get(cmd->node, command_kind_name((enum command_kind)kind))) {
            cmd->change.kind = (enum command_kind)kind;
            found++;
        }
    }
    if (found != 1)
        spec_error(c->errors, cmd->node->at,
                   "a command needs exactly one of apply, scale, start, stop, restart, rollback, "
                   "rename, rm, drain, undrain and undo");
    return found == 1;
}

static void check_options(struct schema_context *c, const struct file_command *cmd)
{
    const char *verb = command_kind_name(cmd->change.kind);

    for (size_t k = 0; k < sizeof(options) / sizeof(options[0]); k++) {
        const struct yaml_node *given = yaml_get(cmd->node, options[k].key);
        bool belongs = options[k].verbs & (1u << cmd->change.kind);

        if (given && !belongs)
            spec_error(c->errors, given->key_at, "%s cannot be used with %s: remove it",
                       options[k].key, verb);
        else if (!given && belongs && options[k].required)
            spec_error(c->errors, cmd->node->at, "%s also needs `%s:`", verb, options[k].key);
    }
}

static void read_id(struct schema_context *c, const struct yaml_node *map, const char *key,
                    struct bytes text, struct ulid *ret)
{
    if (text.len && ulid_parse(ret, text))
        spec_error(c->errors, yaml_get(map, key)->at,
                   "%s: must be a command ID of 26 characters, as `kith change ls` prints it", key);
}

static void read_apply(struct schema_context *c, struct file_command *cmd)
{
    struct yaml_node value = *cmd->apply;
    struct service_file file = {0};

    value.next = NULL;
    if (value.kind == YAML_TEXT && value.text.len)
        cmd->path = value.text;
    else if (value.kind == YAML_MAP || value.count)
        service_file_read_nodes(&file, value.kind == YAML_MAP ? &value : value.items, c->mem,
                                c->errors);
    else
        spec_error(c->errors, value.at, "apply: write the path of a service file, or a service");
    cmd->services = file;
    cmd->step.specs = file.specs;
    cmd->step.specs_n = file.count;
}

bool batch_file_parse_expect(struct batch_step *step, struct bytes text)
{
    step->check_version = true;
    return bytes_equal_str(text, "none") || ulid_parse(&step->version, text) == 0;
}

static void read_command(struct schema_context *c, struct file_command *cmd)
{
    if (cmd->node->kind != YAML_MAP) {
        spec_error(c->errors, cmd->node->at,
                   "a command must be a map of keys, such as {scale: web, count: 3}");
        return;
    }
    schema_read(c, &command_schema, cmd->node, cmd);
    if (!find_verb(c, cmd))
        return;
    check_options(c, cmd);
    read_id(c, cmd->node, "undo", cmd->undo, &cmd->change.command);
    cmd->step = (struct batch_step){.name = cmd->name, .deadline_ms = cmd->deadline_ms};
    if (cmd->expect.len && !batch_file_parse_expect(&cmd->step, cmd->expect))
        spec_error(c->errors, yaml_get(cmd->node, "expect")->at,
                   "expect: write the version that `kith service NAME` prints, or none");
    if (cmd->change.kind != COMMAND_KIND_APPLY)
        cmd->step.change = &cmd->change;
    else if (cmd->apply)
        read_apply(c, cmd);
    else
        spec_error(c->errors, cmd->node->at,
                   "apply: write the path of a service file, or a service");
}

/* ---- dependencies ---- */

static void report_unknown_after(struct schema_context *c, const struct file_command *all,
                                 uint32_t n, const struct file_command *cmd, struct bytes name)
{
    const char **names = arena_array(c->mem, n, sizeof(*names));

    for (uint32_t k = 0; k < n; k++)
        names[k] = arena_str(c->mem, all[k].name);
    const char *near = nearest_word(name, names, n);

    spec_error(c->errors, yaml_get(cmd->node, "after")->at,
               "after: no command has `name: " BYTES_FMT "`%s%s%s", BYTES_ARG(name),
               near && *near ? "; did you mean " : "", near ? near : "", near && *near ? "?" : "");
}

/* Each item of `after` is the name of a command in this batch, or the ID of a command outside it. */
static void read_after(struct schema_context *c, const struct file_command *all, uint32_t n,
                       const struct name_index *names, struct file_command *cmd)
{
    struct bytes *after = arena_array(c->mem, cmd->after_n, sizeof(*after));
    struct ulid *depends = arena_array(c->mem, cmd->after_n, sizeof(*depends));

    cmd->step.after = after;
    cmd->step.depends = depends;
    cmd->deps = arena_array(c->mem, cmd->after_n, sizeof(const struct file_command *));
    if (cmd->name.len && name_index_find(names, cmd->name) != cmd)
        spec_error(c->errors, cmd->node->at, "name: " BYTES_FMT " is used twice",
                   BYTES_ARG(cmd->name));
    for (uint32_t k = 0; k < cmd->after_n; k++) {
        cmd->deps[cmd->step.after_n] = name_index_find(names, cmd->after[k]);
        if (cmd->deps[cmd->step.after_n])
            after[cmd->step.after_n++] = cmd->after[k];
        else if (ulid_parse(&depends[cmd->step.depends_n], cmd->after[k]) == 0)
            cmd->step.depends_n++;
        else
            report_unknown_after(c, all, n, cmd, cmd->after[k]);
    }
}

/* Returns the index of a dependency of `cmd` that is not yet in the sorted output, or n if there is none. */
static uint32_t find_unsorted_dep(const struct file_command *all, uint32_t n,
                                  const struct file_command *cmd)
{
    for (uint32_t k = 0; k < cmd->step.after_n; k++) {
        if (!cmd->deps[k]->sorted)
            return (uint32_t)(cmd->deps[k] - all);
    }
    return n;
}

/* Every unsorted command depends on another unsorted one, so following n dependencies ends inside a cycle. */
static void report_cycle(struct schema_context *c, const struct file_command *all, uint32_t n)
{
    struct buf names = {0};
    uint32_t first = 0;

    while (all[first].sorted)
        first++;
    for (uint32_t k = 0; k < n; k++)
        first = find_unsorted_dep(all, n, &all[first]);
    uint32_t at = first;

    do {
        buf_printf(&names, BYTES_FMT " after ", BYTES_ARG(all[at].name));
        at = find_unsorted_dep(all, n, &all[at]);
    } while (at != first);
    spec_error(c->errors, all[first].node->at, "these commands wait for each other: %s" BYTES_FMT,
               buf_cstr(&names), BYTES_ARG(all[first].name));
    buf_deinit(&names);
}

static void sort_by_dependency(struct schema_context *c, struct file_command *all, uint32_t n,
                               struct batch_file *ret)
{
    struct bytes *paths = arena_array(c->mem, n, sizeof(*paths));

    ret->batch.steps = ret->steps = arena_array(c->mem, n, sizeof(*ret->steps));
    ret->paths = paths;
    ret->services = arena_array(c->mem, n, sizeof(*ret->services));
    for (uint32_t first = 0; ret->batch.steps_n < n;) {
        while (all[first].sorted)
            first++;
        uint32_t k = first;

        while (k < n && (all[k].sorted || find_unsorted_dep(all, n, &all[k]) < n))
            k++;
        if (k == n) {
            report_cycle(c, all, n);
            return;
        }
        all[k].sorted = true;
        paths[ret->batch.steps_n] = all[k].path;
        ret->services[ret->batch.steps_n] = all[k].services;
        ret->steps[ret->batch.steps_n++] = all[k].step;
    }
}

/* ---- the file ---- */

static void read_commands(struct schema_context *c, const struct yaml_node *list,
                          struct batch_file *ret)
{
    if (list->kind != YAML_LIST || !list->count || list->count > SUBMIT_BATCH_STEPS_MAX_ITEMS) {
        spec_error(c->errors, list->at, "commands: write a list of 1 to %d commands",
                   SUBMIT_BATCH_STEPS_MAX_ITEMS);
        return;
    }
    struct file_command *all = arena_array(c->mem, list->count, sizeof(*all));
    struct name_index names = {0};
    uint32_t n = 0;

    for (const struct yaml_node *item = list->items; item; item = item->next) {
        all[n].node = item;
        read_command(c, &all[n]);
        (void)name_index_add(&names, all[n].name, &all[n], c->mem);
        n++;
    }
    for (uint32_t k = 0; k < n && !c->errors->count; k++)
        read_after(c, all, n, &names, &all[k]);
    if (!c->errors->count)
        sort_by_dependency(c, all, n, ret);
}

int batch_file_read(void *ret, struct bytes text, struct arena *mem, struct spec_errors *errors)
{
    struct schema_context c = {.mem = mem, .errors = errors, .prefix = ""};
    struct batch_file *file = ret;
    struct yaml_node *document;
    struct batch_header head = {0};
    int result = yaml_parse(&document, text, mem, errors);

    *file = (struct batch_file){0};
    if (result)
        return result;
    if (document && document->kind == YAML_MAP && yaml_get(document, "service")) {
        spec_error(errors, document->at, "this is a service file: use `kith apply`");
        return SPEC_BAD;
    }
    if (!document || document->kind != YAML_MAP || document->next) {
        spec_error(errors, document ? document->at : (struct spec_at){0},
                   "a batch must be one map of keys; begin with commands:");
        return SPEC_BAD;
    }
    schema_read(&c, &header_schema, document, &head);
    file->batch = (struct submit_batch){
        .name = head.name, .on_failure = head.on_failure, .deadline_ms = head.deadline_ms};
    read_id(&c, document, "cause", head.cause, &file->batch.cause);
    if (head.commands)
        read_commands(&c, head.commands, file);
    else if (!errors->count)
        spec_error(errors, document->at, "the batch has no commands");
    return errors->count ? SPEC_BAD : 0;
}

struct bytes batch_file_name_before(const struct submit_batch *batch, struct bytes name)
{
    for (uint32_t k = batch->steps_n; k > 0; k--) {
        const struct change *c = batch->steps[k - 1].change;

        if (!c || (c->kind != COMMAND_KIND_RENAME && c->kind != COMMAND_KIND_RM))
            continue;
        if (bytes_equal(c->name, name))
            name = c->service;
        else if (bytes_equal(c->service, name))
            return (struct bytes){0};
    }
    return name;
}
