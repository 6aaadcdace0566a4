/* The aggregates of windows. */
#include "addons/bus/rules/rule_run_internal.h"

static void add(struct value *sum, const struct value *v)
{
    if (sum->kind == VALUE_NONE)
        *sum = value_number(v->number);
    else if (sum->kind == VALUE_NUMBER && !decimal_add(&sum->number, sum->number, v->number))
        sum->kind = VALUE_BOOL; /* Marks an overflow, permanently. */
}

/* Whether `v` replaces the aggregate's current value. */
static bool replaces(enum tally_kind kind, const struct tally *t, const struct value *v,
                     int64_t at_ms)
{
    int order;

    if (v->kind == VALUE_NONE)
        return false;
    if (t->value.kind == VALUE_NONE)
        return true;
    if (kind == TALLY_FIRST)
        return at_ms < t->at_ms;
    if (kind == TALLY_LAST)
        return at_ms >= t->at_ms;
    return value_compare(&order, v, &t->value) && (kind == TALLY_MIN ? order < 0 : order > 0);
}

static void take(struct rule_run *run, enum tally_kind kind, struct tally *t, const struct value *v,
                 int64_t at_ms)
{
    if (kind == TALLY_SUM || kind == TALLY_AVG) {
        if (v->kind != VALUE_NUMBER)
            return;
        t->n++;
        add(&t->value, v);
    } else if (replaces(kind, t, v, at_ms)) {
        panes_keep(&run->panes, &t->value, v);
        t->at_ms = at_ms;
    }
}

void tally_take(struct rule_run *run, struct tally *tallies, int64_t at_ms)
{
    const struct expr_scope *s = &run->rule->bases;

    for (uint32_t i = 0; i < s->tallies_n; i++) {
        const struct expr_tally *t = &s->tallies[i];

        if (t->kind == TALLY_COUNT) {
            tallies[i].n += !t->of || expr_true(t->of, run->fields, &run->mem);
            continue;
        }
        struct value v = expr_value(t->of, run->fields, NULL, &run->mem);

        take(run, t->kind, &tallies[i], &v, at_ms);
    }
}

void tally_merge(struct rule_run *run, struct tally *to, const struct tally *from)
{
    const struct expr_scope *s = &run->rule->bases;

    for (uint32_t i = 0; i < s->tallies_n; i++) {
        enum tally_kind kind = s->tallies[i].kind;

        if (kind == TALLY_COUNT || kind == TALLY_SUM || kind == TALLY_AVG) {
            to[i].n += from[i].n;
            if (from[i].value.kind == VALUE_NUMBER)
                add(&to[i].value, &from[i].value);
            else if (from[i].value.kind == VALUE_BOOL)
                to[i].value = from[i].value;
        } else {
            take(run, kind, &to[i], &from[i].value, from[i].at_ms);
        }
    }
}

struct value tally_value(const struct expr_tally *t, const struct tally *tally)
{
    struct value ret = tally->value;

    if (t->kind == TALLY_COUNT)
        return value_number(decimal_of(tally->n));
    if (t->kind != TALLY_SUM && t->kind != TALLY_AVG)
        return ret;
    if (ret.kind == VALUE_BOOL)
        return (struct value){0};
    if (t->kind == TALLY_SUM)
        return value_number(ret.number); /* An empty sum is 0. */
    return tally->n && decimal_divide(&ret.number, ret.number, decimal_of(tally->n))
               ? ret
               : (struct value){0};
}
