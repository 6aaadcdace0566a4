/* Keyed state: one object per key, which the key's messages update in order of arrival. */
#include "addons/bus/rules/rule_run_internal.h"

/* Returns the message with an additional member `state`. */
static struct bytes add_state_member(struct rule_run *run, struct bytes message,
                                     const struct pane *pane)
{
    struct bytes state = pane->messages ? pane->messages->payload : bytes_str("null"), name;
    struct value object, first;
    size_t at = 0;

    json_parse_value(&object, message, &run->mem);
    if (object.kind != VALUE_OBJECT)
        object.text = bytes_str("{}");
    bool empty = !json_next(object.text, &at, &name, &first, &run->mem);

    return bytes_str(arena_printf(&run->mem, "%.*s%s\"state\": " BYTES_FMT "}",
                                  (int)object.text.len - 1, (const char *)object.text.data,
                                  empty ? "" : ", ", BYTES_ARG(state)));
}

/* A field that evaluates to null keeps its previous value. Otherwise one malformed message could erase a balance. */
static struct bytes fill_nulls(struct rule_run *run, struct bytes next, const struct pane *pane)
{
    struct bytes name, raw, old_name, old;
    size_t at = 0, old_at = 0, copied = 0;
    struct buf ret = {0};

    /* Both objects have the rule's fields in the same order. */
    while (pane->messages && json_next_raw(next, &at, &name, &raw, &run->mem) &&
           json_next_raw(pane->messages->payload, &old_at, &old_name, &old, &run->mem)) {
        if (!bytes_equal_str(raw, "null") || !bytes_equal(name, old_name))
            continue;
        buf_append(&ret, next.data + copied, (size_t)(raw.data - next.data) - copied);
        buf_append(&ret, old.data, old.len);
        copied = (size_t)(raw.data - next.data) + raw.len;
    }
    if (!copied)
        return next;
    buf_append(&ret, next.data + copied, next.len - copied);
    next = arena_bytes(&run->mem, buf_bytes(&ret));
    buf_deinit(&ret);
    return next;
}

void fold_on_message(struct rule_run *run, const struct current_message *c)
{
    const struct rule *r = run->rule;
    struct pane *pane = panes_find(&run->panes, c->key, 0);
    struct buf state = {0};
    struct held_message m = c->m;

    if (!pane)
        pane = panes_add(&run->panes, c->key, 0, INT64_MAX, c->m.origin);
    m.payload = add_state_member(run, c->m.payload, pane);
    message_parse_fields(run, &m);
    object_put(run, &state, r->text.folds, r->folds, r->text.folds_n, run->fields,
               /* aggs= */ NULL);
    buf_byte(&state, '}');
    m.payload = fill_nulls(run, buf_bytes(&state), pane);
    pane_clear_messages(&run->panes, pane);
    pane_add_message(&run->panes, pane, &m);
    result_emit(run, &(struct result_source){pane, &m, NULL}, m.payload);
    buf_deinit(&state);
}
