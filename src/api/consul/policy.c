#include "api/consul/policy.h"

#include <ctype.h>
#include <jansson.h>
#include <string.h>

#define DEPTH_MAX 8 /* a policy needs six levels when written as JSON with lists */

struct reader {
    const char *at, *end;
    unsigned line;
    const char *why; /* the first error */
    struct role_row *role;
    struct arena *mem;
};

/* ---- HCL to the equivalent JSON ---- */

static json_t *fail_syntax(struct reader *r, const char *message)
{
    if (!r->why)
        r->why = arena_printf(r->mem, "line %u: %s", r->line, message);
    return NULL;
}

static bool is_at_text(const struct reader *r, const char *text)
{
    return bytes_starts(bytes_of(r->at, (size_t)(r->end - r->at)), bytes_str(text));
}

static void skip_to(struct reader *r, const char *end)
{
    for (; r->at < r->end && !is_at_text(r, end); r->at++)
        r->line += *r->at == '\n';
}

/* Skips whitespace and comments. Returns the next character, or 0 at the end. */
static char peek_char(struct reader *r)
{
    while (r->at < r->end) {
        if (is_at_text(r, "#") || is_at_text(r, "//")) {
            skip_to(r, "\n");
        } else if (is_at_text(r, "/*")) {
            r->at += 2;
            skip_to(r, "*/");
            if (r->at == r->end)
                fail_syntax(r, "unterminated comment");
            else
                r->at += 2;
        } else if (isspace((unsigned char)*r->at)) {
            r->line += *r->at++ == '\n';
        } else {
            return *r->at;
        }
    }
    return 0;
}

static bool accept_char(struct reader *r, char c)
{
    bool found = peek_char(r) == c;

    r->at += found;
    return found;
}

/* Reads an identifier, or a quoted string with JSON escapes. */
static json_t *read_word(struct reader *r)
{
    bool quoted = accept_char(r, '"');
    const char *from = r->at;

    while (quoted && r->at < r->end && *r->at != '"')
        r->at += *r->at == '\\' && r->at + 1 < r->end ? 2 : 1;
    while (!quoted && r->at < r->end &&
           (isalnum((unsigned char)*r->at) || *r->at == '_' || *r->at == '-'))
        r->at++;
    if (!quoted)
        return r->at > from ? json_stringn(from, (size_t)(r->at - from))
                            : fail_syntax(r, "expected a name or a quoted string");
    json_t *text = r->at < r->end ? json_loadb(from - 1, (size_t)(++r->at - from) + 1,
                                               JSON_DECODE_ANY, /* error= */ NULL)
                                  : NULL;

    return text ? text
                : fail_syntax(r, "a quoted string is unterminated, or has an invalid escape");
}

static json_t *read_body(struct reader *r, char end, unsigned depth);

static json_t *read_value(struct reader *r, unsigned depth) /* NOLINT(misc-no-recursion): bounded */
{
    if (depth > DEPTH_MAX)
        return fail_syntax(r, "this is nested too deeply");
    if (accept_char(r, '{'))
        return read_body(r, '}', depth + 1);
    if (!accept_char(r, '['))
        return peek_char(r) == '"' ? read_word(r) : fail_syntax(r, "expected a quoted string");
    json_t *list = json_array();

    while (!r->why && !accept_char(r, ']')) {
        json_array_append_new(list, read_value(r, depth + 1));
        (void)accept_char(r, ',');
    }
    return list;
}

/* `a "b" { ... }` is {"a": {"b": ...}}. */
static json_t *read_item(struct reader *r, unsigned depth) /* NOLINT(misc-no-recursion): bounded */
{
    json_t *name = depth > DEPTH_MAX ? fail_syntax(r, "this is nested too deeply") : read_word(r);
    json_t *item = json_object();

    if (name && (accept_char(r, '=') || peek_char(r) == '{'))
        json_object_set_new(item, json_string_value(name), read_value(r, depth));
    else if (name)
        json_object_set_new(item, json_string_value(name), read_item(r, depth + 1));
    json_decref(name);
    return item;
}

/* Returns an array instead of an object, because names may repeat. */
static json_t *read_body(struct reader *r, char end,
                         unsigned depth) /* NOLINT(misc-no-recursion): bounded */
{
    json_t *items = json_array();

    while (!r->why && (end ? !accept_char(r, end) : peek_char(r) || r->at < r->end)) {
        json_array_append_new(items, peek_char(r) ? read_item(r, depth)
                                                  : fail_syntax(r, "a } is missing"));
        (void)accept_char(r, ',');
    }
    return items;
}

/* ---- rules ---- */

struct resource {
    const char *name;
    enum object_kind kind; /* OBJECT_KIND_ANY: Kith has no equivalent */
    bool labels;
    enum access_permission read, write;
};

#define RESOURCE(name, kind, labels, read, write)                                                  \
    {                                                                                              \
        name, OBJECT_KIND_##kind, labels, ACCESS_PERMISSION_##read, ACCESS_PERMISSION_##write      \
    }

