#include "formats/spec/flag_file.h"

#include "core/flags/flag_check.h"
#include "core/flags/flag_pack.h"
#include "formats/spec/flag_text.h"
#include "formats/spec/map_file.h"
#include "formats/spec/units.h"
#include "formats/spec/yaml_write.h"
#include "lib/calendar/civil.h"

#define MONTH_MS (30u * 24 * 60 * 60 * 1000)

static void report_if_error(struct schema_context *c, const struct yaml_node *node,
                            const char *error)
{
    if (error)
        spec_error(c->errors, node->at, "%s", error);
}

/* A no-op reader: these keys are read after schema_read(), when the flag's type is known. */
static void defer_key(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *field)
{
    (void)c, (void)key, (void)node, (void)field;
}

static void read_value(struct schema_context *c, const struct yaml_node *node, enum flag_kind kind,
                       struct flag_value *ret)
{
    if (node)
        report_if_error(c, node, flag_text_parse_value(node, kind, ret, c->mem));
}

static void read_percentage(struct schema_context *c, const struct schema_key *key,
                            const struct yaml_node *node, void *field)
{
    (void)key;
    report_if_error(c, node, flag_text_parse_percent(node->text, field));
}

static void read_time(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *field)
{
    (void)key;
    report_if_error(c, node, flag_text_parse_time(node->text, field));
}

/* ---- rules ---- */

#define DEFERRED(key, text, needed)                                                                \
    {                                                                                              \
        .name = (key), .example = (text), .type = SCHEMA_CUSTOM, .read = defer_key,                \
        .required = (needed)                                                                       \
    }
