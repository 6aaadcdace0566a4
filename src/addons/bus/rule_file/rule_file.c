#include "addons/bus/rule_file/rule_file.h"

#include "formats/spec/schema.h"
#include "formats/spec/units.h"
#include "lib/base/subject.h"
#include "lib/base/time.h"

#include <string.h>

/* ---- parts ---- */

static void read_ms(struct schema_context *c, const struct schema_key *key,
                    const struct yaml_node *node, void *field)
{
    struct schema_key plain = *key;
    kith_time us = 0;

    plain.type = SCHEMA_DURATION_US;
    plain.offset = 0;
    plain.min = KITH_MS;
    schema_read_value(c, &plain, node, &us);
    *(int64_t *)field = us / KITH_MS;
}

/* A subject that a rule sends to: words separated by dots, each of which may be {a field}. */
static bool rule_subject_ok(struct bytes text)
{
    uint8_t plain[256];
    size_t n = 0;

    for (size_t i = 0; i < text.len && n < sizeof(plain); i++) {
        if (text.data[i] == '{') {
            while (i < text.len && text.data[i] != '}')
                i++;
            plain[n++] = 'x';
        } else {
            if (text.data[i] == '*' || text.data[i] == '>')
                return false;
            plain[n++] = text.data[i];
        }
    }
    return n < sizeof(plain) && subject_is_valid(bytes_of(plain, n));
}

static void read_subject(struct schema_context *c, const struct schema_key *key,
                         const struct yaml_node *node, void *field)
{
    if (!schema_expect(c, key, node, YAML_TEXT))
        return;
    if (rule_subject_ok(node->text))
        *(struct bytes *)field = node->text;
    else
        schema_refuse(
            c, key, node->at,
            "is not a valid subject: use words separated by dots, each of which may be {a field}");
}

static void read_from(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *field)
{
    struct rule_spec *ret = field;
    const struct yaml_node *item = node->kind == YAML_LIST ? node->items : node;
    struct bytes *from = arena_array(c->mem, RULE_SOURCES_MAX, sizeof(*from));

    if (node->kind == YAML_LIST && (!node->count || node->count > RULE_SOURCES_MAX)) {
        schema_refuse(c, key, node->at, "must list 1 to 8 subjects");
        return;
    }
    for (; item; item = node->kind == YAML_LIST ? item->next : NULL) {
        if (!schema_expect(c, key, item, YAML_TEXT))
            return;
        if (!subject_is_valid(item->text))
            schema_refuse(c, key, item->at,
                          "is not a valid subject: use words separated by dots, * for any one word "
                          "and > for all remaining words");
        from[ret->from_n++] = item->text;
    }
    ret->from = from;
}

/* A map of names and expressions. */
static uint32_t read_pairs(struct schema_context *c, const struct schema_key *key,
                           const struct yaml_node *node, struct rule_pair *pairs, uint32_t max)
{
    uint32_t n = 0;

    if (!schema_expect(c, key, node, YAML_MAP))
        return 0;
    if (!node->count || node->count > max) {
        schema_refuse(c, key, node->at, "must have 1 to %u entries", max);
        return 0;
    }
    for (const struct yaml_node *item = node->items; item; item = item->next) {
        if (item->kind == YAML_NULL) { /* YAML splits {n: default(state.n, 0)} at the comma. */
            schema_refuse(
                c, key, item->key_at,
                "has no value here: inside braces, an expression with a comma needs \"quotes\"");
            return 0;
        }
        if (!schema_expect(c, key, item, YAML_TEXT))
            return 0;
        pairs[n++] = (struct rule_pair){item->key, item->text};
    }
    return n;
}

static void read_sets(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *field)
{
    struct rule_text *t = field;

    if (t->sets_n) {
        schema_refuse(c, key, node->at, "set and make exclude each other");
        return;
    }
    t->make = strcmp(key->name, "make") == 0;
    t->sets_n = read_pairs(c, key, node, t->sets, RULE_SETS_MAX);
}

static void read_state_fields(struct schema_context *c, const struct schema_key *key,
                              const struct yaml_node *node, void *field)
{
    struct rule_text *t = field;

    t->folds_n = read_pairs(c, key, node, t->folds, RULE_SETS_MAX);
}

/* The rule's results become the bucket's values, which clients of the bus read by key. */
static void read_bucket(struct schema_context *c, const struct schema_key *key,
                        const struct yaml_node *node, void *field)
{
    struct rule_spec *spec = field;

    schema_read_value(
        c, &(struct schema_key){.name = key->name, .example = key->example, .type = SCHEMA_NAME},
        node, &spec->bucket);
    spec->text.to =
        bytes_str(arena_printf(c->mem, "$KV." BYTES_FMT ".{@key}", BYTES_ARG(spec->bucket)));
}

