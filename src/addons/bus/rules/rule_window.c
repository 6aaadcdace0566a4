/* Tumbling, sliding and session windows, for aggregates, `top` and joins. */
#include "addons/bus/rules/rule_run_internal.h"

static struct origin min_origin(struct origin a, struct origin b)
{
    return origin_compare(a, b) <= 0 ? a : b;
}

/* ---- adding a message to one window ---- */

static void add_to_top(struct rule_run *run, struct pane *pane, const struct current_message *c)
{
    struct value v = expr_eval(run->rule->top, run->fields, NULL, &run->mem);
    int order = 1;

    if (v.kind == VALUE_NONE || (pane->best.kind && !value_compare(&order, &v, &pane->best)) ||
        order < 0)
        return;
    if (order > 0) {
        pane_clear_messages(&run->panes, pane);
        panes_set_value(&run->panes, &pane->best, &v);
    }
    if (pane->messages_n < RULE_HELD_MAX)
        pane_add_message(&run->panes, pane, &c->m);
}

static void add_to_join(struct rule_run *run, struct pane *pane, const struct current_message *c)
{
    struct held_message m = c->m;

    for (uint32_t i = 0; i < 2; i++) {
        m.side = i;
        if (expr_is_true(run->rule->sides[i], run->fields, &run->mem) &&
            pane->messages_n < RULE_HELD_MAX)
            pane_add_message(&run->panes, pane, &m);
    }
}

static void add_to_pane(struct rule_run *run, struct pane *pane, const struct current_message *c)
{
    /* No other pane has this key and time, so the tree order is unaffected. */
    pane->origin = min_origin(pane->origin, c->m.origin);
    if (run->rule->mode == RULE_WINDOW)
        aggregates_add(run, pane->aggs, c->m.at_ms);
    else if (run->rule->mode == RULE_TOP)
        add_to_top(run, pane, c);
    else
        add_to_join(run, pane, c);
}

/* ---- window assignment ---- */

/* Adds the message to all open windows that contain its time. */
static bool add_to_fixed_windows(struct rule_run *run, const struct current_message *c)
{
    int64_t size = run->rule->text.size_ms, every = run->rule->text.every_ms, at = c->m.at_ms;
    int64_t past = at % every, start = at - past - (past < 0 ? every : 0);
    bool any = false;

    for (; start + size > at && start + size > run->watermark_ms; start -= every) {
        struct pane *pane = panes_find(&run->panes, c->key, start);

        if (!pane || pane->start_ms != start)
            pane = panes_add(&run->panes, c->key, start, start + size, c->m.origin);
        add_to_pane(run, pane, c);
        any = true;
    }
    return any;
}

/* Merges two sessions that a new message connects. */
static void merge_sessions(struct rule_run *run, struct pane *to, struct pane *from)
{
    struct panes *p = &run->panes;
    int order = 1;

    aggregates_merge(run, to->aggs, from->aggs);
    if (run->rule->mode == RULE_TOP && from->best.kind) {
        if (to->best.kind && !value_compare(&order, &from->best, &to->best))
            order = -1;
        if (order > 0) {
            pane_clear_messages(p, to);
            panes_set_value(p, &to->best, &from->best);
        }
    }
    for (struct held_message *m = from->messages; m && order >= 0 && to->messages_n < RULE_HELD_MAX;
         m = m->next)
        pane_add_message(p, to, m);
    int64_t start = from->start_ms < to->start_ms ? from->start_ms : to->start_ms;
    int64_t end = from->end_ms > to->end_ms ? from->end_ms : to->end_ms;
    struct origin origin = min_origin(to->origin, from->origin);

    panes_remove(p, from);
    panes_move(p, to, start, end, origin);
}

/* Opens a session for the message, merging all sessions that it overlaps. */
static bool add_to_session(struct rule_run *run, const struct current_message *c)
{
    int64_t start = c->m.at_ms, end = start + run->rule->text.gap_ms;
    struct pane *next, *other = panes_find(&run->panes, c->key, INT64_MIN), *pane = NULL;

    if (end <= run->watermark_ms)
        return false;
    for (; other && other->start_ms < end && bytes_equal(other->key, c->key); other = next) {
        next = panes_next(other);
        if (other->end_ms <= start)
            continue;
        if (pane)
            merge_sessions(run, pane, other);
        else
            pane = other;
    }
    if (!pane)
        pane = panes_add(&run->panes, c->key, start, end, c->m.origin);
    else
        panes_move(&run->panes, pane, start < pane->start_ms ? start : pane->start_ms,
                   end > pane->end_ms ? end : pane->end_ms, min_origin(pane->origin, c->m.origin));
    add_to_pane(run, pane, c);
    return true;
}

bool window_on_message(struct rule_run *run, const struct current_message *c)
{
    return run->rule->text.gap_ms ? add_to_session(run, c) : add_to_fixed_windows(run, c);
}

/* ---- closing ---- */

static void put_member(struct buf *out, struct bytes name, struct bytes value)
{
    struct value text = value_text(name);

    buf_str(out, out->len ? ", " : "{");
    value_write(out, &text);
    buf_printf(out, ": " BYTES_FMT, BYTES_ARG(value));
}

static void emit_aggregates(struct rule_run *run, const struct pane *pane)
{
    struct buf base = {0};

    if (run->rule->key)
        put_member(&base, bytes_str("key"), pane->key);
    buf_printf(&base, "%s\"start\": %lld, \"end\": %lld}", base.len ? ", " : "{",
               (long long)pane->start_ms, (long long)pane->end_ms);
    result_emit(run, &(struct result_source){.pane = pane}, buf_bytes(&base));
    buf_deinit(&base);
}

static void emit_pairs(struct rule_run *run, const struct pane *pane)
{
    const struct rule_text *t = &run->rule->text;
    struct buf base = {0};

    for (const struct held_message *a = pane->messages; a; a = a->next) {
        for (const struct held_message *b = a->side ? NULL : pane->messages; b; b = b->next) {
            if (!b->side)
                continue;
            buf_reset(&base);
            put_member(&base, t->sides[0].name, a->payload);
            put_member(&base, t->sides[1].name, b->payload);
            buf_byte(&base, '}');
            result_emit(run, &(struct result_source){pane, a, b}, buf_bytes(&base));
            if (t->once) {
                buf_deinit(&base);
                return;
            }
        }
    }
    buf_deinit(&base);
}

void window_close(struct rule_run *run, struct pane *pane)
{
    if (run->rule->mode == RULE_WINDOW)
        emit_aggregates(run, pane);
    else if (run->rule->mode == RULE_JOIN)
        emit_pairs(run, pane);
    else
        for (const struct held_message *m = pane->messages; m; m = m->next)
            result_emit(run, &(struct result_source){pane, m, NULL}, m->payload);
    panes_remove(&run->panes, pane);
}