#define NAMES(key, text, items, bytes)                                                             \
    {                                                                                              \
        .name = #key, .example = (text), .type = SCHEMA_TEXTS, .max_items = (items),               \
        .max = (bytes), .offset = offsetof(struct flag_rule, key),                                 \
        .offset_n = offsetof(struct flag_rule, key##_n)                                            \
    }
#define CONDITION(key, text, reader, field)                                                        \
    {                                                                                              \
        .name = (key), .example = (text), .type = SCHEMA_CUSTOM, .read = (reader),                 \
        .offset = offsetof(struct flag_rule, field)                                                \
    }

static const struct schema_key rule_keys[] = {
    DEFERRED("value", "value: true", true),
    NAMES(users, "users: [u17, u23]", FLAG_RULE_USERS_MAX_ITEMS, FLAG_RULE_USERS_MAX),
    NAMES(services, "services: [web]", FLAG_RULE_SERVICES_MAX_ITEMS, FLAG_RULE_SERVICES_MAX),
    NAMES(hosts, "hosts: [h1]", FLAG_RULE_HOSTS_MAX_ITEMS, FLAG_RULE_HOSTS_MAX),
    CONDITION("share", "share: 10%", read_percentage, ppm),
    CONDITION("from", "from: 2026-12-24T18:00Z", read_time, from_ms),
    CONDITION("until", "until: 2026-12-27", read_time, until_ms),
};
static const struct schema rule_schema = {"a rule", "rules.", rule_keys, SCHEMA_COUNT(rule_keys)};
static const struct schema_key rules_key = {.name = "rules",
                                            .example = "rules: [{users: [u17], value: true}]",
                                            .max_items = FLAG_SPEC_RULES_MAX_ITEMS};

/* On the wire an empty list means no condition, so the rule would match everyone. */
static void refuse_empty_lists(struct schema_context *c, const struct yaml_node *rule)
{
    for (const struct yaml_node *item = rule->items; item; item = item->next) {
        if (!bytes_equal_str(item->key, "value") && item->kind != YAML_TEXT && !item->count)
            spec_error(c->errors, item->key_at,
                       "rules." BYTES_FMT " is empty: name at least one, or remove the rule",
                       BYTES_ARG(item->key));
    }
}

static void read_rules(struct schema_context *c, const struct yaml_node *list,
                       struct flag_spec *spec)
{
    if (!list || !map_file_check_list(c, &rules_key, list))
        return;
    struct flag_rule *rules = arena_array(c->mem, list->count, sizeof(*rules));

    for (const struct yaml_node *item = list->items; item; item = item->next) {
        struct flag_rule *rule = &rules[spec->rules_n++];

        schema_read(c, &rule_schema, item, rule);
        refuse_empty_lists(c, item);
        read_value(c, yaml_get(item, "value"), spec->kind, &rule->value);
    }
    spec->rules = rules;
}

/* ---- rollouts and experiments ---- */

/* Reads a list of percentages, or a single one. A struct flag_rollout describes either a rollout or an experiment. */
static void read_steps(struct schema_context *c, const struct schema_key *key,
                       const struct yaml_node *node, void *field)
{
    struct flag_rollout *trial = field;
    uint32_t *steps = arena_array(c->mem, key->max_items, sizeof(*steps));
    bool list = node->kind == YAML_LIST;

    if (list && node->count > key->max_items) {
        schema_refuse(c, key, node->at, "has more than %u items", key->max_items);
        return;
    }
    trial->steps = steps;
    trial->steps_n = 0;
    for (const struct yaml_node *item = list ? node->items : node; item;
         item = list ? item->next : NULL)
        read_percentage(c, key, item, &steps[trial->steps_n++]);
}

static const struct schema_key rollout_keys[] = {
    DEFERRED("value", "value: true", true),
    {.name = "steps",
     .example = "steps: [5%, 25%, 100%]",
     .type = SCHEMA_CUSTOM,
     .max_items = FLAG_ROLLOUT_STEPS_MAX_ITEMS,
     .read = read_steps},
    {.name = "for",
     .example = "for: 10m",
     .type = SCHEMA_DURATION_MS,
     .min = 1,
     .max = MONTH_MS,
     .offset = offsetof(struct flag_rollout, min_step_ms)},
    {.name = "reports",
     .example = "reports: 100",
     .type = SCHEMA_U32,
     .max = UINT32_MAX,
     .offset = offsetof(struct flag_rollout, min_reports)},
};
static const struct schema rollout_schema = {"a rollout", "rollout.", rollout_keys,
                                             SCHEMA_COUNT(rollout_keys)};

static const struct schema_key experiment_keys[] = {
    DEFERRED("values", "values: [blue, green]", true),
    {.name = "share",
     .example = "share: 20%",
     .type = SCHEMA_CUSTOM,
     .max_items = 1,
     .read = read_steps},
};
static const struct schema experiment_schema = {"an experiment", "experiment.", experiment_keys,
                                                SCHEMA_COUNT(experiment_keys)};

static void read_rollout(struct schema_context *c, const struct yaml_node *map,
                         struct flag_spec *spec)
{
    struct flag_value *value = arena_alloc(c->mem, sizeof(*value));

    spec->rollout = flag_text_default_rollout(value);
    schema_read(c, &rollout_schema, map, &spec->rollout);
    read_value(c, yaml_get(map, "value"), spec->kind, value);
}

static void read_experiment(struct schema_context *c, const struct yaml_node *map,
                            struct flag_spec *spec)
{
    static const uint32_t all = FLAG_PPM;
    struct flag_value *values = arena_array(c->mem, FLAG_ARMS, sizeof(*values));
    const struct yaml_node *list = yaml_get(map, "values");

    spec->rollout = (struct flag_rollout){.values = values, .steps = &all, .steps_n = 1};
    schema_read(c, &experiment_schema, map, &spec->rollout);
    if (!list)
        return;
    if (list->kind != YAML_LIST || list->count < 2 || list->count > FLAG_ARMS) {
        report_if_error(c, list,
                        "an experiment needs a list of two to four values, such as [blue, green]");
        return;
    }
    for (const struct yaml_node *item = list->items; item; item = item->next)
        read_value(c, item, spec->kind, &values[spec->rollout.values_n++]);
}

static void read_rollout_or_experiment(struct schema_context *c, const struct yaml_node *item,
                                       struct flag_spec *spec)
{
    const struct yaml_node *rollout = yaml_get(item, "rollout");
    const struct yaml_node *experiment = yaml_get(item, "experiment");

    if (rollout && experiment)
        report_if_error(c, experiment, "a flag can have a rollout or an experiment, not both");
    else if (rollout && rollout->kind != YAML_MAP)
        report_if_error(c, rollout,
                        "write rollout: {value: true, steps: [5%, 25%, 100%], for: 10m}");
    else if (experiment && experiment->kind != YAML_MAP)
        report_if_error(c, experiment, "write experiment: {values: [blue, green], share: 20%}");
    else if (rollout)
        read_rollout(c, rollout, spec);
    else if (experiment)
        read_experiment(c, experiment, spec);
}

/* ---- flags ---- */

static const struct schema_key flag_keys[] = {
    {.name = "name",
     .example = "name: new-checkout",
     .type = SCHEMA_TEXT,
     .max = FLAG_SPEC_NAME_MAX,
     .required = true,
     .offset = offsetof(struct flag_spec, name)},
    {.name = "about",
     .example = "about: what it is for",
     .type = SCHEMA_TEXT,
     .max = FLAG_SPEC_DESCRIPTION_MAX,
     .offset = offsetof(struct flag_spec, description)},
    DEFERRED("type", "type: bool", false),
    DEFERRED("value", "value: false", true),
    DEFERRED("rules", "rules: [{users: [u17], value: true}]", false),
    DEFERRED("rollout", "rollout: {value: true}", false),
    DEFERRED("experiment", "experiment: {values: [blue, green]}", false),
};
static const struct schema flag_schema = {"a flag", "flags.", flag_keys, SCHEMA_COUNT(flag_keys)};

static void read_flag(struct schema_context *c, const struct yaml_node *item,
                      struct flag_spec *spec)
{
    const struct yaml_node *type = yaml_get(item, "type"), *value = yaml_get(item, "value");
    uint32_t errors = c->errors->count;

    schema_read(c, &flag_schema, item, spec);
    if (!value)
        return;
    spec->kind = flag_text_infer_kind(value);
    if (type)
        report_if_error(c, type, flag_text_parse_kind(type->text, &spec->kind));
    read_value(c, value, spec->kind, &spec->value);
    read_rules(c, yaml_get(item, "rules"), spec);
    read_rollout_or_experiment(c, item, spec);
    if (errors == c->errors->count && !c->errors->dropped)
        report_if_error(c, item, flag_check(spec));
}

static void read_flags(struct schema_context *c, const struct schema_key *key,
                       const struct yaml_node *node, void *field)
{
    struct put_flags *ret = field;

    if (!map_file_check_list(c, key, node))
        return;
    struct flag_spec *flags = arena_array(c->mem, node->count, sizeof(*flags));

    for (const struct yaml_node *item = node->items; item; item = item->next)
        read_flag(c, item, &flags[ret->flags_n++]);
    ret->flags = flags;
}

static const struct schema_key file_keys[] = {
    {.name = "flags",
     .example = "flags: [{name: new-checkout, value: false}]",
     .type = SCHEMA_CUSTOM,
     .required = true,
     .max_items = PUT_FLAGS_FLAGS_MAX_ITEMS,
     .read = read_flags},
};
static const struct schema file_schema = {"a flag file", "", file_keys, SCHEMA_COUNT(file_keys)};

int flag_file_read(void *ret, struct bytes text, struct arena *mem, struct spec_errors *errors)
{
    *(struct put_flags *)ret = (struct put_flags){0};
    return map_file_read(&file_schema, "a flag file must be a map; begin with flags:", ret, text,
                         mem, errors);
}

/* ---- writing ---- */

static void write_value(struct buf *out, const struct flag_spec *spec, const struct flag_value *v)
{
    if (spec->kind == FLAG_KIND_STRING)
        yaml_write(out, v->text);
    else
        buf_append(out, v->text.data, v->text.len);
}

static void write_names(struct buf *out, const char *key, const struct bytes *names, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        if (i == 0)
            buf_printf(out, ", %s: [", key);
        yaml_write(out, names[i]);
        buf_str(out, i + 1 < n ? ", " : "]");
    }
}

