/* The aggregates of windows. */
#include "addons/bus/rules/rule_run_internal.h"

static void add_to_sum(struct value *sum, const struct value *v)
{
    if (sum->kind == VALUE_NONE)
        *sum = value_number(v->number);
    else if (sum->kind == VALUE_NUMBER && !decimal_add(&sum->number, sum->number, v->number))
        sum->kind = VALUE_BOOL; /* Marks an overflow, permanently. */
}

/* Whether `v` replaces the aggregate's current value. */
static bool should_replace(enum agg_kind kind, const struct aggregate *agg, const struct value *v,
                           int64_t at_ms)
{
    int order;

    if (v->kind == VALUE_NONE)
        return false;
    if (agg->value.kind == VALUE_NONE)
        return true;
    if (kind == AGG_FIRST)
        return at_ms < agg->at_ms;
    if (kind == AGG_LAST)
        return at_ms >= agg->at_ms;
    return value_compare(&order, v, &agg->value) && (kind == AGG_MIN ? order < 0 : order > 0);
}

static void add_value(struct rule_run *run, enum agg_kind kind, struct aggregate *agg,
                      const struct value *v, int64_t at_ms)
{
    if (kind == AGG_SUM || kind == AGG_AVG) {
        if (v->kind != VALUE_NUMBER)
            return;
        agg->n++;
        add_to_sum(&agg->value, v);
    } else if (should_replace(kind, agg, v, at_ms)) {
        panes_set_value(&run->panes, &agg->value, v);
        agg->at_ms = at_ms;
    }
}

void aggregates_add(struct rule_run *run, struct aggregate *aggs, int64_t at_ms)
{
    const struct expr_scope *s = &run->rule->bases;

    for (uint32_t i = 0; i < s->aggs_n; i++) {
        const struct expr_aggregate *def = &s->aggs[i];

        if (def->kind == AGG_COUNT) {
            aggs[i].n += !def->arg || expr_is_true(def->arg, run->fields, &run->mem);
            continue;
        }
        struct value v = expr_eval(def->arg, run->fields, NULL, &run->mem);

        add_value(run, def->kind, &aggs[i], &v, at_ms);
    }
}

void aggregates_merge(struct rule_run *run, struct aggregate *to, const struct aggregate *from)
{
    const struct expr_scope *s = &run->rule->bases;

    for (uint32_t i = 0; i < s->aggs_n; i++) {
        enum agg_kind kind = s->aggs[i].kind;

        if (kind == AGG_COUNT || kind == AGG_SUM || kind == AGG_AVG) {
            to[i].n += from[i].n;
            if (from[i].value.kind == VALUE_NUMBER)
                add_to_sum(&to[i].value, &from[i].value);
            else if (from[i].value.kind == VALUE_BOOL)
                to[i].value = from[i].value;
        } else {
            add_value(run, kind, &to[i], &from[i].value, from[i].at_ms);
        }
    }
}

struct value aggregate_value(const struct expr_aggregate *def, const struct aggregate *agg)
{
    struct value ret = agg->value;

    if (def->kind == AGG_COUNT)
        return value_number(decimal_of(agg->n));
    if (def->kind != AGG_SUM && def->kind != AGG_AVG)
        return ret;
    if (ret.kind == VALUE_BOOL)
        return (struct value){0};
    if (def->kind == AGG_SUM)
        return value_number(ret.number); /* An empty sum is 0. */
    return agg->n && decimal_divide(&ret.number, ret.number, decimal_of(agg->n))
               ? ret
               : (struct value){0};
}
