#include "core/auth/authority.h"

#include "core/auth/rolebook.h"
#include "core/wire/handlers.h"

#include <string.h>

/* Maximum number of rules that a role name such as app:NAME implies. */
#define IDENTITY_RULES 3u

struct access_object authority_object(enum object_kind kind, struct bytes name)
{
    return (struct access_object){.kind = kind, .name = name};
}

struct access_object authority_wildcard(enum object_kind kind)
{
    return (struct access_object){.kind = kind, .prefix = true};
}

/* ---- a single name ---- */

static bool is_separator(uint8_t c)
{
    return c == '.' || c == '/';
}

static bool has_name_prefix(enum object_kind kind, struct bytes name, struct bytes prefix)
{
    if (kind != OBJECT_KIND_TOPIC || prefix.len > name.len)
        return bytes_starts(name, prefix);
    for (size_t i = 0; i < prefix.len; i++) {
        if (name.data[i] != prefix.data[i] &&
            !(is_separator(name.data[i]) && is_separator(prefix.data[i])))
            return false;
    }
    return true;
}

/* Returns how specifically a rule's object matches; 0 for no match. Here an object with `prefix` represents a name
 * with that prefix that no more specific rule matches. */
static size_t match_score(const struct access_object *on, const struct access_object *object)
{
    if (on->kind == OBJECT_KIND_ANY)
        return 1;
    if (on->kind != object->kind)
        return 0;
    if (!on->prefix) {
        bool same = !object->prefix && on->name.len == object->name.len &&
                    has_name_prefix(on->kind, object->name, on->name);

        return same ? SIZE_MAX : 0;
    }
    if (has_name_prefix(on->kind, object->name, on->name))
        return 2 + on->name.len;
    bool root = on->kind == OBJECT_KIND_TOPIC && !object->prefix &&
                on->name.len == object->name.len + 1 &&
                is_separator(on->name.data[object->name.len]) &&
                has_name_prefix(on->kind, on->name, object->name);

    return root ? 2 + on->name.len : 0;
}

/* Like match_score(), for a stack or for a service of the stack `stack`. */
static size_t match_score_in_stack(const struct access_rule *rule,
                                   const struct access_object *object,
                                   const struct access_object *stack)
{
    const struct access_object *on = &rule->object;

    if (on->kind == OBJECT_KIND_STACK) {
        size_t score = match_score(on, stack);

        /* stack:* is more specific than service:* */
        return score && on->prefix ? score + 1 : score;
    }
    if (on->kind != OBJECT_KIND_SERVICE)
        return on->kind == OBJECT_KIND_ANY;
    if (on->prefix && !on->name.len)
        return 2;
    return rule->permission == ACCESS_PERMISSION_DENY && match_score(on, object) ? SIZE_MAX : 0;
}

/* Whether a rule's prefix ends inside the stack of a queue or function STACK:NAME. As with services, that grants
 * nothing: the rule stream:a-* is not about the stack a-b. */
static bool grants_across_stacks(const struct access_rule *rule, const struct access_object *object)
{
    if ((object->kind != OBJECT_KIND_STREAM && object->kind != OBJECT_KIND_TOPIC) ||
        rule->permission == ACCESS_PERMISSION_DENY || !rule->object.name.len)
        return false;
    for (size_t i = 0; i < object->name.len && !is_separator(object->name.data[i]); i++) {
        if (object->name.data[i] == HANDLER_SEPARATOR)
            return rule->object.name.len < i;
    }
    return false;
}

/* The best matching rule so far, within one role or across all policies. */
struct rule_match {
    size_t score;
    struct access_rule rule;
    const struct authority_role *role;
};

static bool takes_precedence(enum access_permission a, enum access_permission b)
{
    return b != ACCESS_PERMISSION_DENY && (a == ACCESS_PERMISSION_DENY || a > b);
}

static void keep_best_match(struct rule_match *best, struct rule_match m)
{
    if (m.score > best->score || (m.score && m.score == best->score &&
                                  takes_precedence(m.rule.permission, best->rule.permission)))
        *best = m;
}