static void write_time(struct buf *out, const char *key, int64_t ms)
{
    if (!ms)
        return;
    buf_printf(out, ", %s: \"", key);
    civil_print(out, ms);
    out->len -= sizeof(" UTC") - 1;
    if (ms % 1000)
        buf_printf(out, ".%03d", (int)(ms % 1000));
    buf_str(out, "Z\"");
}

static void write_rule(struct buf *out, const struct flag_spec *spec, const struct flag_rule *r)
{
    buf_str(out, "      - {value: ");
    write_value(out, spec, &r->value);
    write_names(out, "users", r->users, r->users_n);
    write_names(out, "services", r->services, r->services_n);
    write_names(out, "hosts", r->hosts, r->hosts_n);
    if (r->ppm) {
        buf_str(out, ", share: ");
        units_print_percent(out, r->ppm);
    }
    write_time(out, "from", r->from_ms);
    write_time(out, "until", r->until_ms);
    buf_str(out, "}\n");
}

static void write_rollout_or_experiment(struct buf *out, const struct flag_spec *spec)
{
    const struct flag_rollout *t = &spec->rollout;
    bool experiment = flag_is_experiment(spec);

    buf_str(out, experiment ? "    experiment: {values: [" : "    rollout: {value: ");
    for (uint32_t i = 0; i < t->values_n; i++) {
        buf_str(out, i ? ", " : "");
        write_value(out, spec, &t->values[i]);
    }
    buf_str(out, experiment ? "], share: " : ", steps: [");
    for (uint32_t i = 0; i < t->steps_n; i++) {
        buf_str(out, i ? ", " : "");
        units_print_percent(out, t->steps[i]);
    }
    if (!experiment) {
        buf_str(out, "], for: ");
        units_print_ms(out, t->min_step_ms);
        buf_printf(out, ", reports: %u", t->min_reports);
    }
    buf_str(out, "}\n");
}

static void write_flag(struct buf *out, const struct flag_spec *spec)
{
    buf_str(out, "  - name: ");
    yaml_write(out, spec->name);
    if (spec->description.len) {
        buf_str(out, "\n    about: ");
        yaml_write(out, spec->description);
    }
    buf_printf(out, "\n    type: %s\n    value: ", flag_kind_name(spec->kind));
    write_value(out, spec, &spec->value);
    buf_str(out, spec->rules_n ? "\n    rules:\n" : "\n");
    for (uint32_t i = 0; i < spec->rules_n; i++)
        write_rule(out, spec, &spec->rules[i]);
    if (flag_arm_count(spec))
        write_rollout_or_experiment(out, spec);
}

void flag_file_write(struct buf *out, const struct flag_list *list)
{
    buf_str(out, list->flags_n ? "flags:\n" : "flags: []\n");
    for (uint32_t i = 0; i < list->flags_n; i++)
        write_flag(out, &list->flags[i].spec);
}
