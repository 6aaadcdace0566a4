#include "addons/bus/rules/rule_run.h"

#include "lib/base/rng.h"
#include "rule_fixture.h"
#include "test.h"

#include <stdio.h>
#include <string.h>

#define T(text) bytes_str(text)

static void test_each_message(void **state)
{
    (void)state;
    struct rule_fixture t;
    struct rule_text text = {.where = T("total > 10"),
                             .sets = {{T("total"), T("total * 0.5")}, {T("at"), T("@time")}},
                             .sets_n = 2,
                             .routes = {{T("shop.big"), T("total >= 100")},
                                        {T("shop.{country}.orders"), T("country is not null")}},
                             .routes_n = 2};

    rule_fixture_init(&t, &text, 1);
    rule_fixture_feed(&t, 0, 5, "{\"total\": 300, \"id\": 1.50}");
    rule_fixture_feed(&t, 0, 6, "{\"total\": 3, \"id\": 2}");
    rule_fixture_feed(&t, 0, 7, " {\"id\": 3, \"total\": 30, \"country\": \"d e\"} ");
    rule_fixture_feed(&t, 0, 8, "{\"total\": 30}");
    rule_fixture_feed(&t, 0, 9, "no JSON");
    rule_fixture_expect(
        &t, "shop.big {\"id\": 1.50, \"total\": 150, \"at\": 5}\n"
            "shop.d_e.orders {\"id\": 3, \"country\": \"d e\", \"total\": 15, \"at\": 7}\n");
    assert_string_equal(buf_cstr(&t.ids), "0.1 0.3 ");
    assert_int_equal(rule_run_counts(t.run).no_json, 1);
    assert_true(rule_run_deadline(t.run, 9) == INT64_MAX);
    rule_fixture_deinit(&t);
}

static struct rule_text counting(int64_t size_ms, int64_t every_ms, int64_t gap_ms)
{
    return (struct rule_text){.key = T("k"),
                              .sets = {{T("n"), T("count()")}, {T("sum"), T("sum(v)")}},
                              .sets_n = 2,
                              .size_ms = size_ms,
                              .every_ms = every_ms,
                              .gap_ms = gap_ms,
                              .to = T("out")};
}

static void test_windows_close_by_event_time(void **state)
{
    (void)state;
    struct rule_fixture t;
    struct rule_text text = counting(10, 0, 0);

    text.late_ms = 5;
    text.late_to = T("late");
    rule_fixture_init(&t, &text, 1);
    rule_fixture_feed(&t, 0, 1, "{\"k\": \"a\", \"v\": 1}");
    rule_fixture_feed(&t, 0, 12, "{\"k\": \"a\", \"v\": 2}");
    rule_fixture_feed(&t, 0, 9, "{\"k\": \"b\", \"v\": 4}"); /* in time */
    rule_fixture_expect(&t, "");
    rule_fixture_feed(&t, 0, 15, "{\"k\": \"a\", \"v\": 8}");
    rule_fixture_expect(&t,
                        "out {\"key\": \"a\", \"start\": 0, \"end\": 10, \"n\": 1, \"sum\": 1}\n"
                        "out {\"key\": \"b\", \"start\": 0, \"end\": 10, \"n\": 1, \"sum\": 4}\n");
    rule_fixture_feed(&t, 0, 9, "{\"k\": \"a\", \"v\": 16}");
    rule_fixture_expect(&t, "late {\"k\": \"a\", \"v\": 16}\n");
    rule_fixture_feed(&t, 0, 16, "{\"v\": 16}"); /* without a key */
    rule_fixture_advance(&t, 20000);
    rule_fixture_expect(
        &t, "out {\"key\": \"a\", \"start\": 10, \"end\": 20, \"n\": 2, \"sum\": 10}\n");
    assert_int_equal(rule_run_counts(t.run).bytes, 0);
    rule_fixture_deinit(&t);
}

