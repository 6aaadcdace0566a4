#include "core/auth/bus_permissions.h"

#include "lib/base/subject.h"

#include <assert.h>
#include <string.h>

/* later.SUBJECT, for delayed messages, is granted together with SUBJECT, never on its own. */
#define DELAYED_PREFIX  "later"
#define SCOPES_PER_RULE 3u /* maximum number of scopes per rule or named topic */

/* A topic or topic prefix whose verdict may differ from that of the enclosing prefix. */
struct topic_scope {
    struct bytes name; /* separators normalized to dots */
    bool prefix;
    struct bytes subject; /* the exactly equivalent NATS subject; empty if there is none */
    bool allowed;         /* for a prefix, ignores the scopes nested in it */
    bool deniable;        /* has a subject, and neither it nor any nested scope is allowed */
    bool grantable;       /* allowed, has a subject, and every refused nested scope is deniable */
};

struct topic_scopes {
    struct topic_scope *items;
    uint32_t count;
    struct arena *mem;
};

static struct bytes normalize_and_append(struct bytes name, const char *end, struct arena *mem)
{
    size_t more = bytes_str(end).len;
    uint8_t *text = arena_alloc(mem, name.len + more + 1);

    for (size_t i = 0; i < name.len; i++)
        text[i] = name.data[i] == '/' ? '.' : name.data[i];
    memcpy(text + name.len, end, more + 1);
    return bytes_of(text, name.len + more);
}

static struct bytes first_word(struct bytes name)
{
    size_t len = 0;

    while (len < name.len && name.data[len] != '.')
        len++;
    return bytes_of(name.data, len);
}

static bool ends_with_dot(struct bytes name)
{
    return name.len && name.data[name.len - 1] == '.';
}

static void add_scope(struct topic_scopes *s, struct bytes name, bool prefix)
{
    struct topic_scope scope = {.name = name, .prefix = prefix};
    struct bytes subject = prefix ? normalize_and_append(name, ">", s->mem) : name;

    for (uint32_t i = 0; i < s->count; i++) {
        if (s->items[i].prefix == prefix && bytes_equal(s->items[i].name, name))
            return;
    }
    if ((!prefix || ends_with_dot(name)) && subject_is_valid(subject) &&
        !authority_topic_object(name).prefix && !bytes_equal_str(first_word(name), DELAYED_PREFIX))
        scope.subject = subject;
    s->items[s->count++] = scope;
}

/* A rule for `a.*` also covers `a`. Of `ab*`, NATS subjects can express only `ab` and `ab.>`. */
static void add_topics(struct topic_scopes *s, const struct access_object *on)
{
    struct bytes name = normalize_and_append(on->name, "", s->mem);

    add_scope(s, name, on->prefix);
    if (!on->prefix || !name.len)
        return;
    add_scope(s, bytes_of(name.data, name.len - ends_with_dot(name)), /* prefix= */ false);
    if (!ends_with_dot(name))
        add_scope(s, normalize_and_append(name, ".", s->mem), /* prefix= */ true);
}

/* Counts the principal's rules for this kind of object. Also writes their objects to `ret` unless it is NULL. */
static uint32_t find_rules(const struct authority_subject *who, enum object_kind kind,
                           struct access_object *ret)
{
    uint32_t n = 0;

    for (uint32_t i = 0; i < who->roles_n; i++) {
        const struct role_row *row = who->roles[i].row;

        for (uint32_t k = 0; row && k < row->rules_n; k++) {
            if (row->rules[k].object.kind == kind && ret)
                ret[n] = row->rules[k].object;
            n += row->rules[k].object.kind == kind;
        }
    }
    return n;
}

/* Naming a topic also grants the permitted topics with the same first word, so the servers need no update for each
 * new topic. */
static struct topic_scopes find_scopes(const struct authority_subject *who,
                                       const struct access_object *named, uint32_t named_n,
                                       struct arena *mem)
{
    uint32_t rules_n = find_rules(who, OBJECT_KIND_TOPIC, /* ret= */ NULL);
    bool within_limit = rules_n <= BUS_PERMISSIONS_RULES;
    struct topic_scopes s = {.mem = mem};

    if (!within_limit)
        rules_n = 0;
    struct access_object *rules = arena_array(mem, rules_n, sizeof(*rules));

    s.items = arena_array(mem, SCOPES_PER_RULE * ((size_t)rules_n + 2 * (size_t)named_n),
                          sizeof(*s.items));
    if (within_limit)
        find_rules(who, OBJECT_KIND_TOPIC, rules);
    for (uint32_t i = 0; i < rules_n; i++)
        add_topics(&s, &rules[i]);
    for (uint32_t i = 0; i < named_n; i++) {
        struct access_object wide = {
            OBJECT_KIND_TOPIC,
            normalize_and_append(first_word(normalize_and_append(named[i].name, "", mem)), ".",
                                 mem),
            true};

        if (named[i].kind != OBJECT_KIND_TOPIC || (named[i].prefix && !within_limit))
            continue;
        add_topics(&s, &named[i]);
        if (within_limit)
            add_topics(&s, &wide);
    }
    return s;
}

static bool is_nested_in(const struct topic_scope *inner, const struct topic_scope *outer)
{
    return inner != outer && outer->prefix && bytes_starts(inner->name, outer->name);
}

static void evaluate_scopes(struct topic_scopes *s, const struct authority_subject *who,
                            enum access_permission permission)
{
    struct topic_scope *end = s->items + s->count;