static void read_routes(struct schema_context *c, const struct schema_key *key,
                        const struct yaml_node *node, void *field)
{
    struct rule_text *t = field;

    t->routes_n = read_pairs(c, key, node, t->routes, RULE_ROUTES_MAX);
    for (const struct yaml_node *item = node->kind == YAML_MAP ? node->items : NULL; item;
         item = item->next) {
        if (!rule_subject_ok(item->key))
            schema_refuse(
                c, key, item->key_at,
                "needs a subject here: words separated by dots, each of which may be {a field}");
    }
}

static void read_join(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *field)
{
    struct rule_text *t = field;

    if (schema_expect(c, key, node, YAML_MAP) && node->count != 2)
        schema_refuse(c, key, node->at, "must have two sides");
    else
        read_pairs(c, key, node, t->sides, 2);
}

static void read_command(struct schema_context *c, const struct schema_key *key,
                         const struct yaml_node *node, void *field)
{
    static const char *const verbs[] = {"scale",   "run",     "start", "stop",
                                        "restart", "publish", "alert"};
    struct rule_text *t = field;
    bool known = false;

    if (!schema_expect(c, key, node, YAML_LIST))
        return;
    for (const struct yaml_node *item = node->items; item && t->words_n < RULE_WORDS_MAX;
         item = item->next) {
        if (!schema_expect(c, key, item, YAML_TEXT))
            return;
        t->words[t->words_n++] = item->text;
    }
    for (size_t i = 0; i < sizeof(verbs) / sizeof(*verbs); i++)
        known |= t->words_n && bytes_equal_str(t->words[0], verbs[i]);
    if (!known || node->count > RULE_WORDS_MAX)
        schema_refuse(c, key, node->at,
                      "must start with scale, run, start, stop, restart, publish or alert, and "
                      "have at most 8 words");
}

/* ---- nested maps ---- */

#define FIELD(name) .offset = offsetof(struct rule_text, name)

static const struct schema_key window_keys[] = {
    {.name = "size",
     .example = "size: 10s",
     .type = SCHEMA_CUSTOM,
     .read = read_ms,
     FIELD(size_ms)},
    {.name = "every",
     .example = "every: 2s",
     .type = SCHEMA_CUSTOM,
     .read = read_ms,
     FIELD(every_ms)},
    {.name = "gap", .example = "gap: 30s", .type = SCHEMA_CUSTOM, .read = read_ms, FIELD(gap_ms)},
};
static const struct schema window_schema = {"a window", "window.", window_keys,
                                            SCHEMA_COUNT(window_keys)};

static void read_window(struct schema_context *c, const struct schema_key *key,
                        const struct yaml_node *node, void *field)
{
    struct rule_text *t = field;

    if (node->kind != YAML_MAP)
        read_ms(c, key, node, &t->size_ms);
    else
        schema_read(c, &window_schema, node, t);
}

#define TEXT(key, hint, field)                                                                     \
    {                                                                                              \
        .name = key, .example = hint, .type = SCHEMA_TEXT, .max = EXPR_BYTES_MAX, FIELD(field)     \
    }

static const struct schema_key pattern_keys[] = {
    TEXT("first", "first: kind == \"placed\"", first),
    TEXT("then", "then: kind == \"sent\"", then),
    TEXT("without", "without: kind == \"paid\"", without),
    {.name = "within",
     .example = "within: 15m",
     .type = SCHEMA_CUSTOM,
     .read = read_ms,
     FIELD(within_ms)},
};
static const struct schema pattern_schema = {"a pattern", "pattern.", pattern_keys,
                                             SCHEMA_COUNT(pattern_keys)};

static const struct schema_key late_keys[] = {
    {.name = "allow",
     .example = "allow: 30s",
     .type = SCHEMA_CUSTOM,
     .read = read_ms,
     FIELD(late_ms)},
    {.name = "to",
     .example = "to: shop.late",
     .type = SCHEMA_CUSTOM,
     .read = read_subject,
     FIELD(late_to)},
    {.name = "ahead",
     .example = "ahead: 1m",
     .type = SCHEMA_CUSTOM,
     .read = read_ms,
     FIELD(ahead_ms)},
};
static const struct schema late_schema = {"late", "late.", late_keys, SCHEMA_COUNT(late_keys)};

/* ---- the rule ---- */

