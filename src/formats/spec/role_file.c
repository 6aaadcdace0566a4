#include "formats/spec/role_file.h"

#include "core/auth/access_text.h"
#include "core/wire/text.h"
#include "formats/spec/schema.h"
#include "formats/spec/yaml_write.h"

#define RULE_EXAMPLE "{may: write, on: \"key:shop/*\"} or {deny: \"key:shop/payment\"}"

/* ---- rules ---- */

static void add_rule(struct schema_context *c, struct role_row *role,
                     enum access_permission permission, const struct yaml_node *on)
{
    struct access_rule *rules = (struct access_rule *)(uintptr_t)role->rules;
    struct access_object object;
    const char *why = on->kind == YAML_TEXT ? access_read_object(&object, on->text)
                                            : "an object must be a string, such as \"service:web\"";

    if (why)
        spec_error(c->errors, on->at, "%s", why);
    else if (role->rules_n == ROLE_ROW_RULES_MAX_ITEMS)
        spec_error(c->errors, on->at, "a role can have at most %d rules", ROLE_ROW_RULES_MAX_ITEMS);
    else
        rules[role->rules_n++] = (struct access_rule){permission, object};
}

static void read_rule(struct schema_context *c, struct role_row *role, const struct yaml_node *rule)
{
    bool map = rule->kind == YAML_MAP;
    const struct yaml_node *deny = map && rule->count == 1 ? yaml_get(rule, "deny") : NULL;
    const struct yaml_node *may_node = map && rule->count == 2 ? yaml_get(rule, "may") : NULL;
    const struct yaml_node *on = may_node ? yaml_get(rule, "on") : deny;
    enum access_permission permission = ACCESS_PERMISSION_DENY;

    if (!on) {
        spec_error(c->errors, rule->at, "invalid rule; write " RULE_EXAMPLE);
    } else if (may_node && (may_node->kind != YAML_TEXT ||
                            (!bytes_equal_str(may_node->text, "deny") &&
                             !access_read_permission(&permission, may_node->text)))) {
        spec_error(c->errors, may_node->at, "may: write see, read, write, run, grant or deny");
    } else if (on->kind != YAML_LIST) {
        add_rule(c, role, permission, on);
    } else {
        for (const struct yaml_node *item = on->items; item; item = item->next)
            add_rule(c, role, permission, item);
    }
}

static void read_rules(struct schema_context *c, const struct schema_key *key,
                       const struct yaml_node *node, void *field)
{
    struct role_row *role = field;

    if (!schema_expect(c, key, node, YAML_LIST))
        return;
    role->rules = arena_array(c->mem, ROLE_ROW_RULES_MAX_ITEMS, sizeof(*role->rules));
    for (const struct yaml_node *rule = node->items; rule; rule = rule->next)
        read_rule(c, role, rule);
}

/* ---- roles ---- */

#define LIMIT(field, says, as, most)                                                               \
    {                                                                                              \
        .name = #field, .example = (says), .type = (as), .min = 1, .max = (most),                  \
        .offset = offsetof(struct access_limits, field)                                            \
    }

static const struct schema_key limit_keys[] = {
    LIMIT(requests, "requests: 100", SCHEMA_U32, 1000000),
    LIMIT(keys, "keys: 1000", SCHEMA_U32, UINT32_MAX),
    LIMIT(bytes, "bytes: 10MiB", SCHEMA_SIZE, 0),
    LIMIT(services, "services: 20", SCHEMA_U32, UINT32_MAX),
};
static const struct schema limit_schema = {"the limits of a role", "limits.", limit_keys,
                                           SCHEMA_COUNT(limit_keys)};

