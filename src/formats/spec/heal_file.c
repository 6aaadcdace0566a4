#include "formats/spec/heal_file.h"

#include "formats/spec/map_file.h"
#include "formats/spec/units.h"
#include "formats/spec/yaml_write.h"

#define DEFAULT_BUDGET    20
#define DEFAULT_PER_MS    (60 * 60 * 1000)
#define DEFAULT_WITHIN_MS (60 * 1000)
#define DAY_MS            (24 * 60 * 60 * 1000)

static const struct schema_choice conditions[] = {{"crash-loop", HEAL_TRIGGER_CRASH_LOOP, false},
                                                  {"hung", HEAL_TRIGGER_HUNG, false},
                                                  {"unreachable", HEAL_TRIGGER_UNREACHABLE, false},
                                                  {"stale-data", HEAL_TRIGGER_STALE_DATA, false},
                                                  {"bad-host", HEAL_TRIGGER_BAD_HOST, false},
                                                  {NULL, 0, false}};
#define WHEN_ALERT    "alert "
#define STEPS_EXAMPLE "steps: [{do: restart, within: 1m}, {do: move}]"

static const struct schema_choice actions[] = {{"restart", HEAL_ACTION_RESTART, false},
                                               {"move", HEAL_ACTION_MOVE, false},
                                               {"rest", HEAL_ACTION_QUARANTINE, false},
                                               {"fresh", HEAL_ACTION_RESTART_EMPTY, false},
                                               {"clean", HEAL_ACTION_CLEAN, false},
                                               {"hook", HEAL_ACTION_HOOK, false},
                                               {"spare", HEAL_ACTION_USE_SPARE, false},
                                               {"drain", HEAL_ACTION_DRAIN, false},
                                               {NULL, 0, false}};

static const struct schema_key step_keys[] = {
    {.name = "do",
     .example = "do: restart, move, fresh, rest, clean, hook, spare or drain",
     .type = SCHEMA_CHOICE,
     .choices = actions,
     .required = true,
     .offset = offsetof(struct heal_step, action)},
    {.name = "within",
     .example = "within: 1m",
     .type = SCHEMA_DURATION_MS,
     .min = 1000,
     .max = DAY_MS,
     .offset = offsetof(struct heal_step, timeout_ms)},
};
static const struct schema step_schema = {"a step", "steps.", step_keys, SCHEMA_COUNT(step_keys)};

static void read_steps(struct schema_context *c, const struct schema_key *key,
                       const struct yaml_node *node, void *field)
{
    struct heal_flow *flow = field;

    if (!map_file_check_list(c, key, node))
        return;
    struct heal_step *steps = arena_array(c->mem, node->count, sizeof(*steps));

    for (const struct yaml_node *item = node->items; item; item = item->next) {
        steps[flow->steps_n].timeout_ms = DEFAULT_WITHIN_MS;
        schema_read(c, &step_schema, item, &steps[flow->steps_n++]);
    }
    flow->steps = steps;
}

/* Checks only the type. check_when() parses `when` later, because it defaults to the name. */
static void expect_text(struct schema_context *c, const struct schema_key *key,
                        const struct yaml_node *node, void *field)
{
    (void)field;
    (void)schema_expect(c, key, node, YAML_TEXT);
}

static const struct schema_key flow_keys[] = {
    {.name = "name",
     .example = "name: hung",
     .type = SCHEMA_NAME,
     .required = true,
     .offset = offsetof(struct heal_flow, name)},
    {.name = "when", .example = "when: hung", .type = SCHEMA_CUSTOM, .read = expect_text},
    {.name = "for",
     .example = "for: 20s",
     .type = SCHEMA_DURATION_MS,
     .min = 1000,
     .max = DAY_MS,
     .offset = offsetof(struct heal_flow, for_ms)},
    {.name = "steps",
     .example = STEPS_EXAMPLE,
     .type = SCHEMA_CUSTOM,
     .max_items = HEAL_FLOW_STEPS_MAX_ITEMS,
     .read = read_steps},
    {.name = "budget",
     .example = "budget: 20",
     .type = SCHEMA_U32,
     .min = 1,
     .max = 10000,
     .offset = offsetof(struct heal_flow, budget)},
    {.name = "per",
     .example = "per: 1h",
     .type = SCHEMA_DURATION_MS,
     .min = 1000,
     .max = DAY_MS,
     .offset = offsetof(struct heal_flow, window_ms)},
    {.name = "off",
     .example = "off: true",
     .type = SCHEMA_BOOL,
     .offset = offsetof(struct heal_flow, disabled)},
};
static const struct schema flow_schema = {"a workflow", "flows.", flow_keys,
                                          SCHEMA_COUNT(flow_keys)};