static void test_a_silent_source_does_not_stall(void **state)
{
    (void)state;
    struct rule_fixture t;
    struct rule_text text = counting(1000, 0, 0);

    text.idle_ms = 5000;
    rule_fixture_init(&t, &text, 2);
    rule_fixture_feed(&t, 0, 100, "{\"k\": 1, \"v\": 1}");
    rule_fixture_feed(&t, 1, 200, "{\"k\": 1, \"v\": 1}");
    rule_fixture_feed(&t, 0, 1500, "{\"k\": 1, \"v\": 1}");
    rule_fixture_expect(&t, ""); /* source 1 may still have some */
    rule_fixture_feed(&t, 0, 5199, "{\"k\": 1, \"v\": 1}");
    rule_fixture_expect(&t, "");
    rule_fixture_feed(&t, 0, 5201, "{\"k\": 1, \"v\": 1}");
    rule_fixture_expect(&t,
                        "out {\"key\": 1, \"start\": 0, \"end\": 1000, \"n\": 2, \"sum\": 2}\n"
                        "out {\"key\": 1, \"start\": 1000, \"end\": 2000, \"n\": 1, \"sum\": 1}\n");
    rule_fixture_deinit(&t);
}

static void test_future_timestamps_are_rejected(void **state)
{
    (void)state;
    struct rule_fixture t;
    struct rule_text text = counting(1000, 0, 0);
    struct rule_message wrong = {0, 7, 1000, T("x"),
                                 T("{\"k\": 1, \"v\": 1, \"at\": \"2999-01-01T00:00:00Z\"}")};

    text.time = T("at");
    text.late_to = T("late");
    rule_fixture_init(&t, &text, 1);
    rule_fixture_feed(&t, 0, 1000, "{\"k\": 1, \"v\": 1, \"at\": 900}");
    rule_run_feed(t.run, &wrong, 1000);
    wrong.payload = T("{\"k\": 1, \"at\": \"soon\"}");
    rule_run_feed(t.run, &wrong, 1000);
    rule_fixture_feed(&t, 0, 1001, "{\"k\": 1, \"v\": 1, \"at\": 950}");
    rule_fixture_feed(&t, 0, 1002, "{\"k\": 2, \"v\": 1, \"at\": 1002}");
    rule_fixture_expect(
        &t,
        "late {\"k\": 1, \"v\": 1, \"at\": \"2999-01-01T00:00:00Z\"}\nlate {\"k\": 1, \"at\": \"soon\"}\n"
        "out {\"key\": 1, \"start\": 0, \"end\": 1000, \"n\": 2, \"sum\": 2}\n");
    assert_int_equal(rule_run_counts(t.run).wrong_time, 2);
    rule_fixture_deinit(&t);
}

static void test_patterns(void **state)
{
    (void)state;
    struct rule_fixture t;
    struct rule_text text = {.key = T("id"),
                             .first = T("kind == 'placed'"),
                             .without = T("kind == 'paid'"),
                             .within_ms = 900000,
                             .late_ms = 100,
                             .to = T("unpaid")};

    rule_fixture_init(&t, &text, 1);
    rule_fixture_feed(&t, 0, 1000, "{\"id\": 1, \"kind\": \"placed\"}");
    rule_fixture_feed(&t, 0, 1010, "{\"id\": 2, \"kind\": \"paid\"}"); /* overtook its order */
    rule_fixture_feed(&t, 0, 1005, "{\"id\": 2, \"kind\": \"placed\"}");
    rule_fixture_feed(&t, 0, 1020, "{\"id\": 3, \"kind\": \"placed\"}");
    rule_fixture_feed(&t, 0, 901020, "{\"id\": 3, \"kind\": \"paid\"}"); /* at the last moment */
    rule_fixture_fail_over(&t);
    rule_fixture_advance(&t, 800000);
    rule_fixture_expect(&t, "unpaid {\"id\": 1, \"kind\": \"placed\"}\n");
    rule_fixture_deinit(&t);

    text.then = T("kind == 'sent'");
    text.sets[0] = (struct rule_pair){T("took"), T("then.at - first.at")};
    text.sets_n = 1;
    text.make = true;
    rule_fixture_init(&t, &text, 1);
    rule_fixture_feed(&t, 0, 1000, "{\"id\": 1, \"kind\": \"placed\", \"at\": 3}");
    rule_fixture_feed(&t, 0, 1000, "{\"id\": 2, \"kind\": \"placed\", \"at\": 3}");
    rule_fixture_feed(&t, 0, 1010, "{\"id\": 2, \"kind\": \"paid\"}");
    rule_fixture_feed(&t, 0, 1020, "{\"id\": 2, \"kind\": \"sent\", \"at\": 9}");
    rule_fixture_feed(&t, 0, 1020, "{\"id\": 1, \"kind\": \"sent\", \"at\": 8}");
    rule_fixture_advance(&t, 2000000);
    rule_fixture_expect(&t, "unpaid {\"took\": 5}\n");
    rule_fixture_deinit(&t);
}