#undef FIELD
#define FIELD(name) .offset = offsetof(struct rule_spec, text.name)

/* `where` is the first member of struct rule_text, so FIELD(where) passes the whole struct to a key's reader. */
static const struct schema_key rule_keys[] = {
    {.name = "rule",
     .example = "rule: unpaid",
     .type = SCHEMA_NAME,
     .required = true,
     .offset = offsetof(struct rule_spec, name)},
    {.name = "from",
     .example = "from: shop.order.>",
     .type = SCHEMA_CUSTOM,
     .read = read_from,
     .required = true},
    TEXT("where", "where: total > 100", where),
    TEXT("time", "time: placed_at", time),
    TEXT("key", "key: order.id", key),
    {.name = "set",
     .example = "set: {gross: net * 1.19}",
     .type = SCHEMA_CUSTOM,
     .read = read_sets,
     FIELD(where)},
    {.name = "make",
     .example = "make: {id: order.id}",
     .type = SCHEMA_CUSTOM,
     .read = read_sets,
     FIELD(where)},
    {.name = "window",
     .example = "window: 10s",
     .type = SCHEMA_CUSTOM,
     .read = read_window,
     FIELD(where)},
    TEXT("top", "top: price", top),
    {.name = "join",
     .example = "join: {order: kind == \"order\", payment: kind == \"payment\"}",
     .type = SCHEMA_CUSTOM,
     .read = read_join,
     FIELD(where)},
    {.name = "once", .example = "once: true", .type = SCHEMA_BOOL, FIELD(once)},
    {.name = "pattern",
     .example = "pattern: {first: kind == \"placed\", without: kind == \"paid\", within: 15m}",
     .type = SCHEMA_MAP,
     .sub = &pattern_schema,
     FIELD(where)},
    {.name = "state",
     .example = "state: {orders: \"default(state.orders, 0) + 1\"}",
     .type = SCHEMA_CUSTOM,
     .read = read_state_fields,
     FIELD(where)},
    {.name = "bucket", .example = "bucket: accounts", .type = SCHEMA_CUSTOM, .read = read_bucket},
    {.name = "late",
     .example = "late: {allow: 30s, to: shop.late}",
     .type = SCHEMA_MAP,
     .sub = &late_schema,
     FIELD(where)},
    {.name = "idle",
     .example = "idle: 10s",
     .type = SCHEMA_CUSTOM,
     .read = read_ms,
     FIELD(idle_ms)},
    TEXT("having", "having: orders > 5", having),
    {.name = "route",
     .example = "route: {shop.big: total >= 100}",
     .type = SCHEMA_CUSTOM,
     .read = read_routes,
     FIELD(where)},
    {.name = "call",
     .example = "call: billing.charge",
     .type = SCHEMA_CUSTOM,
     .read = read_subject,
     FIELD(call)},
    {.name = "do",
     .example = "do: [scale, shop, \"{wanted}\"]",
     .type = SCHEMA_CUSTOM,
     .read = read_command,
     FIELD(where)},
    {.name = "to",
     .example = "to: shop.unpaid",
     .type = SCHEMA_CUSTOM,
     .read = read_subject,
     FIELD(to)},
};
static const struct schema rule_schema = {"a rule", "", rule_keys, SCHEMA_COUNT(rule_keys)};

/* ---- validation ---- */

/* Finds a key, or a nested key after a dot: set.total, route.shop.big. */
static const struct yaml_node *find_node(const struct yaml_node *map, const char *key)
{
    const char *dot = strchr(key, '.');

    for (const struct yaml_node *item = map->items; item; item = item->next) {
        if (bytes_equal_str(item->key, key))
            return item;
        if (dot && item->kind == YAML_MAP &&
            bytes_equal(item->key, bytes_of(key, (size_t)(dot - key))))
            return find_node(item, dot + 1);
    }
    return NULL;
}

/* An error about `set.total` may refer to `make`. */
static const struct yaml_node *find_error_node(const struct yaml_node *map, const char *key,
                                               struct arena *mem)
{
    const struct yaml_node *ret = find_node(map, key);

    return ret || strncmp(key, "set.", 4) != 0
               ? ret
               : find_node(map, arena_printf(mem, "make.%s", key + 4));
}

static bool is_quoted(const struct spec_errors *e, struct spec_at at)
{
    const uint8_t *s = e->text.data, *end = s + e->text.len;

    for (uint32_t line = 1; line < at.line && s < end; s++)
        line += *s == '\n';
    for (uint32_t column = 1; column < at.column && s < end; s++)
        column += (s[1 < end - s] & 0xc0) != 0x80;
    return s < end && (*s == '"' || *s == '\'');
}

