#include "addons/bus/rules/rule_run_internal.h"

#include "lib/base/mem.h"

struct rule_run *rule_run_new(const struct rule *rule, uint32_t sources, int64_t now_ms,
                              void (*emit)(void *arg, const struct rule_result *r), void *arg)
{
    struct rule_run *run = mem_alloc(sizeof(*run));

    run->rule = rule;
    run->emit = emit;
    run->arg = arg;
    run->sources_n = sources;
    run->watermark_ms = INT64_MIN;
    run->panes.aggs_n = rule->bases.aggs_n;
    for (uint32_t i = 0; i < sources; i++)
        run->sources[i].received_ms = now_ms;
    return run;
}

void rule_run_free(struct rule_run *run)
{
    if (!run)
        return;
    panes_deinit(&run->panes);
    arena_deinit(&run->mem);
    buf_deinit(&run->object);
    mem_free(run);
}

/* ---- messages ---- */

bool message_parse_fields(struct rule_run *run, const struct held_message *m)
{
    const struct expr_scope *s = &run->rule->messages;
    uint32_t subject = expr_find_meta(s, "@subject"), time = expr_find_meta(s, "@time");

    if (!json_pick_fields(run->fields, s->fields, s->fields_n, m->payload, &run->mem))
        return false;
    if (subject != UINT32_MAX)
        run->fields[subject] = value_text(m->subject);
    if (time != UINT32_MAX)
        run->fields[time] = value_number(decimal_of(m->at_ms));
    return true;
}

static bool read_key(struct rule_run *run, struct current_message *c)
{
    struct buf text = {0};

    c->key = bytes_str("null");
    if (!run->rule->key)
        return true;
    struct value v = expr_eval(run->rule->key, run->fields, NULL, &run->mem);

    value_write_key(&text, &v);
    c->key = arena_bytes(&run->mem, buf_bytes(&text));
    buf_deinit(&text);
    return v.kind != VALUE_NONE;
}

/* Parses a message's fields and key. Returns false if it is not JSON or has no key. */
static bool parse_fields_and_key(struct rule_run *run, struct current_message *c)
{
    return message_parse_fields(run, &c->m) && read_key(run, c);
}

/* ---- time ---- */

static bool is_idle(const struct rule_run *run, const struct source *s, int64_t now_ms)
{
    return now_ms - s->received_ms >= run->rule->text.idle_ms;
}

/* Returns the event time of the active source that is furthest behind. If all are idle, extrapolates from the latest
 * one by the clock. INT64_MIN if unknown. */
static int64_t min_event_time(const struct rule_run *run, int64_t now_ms)
{
    int64_t active_min = INT64_MAX, idle_max = INT64_MIN;

    for (uint32_t i = 0; i < run->sources_n; i++) {
        const struct source *s = &run->sources[i];

        if (!is_idle(run, s, now_ms)) {
            int64_t time = s->has_time ? s->time_ms : INT64_MIN;

            active_min = time < active_min ? time : active_min;
        } else if (s->has_time && s->time_ms + (now_ms - s->received_ms) > idle_max) {
            idle_max = s->time_ms + (now_ms - s->received_ms);
        }
    }
    return active_min == INT64_MAX ? idle_max : active_min;
}

static void close_panes(struct rule_run *run, int64_t time_ms)
{
    struct pane *pane;

    while ((pane = panes_first_by_end(&run->panes)) && pane->end_ms <= time_ms) {
        if (run->rule->mode == RULE_PATTERN)
            pattern_close(run, pane);
        else
            window_close(run, pane);
        arena_reset(&run->mem);
    }
}

/* Processes the buffered messages up to the watermark, in event-time order. */
static void release_waiting(struct rule_run *run)
{
    struct held_message *m;

    while ((m = panes_first_waiting(&run->panes)) && m->at_ms <= run->watermark_ms) {
        struct current_message c = {.m = *m};

        close_panes(run, m->at_ms);
        if (parse_fields_and_key(run, &c))
            pattern_on_message(run, &c);
        panes_remove_waiting(&run->panes, m);
        arena_reset(&run->mem);
    }
}

static void advance_watermark(struct rule_run *run, int64_t now_ms)
{
    int64_t time = min_event_time(run, now_ms);

    if (time == INT64_MIN || time - run->rule->text.late_ms <= run->watermark_ms)
        return;
    run->watermark_ms = time - run->rule->text.late_ms;
    release_waiting(run);
    close_panes(run, run->watermark_ms);
}

