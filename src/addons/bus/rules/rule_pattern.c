/*
 * Patterns: A, then B, without C, within a time limit. Messages arrive here in event-time order. Each A opens a pane,
 * which lasts until the time limit.
 */
#include "addons/bus/rules/rule_run_internal.h"

static void emit_match(struct rule_run *run, struct pane *pane, const struct held_message *then)
{
    struct buf base = {0};

    buf_printf(&base, "{\"first\": " BYTES_FMT ", \"then\": " BYTES_FMT "}",
               BYTES_ARG(pane->messages->payload), BYTES_ARG(then->payload));
    result_emit(run, &(struct result_source){pane, pane->messages, then}, buf_bytes(&base));
    buf_deinit(&base);
}

/* Ends all open matches of the message's key, and emits them if `completes`. */
static void end_matches(struct rule_run *run, const struct current_message *c, bool completes)
{
    struct pane *next, *pane = panes_find(&run->panes, c->key, INT64_MIN);

    for (; pane && bytes_equal(pane->key, c->key); pane = next) {
        next = panes_next(pane);
        if (c->m.at_ms >= pane->end_ms)
            continue;
        if (completes)
            emit_match(run, pane, &c->m);
        panes_remove(&run->panes, pane);
    }
}

void pattern_on_message(struct rule_run *run, const struct current_message *c)
{
    const struct rule *r = run->rule;

    if (r->without && expr_is_true(r->without, run->fields, &run->mem))
        end_matches(run, c, /* completes= */ false);
    if (r->then && expr_is_true(r->then, run->fields, &run->mem))
        end_matches(run, c, /* completes= */ true);
    if (!expr_is_true(r->first, run->fields, &run->mem))
        return;
    struct pane *pane =
        panes_add(&run->panes, c->key, c->m.at_ms, c->m.at_ms + r->text.within_ms + 1, c->m.origin);

    pane_add_message(&run->panes, pane, &c->m);
}

void pattern_close(struct rule_run *run, struct pane *pane)
{
    if (!run->rule->then)
        result_emit(run, &(struct result_source){pane, pane->messages, NULL},
                    pane->messages->payload);
    panes_remove(&run->panes, pane);
}