    for (struct topic_scope *scope = s->items; scope < end; scope++) {
        /* No rule has a star in its name, so this name matches the prefix but no more specific rule. */
        struct bytes name =
            scope->prefix ? normalize_and_append(scope->name, "*", s->mem) : scope->name;

        scope->allowed =
            authority_allows(who, permission, authority_object(OBJECT_KIND_TOPIC, name),
                             /* why= */ NULL);
    }
    for (struct topic_scope *scope = s->items; scope < end; scope++) {
        scope->deniable = !scope->allowed && scope->subject.len;
        for (const struct topic_scope *other = s->items; other < end && scope->deniable; other++)
            scope->deniable = !(other->allowed && is_nested_in(other, scope));
    }
    for (struct topic_scope *scope = s->items; scope < end; scope++) {
        scope->grantable = scope->allowed && scope->subject.len;
        for (const struct topic_scope *other = s->items; other < end && scope->grantable; other++)
            scope->grantable = other->allowed || other->deniable || !is_nested_in(other, scope);
    }
}

static struct bus_permission find_permission(struct topic_scopes *s,
                                             const struct authority_subject *who,
                                             enum access_permission permission)
{
    struct bus_permission p = {
        .allow.items = arena_array(s->mem, s->count + 1, sizeof(struct bytes)),
        .deny.items = arena_array(s->mem, s->count + 1, sizeof(struct bytes))};
    const struct topic_scope *end = s->items + s->count;

    evaluate_scopes(s, who, permission);
    for (const struct topic_scope *scope = s->items; scope < end; scope++) {
        bool in_granted = false, in_denied = false;

        for (const struct topic_scope *other = s->items; other < end; other++) {
            in_granted = in_granted || (other->grantable && is_nested_in(scope, other));
            in_denied = in_denied || (other->deniable && is_nested_in(scope, other));
        }
        if (scope->grantable && !in_granted)
            p.allow.items[p.allow.count++] = scope->subject;
        if (scope->deniable && in_granted && !in_denied)
            p.deny.items[p.deny.count++] = scope->subject;
    }
    return p;
}

static bool is_allowed_on_all(const struct authority_subject *who,
                              enum access_permission permission, enum object_kind kind)
{
    return authority_allows(who, permission, authority_wildcard(kind), /* why= */ NULL);
}

static struct bus_subjects find_streams(const struct authority_subject *who,
                                        enum access_permission permission,
                                        const struct access_object *named, uint32_t named_n,
                                        struct arena *mem)
{
    uint32_t n = named_n + find_rules(who, OBJECT_KIND_STREAM, /* ret= */ NULL);
    struct access_object *all = arena_array(mem, n, sizeof(*all));
    struct bus_subjects ret = {.items = arena_array(mem, n + 1, sizeof(*ret.items))};

    if (is_allowed_on_all(who, permission, OBJECT_KIND_STREAM)) {
        ret.items[ret.count++] = bytes_str("*");
        return ret;
    }
    for (uint32_t i = find_rules(who, OBJECT_KIND_STREAM, all), k = 0; k < named_n; k++)
        all[i + k] = named[k];
    for (uint32_t i = 0; i < n; i++) {
        uint32_t k = 0;

        while (k < ret.count && !bytes_equal(ret.items[k], all[i].name))
            k++;
        if (k == ret.count && all[i].kind == OBJECT_KIND_STREAM && !all[i].prefix &&
            subject_is_stream(all[i].name) &&
            authority_allows(who, permission, all[i], /* why= */ NULL))
            ret.items[ret.count++] = arena_bytes(mem, all[i].name);
    }
    return ret;
}

void bus_permissions_build(struct bus_permissions *ret, const struct authority_subject *who,
                           const struct access_object *named, uint32_t named_n, struct arena *mem)
{
    *ret = (struct bus_permissions){
        .all = is_allowed_on_all(who, ACCESS_PERMISSION_RUN, OBJECT_KIND_ANY)};
    if (ret->all)
        return;
    struct topic_scopes s = find_scopes(who, named, named_n, mem);

    ret->publish = find_permission(&s, who, ACCESS_PERMISSION_WRITE);
    ret->subscribe = find_permission(&s, who, ACCESS_PERMISSION_READ);
    ret->visible_streams = find_streams(who, ACCESS_PERMISSION_SEE, named, named_n, mem);
    ret->readable_streams = find_streams(who, ACCESS_PERMISSION_READ, named, named_n, mem);
    /* May read every message. */
    if (is_allowed_on_all(who, ACCESS_PERMISSION_READ, OBJECT_KIND_TOPIC) &&
        is_allowed_on_all(who, ACCESS_PERMISSION_READ, OBJECT_KIND_STREAM)) {
        assert(ret->subscribe.allow.items); /* it has room for one more */
        ret->subscribe.allow.items[0] = bytes_str(">");
        ret->subscribe.allow.count = 1;
    }
}

bool bus_permissions_has_any(const struct authority_subject *who)
{
    for (uint32_t i = 0; i < who->roles_n; i++) {
        const struct role_row *row = who->roles[i].row;

        for (uint32_t k = 0; row && k < row->rules_n; k++) {
            enum object_kind kind = row->rules[k].object.kind;

            if (row->rules[k].permission != ACCESS_PERMISSION_DENY &&
                (kind == OBJECT_KIND_ANY || kind == OBJECT_KIND_TOPIC ||
                 kind == OBJECT_KIND_STREAM))
                return true;
        }
    }
    return false;
}
