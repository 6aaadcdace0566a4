/* Builds results: applies `set` to the base object, and chooses the subject from the result's fields. */
#include "addons/bus/rules/rule_run_internal.h"

#include <string.h>

/* ---- ids ---- */

static void append_origin(struct buf *out, const struct held_message *m)
{
    if (m)
        buf_printf(out, "%s%u.%llu", out->len ? "+" : "", m->origin.source,
                   (unsigned long long)m->origin.seq);
}

/* The pane and the source messages together identify a result uniquely. */
static const char *make_result_id(struct rule_run *run, const struct result_source *src)
{
    struct buf id = {0};

    if (src->pane)
        buf_printf(&id, "%u.%llu@%lld", src->pane->origin.source,
                   (unsigned long long)src->pane->origin.seq, (long long)src->pane->start_ms);
    append_origin(&id, src->a);
    append_origin(&id, src->b);
    const char *ret = arena_str(&run->mem, buf_bytes(&id));

    buf_deinit(&id);
    return ret;
}

/* ---- payload ---- */

static bool is_replaced_by_set(const struct rule *r, struct bytes name)
{
    for (uint32_t i = 0; i < r->text.sets_n; i++) {
        if (bytes_equal(r->text.sets[i].name, name))
            return true;
    }
    return false;
}

static void put_name(struct buf *out, struct bytes name)
{
    struct value text = value_text(name);

    buf_str(out, out->len ? ", " : "{");
    value_write(out, &text);
    buf_str(out, ": ");
}

void object_put(struct rule_run *run, struct buf *out, const struct rule_pair *names,
                const struct expr *const *values, uint32_t n, const struct value *fields,
                const struct value *aggs)
{
    for (uint32_t i = 0; i < n; i++) {
        struct value v = expr_eval(values[i], fields, aggs, &run->mem);

        put_name(out, names[i].name);
        value_write(out, &v);
    }
}

/* Copies the members of `base`, except those that `set` replaces. */
static void put_unchanged_members(struct rule_run *run, struct buf *out, struct bytes base)
{
    struct bytes name, raw;
    struct value object;
    size_t at = 0;

    json_parse_value(&object, base, &run->mem);
    while (object.kind == VALUE_OBJECT && json_next_raw(object.text, &at, &name, &raw, &run->mem)) {
        if (is_replaced_by_set(run->rule, name))
            continue;
        put_name(out, name);
        buf_append(out, raw.data, raw.len);
    }
}

static void set_pane_meta(struct rule_run *run, const struct expr_scope *s, struct value *fields,
                          const struct pane *pane)
{
    uint32_t key = expr_find_meta(s, "@key"), start = expr_find_meta(s, "@start"),
             end = expr_find_meta(s, "@end");

    if (key != UINT32_MAX)
        json_parse_value(&fields[key], pane->key, &run->mem);
    if (start != UINT32_MAX)
        fields[start] = value_number(decimal_of(pane->start_ms));
    if (end != UINT32_MAX)
        fields[end] = value_number(decimal_of(pane->end_ms));
}

/* Returns the input of `set`: the current message's fields, or those of `base`. */
static const struct value *fields_for_sets(struct rule_run *run, const struct result_source *src,
                                           struct bytes base)
{
    const struct expr_scope *s = run->rule->set_scope;

    if (s == &run->rule->messages)
        return run->fields;
    struct value *fields = arena_array(&run->mem, JSON_FIELDS_MAX, sizeof(*fields));

    json_pick_fields(fields, s->fields, s->fields_n, base, &run->mem);
    set_pane_meta(run, s, fields, src->pane);
    return fields;
}

static struct bytes apply_sets(struct rule_run *run, const struct result_source *src,
                               struct bytes base)
{
    const struct rule *r = run->rule;
    struct value *aggs = arena_array(&run->mem, EXPR_AGGS_MAX, sizeof(*aggs));

    if (!r->text.sets_n)
        return base;
    const struct value *fields = fields_for_sets(run, src, base);

    for (uint32_t i = 0; i < r->bases.aggs_n; i++)
        aggs[i] = aggregate_value(&r->bases.aggs[i], &src->pane->aggs[i]);
    buf_reset(&run->object);
    if (!r->text.make)
        put_unchanged_members(run, &run->object, base);
    object_put(run, &run->object, r->text.sets, r->sets, r->text.sets_n, fields, aggs);
    buf_byte(&run->object, '}');
    return buf_bytes(&run->object);
}

/* ---- routing ---- */

/* Replaces characters that are invalid in a subject token with underscores. */
static void put_subject_token(struct buf *out, const struct value *v)
{
    size_t from = out->len;

    value_print(out, v);
    if (out->len == from)
        buf_byte(out, '_');
    for (size_t i = from; i < out->len; i++) {
        if (out->data[i] <= ' ' || out->data[i] == 127 || char_in(out->data[i], ".*>\"'\\"))
            out->data[i] = '_';
    }
}

/* With `is_subject`, values are sanitized as subject tokens. */
static struct bytes expand_template(struct rule_run *run, const struct rule_target *t,
                                    const struct value *fields, bool is_subject)
{
    struct buf out = {0};

    for (uint32_t i = 0; i < t->parts_n; i++) {
        const struct rule_part *part = &t->parts[i];

        if (part->value) {
            struct value v = expr_eval(part->value, fields, NULL, &run->mem);

            if (is_subject)
                put_subject_token(&out, &v);
            else
                value_print(&out, &v);
        } else {
            buf_append(&out, part->text.data, part->text.len);
        }
    }
    struct bytes ret = arena_bytes(&run->mem, buf_bytes(&out));

    buf_deinit(&out);
    return ret;
}

static void route_and_emit(struct rule_run *run, const struct result_source *src,
                           struct bytes payload)
{
    const struct rule *r = run->rule;
    struct value fields[JSON_FIELDS_MAX];
    struct rule_result result = {.payload = payload};

    if (r->results.fields_n)
        json_pick_fields(fields, r->results.fields, r->results.fields_n, payload, &run->mem);
    if (src->pane)
        set_pane_meta(run, &r->results, fields, src->pane);
    if (r->having && !expr_is_true(r->having, fields, &run->mem))
        return;
    for (uint32_t i = 0; i < r->targets_n && !result.subject.len; i++) {
        if (!r->targets[i].when || expr_is_true(r->targets[i].when, fields, &run->mem))
            result.subject = expand_template(run, &r->targets[i], fields, true);
    }
    if (r->targets_n && !result.subject.len)
        return; /* No route matches. */
    result.call = expand_template(run, &r->call, fields, true);
    for (uint32_t i = 0; i < r->text.words_n; i++)
        result.words[result.words_n++] = expand_template(run, &r->words[i], fields, false);
    result.id = make_result_id(run, src);
    run->counts.results++;
    run->emit(run->arg, &result);
}

void result_emit(struct rule_run *run, const struct result_source *src, struct bytes base)
{
    route_and_emit(run, src, apply_sets(run, src, base));
}

void result_emit_late(struct rule_run *run, const struct held_message *m)
{
    struct rule_result result = {
        .subject = run->rule->text.late_to, .payload = m->payload, .late = true};

    if (!result.subject.len)
        return;
    result.id = arena_printf(&run->mem, "late-%u.%llu", m->origin.source,
                             (unsigned long long)m->origin.seq);
    run->emit(run->arg, &result);
}
