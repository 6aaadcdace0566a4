#include "core/auth/bus_permissions.h"

#include "lib/base/subject.h"

#include <string.h>

#define LATER      "later" /* later.SUBJECT is granted together with SUBJECT, never on its own */
#define SPOTS_EACH 3u      /* maximum number of scopes per rule or named topic */

/* A topic or topic prefix whose verdict may differ from that of the enclosing prefix. */
struct spot {
    struct bytes name; /* separators normalized to dots */
    bool prefix;
    struct bytes subject; /* the exactly equivalent NATS subject; empty if there is none */
    bool allowed;         /* for a prefix, ignores the scopes nested in it */
    bool deniable;        /* has a subject, and neither it nor any nested scope is allowed */
    bool given;           /* allowed, has a subject, and every refused nested scope is deniable */
};

struct spots {
    struct spot *items;
    uint32_t count;
    struct arena *mem;
};

static struct bytes joined(struct bytes name, const char *end, struct arena *mem)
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

static bool ends_word(struct bytes name)
{
    return name.len && name.data[name.len - 1] == '.';
}

static void add_spot(struct spots *s, struct bytes name, bool prefix)
{
    struct spot one = {.name = name, .prefix = prefix};
    struct bytes subject = prefix ? joined(name, ">", s->mem) : name;

    for (uint32_t i = 0; i < s->count; i++) {
        if (s->items[i].prefix == prefix && bytes_equal(s->items[i].name, name))
            return;
    }
    if ((!prefix || ends_word(name)) && subject_ok(subject) && !authority_topics(name).prefix &&
        !bytes_equal_str(first_word(name), LATER))
        one.subject = subject;
    s->items[s->count++] = one;
}

/* A rule for `a.*` also covers `a`. Of `ab*`, NATS subjects can express only `ab` and `ab.>`. */
static void add_topics(struct spots *s, const struct access_object *on)
{
    struct bytes name = joined(on->name, "", s->mem);

    add_spot(s, name, on->prefix);
    if (!on->prefix || !name.len)
        return;
    add_spot(s, bytes_of(name.data, name.len - ends_word(name)), /* prefix= */ false);
    if (!ends_word(name))
        add_spot(s, joined(name, ".", s->mem), /* prefix= */ true);
}

/* Counts the principal's rules for this kind of object. Also writes their objects to `ret` unless it is NULL. */
static uint32_t find_rules(const struct authority_subject *who, enum object_kind kind,
                           struct access_object *ret)
{
    uint32_t n = 0;

    for (uint32_t i = 0; i < who->roles_n; i++) {
        const struct role_row *row = who->roles[i].row;

        for (uint32_t k = 0; row && k < row->rules_n; k++) {
            if (row->rules[k].on.kind == kind && ret)
                ret[n] = row->rules[k].on;
            n += row->rules[k].on.kind == kind;
        }
    }
    return n;
}

/* Naming a topic also grants the permitted topics with the same first word, so the servers need no update for each
 * new topic. */
static struct spots find_spots(const struct authority_subject *who,
                               const struct access_object *named, uint32_t named_n,
                               struct arena *mem)
{
    uint32_t rules_n = find_rules(who, OBJECT_KIND_TOPIC, /* ret= */ NULL);
    bool few = rules_n <= BUS_PERMISSIONS_RULES;
    struct spots s = {.mem = mem};

    if (!few)
        rules_n = 0;
    struct access_object *rules = arena_array(mem, rules_n, sizeof(*rules));

    s.items =
        arena_array(mem, SPOTS_EACH * ((size_t)rules_n + 2 * (size_t)named_n), sizeof(*s.items));
    if (few)
        find_rules(who, OBJECT_KIND_TOPIC, rules);
    for (uint32_t i = 0; i < rules_n; i++)
        add_topics(&s, &rules[i]);
    for (uint32_t i = 0; i < named_n; i++) {
        struct access_object wide = {
            OBJECT_KIND_TOPIC, joined(first_word(joined(named[i].name, "", mem)), ".", mem), true};

        if (named[i].kind != OBJECT_KIND_TOPIC || (named[i].prefix && !few))
            continue;
        add_topics(&s, &named[i]);
        if (few)
            add_topics(&s, &wide);
    }
    return s;
}

static bool is_below(const struct spot *inner, const struct spot *outer)
{
    return inner != outer && outer->prefix && bytes_starts(inner->name, outer->name);
}

static void judge_spots(struct spots *s, const struct authority_subject *who,
                        enum access_right right)
{
    struct spot *end = s->items + s->count;

