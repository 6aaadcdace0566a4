#include "rule_fixture.h"

#include "test.h"

static void emit(void *arg, const struct rule_result *r)
{
    struct rule_fixture *t = arg;

    buf_printf(&t->out, BYTES_FMT " " BYTES_FMT "\n", BYTES_ARG(r->subject), BYTES_ARG(r->payload));
    buf_printf(&t->ids, "%s ", r->id);
}

void rule_fixture_init(struct rule_fixture *t, const struct rule_text *text, uint32_t sources)
{
    struct rule_error error;

    *t = (struct rule_fixture){0};
    if (rule_compile(&t->rule, text, &t->mem, &error))
        fail_msg("%s, %zu: %s", error.key, error.at, error.why);
    t->run = rule_run_new(&t->rule, sources, t->now_ms, emit, t);
}

void rule_fixture_deinit(struct rule_fixture *t)
{
    rule_run_free(t->run);
    arena_deinit(&t->mem);
    buf_deinit(&t->out);
    buf_deinit(&t->ids);
}

void rule_fixture_feed(struct rule_fixture *t, uint32_t source, int64_t at_ms, const char *payload)
{
    struct rule_message m = {source, ++t->seq, at_ms, bytes_str("shop.order"), bytes_str(payload)};

    t->now_ms = at_ms > t->now_ms ? at_ms : t->now_ms;
    rule_run_feed(t->run, &m, t->now_ms);
}

void rule_fixture_advance(struct rule_fixture *t, int64_t ms)
{
    int64_t end = t->now_ms + ms, due;

    while ((due = rule_run_deadline(t->run, t->now_ms)) <= end) {
        t->now_ms = due;
        rule_run_tick(t->run, due);
    }
    t->now_ms = end;
}

void rule_fixture_expect(struct rule_fixture *t, const char *lines)
{
    assert_string_equal(buf_cstr(&t->out), lines);
    buf_reset(&t->out);
}

void rule_fixture_fail_over(struct rule_fixture *t)
{
    struct buf state = {0}, again = {0};

    rule_run_save(t->run, &state);
    struct rule_run *other = rule_run_new(&t->rule, 1, t->now_ms, emit, t);

    assert_int_equal(rule_run_load(other, buf_bytes(&state), t->now_ms), 0);
    rule_run_save(other, &again);
    assert_true(bytes_equal(buf_bytes(&state), buf_bytes(&again)));
    rule_run_free(t->run);
    t->run = other;
    buf_deinit(&state);
    buf_deinit(&again);
}