static void test_joins(void **state)
{
    (void)state;
    struct rule_fixture t;
    struct rule_text text = {
        .key = T("id"),
        .sides = {{T("order"), T("total is not null")}, {T("payment"), T("sum is not null")}},
        .sets = {{T("open"), T("order.total - payment.sum")}, {T("of"), T("@key")}},
        .sets_n = 2,
        .make = true,
        .having = T("open > 0"),
        .size_ms = 1000,
        .to = T("part")};

    rule_fixture_init(&t, &text, 1);
    rule_fixture_feed(&t, 0, 10, "{\"id\": 1, \"sum\": 2}");
    rule_fixture_feed(&t, 0, 11, "{\"id\": 1, \"total\": 5}");
    rule_fixture_feed(&t, 0, 12, "{\"id\": 1, \"sum\": 4}");
    rule_fixture_feed(&t, 0, 13, "{\"id\": 2, \"sum\": 4}");
    rule_fixture_feed(&t, 0, 14, "{\"id\": 1, \"sum\": 5}");
    rule_fixture_feed(&t, 0, 1000, "{}");
    rule_fixture_expect(&t, "part {\"open\": 3, \"of\": 1}\npart {\"open\": 1, \"of\": 1}\n");
    rule_fixture_deinit(&t);
}

static void test_states(void **state)
{
    (void)state;
    struct rule_fixture t;
    struct rule_text text = {
        .where = T("amount is not null"),
        .key = T("account"),
        .folds = {{T("balance"), T("default(state.balance, 0) + amount")},
                  {T("most"), T("if(state.most > amount, state.most, amount)")}},
        .folds_n = 2,
        .to = T("balance.{@key}")};

    rule_fixture_init(&t, &text, 1);
    rule_fixture_feed(&t, 0, 1, "{\"account\": \"a\", \"amount\": 5}");
    rule_fixture_feed(&t, 0, 2, "{\"account\": \"b\", \"amount\": 7, \"state\": 1}");
    rule_fixture_fail_over(&t);
    rule_fixture_feed(&t, 0, 3, "{\"account\": \"a\", \"amount\": -1.5}");
    rule_fixture_advance(&t, 100000);
    rule_fixture_expect(
        &t, "balance.a {\"balance\": 5, \"most\": 5}\nbalance.b {\"balance\": 7, \"most\": 7}\n"
            "balance.a {\"balance\": 3.5, \"most\": 5}\n");
    assert_string_equal(buf_cstr(&t.ids), "0.1@0+0.1 0.2@0+0.2 0.1@0+0.3 ");
    rule_fixture_deinit(&t);
}

static void test_evaluation_error_leaves_the_state_unchanged(void **state)
{
    (void)state;
    struct rule_fixture t;
    struct rule_text text = {
        .key = T("account"),
        .folds = {{T("balance"), T("default(state.balance, 0) + amount")}, {T("note"), T("note")}},
        .folds_n = 2,
        .to = T("balance")};

    rule_fixture_init(&t, &text, 1);
    rule_fixture_feed(&t, 0, 1, "{\"account\": \"a\", \"amount\": 5}");
    rule_fixture_feed(&t, 0, 2, "{\"account\": \"a\", \"note\": \"moved\"}");
    rule_fixture_feed(&t, 0, 3, "{\"account\": \"a\", \"amount\": 1}");
    rule_fixture_expect(
        &t,
        "balance {\"balance\": 5, \"note\": null}\nbalance {\"balance\": 5, \"note\": \"moved\"}\n"
        "balance {\"balance\": 6, \"note\": \"moved\"}\n");
    rule_fixture_deinit(&t);
}

/* ---- against what a list of all messages says ---- */

#define EVENTS 200
#define KEYS   4

struct event {
    int64_t at_ms;
    int key, value;
};

/* Messages overtake each other by up to 30 ms. */
static void make_events(struct rng *rng, struct event *events)
{
    int64_t at = 0;

    for (int i = 0; i < EVENTS; i++) {
        at += (int64_t)rng_below(rng, rng_below(rng, 10) ? 10 : 100);
        events[i] = (struct event){at - rng_between(rng, 0, at < 30 ? at : 30),
                                   (int)rng_below(rng, KEYS), (int)rng_below(rng, 9)};
    }
}

