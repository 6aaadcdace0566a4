#include "addons/bus/rules/rule.h"

#include <string.h>

#define DEFAULT_AHEAD_MS 60000
#define DEFAULT_IDLE_MS  10000

struct compiler {
    struct rule *rule;
    struct arena *mem;
    struct rule_error *error;
};

static int set_error(const struct compiler *p, const char *key, size_t at, const char *why)
{
    *p->error = (struct rule_error){key, at, why};
    return 1;
}

/* An empty text gives a NULL expression. */
static int compile_expr(const struct compiler *p, const struct expr **ret, const char *key,
                        struct bytes text, struct expr_scope *scope)
{
    struct expr_error error;

    *ret = NULL;
    if (!text.len || !expr_parse(ret, text, scope, &error))
        return 0;
    return set_error(p, key, error.at, error.why);
}

/* ---- mode and validation ---- */

static enum rule_mode mode_of(const struct rule_text *t)
{
    return t->folds_n                ? RULE_STATE
           : t->first.len            ? RULE_PATTERN
           : t->sides[0].text.len    ? RULE_JOIN
           : t->top.len              ? RULE_TOP
           : t->size_ms || t->gap_ms ? RULE_WINDOW
                                     : RULE_EACH;
}

static int check_window(const struct compiler *p)
{
    struct rule_text *t = &p->rule->text;
    bool window = t->size_ms || t->gap_ms;

    if (!t->every_ms)
        t->every_ms = t->size_ms;
    if (t->size_ms && t->gap_ms)
        return set_error(p, "window", 0, "takes either a size or a gap, not both");
    if (t->size_ms > RULE_LONGEST_MS || t->gap_ms > RULE_LONGEST_MS ||
        t->within_ms > RULE_LONGEST_MS)
        return set_error(p, t->within_ms ? "pattern" : "window", 0, "is longer than a year");
    if (t->every_ms > t->size_ms)
        return set_error(
            p, "window", 0,
            "has `every` longer than its size: messages between windows would be lost");
    if (t->every_ms && t->size_ms / t->every_ms > RULE_OVERLAP_MAX)
        return set_error(p, "window", 0,
                         "has `every` so short that each message is in more than 1000 windows");
    if ((p->rule->mode == RULE_TOP || p->rule->mode == RULE_JOIN) && !window)
        return set_error(p, p->rule->mode == RULE_TOP ? "top" : "join", 0,
                         "needs a window, as in window: 10s");
    return 0;
}

static int check_pattern(const struct compiler *p)
{
    const struct rule_text *t = &p->rule->text;

    if (p->rule->mode != RULE_PATTERN)
        return t->then.len || t->without.len || t->within_ms
                   ? set_error(p, "pattern", 0, "has no `first`")
                   : 0;
    if (t->size_ms || t->gap_ms || t->top.len || t->sides[0].text.len)
        return set_error(p, "pattern", 0, "cannot be used with window, top or join");
    if (!t->then.len && !t->without.len)
        return set_error(p, "pattern", 0, "needs either `then` or `without`");
    return t->within_ms > 0 ? 0
                            : set_error(p, "pattern", 0, "needs a time limit, as in within: 15m");
}

static int check_rule(const struct compiler *p)
{
    const struct rule_text *t = &p->rule->text;

    if (check_pattern(p) || check_window(p))
        return 1;
    if (t->folds_n &&
        (t->first.len || t->size_ms || t->gap_ms || t->top.len || t->sides[0].text.len))
        return set_error(p, "state", 0, "cannot be used with window, top, join or pattern");
    if (p->rule->mode == RULE_JOIN && (t->top.len || !t->sides[1].text.len))
        return set_error(p, "join", 0, "must have two sides, and cannot be used with `top`");
    if (p->rule->mode == RULE_WINDOW && !t->sets_n)
        return set_error(p, "set", 0,
                         "is missing: a window needs aggregates, as in set: {orders: count()}");
    if (t->late_ms < 0 || t->late_ms > RULE_LONGEST_MS || t->ahead_ms < 0 || t->idle_ms < 0)
        return set_error(p, "late", 0, "must have durations between 0 and a year");
    return 0;
}

/* ---- expressions ---- */

static int compile_message_exprs(const struct compiler *p)
{
    struct rule *r = p->rule;
    const struct rule_text *t = &r->text;
    struct expr_scope *s = &r->messages;
    const char *first = arena_printf(p->mem, "join." BYTES_FMT, BYTES_ARG(t->sides[0].name));
    const char *second = arena_printf(p->mem, "join." BYTES_FMT, BYTES_ARG(t->sides[1].name));

    return compile_expr(p, &r->where, "where", t->where, s) ||
           compile_expr(p, &r->time, "time", t->time, s) ||
           compile_expr(p, &r->key, "key", t->key, s) ||
           compile_expr(p, &r->top, "top", t->top, s) ||
           compile_expr(p, &r->sides[0], first, t->sides[0].text, s) ||
           compile_expr(p, &r->sides[1], second, t->sides[1].text, s) ||
           compile_expr(p, &r->first, "pattern.first", t->first, s) ||
           compile_expr(p, &r->then, "pattern.then", t->then, s) ||
           compile_expr(p, &r->without, "pattern.without", t->without, s);
}