static const struct schema_key role_keys[] = {
    {.name = "role",
     .example = "role: shop",
     .type = SCHEMA_TEXT,
     .required = true,
     .max = ROLE_ROW_NAME_MAX,
     .offset = offsetof(struct role_row, name)},
    {.name = "description",
     .example = "description: the team that runs the shop",
     .type = SCHEMA_TEXT,
     .max = ROLE_ROW_DESCRIPTION_MAX,
     .offset = offsetof(struct role_row, description)},
    {.name = "rules",
     .example = "rules: [{may: write, on: \"key:shop/*\"}]",
     .type = SCHEMA_CUSTOM,
     .read = read_rules},
    {.name = "includes",
     .example = "includes: [viewer]",
     .type = SCHEMA_TEXTS,
     .max_items = ROLE_ROW_INCLUDES_MAX_ITEMS,
     .max = ROLE_ROW_INCLUDES_MAX,
     .offset = offsetof(struct role_row, includes),
     .offset_n = offsetof(struct role_row, includes_n)},
    {.name = "limits",
     .example = "limits: {requests: 100}",
     .type = SCHEMA_MAP,
     .sub = &limit_schema,
     .offset = offsetof(struct role_row, limits)},
};
static const struct schema role_schema = {"a role", "", role_keys, SCHEMA_COUNT(role_keys)};

static void read_role(struct schema_context *c, const struct yaml_node *document,
                      struct role_row *ret)
{
    if (document->kind != YAML_MAP) {
        spec_error(c->errors, document->at, "a role must be a map of keys; begin with %s",
                   role_keys[0].example);
        return;
    }
    schema_read(c, &role_schema, document, ret);
    const char *why = ret->name.len ? access_check_role_name(ret->name) : NULL;

    if (why)
        spec_error(c->errors, document->at, "role " BYTES_FMT ": %s", BYTES_ARG(ret->name), why);
}

int role_file_read(struct put_roles *ret, struct bytes text, struct arena *mem,
                   struct spec_errors *errors)
{
    struct schema_context c = {.mem = mem, .errors = errors, .prefix = ""};
    struct role_row *roles = arena_array(mem, PUT_ROLES_ROLES_MAX_ITEMS, sizeof(*roles));
    struct yaml_node *document;
    int result = yaml_parse(&document, text, mem, errors);

    ret->roles = roles;
    ret->roles_n = 0;
    if (result)
        return result;
    for (; document && ret->roles_n < PUT_ROLES_ROLES_MAX_ITEMS; document = document->next) {
        if (document->kind != YAML_NULL)
            read_role(&c, document, &roles[ret->roles_n++]);
    }
    if (document)
        spec_error(errors, document->at, "a file can have at most %d roles",
                   PUT_ROLES_ROLES_MAX_ITEMS);
    return errors->count ? SPEC_BAD : 0;
}

/* ---- writing ---- */

static void write_text(struct buf *out, const char *before, struct bytes text, const char *after)
{
    buf_str(out, before);
    yaml_write(out, text);
    buf_str(out, after);
}

static void write_rule(struct buf *out, const struct access_rule *rule)
{
    struct arena mem = {0};
    struct buf on = {0};

    access_print_object(&on, &rule->object);
    if (rule->permission == ACCESS_PERMISSION_DENY)
        buf_str(out, "  - {deny: ");
    else
        buf_printf(out, "  - {may: %s, on: ", access_permission_name(rule->permission));
    write_text(out, "", wire_text_sanitize(&mem, buf_bytes(&on), 4 * on.len), "}\n");
    buf_deinit(&on);
    arena_deinit(&mem);
}

static void write_limits(struct buf *out, const struct access_limits *limits)
{
    if (!wire_is_zero(&access_limits_struct, limits))
        buf_str(out, "limits:\n");
    if (limits->requests)
        buf_printf(out, "  requests: %u\n", (unsigned)limits->requests);
    if (limits->keys)
        buf_printf(out, "  keys: %u\n", (unsigned)limits->keys);
    if (limits->bytes)
        buf_printf(out, "  bytes: %lluB\n", (unsigned long long)limits->bytes);
    if (limits->services)
        buf_printf(out, "  services: %u\n", (unsigned)limits->services);
}

void role_file_write(struct buf *out, const struct role_row *role)
{
    write_text(out, "role: ", role->name, "\n");
    if (role->description.len)
        write_text(out, "description: ", role->description, "\n");
    if (role->rules_n)
        buf_str(out, "rules:\n");
    for (uint32_t i = 0; i < role->rules_n; i++)
        write_rule(out, &role->rules[i]);
    for (uint32_t i = 0; i < role->includes_n; i++)
        write_text(out, i ? ", " : "includes: [", role->includes[i],
                   i + 1 == role->includes_n ? "]\n" : "");
    write_limits(out, &role->limits);
}