static void find_best_rule(struct rule_match *best, const struct authority_role *role,
                           const struct access_rule *rules, uint32_t n,
                           const struct access_object *object, const struct access_object *stack)
{
    for (uint32_t i = 0; i < n; i++) {
        size_t score = stack ? match_score_in_stack(&rules[i], object, stack)
                             : match_score(&rules[i].object, object);

        if (!grants_across_stacks(&rules[i], object))
            keep_best_match(best, (struct rule_match){score, rules[i], role});
    }
}

static uint32_t get_implied_rules(const struct authority_role *role, bool is_releasing,
                                  struct access_rule ret[IDENTITY_RULES])
{
    if (role->identity.kind == OBJECT_KIND_ANY)
        return 0;
    if (role->identity.kind == OBJECT_KIND_STACK) {
        ret[0] = (struct access_rule){is_releasing ? ACCESS_PERMISSION_RUN : ACCESS_PERMISSION_READ,
                                      role->identity};
        return 1;
    }
    ret[0] = (struct access_rule){ACCESS_PERMISSION_WRITE, role->identity};
    ret[1] = (struct access_rule){ACCESS_PERMISSION_SEE, authority_wildcard(OBJECT_KIND_SERVICE)};
    ret[2] = (struct access_rule){ACCESS_PERMISSION_SEE, authority_wildcard(OBJECT_KIND_NODE)};
    return role->identity.kind == OBJECT_KIND_SERVICE ? IDENTITY_RULES : IDENTITY_RULES - 1;
}

static void combine_matches(struct rule_match *combined, const struct rule_match *match)
{
    if (match->score &&
        (!combined->score || takes_precedence(match->rule.permission, combined->rule.permission)))
        *combined = *match;
}

/* Returns nothing unless the object is one service of a stack. */
static struct bytes find_stack_of(const struct authority_subject *who,
                                  const struct access_object *object)
{
    return object->kind == OBJECT_KIND_SERVICE && !object->prefix && who->book
               ? rolebook_stack_of(who->book, object->name)
               : (struct bytes){0};
}

static void add_grant(struct rule_match *combined, const struct rule_match *match)
{
    if (match->rule.permission != ACCESS_PERMISSION_DENY)
        combine_matches(combined, match);
}

/* As in Consul, an identity such as app:NAME is merged with the policies, so it can lift their wider `deny`. Each side
 * also counts alone, or a narrow rule of one would lower what the other grants. */
static struct rule_match evaluate_object(const struct authority_subject *who,
                                         const struct access_object *object)
{
    struct rule_match combined = {0}, policies = {0}, merged = {0};
    struct access_rule implied[IDENTITY_RULES];
    struct access_object owner = authority_object(OBJECT_KIND_STACK, find_stack_of(who, object));
    const struct access_object *stack = object->kind == OBJECT_KIND_STACK ? object
                                        : owner.name.len                  ? &owner
                                                                          : NULL;

    for (uint32_t i = 0; i < who->roles_n; i++) {
        const struct authority_role *role = &who->roles[i];
        uint32_t implied_n = get_implied_rules(role, who->is_releasing, implied);
        struct rule_match own = {0};
        bool deploys = role->identity.kind == OBJECT_KIND_STACK;
        bool is_identity = implied_n && !deploys, is_policy = role->row && role->row->policy;

        find_best_rule(&own, role, implied, implied_n, object, deploys ? stack : NULL);
        if (role->row)
            find_best_rule(&own, role, role->row->rules, role->row->rules_n, object, stack);
        if (is_identity || is_policy)
            keep_best_match(&merged, own);
        if (is_identity)
            add_grant(&combined, &own);
        else if (is_policy)
            keep_best_match(&policies, own);
        else
            combine_matches(&combined, &own);
    }
    add_grant(&combined, &policies);
    combine_matches(&combined, &merged);
    return combined;
}

static bool is_allowed(const struct rule_match *m, enum access_permission permission)
{
    return m->score && m->rule.permission != ACCESS_PERMISSION_DENY &&
           m->rule.permission >= permission;
}

/* ---- all names with a prefix ---- */

/* Names get the same verdict unless a rule distinguishes them, so it is enough to check the objects that the rules
 * name. Sets *ret to the first match that refuses. */
