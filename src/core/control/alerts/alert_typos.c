#include "core/control/alerts/alert_typos.h"

#include "core/control/alerts/rule_set.h"
#include "core/control/common/context.h"
#include "core/wire/text.h"
#include "core/wire/wire_metric.h"
#include "lib/base/nearest.h"

#include <string.h>

#define TEXT_MAX DONE_WARNING_MAX

/* A list of known names. */
struct known_names {
    const char **items;
    uint32_t count, capacity;
    struct arena *mem;
};

static void add_name(struct known_names *n, struct bytes name)
{
    if (n->count == n->capacity) {
        uint32_t capacity = n->capacity * 2 + 16;
        const char **items = arena_array(n->mem, capacity, sizeof(*items));

        if (n->count)
            memcpy(items, n->items, n->count * sizeof(*items));
        n->items = items;
        n->capacity = capacity;
    }
    n->items[n->count++] = arena_str(n->mem, name);
}

static void add_services(struct known_names *n, const struct context *c)
{
    const struct service *s;

    SERVICES_FOREACH(s, &c->catalog)
    {
        if (s->has_row)
            add_name(n, s->row.name);
    }
}

static void add_hosts(struct known_names *n, const struct context *c)
{
    for (const struct member *m = members_first(c->catalog.members); m;
         m = members_next(c->catalog.members, m)) {
        if (m->row && !m->forgotten)
            add_name(n, m->row->name);
    }
}

static void add_volumes(struct known_names *n, const struct context *c)
{
    for (uint32_t i = 0; i < c->catalog.volumes.count; i++)
        add_name(n, c->catalog.volumes.items[i].name);
}

static void add_rules(struct known_names *n, const struct rule_set *set)
{
    for (uint32_t i = 0; i < set->rules_n; i++)
        add_name(n, set->rules[i].name);
}

/* Returns whether `part` matches any name. A * always matches. */
static bool has_match(const struct known_names *n, struct bytes part)
{
    for (uint32_t i = 0; i < n->count; i++) {
        if (metric_matches(part, bytes_str(n->items[i])))
            return true;
    }
    return bytes_equal_str(part, "*");
}

static void print_suggestion(struct buf *out, const struct known_names *n, struct bytes name)
{
    const char *near = nearest_word(name, n->items, n->count);

    if (near)
        buf_printf(out, ": did you mean %s?", near);
    else
        buf_str(out, " now");
}

static void print_unknown_name(struct buf *out, const struct known_names *n, const char *kind,
                               struct bytes name)
{
    buf_printf(out, "there is no %s " BYTES_FMT, kind, BYTES_ARG(name));
    print_suggestion(out, n, name);
}

static struct bytes make_warning(const struct buf *out, struct arena *mem)
{
    return wire_text_sanitize(mem, buf_bytes(out), TEXT_MAX);
}

static struct bytes first_part(struct bytes what)
{
    const uint8_t *slash = what.len ? memchr(what.data, '/', what.len) : NULL;

    return slash ? bytes_of(what.data, (size_t)(slash - what.data)) : what;
}

static struct bytes text_after(struct bytes what, struct bytes part)
{
    size_t skip = part.len < what.len ? part.len + 1 : part.len;

    return bytes_of(what.data + skip, what.len - skip);
}

/* ---- silences: RULE, SUBJECT or RULE/SUBJECT, where a subject may be SERVICE/SLOT ---- */

struct bytes alert_typos_check_silence(const struct context *c, const struct state *state,
                                       struct bytes what, struct arena *mem)
{
    struct known_names rules = {.mem = mem}, subjects = {.mem = mem}, all = {.mem = mem};
    struct bytes first = first_part(what), rest = text_after(what, first);
    struct rule_set set = {0};
    struct buf out = {0};

    rule_set_load(&set, state);
    add_rules(&rules, &set);
    rule_set_deinit(&set);
    add_services(&subjects, c);
    add_hosts(&subjects, c);
    add_volumes(&subjects, c);
    for (uint32_t i = 0; i < rules.count; i++)
        add_name(&all, bytes_str(rules.items[i]));
    for (uint32_t i = 0; i < subjects.count; i++)
        add_name(&all, bytes_str(subjects.items[i]));