static int compile_folds(const struct compiler *p)
{
    struct rule *r = p->rule;

    for (uint32_t i = 0; i < r->text.folds_n; i++) {
        const struct rule_pair *fold = &r->text.folds[i];
        const char *key = arena_printf(p->mem, "state." BYTES_FMT, BYTES_ARG(fold->name));

        if (!fold->text.len)
            return set_error(p, key, 0, "a value is missing");
        if (compile_expr(p, &r->folds[i], key, fold->text, &r->messages))
            return 1;
    }
    return 0;
}

static int compile_sets(const struct compiler *p)
{
    static const char *const window_fields[] = {"key", "start", "end", NULL};
    struct rule *r = p->rule;

    r->set_scope = r->mode == RULE_EACH ? &r->messages : &r->bases;
    if (r->mode == RULE_WINDOW) {
        r->bases.each = &r->messages;
        r->bases.names = window_fields;
    }
    for (uint32_t i = 0; i < r->text.sets_n; i++) {
        const struct rule_pair *set = &r->text.sets[i];
        const char *key = arena_printf(p->mem, "set." BYTES_FMT, BYTES_ARG(set->name));

        if (!set->text.len)
            return set_error(p, key, 0, "a value is missing");
        if (compile_expr(p, &r->sets[i], key, set->text, r->set_scope))
            return 1;
    }
    return 0;
}

/* Compiles a template such as shop.{country}.orders. */
static int compile_template(const struct compiler *p, struct rule_target *ret, const char *key,
                            struct bytes text)
{
    size_t at = 0;

    while (at < text.len) {
        bool value = text.data[at] == '{';
        size_t from = at += value;
        struct rule_part *part = &ret->parts[ret->parts_n++];

        while (at < text.len && text.data[at] != (value ? '}' : '{'))
            at++;
        if (value && at == text.len)
            return set_error(p, key, from, "this { is not closed");
        part->text = bytes_of(text.data + from, at - from);
        if (value && compile_expr(p, &part->value, key, part->text, &p->rule->results))
            return set_error(p, key, p->error->at + from, p->error->why);
        if (value && !part->value)
            return set_error(p, key, from, "a field is missing, as in {country}");
        at += value;
        if (ret->parts_n == RULE_PARTS_MAX && at < text.len)
            return set_error(p, key, at, "has too many fields");
    }
    return 0;
}

static int compile_targets(const struct compiler *p)
{
    struct rule *r = p->rule;

    if (compile_expr(p, &r->having, "having", r->text.having, &r->results))
        return 1;
    for (uint32_t i = 0; i < r->text.routes_n; i++) {
        const struct rule_pair *route = &r->text.routes[i];
        const char *key = arena_printf(p->mem, "route." BYTES_FMT, BYTES_ARG(route->name));
        struct rule_target *target = &r->targets[r->targets_n++];

        if (!route->text.len)
            return set_error(p, key, 0, "a condition is missing");
        if (compile_expr(p, &target->when, key, route->text, &r->results) ||
            compile_template(p, target, "route", route->name))
            return 1;
    }
    for (uint32_t i = 0; i < r->text.words_n; i++) {
        if (compile_template(p, &r->words[i], "do", r->text.words[i]))
            return 1;
    }
    if (r->text.call.len && compile_template(p, &r->call, "call", r->text.call))
        return 1;
    return r->text.to.len ? compile_template(p, &r->targets[r->targets_n++], "to", r->text.to) : 0;
}

int rule_compile(struct rule *ret, const struct rule_text *text, struct arena *mem,
                 struct rule_error *error)
{
    static const char *const message_meta[] = {"@subject", "@time", NULL};
    static const char *const result_meta[] = {"@key", "@start", "@end", NULL};
    struct compiler p = {ret, mem, error};

    memset(ret, 0, sizeof(*ret));
    ret->text = *text;
    ret->mode = mode_of(text);
    ret->messages.mem = ret->bases.mem = ret->results.mem = mem;
    ret->messages.meta = message_meta;
    ret->bases.meta = result_meta;
    ret->results.meta = ret->mode == RULE_EACH ? NULL : result_meta;
    if (!text->ahead_ms)
        ret->text.ahead_ms = DEFAULT_AHEAD_MS;
    if (!text->idle_ms)
        ret->text.idle_ms = DEFAULT_IDLE_MS;
    return check_rule(&p) || compile_message_exprs(&p) || compile_folds(&p) || compile_sets(&p) ||
           compile_targets(&p);
}