static void check_nested_rules(const struct authority_subject *who,
                               enum access_permission permission,
                               const struct access_object *object, const struct access_rule *rules,
                               uint32_t n, struct rule_match *ret)
{
    for (uint32_t i = 0; i < n && is_allowed(ret, permission); i++) {
        const struct access_object *on = &rules[i].object;
        /* The object service:* includes the services of all stacks. */
        bool stacks = on->kind == OBJECT_KIND_STACK && object->kind == OBJECT_KIND_SERVICE &&
                      !object->name.len;

        if (!stacks &&
            (on->kind != object->kind || !has_name_prefix(on->kind, on->name, object->name)))
            continue;
        if (rules[i].permission != ACCESS_PERMISSION_DENY && find_stack_of(who, on).len)
            continue; /* such a rule has no effect, so it distinguishes nothing */
        struct rule_match nested = evaluate_object(who, on);

        if (!is_allowed(&nested, permission))
            *ret = nested;
    }
}

static struct rule_match evaluate_prefix(const struct authority_subject *who,
                                         enum access_permission permission,
                                         const struct access_object *object)
{
    struct rule_match m = evaluate_object(who, object);
    struct access_rule implied[IDENTITY_RULES];

    for (uint32_t i = 0; i < who->roles_n && is_allowed(&m, permission); i++) {
        const struct authority_role *role = &who->roles[i];

        check_nested_rules(who, permission, object, implied,
                           get_implied_rules(role, who->is_releasing, implied), &m);
        if (role->row)
            check_nested_rules(who, permission, object, role->row->rules, role->row->rules_n, &m);
    }
    return m;
}

static struct rule_match evaluate_everything(const struct authority_subject *who,
                                             enum access_permission permission)
{
    struct access_object all = authority_wildcard(OBJECT_KIND_ANY);
    struct rule_match m = evaluate_object(who, &all);

    for (uint32_t i = 0; i < who->roles_n && is_allowed(&m, permission); i++) {
        const struct role_row *row = who->roles[i].row;
        struct access_rule implied[IDENTITY_RULES];
        uint32_t implied_n = get_implied_rules(&who->roles[i], who->is_releasing, implied);

        for (uint32_t k = 0; k < implied_n + (row ? row->rules_n : 0) && is_allowed(&m, permission);
             k++) {
            struct rule_match nested = evaluate_object(
                who, k < implied_n ? &implied[k].object : &row->rules[k - implied_n].object);

            if (!is_allowed(&nested, permission))
                m = nested;
        }
    }
    return m;
}

bool authority_allows(const struct authority_subject *who, enum access_permission permission,
                      struct access_object object, struct authority_verdict *why)
{
    struct rule_match m = object.kind == OBJECT_KIND_ANY ? evaluate_everything(who, permission)
                          : object.prefix                ? evaluate_prefix(who, permission, &object)
                                                         : evaluate_object(who, &object);
    bool allowed = is_allowed(&m, permission);

    if (!why)
        return allowed;
    *why = (struct authority_verdict){.allowed = allowed, .rule = m.rule};
    if (m.role)
        why->role = m.role->row && m.role->row->label.len ? m.role->row->label : m.role->name;
    return allowed;
}

struct access_object authority_topic_object(struct bytes pattern)
{
    size_t len = 0;

    while (len < pattern.len && pattern.data[len] != '*' && pattern.data[len] != '#' &&
           pattern.data[len] != '>')
        len++;
    return (struct access_object){OBJECT_KIND_TOPIC, bytes_of(pattern.data, len),
                                  len < pattern.len};
}

uint32_t authority_subscribed_topics(struct bytes pattern, struct access_object ret[2])
{
    ret[0] = authority_topic_object(pattern);
    size_t len = ret[0].name.len;

    if (!ret[0].prefix || !len || pattern.data[len] != '#')
        return 1;
    ret[1] = authority_object(OBJECT_KIND_TOPIC, bytes_of(pattern.data, len - 1));
    return 2;
}

bool authority_may_subscribe(const struct authority_subject *who, const struct bytes *patterns,
                             uint32_t n)
{
    struct access_object topics[2];
    bool allowed = true;

    for (uint32_t i = 0; i < n && allowed; i++) {
        for (uint32_t k = authority_subscribed_topics(patterns[i], topics); k > 0 && allowed; k--)
            allowed = authority_allows(who, ACCESS_PERMISSION_READ, topics[k - 1], /* why= */ NULL);
    }
    return allowed;
}