static const struct resource resources[] = {
    RESOURCE("key", KEY, true, READ, WRITE),        RESOURCE("service", SERVICE, true, SEE, WRITE),
    RESOURCE("node", NODE, true, SEE, WRITE),       RESOURCE("agent", AGENT, true, READ, RUN),
    RESOURCE("session", SESSION, true, SEE, WRITE), RESOURCE("query", QUERY, true, SEE, WRITE),
    RESOURCE("event", EVENT, true, READ, WRITE),    RESOURCE("acl", ACCESS, false, READ, GRANT),
    RESOURCE("operator", CLUSTER, false, SEE, RUN), RESOURCE("keyring", ANY, false, SEE, SEE),
    RESOURCE("mesh", ANY, false, SEE, SEE),         RESOURCE("peering", ANY, false, SEE, SEE),
};

/* The resource and label whose rules are being read. */
struct scope {
    struct reader *reader;
    const struct resource *resource;
    struct access_object object;
    unsigned policies_n; /* for the current label */
};

typedef void member_reader(struct scope *s, const char *name, json_t *value);

static void fail_rule(struct scope *s, const char *message, const char *name)
{
    if (!s->reader->why)
        s->reader->why = arena_printf(s->reader->mem, "%.80s: %s", name, message);
}

/* Calls `read` for each member of an object, or of each object in a list. */
static void visit_members(struct scope *s, const char *block_name, json_t *value,
                          member_reader *read, /* NOLINT(misc-no-recursion): bounded */
                          unsigned depth)
{
    const char *name;
    json_t *member;
    size_t i;

    if (json_is_array(value) && depth < DEPTH_MAX) {
        json_array_foreach(value, i, member) visit_members(s, block_name, member, read, depth + 1);
    } else if (json_is_object(value)) {
        json_object_foreach(value, name, member) read(s, name, member);
    } else {
        fail_rule(s, "a block is expected, such as key_prefix \"shop/\" { policy = \"read\" }",
                  block_name);
    }
}

static void add_rule(struct scope *s, json_t *value)
{
    const char *policy = json_is_string(value) ? json_string_value(value) : "";
    struct role_row *role = s->reader->role;
    struct access_rule rule = {.object = s->object};

    if (strcmp(policy, "write") == 0)
        rule.permission = s->resource->write;
    else if (strcmp(policy, "read") == 0 ||
             (strcmp(policy, "list") == 0 && s->object.kind == OBJECT_KIND_KEY))
        rule.permission = s->resource->read;
    else if (strcmp(policy, "deny") != 0)
        fail_rule(s, "policy must be \"read\", \"write\" or \"deny\", or for keys \"list\"",
                  s->resource->name);
    if (role->rules_n == ROLE_ROW_RULES_MAX_ITEMS)
        fail_rule(s, "a policy is limited to 256 rules", s->resource->name);
    else if (s->object.kind != OBJECT_KIND_ANY)
        ((struct access_rule *)(uintptr_t)role->rules)[role->rules_n++] = rule;
    s->policies_n++;
}

static void read_attribute(struct scope *s, const char *name, json_t *value)
{
    if (strcmp(name, "policy") == 0)
        add_rule(s, value);
    else if (strcmp(name, "intentions") != 0 || s->object.kind != OBJECT_KIND_SERVICE)
        fail_rule(s, "unknown attribute in a rule: expected policy = \"read\"", name);
}

static void read_label(struct scope *s, const char *label, json_t *value)
{
    s->object.name = arena_bytes(s->reader->mem, bytes_str(label));
    s->policies_n = 0;
    if (s->object.name.len > ACCESS_OBJECT_NAME_MAX)
        fail_rule(s, "a name is limited to 256 bytes", s->resource->name);
    visit_members(s, s->resource->name, value, read_attribute, 0);
    if (!s->policies_n)
        fail_rule(s, "the rule has no policy", s->resource->name);
}

static void read_resource(struct scope *s, const char *name, json_t *value)
{
    for (size_t i = 0; i < sizeof(resources) / sizeof(resources[0]); i++) {
        const struct resource *r = s->resource = &resources[i];
        size_t len = strlen(r->name);

        if (strncmp(name, r->name, len) != 0 ||
            (name[len] && !(r->labels && strcmp(name + len, "_prefix") == 0)))
            continue;
        s->object = (struct access_object){.kind = r->kind, .prefix = name[len] || !r->labels};
        if (r->labels)
            visit_members(s, name, value, read_label, 0);
        else
            add_rule(s, value);
        return;
    }
    fail_rule(s,
              "there is no such resource: there are key, service, node, agent, session, query and "
              "event, also with _prefix, and acl and operator",
              name);
}

const char *policy_read(struct role_row *ret, struct bytes text, struct arena *mem)
{
    const char *from = text.len ? (const char *)text.data : "";
    struct reader r = {.at = from, .end = from + text.len, .line = 1, .role = ret, .mem = mem};
    json_error_t error;
    json_t *all;

    ret->rules = arena_array(mem, ROLE_ROW_RULES_MAX_ITEMS, sizeof(*ret->rules));
    ret->rules_n = 0;
    if (peek_char(&r) != '{')
        all = read_body(&r, /* end= */ 0, 0);
    else if (!(all = json_loadb(from, text.len, JSON_REJECT_DUPLICATES, &error)))
        r.why = arena_printf(mem, "line %d: %s", error.line, error.text);
    if (!r.why)
        visit_members(&(struct scope){.reader = &r}, "the policy", all, read_resource, 0);
    json_decref(all);
    return r.why;
}