static void put_window(struct buf *out, const struct event *events, int key, int64_t start,
                       int64_t end)
{
    int n = 0, sum = 0;

    for (int i = 0; i < EVENTS; i++) {
        if (events[i].key == key && events[i].at_ms >= start && events[i].at_ms < end) {
            n++;
            sum += events[i].value;
        }
    }
    if (n)
        buf_printf(out,
                   "out {\"key\": %d, \"start\": %lld, \"end\": %lld, \"n\": %d, \"sum\": %d}\n",
                   key, (long long)start, (long long)end, n, sum);
}

static void run_events(struct rule_fixture *t, struct rng *rng, const struct event *events)
{
    char payload[64];

    for (int i = 0; i < EVENTS; i++) {
        snprintf(payload, sizeof(payload), "{\"k\": %d, \"v\": %d}", events[i].key,
                 events[i].value);
        rule_fixture_feed(t, 0, events[i].at_ms, payload);
        if (rng_below(rng, 20) == 0)
            rule_fixture_fail_over(t);
    }
    rule_fixture_advance(t, 100000);
}

static void test_windows_match_a_reference_model(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 100; seed++) {
        struct event events[EVENTS];
        struct buf wanted = {0};
        struct rule_fixture t;
        struct rng rng;

        rng_seed(&rng, seed);
        int64_t every = rng_between(&rng, 1, 50), size = every * rng_between(&rng, 1, 5);
        struct rule_text text = counting(size, every, 0);

        text.late_ms = 30;
        make_events(&rng, events);
        for (int64_t start = -size / every * every; start < EVENTS * 100; start += every) {
            for (int key = 0; key < KEYS; key++)
                put_window(&wanted, events, key, start, start + size);
        }
        rule_fixture_init(&t, &text, 1);
        run_events(&t, &rng, events);
        if (strcmp(buf_cstr(&wanted), buf_cstr(&t.out)) != 0)
            fail_msg("seed %llu: wanted\n%sgot\n%s", (unsigned long long)seed, buf_cstr(&wanted),
                     buf_cstr(&t.out));
        rule_fixture_deinit(&t);
        buf_deinit(&wanted);
    }
}

/* The session that begins with the first message at or after `from`; false: there is none. */
static bool next_session(const struct event *events, int key, int64_t gap, int64_t from,
                         int64_t *start, int64_t *end)
{
    bool more = true;

    *start = INT64_MAX;
    for (int i = 0; i < EVENTS; i++) {
        if (events[i].key == key && events[i].at_ms >= from && events[i].at_ms < *start)
            *start = events[i].at_ms;
    }
    for (*end = *start == INT64_MAX ? *start : *start + gap; more;) {
        more = false;
        for (int i = 0; i < EVENTS; i++) {
            if (events[i].key == key && events[i].at_ms >= *start && events[i].at_ms < *end &&
                events[i].at_ms + gap > *end) {
                *end = events[i].at_ms + gap;
                more = true;
            }
        }
    }
    return *start != INT64_MAX;
}

static void test_sessions_match_a_reference_model(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 100; seed++) {
        struct event events[EVENTS];
        struct buf wanted = {0};
        struct rule_fixture t;
        struct rng rng;
        size_t found = 0;

        rng_seed(&rng, seed);
        int64_t gap = rng_between(&rng, 5, 80), start, end;
        struct rule_text text = counting(0, 0, gap);

        text.late_ms = 30;
        make_events(&rng, events);
        rule_fixture_init(&t, &text, 1);
        run_events(&t, &rng, events);
        for (int key = 0; key < KEYS; key++) {
            for (int64_t from = 0; next_session(events, key, gap, from, &start, &end); from = end) {
                buf_reset(&wanted);
                put_window(&wanted, events, key, start, end);
                if (!strstr(buf_cstr(&t.out), buf_cstr(&wanted)))
                    fail_msg("seed %llu: wanted %sgot\n%s", (unsigned long long)seed,
                             buf_cstr(&wanted), buf_cstr(&t.out));
                found += wanted.len;
            }
        }
        assert_int_equal(found, t.out.len);
        rule_fixture_deinit(&t);
        buf_deinit(&wanted);
    }
}