static void report_rule_error(struct schema_context *c, const struct yaml_node *map,
                              const struct rule_error *error)
{
    const struct yaml_node *node = find_error_node(map, error->key, c->mem);
    struct spec_at at = node ? node->at : map->at;

    if (node && node->kind == YAML_TEXT && !node->block)
        at.column += (uint32_t)error->at + is_quoted(c->errors, at);
    spec_error(c->errors, at, "%s: %s", error->key, error->why);
}

static bool is_separator(struct bytes text, size_t line)
{
    return bytes_starts(bytes_of(text.data + line, text.len - line), bytes_str("---"));
}

struct cursor { /* the start of a line */
    size_t offset;
    uint32_t line;
};

/* Returns the document that contains `line`, from one --- to the next. The search continues from the cursor. */
static struct bytes find_document(struct bytes text, uint32_t line, struct cursor *cursor)
{
    size_t from = cursor->offset, at = from;

    for (; at < text.len; cursor->line++) {
        const uint8_t *end = memchr(text.data + at, '\n', text.len - at);
        size_t next = end ? (size_t)(end + 1 - text.data) : text.len;

        if (is_separator(text, at) && cursor->line > line)
            break;
        if (is_separator(text, at))
            from = next;
        at = next;
    }
    cursor->offset = at;
    return bytes_of(text.data + from, at - from);
}

/* Rejects a rule whose output matches its own input. */
static void check_self_loop(struct schema_context *c, const struct yaml_node *map,
                            const struct rule_spec *spec)
{
    struct bytes to[RULE_ROUTES_MAX + 2] = {spec->text.to, spec->text.late_to};
    uint32_t n = 2;

    for (uint32_t i = 0; i < spec->text.routes_n; i++)
        to[n++] = spec->text.routes[i].name;
    for (uint32_t i = 0; i < spec->from_n; i++) {
        for (uint32_t k = 0; k < n; k++) {
            if (to[k].len && subject_matches(spec->from[i], to[k]))
                spec_error(c->errors, map->at,
                           "the rule's output to " BYTES_FMT
                           " would loop back to it through from: " BYTES_FMT,
                           BYTES_ARG(to[k]), BYTES_ARG(spec->from[i]));
        }
    }
}

static void check_rule(struct schema_context *c, const struct yaml_node *map,
                       const struct rule_spec *spec)
{
    struct rule *rule = arena_alloc(c->mem, sizeof(*rule));
    struct rule_error error;

    const struct rule_text *t = &spec->text;

    check_self_loop(c, map, spec);
    if (spec->bucket.len && (!t->folds_n || !t->key.len || yaml_get(map, "to")))
        spec_error(c->errors, map->at, "bucket: requires state and key, and replaces `to`");
    if (!t->to.len && !t->routes_n && !t->call.len && !t->words_n)
        spec_error(c->errors, map->at,
                   "to is missing: write to: shop.unpaid, or route, call or do");
    else if (rule_compile(rule, &spec->text, c->mem, &error))
        report_rule_error(c, map, &error);
}

int rule_file_read(const struct rule_spec **ret, size_t *ret_n, struct bytes text,
                   struct arena *mem, struct spec_errors *errors)
{
    struct schema_context c = {.mem = mem, .errors = errors, .prefix = ""};
    struct rule_spec *specs = arena_array(mem, RULE_FILE_MAX, sizeof(*specs));
    struct yaml_node *document;
    size_t n = 0;
    int r = yaml_parse(&document, text, mem, errors);

    if (r)
        return r;
    struct cursor cursor = {.line = 1};

    if (!document)
        spec_error(errors, (struct spec_at){0}, "the file has no rule; begin with rule: NAME");
    for (; document && !errors->count; document = document->next) {
        if (n == RULE_FILE_MAX) {
            spec_error(errors, document->at, "more than %d rules: split the file", RULE_FILE_MAX);
            break;
        }
        schema_read(&c, &rule_schema, document, &specs[n]);
        for (size_t i = 0; i < n; i++) {
            if (bytes_equal(specs[i].name, specs[n].name))
                spec_error(errors, document->at, "rule: " BYTES_FMT " is defined twice",
                           BYTES_ARG(specs[n].name));
        }
        specs[n].source = find_document(text, document->at.line, &cursor);
        if (!errors->count)
            check_rule(&c, document, &specs[n++]);
    }
    *ret = specs;
    *ret_n = n;
    return errors->count ? SPEC_BAD : 0;
}