struct role_row authority_describe_role(const struct authority_role *role, struct arena *mem)
{
    struct role_row row = role->row ? *role->row : (struct role_row){.name = role->name};
    struct access_rule *rules = arena_array(mem, IDENTITY_RULES + row.rules_n, sizeof(*rules));
    uint32_t n = get_implied_rules(role, /* is_releasing= */ false, rules);

    row.policy = row.policy || (n > 0 && role->identity.kind != OBJECT_KIND_STACK);
    for (uint32_t i = 0; i < row.rules_n && n < ROLE_ROW_RULES_MAX_ITEMS; i++)
        rules[n++] = row.rules[i];
    row.rules = rules;
    row.rules_n = n;
    row.source = (struct bytes){0};
    return row;
}

bool authority_only_releases(const struct authority_subject *who, struct bytes stack)
{
    struct access_object object = authority_object(OBJECT_KIND_STACK, stack);
    struct authority_subject copy = *who;

    copy.is_releasing = false;
    if (authority_allows(&copy, ACCESS_PERMISSION_RUN, object, /* why= */ NULL))
        return false;
    copy.is_releasing = true;
    return authority_allows(&copy, ACCESS_PERMISSION_RUN, object, /* why= */ NULL);
}

bool authority_is_admin(const struct authority_subject *who)
{
    return authority_allows(who, ACCESS_PERMISSION_GRANT, authority_wildcard(OBJECT_KIND_ANY),
                            /* why= */ NULL);
}

bool authority_count_request(const struct authority_subject *who, kith_time now_us)
{
    struct token_rate rate = {who->limits.requests, who->limits.requests};

    return !who->rate_bucket || !rate.per_second ||
           token_bucket_take(who->rate_bucket, rate, now_us, 1, /* reserve_permille= */ 0);
}

/* ---- protocol check ---- */

/* Sets of verbs are bit masks. */
#define BIT(verb) (1u << (verb))

static const uint32_t user_verbs =
    BIT(AUTHORITY_HELLO) | BIT(AUTHORITY_READ) | BIT(AUTHORITY_LOGS) | BIT(AUTHORITY_APPLY) |
    BIT(AUTHORITY_CHANGE) | BIT(AUTHORITY_REGISTER) | BIT(AUTHORITY_KEYS) | BIT(AUTHORITY_HALT) |
    BIT(AUTHORITY_MEMBER) | BIT(AUTHORITY_FORGET) | BIT(AUTHORITY_PUBLISH) |
    BIT(AUTHORITY_SUBSCRIBE);

static uint32_t verbs_of(enum principal_kind kind)
{
    switch (kind) {
    case PRINCIPAL_KIND_UNAUTHENTICATED:
        return BIT(AUTHORITY_HELLO);
    case PRINCIPAL_KIND_NODE:
        return BIT(AUTHORITY_HELLO) | BIT(AUTHORITY_GOSSIP) | BIT(AUTHORITY_FORWARD) |
               BIT(AUTHORITY_ANSWER);
    case PRINCIPAL_KIND_CLIENT:
        return BIT(AUTHORITY_HELLO) | BIT(AUTHORITY_READ) | BIT(AUTHORITY_PUBLISH) |
               BIT(AUTHORITY_SUBSCRIBE);
    case PRINCIPAL_KIND_OPERATOR:
        return user_verbs;
    case PRINCIPAL_KIND_LOCAL:
        return user_verbs | BIT(AUTHORITY_BACKUP);
    }
    return 0;
}

bool authority_may_send(enum principal_kind kind, enum authority_verb verb)
{
    return verb != AUTHORITY_NOTHING && (verbs_of(kind) & BIT(verb));
}

#include "core/wire/gen/senders.inc"

enum authority_verb authority_verb_of(uint32_t kind)
{
    return kind < sizeof(verb_of_kind) ? (enum authority_verb)verb_of_kind[kind]
                                       : AUTHORITY_NOTHING;
}