static void test_a_takeover_repeats_ids(void **state)
{
    (void)state;
    struct rule_text text = counting(20, 5, 0);
    struct event events[EVENTS];
    struct rule_fixture a, b;
    struct rng rng;

    rng_seed(&rng, 3);
    text.late_ms = 30;
    make_events(&rng, events);
    rule_fixture_init(&a, &text, 1);
    rule_fixture_init(&b, &text, 1);
    run_events(&a, &rng, events);
    run_events(&b, &rng, events); /* hands over elsewhere */
    assert_string_equal(buf_cstr(&a.ids), buf_cstr(&b.ids));
    for (char *id = strtok((char *)(uintptr_t)buf_cstr(&a.ids), " "); id; id = strtok(NULL, " ")) {
        const char *first = strstr(buf_cstr(&b.ids), id); /* no other result has it */

        while (first && first != buf_cstr(&b.ids) && first[-1] != ' ')
            first = strstr(first + 1, id);
        assert_non_null(first);
        for (const char *next = strstr(first + 1, id); next; next = strstr(next + 1, id))
            assert_false(next[-1] == ' ' && next[strlen(id)] == ' ');
    }
    rule_fixture_deinit(&a);
    rule_fixture_deinit(&b);
}

static void test_a_broken_state_is_refused(void **state)
{
    (void)state;
    struct rule_text text = counting(20, 5, 0);
    struct buf kept = {0};
    struct rule_fixture t;
    struct rng rng;

    rng_seed(&rng, 5);
    rule_fixture_init(&t, &text, 1);
    for (int i = 0; i < 20; i++)
        rule_fixture_feed(&t, 0, i, "{\"k\": \"key\", \"v\": 1}");
    rule_run_save(t.run, &kept);
    for (size_t i = 0; i < 20000; i++) {
        struct rule_run *run = rule_run_new(&t.rule, 1, 0, NULL, NULL);
        uint8_t was = kept.data[i % kept.len];
        size_t len = i < kept.len ? i : kept.len;

        kept.data[i % kept.len] = (uint8_t)rng_u64(&rng);
        int r = rule_run_load(run, bytes_of(kept.data, len), 0);

        if (len < kept.len)
            assert_int_not_equal(r, 0);
        kept.data[i % kept.len] = was;
        rule_run_free(run);
    }
    buf_deinit(&kept);
    rule_fixture_deinit(&t);
}

static void test_long_keys_stay_apart(void **state)
{
    (void)state;
    struct rule_fixture t;
    struct rule_text text = {.key = T("id"),
                             .first = T("kind == 'placed'"),
                             .then = T("kind == 'paid'"),
                             .within_ms = 60000,
                             .sets = {{T("id"), T("first.id")}, {T("sum"), T("then.sum")}},
                             .sets_n = 2,
                             .make = true,
                             .to = T("paid")};

    rule_fixture_init(&t, &text, 1);
    rule_fixture_feed(&t, 0, 1000, "{\"id\": 1541815603606036481, \"kind\": \"placed\"}");
    rule_fixture_fail_over(&t);
    rule_fixture_feed(&t, 0, 1010, "{\"id\": 1541815603606036482, \"kind\": \"paid\", \"sum\": 1}");
    rule_fixture_feed(&t, 0, 1020,
                      "{\"id\": 1541815603606036481.0, \"kind\": \"paid\", \"sum\": 1e999}");
    rule_fixture_advance(&t, 100000);
    rule_fixture_expect(&t, "paid {\"id\": 1541815603606036481, \"sum\": 1e999}\n");
    rule_fixture_deinit(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_message),
        cmocka_unit_test(test_windows_close_by_event_time),
        cmocka_unit_test(test_a_silent_source_does_not_stall),
        cmocka_unit_test(test_future_timestamps_are_rejected),
        cmocka_unit_test(test_patterns),
        cmocka_unit_test(test_joins),
        cmocka_unit_test(test_states),
        cmocka_unit_test(test_evaluation_error_leaves_the_state_unchanged),
        cmocka_unit_test(test_windows_match_a_reference_model),
        cmocka_unit_test(test_sessions_match_a_reference_model),
        cmocka_unit_test(test_a_takeover_repeats_ids),
        cmocka_unit_test(test_a_broken_state_is_refused),
        cmocka_unit_test(test_long_keys_stay_apart),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