    if (has_match(&subjects, first) ||
        (has_match(&rules, first) && (!rest.len || has_match(&subjects, first_part(rest)))))
        ; /* all names exist */
    else if (has_match(&rules, first))
        print_unknown_name(&out, &subjects, "service or host", first_part(rest));
    else if (rest.len && has_match(&subjects, first_part(rest)))
        print_unknown_name(&out, &rules, "rule", first);
    else
        print_unknown_name(&out, &all, "rule, service or host", first);
    struct bytes ret = make_warning(&out, mem);

    buf_deinit(&out);
    return ret;
}

/* ---- rules ---- */

/* Returns whether the rule turns off a default rule that does not exist. */
static bool disables_unknown_rule(const struct alert_rule *rule, const struct known_names *defaults)
{
    return rule->disabled && !rule->series.len && !has_match(defaults, rule->name);
}

static void check_rule(struct buf *out, const struct alert_rule *rule,
                       const struct known_names *services, const struct known_names *hosts,
                       const struct known_names *defaults)
{
    struct bytes kind = first_part(rule->series), name = first_part(text_after(rule->series, kind));
    bool is_host = bytes_equal_str(kind, "member");
    bool named = is_host || bytes_equal_str(kind, "service") || bytes_equal_str(kind, "instance");
    const struct known_names *known = is_host ? hosts : services;

    if (!disables_unknown_rule(rule, defaults) && (!named || has_match(known, name)))
        return;
    buf_printf(out, "%s" BYTES_FMT ": ", out->len ? "; " : "", BYTES_ARG(rule->name));
    if (disables_unknown_rule(rule, defaults)) {
        buf_str(out, "there is no rule of this name to turn off");
        print_suggestion(out, defaults, rule->name);
    } else {
        print_unknown_name(out, known, is_host ? "host" : "service", name);
    }
}

struct bytes alert_typos_check_rules(const struct context *c, const struct alert_rules *applied,
                                     struct arena *mem)
{
    struct known_names services = {.mem = mem}, hosts = {.mem = mem}, defaults = {.mem = mem};
    struct buf out = {0};
    uint32_t n;
    const struct alert_rule *default_rules = rule_set_defaults(&n);

    add_services(&services, c);
    add_hosts(&hosts, c);
    for (uint32_t i = 0; i < n; i++)
        add_name(&defaults, default_rules[i].name);
    for (uint32_t i = 0; i < applied->rules_n; i++)
        check_rule(&out, &applied->rules[i], &services, &hosts, &defaults);
    struct bytes ret = make_warning(&out, mem);

    buf_deinit(&out);
    return ret;
}

/* ---- remediation workflows ---- */

struct bytes alert_typos_check_flows(const struct state *state, const struct heal_flows *applied,
                                     const struct heal_flow *builtin, uint32_t builtin_n,
                                     struct arena *mem)
{
    struct known_names flows = {.mem = mem}, rules = {.mem = mem};
    struct rule_set set = {0};
    struct buf out = {0};

    rule_set_load(&set, state);
    add_rules(&rules, &set);
    rule_set_deinit(&set);
    for (uint32_t i = 0; i < builtin_n; i++)
        add_name(&flows, builtin[i].name);
    for (uint32_t i = 0; i < applied->flows_n; i++) {
        const struct heal_flow *f = &applied->flows[i];
        bool no_flow = f->disabled && !has_match(&flows, f->name);
        bool no_rule =
            !f->disabled && f->trigger == HEAL_TRIGGER_ALERT && !has_match(&rules, f->rule);

        if (!no_flow && !no_rule)
            continue;
        buf_printf(&out, "%s" BYTES_FMT ": ", out.len ? "; " : "", BYTES_ARG(f->name));
        if (no_flow) {
            buf_str(&out, "there is no flow of this name to turn off");
            print_suggestion(&out, &flows, f->name);
        } else {
            print_unknown_name(&out, &rules, "alert rule", f->rule);
        }
    }
    struct bytes ret = make_warning(&out, mem);

    buf_deinit(&out);
    return ret;
}