void rule_run_tick(struct rule_run *run, int64_t now_ms)
{
    advance_watermark(run, now_ms);
    arena_reset(&run->mem);
}

int64_t rule_run_deadline(struct rule_run *run, int64_t now_ms)
{
    const struct pane *pane = panes_first_by_end(&run->panes);
    const struct held_message *m = panes_first_waiting(&run->panes);
    int64_t first = pane ? pane->end_ms : INT64_MAX, due = INT64_MAX, ahead = INT64_MIN;

    first = m && m->at_ms < first ? m->at_ms : first;
    if (first == INT64_MAX)
        return INT64_MAX;
    for (uint32_t i = 0; i < run->sources_n; i++) {
        const struct source *s = &run->sources[i];

        if (!is_idle(run, s, now_ms))
            due = s->received_ms + run->rule->text.idle_ms < due
                      ? s->received_ms + run->rule->text.idle_ms
                      : due;
        else if (s->has_time && s->time_ms - s->received_ms > ahead)
            ahead = s->time_ms - s->received_ms;
    }
    /* All sources are idle, so the clock drives time. */
    if (due == INT64_MAX && ahead != INT64_MIN)
        due = first + run->rule->text.late_ms - ahead;
    return due > now_ms ? due : now_ms + 1;
}

/* ---- input ---- */

/* Sets the message's event time. Returns false if it is invalid or too far in the future. */
static bool read_time(struct rule_run *run, struct held_message *m, int64_t now_ms)
{
    if (!run->rule->time)
        return true;
    struct value v = expr_eval(run->rule->time, run->fields, NULL, &run->mem);

    v = expr_to_time(&v);
    if (v.kind != VALUE_NUMBER || !decimal_to_int(&m->at_ms, v.number))
        return false;
    uint32_t time = expr_find_meta(&run->rule->messages, "@time");

    if (time != UINT32_MAX)
        run->fields[time] = value_number(decimal_of(m->at_ms));
    return m->at_ms > -RULE_LONGEST_MS && m->at_ms <= now_ms + run->rule->text.ahead_ms;
}

static void emit_stateless(struct rule_run *run, const struct held_message *m)
{
    result_emit(run, &(struct result_source){.a = m}, m->payload);
}

/* Returns false if the message is late, or the state is full. */
static bool add_to_state(struct rule_run *run, const struct current_message *c)
{
    if (run->panes.bytes > RULE_MEMORY_MAX) {
        run->counts.full++;
        return false;
    }
    if (run->rule->mode == RULE_STATE) {
        fold_on_message(run, c);
        return true;
    }
    if (run->rule->mode != RULE_PATTERN)
        return window_on_message(run, c);
    if (c->m.at_ms < run->watermark_ms)
        return false;
    panes_add_waiting(&run->panes, &c->m);
    return true;
}

static void process_message(struct rule_run *run, const struct held_message *m)
{
    struct current_message c = {.m = *m};

    if (run->rule->where && !expr_is_true(run->rule->where, run->fields, &run->mem))
        return;
    run->counts.matched++;
    if (run->rule->mode == RULE_EACH) {
        emit_stateless(run, m);
    } else if (!read_key(run, &c)) {
        run->counts.no_key++;
    } else if (!add_to_state(run, &c)) {
        run->counts.late++;
        result_emit_late(run, m);
    }
}

void rule_run_feed(struct rule_run *run, const struct rule_message *message, int64_t now_ms)
{
    struct source *s = &run->sources[message->source];
    struct held_message m = {.origin = {message->source, message->seq},
                             .at_ms = message->at_ms,
                             .subject = message->subject,
                             .payload = message->payload};

    run->counts.received++;
    s->received_ms = now_ms;
    if (!message_parse_fields(run, &m)) {
        run->counts.no_json++;
    } else if (!read_time(run, &m, now_ms)) {
        run->counts.wrong_time++;
        result_emit_late(run, &m);
    } else {
        process_message(run, &m);
        s->time_ms = s->has_time && s->time_ms > m.at_ms ? s->time_ms : m.at_ms;
        s->has_time = true;
        if (run->rule->mode != RULE_EACH)
            advance_watermark(run, now_ms);
    }
    arena_reset(&run->mem);
}

struct rule_counts rule_run_counts(const struct rule_run *run)
{
    struct rule_counts ret = run->counts;

    ret.panes = run->panes.count;
    ret.bytes = run->panes.bytes;
    return ret;
}