/* Parses a built-in condition or "alert RULE". Returns false for other text. */
static bool read_when(struct bytes text, struct heal_flow *flow)
{
    const size_t skip = sizeof(WHEN_ALERT) - 1;

    for (const struct schema_choice *c = conditions; c->name; c++) {
        if (bytes_equal_str(text, c->name)) {
            flow->trigger = c->value;
            return true;
        }
    }
    if (!bytes_starts(text, bytes_str(WHEN_ALERT)))
        return false;
    flow->trigger = HEAL_TRIGGER_ALERT;
    flow->rule = bytes_of(text.data + skip, text.len - skip);
    return schema_is_name(flow->rule);
}

static void check_when(struct schema_context *c, const struct yaml_node *map,
                       struct heal_flow *flow)
{
    const struct yaml_node *when = yaml_get(map, "when");
    struct buf all = {0};

    if (when && when->kind != YAML_TEXT)
        return;
    for (const struct schema_choice *t = conditions; t->name; t++)
        buf_printf(&all, "%s, ", t->name);
    if (!read_when(when ? when->text : flow->name, flow))
        spec_error(c->errors, when ? when->at : map->at, "flows.when: write %sor alert RULE",
                   buf_cstr(&all));
    buf_deinit(&all);
}

static void read_flow(struct schema_context *c, const struct yaml_node *item,
                      struct heal_flow *flow)
{
    *flow = (struct heal_flow){.budget = DEFAULT_BUDGET, .window_ms = DEFAULT_PER_MS};
    schema_read(c, &flow_schema, item, flow);
    const struct yaml_node *steps = yaml_get(item, "steps");

    if (!flow->disabled && !steps)
        spec_error(c->errors, item->at, "flows.steps is missing: write %s", STEPS_EXAMPLE);
    else if (!flow->disabled && steps->kind == YAML_LIST && !steps->count)
        spec_error(c->errors, steps->at, "flows.steps is empty: write %s, or off: true",
                   STEPS_EXAMPLE);
    if (!flow->disabled)
        check_when(c, item, flow);
}

static void read_flows(struct schema_context *c, const struct schema_key *key,
                       const struct yaml_node *node, void *field)
{
    struct heal_flows *ret = field;

    if (!map_file_check_list(c, key, node))
        return;
    struct heal_flow *flows = arena_array(c->mem, node->count, sizeof(*flows));

    for (const struct yaml_node *item = node->items; item; item = item->next)
        read_flow(c, item, &flows[ret->flows_n++]);
    ret->flows = flows;
}

static const struct schema_key file_keys[] = {
    {.name = "flows",
     .example = "flows: [{name: hung, steps: [{do: restart}]}]",
     .type = SCHEMA_CUSTOM,
     .max_items = HEAL_FLOWS_FLOWS_MAX_ITEMS,
     .read = read_flows},
    {.name = "on",
     .example = "on: yes",
     .type = SCHEMA_BOOL,
     .offset = offsetof(struct heal_flows, enabled)},
};
static const struct schema file_schema = {"a workflow file", "", file_keys,
                                          SCHEMA_COUNT(file_keys)};

int heal_file_read(struct heal_flows *ret, struct bytes text, struct arena *mem,
                   struct spec_errors *errors)
{
    *ret = (struct heal_flows){.enabled = true};
    return map_file_read(&file_schema, "workflows must be a map of keys; begin with flows:", ret,
                         text, mem, errors);
}

/* ---- writing ---- */

static const char *choice_name(const struct schema_choice *all, uint32_t value)
{
    for (const struct schema_choice *c = all; c->name; c++) {
        if (c->value == value)
            return c->name;
    }
    return "unknown";
}

static void write_flow(struct buf *out, const struct heal_flow *f)
{
    buf_str(out, "  - name: ");
    yaml_write(out, f->name);
    if (f->disabled) {
        buf_str(out, "\n    off: true\n");
        return;
    }
    if (f->trigger == HEAL_TRIGGER_ALERT)
        buf_printf(out, "\n    when: " WHEN_ALERT BYTES_FMT, BYTES_ARG(f->rule));
    else
        buf_printf(out, "\n    when: %s", choice_name(conditions, f->trigger));
    if (f->for_ms) {
        buf_str(out, "\n    for: ");
        units_print_ms(out, f->for_ms);
    }
    buf_str(out, "\n    steps:\n");
    for (uint32_t i = 0; i < f->steps_n; i++) {
        buf_printf(out, "      - {do: %s, within: ", choice_name(actions, f->steps[i].action));
        units_print_ms(out, f->steps[i].timeout_ms);
        buf_str(out, "}\n");
    }
    buf_printf(out, "    budget: %u\n    per: ", f->budget);
    units_print_ms(out, f->window_ms);
    buf_byte(out, '\n');
}

void heal_file_write(struct buf *out, const struct heal_flow_list *list)
{
    buf_str(out, list->flows_n ? "flows:\n" : "flows: []\n");
    for (uint32_t i = 0; i < list->flows_n; i++)
        write_flow(out, &list->flows[i]);
    if (!list->enabled)
        buf_str(out, "on: no\n");
}