    for (struct spot *one = s->items; one < end; one++) {
        /* No rule has a star in its name, so this name matches the prefix but no more specific rule. */
        struct bytes name = one->prefix ? joined(one->name, "*", s->mem) : one->name;

        one->allowed = may(who, right, authority_one(OBJECT_KIND_TOPIC, name), /* why= */ NULL);
    }
    for (struct spot *one = s->items; one < end; one++) {
        one->deniable = !one->allowed && one->subject.len;
        for (const struct spot *other = s->items; other < end && one->deniable; other++)
            one->deniable = !(other->allowed && is_below(other, one));
    }
    for (struct spot *one = s->items; one < end; one++) {
        one->given = one->allowed && one->subject.len;
        for (const struct spot *other = s->items; other < end && one->given; other++)
            one->given = other->allowed || other->deniable || !is_below(other, one);
    }
}

static struct bus_permission find_permission(struct spots *s, const struct authority_subject *who,
                                             enum access_right right)
{
    struct bus_permission p = {
        .allow.items = arena_array(s->mem, s->count + 1, sizeof(struct bytes)),
        .deny.items = arena_array(s->mem, s->count + 1, sizeof(struct bytes))};
    const struct spot *end = s->items + s->count;

    judge_spots(s, who, right);
    for (const struct spot *one = s->items; one < end; one++) {
        bool in_given = false, in_denied = false;

        for (const struct spot *other = s->items; other < end; other++) {
            in_given = in_given || (other->given && is_below(one, other));
            in_denied = in_denied || (other->deniable && is_below(one, other));
        }
        if (one->given && !in_given)
            p.allow.items[p.allow.count++] = one->subject;
        if (one->deniable && in_given && !in_denied)
            p.deny.items[p.deny.count++] = one->subject;
    }
    return p;
}

static bool may_all(const struct authority_subject *who, enum access_right right,
                    enum object_kind kind)
{
    return may(who, right, authority_all(kind), /* why= */ NULL);
}

static struct bus_subjects find_streams(const struct authority_subject *who,
                                        enum access_right right, const struct access_object *named,
                                        uint32_t named_n, struct arena *mem)
{
    uint32_t n = named_n + find_rules(who, OBJECT_KIND_STREAM, /* ret= */ NULL);
    struct access_object *all = arena_array(mem, n, sizeof(*all));
    struct bus_subjects ret = {.items = arena_array(mem, n + 1, sizeof(*ret.items))};

    if (may_all(who, right, OBJECT_KIND_STREAM)) {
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
            subject_is_stream(all[i].name) && may(who, right, all[i], /* why= */ NULL))
            ret.items[ret.count++] = arena_bytes(mem, all[i].name);
    }
    return ret;
}

void bus_permissions_find(struct bus_permissions *ret, const struct authority_subject *who,
                          const struct access_object *named, uint32_t named_n, struct arena *mem)
{
    *ret = (struct bus_permissions){.all = may_all(who, ACCESS_RIGHT_RUN, OBJECT_KIND_ANY)};
    if (ret->all)
        return;
    struct spots s = find_spots(who, named, named_n, mem);

    ret->publish = find_permission(&s, who, ACCESS_RIGHT_WRITE);
    ret->subscribe = find_permission(&s, who, ACCESS_RIGHT_READ);
    ret->seen = find_streams(who, ACCESS_RIGHT_SEE, named, named_n, mem);
    ret->read = find_streams(who, ACCESS_RIGHT_READ, named, named_n, mem);
    /* May read every message. */
    if (may_all(who, ACCESS_RIGHT_READ, OBJECT_KIND_TOPIC) &&
        may_all(who, ACCESS_RIGHT_READ, OBJECT_KIND_STREAM)) {
        ret->subscribe.allow.items[0] = bytes_str(">");
        ret->subscribe.allow.count = 1;
    }
}

bool bus_permissions_any(const struct authority_subject *who)
{
    for (uint32_t i = 0; i < who->roles_n; i++) {
        const struct role_row *row = who->roles[i].row;

        for (uint32_t k = 0; row && k < row->rules_n; k++) {
            enum object_kind kind = row->rules[k].on.kind;

            if (row->rules[k].may != ACCESS_RIGHT_DENY &&
                (kind == OBJECT_KIND_ANY || kind == OBJECT_KIND_TOPIC ||
                 kind == OBJECT_KIND_STREAM))
                return true;
        }
    }
    return false;
}
