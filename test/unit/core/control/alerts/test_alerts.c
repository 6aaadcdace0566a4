#include "core/control/alerts/alerts.h"

#include "core/control/alerts/alert_rows.h"
#include "core/control/placement/scheduler.h"
#include "core/control/services/bus.h"
#include "core/wire/gen/key.h"
#include "world.h"

#include "test.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Samples host metrics, as every daemon does. */
static void sample(struct world *w)
{
    for (unsigned k = 0; k < w->nodes_n; k++) {
        if (!w->nodes[k].up)
            continue;
        struct turn t = world_begin(&w->nodes[k]);

        control_on_sample(w->nodes[k].control, &t);
        world_finish(&w->nodes[k], &t);
    }
}

static void pass(struct world *w, kith_time for_us)
{
    for (kith_time until_us = w->now_us + for_us; w->now_us < until_us;) {
        sample(w);
        world_pass(w, KITH_SEC);
    }
}

#define until(w, condition, for_us)                                                                \
    do {                                                                                           \
        kith_time until_us_ = (w)->now_us + (for_us);                                              \
        while (!(condition) && (w)->now_us < until_us_)                                            \
            pass(w, KITH_SEC);                                                                     \
        if (!(condition))                                                                          \
            world_complain(w, #condition);                                                         \
        assert_true(condition);                                                                    \
    } while (0)

/* ---- what people say ---- */

static void send_settings(struct world *w, struct alert_rules settings)
{
    struct buf payload = {0};

    put_alert_rules_encode(&payload, &(struct put_alert_rules){.rules = settings});
    world_request(w, 0, WIRE_PUT_ALERT_RULES, buf_bytes(&payload));
    world_until(w, w->reply_kind, KITH_SEC);
    buf_deinit(&payload);
}

static void send_rules(struct world *w, const struct alert_rule *rules, uint32_t n)
{
    struct alert_receiver to = {.name = bytes_str("people"), .mail = bytes_str("ops@example.org")};

    send_settings(
        w, (struct alert_rules){.rules = rules, .rules_n = n, .receivers = &to, .receivers_n = 1});
}

static void put_rules(struct world *w, const struct alert_rule *rules, uint32_t n)
{
    send_rules(w, rules, n);
    assert_int_equal(w->reply_kind, WIRE_DONE);
}

static void mark(struct world *w, const struct mark_alert *request)
{
    struct buf payload = {0};

    mark_alert_encode(&payload, request);
    world_request(w, 0, WIRE_MARK_ALERT, buf_bytes(&payload));
    world_until(w, w->reply_kind, KITH_SEC);
    buf_deinit(&payload);
}

/* As this node lists them. */
static uint32_t listed(struct world *w, unsigned node, bool all, struct alert_info *ret_first,
                       struct arena *mem)
{
    struct get_alerts request = {.all = all};
    struct buf payload = {0};
    struct alert_list list;
    struct wire_error err;

    get_alerts_encode(&payload, &request);
    world_request(w, node, WIRE_GET_ALERTS, buf_bytes(&payload));
    world_until(w, w->reply_kind, KITH_SEC);
    assert_int_equal(w->reply_kind, WIRE_ALERT_LIST);
    assert_int_equal(alert_list_decode(&list, arena_bytes(mem, buf_bytes(&w->reply)), mem, &err),
                     0);
    if (list.alerts_n && ret_first)
        *ret_first = list.alerts[0];
    buf_deinit(&payload);
    return list.alerts_n;
}

static uint32_t count(struct world *w, unsigned node)
{
    struct arena mem = {0};
    uint32_t n = listed(w, node, /* all= */ false, NULL, &mem);

    arena_deinit(&mem);
    return n;
}

/* Counts the log lines from any host that start with `begin`. */
static unsigned said(struct world *w, const char *begin)
{
    unsigned n = 0;

    for (const char *line = buf_cstr(&w->log); line && *line;) {
        n += !strncmp(line, begin, strlen(begin));
        line = strchr(line, '\n');
        line += line != NULL;
    }
    return n;
}

/* ---- stories ---- */

static void test_host_loss_and_recovery_each_notify_once(void **state)
{
    (void)state;
    struct world *w = world_new(4);
    struct alert_info first;
    struct arena mem = {0};

    put_rules(w, NULL, 0);
    pass(w, 20 * KITH_SEC);
    assert_int_equal(count(w, 0), 0);
    world_power_off(w, 3);
    pass(w, 50 * KITH_SEC);
    assert_int_equal(said(w, "message"), 0); /* not yet */
    until(w, said(w, "alert host-gone d@"), 40 * KITH_SEC);
    pass(w, 60 * KITH_SEC);
    assert_int_equal(said(w, "message"), 1);
    for (unsigned k = 0; k < 3; k++)
        assert_int_equal(count(w, k), 1);
    assert_int_equal(listed(w, 1, false, &first, &mem), 1);
    assert_int_equal(first.severity, ALERT_SEVERITY_CRITICAL);
    assert_non_null(strstr(arena_str(&mem, first.advice), "kith host rm d"));
    world_restart(w, 3);
    until(w, said(w, "over host-gone d@"), 60 * KITH_SEC);
    assert_int_equal(count(w, 0), 0);
    assert_int_equal(listed(w, 0, /* all= */ true, NULL, &mem), 1);
    pass(w, 60 * KITH_SEC);
    assert_int_equal(said(w, "message"), 2);
    arena_deinit(&mem);
    world_free(w);
}

/* One of the hosts evaluates the alerts about hosts again as soon as it is back. */
static void host_gone_ends_soon_after_any_host_returns(void **state)
{
    (void)state;
    for (unsigned k = 0; k < 3; k++) {
        struct world *w = world_new(3);

        put_rules(w, NULL, 0);
        pass(w, KITH_MIN);
        world_power_off(w, k);
        until(w, said(w, "alert host-gone"), 3 * KITH_MIN);
        world_restart(w, k);
        pass(w, ALERTS_START_DELAY + ALERTS_INTERVAL);
        assert_int_equal(count(w, k), 0);
        world_free(w);
    }
}

static void withdraw_verdict(struct world *w, unsigned about, unsigned by)
{
    struct node *n = &w->nodes[by];
    struct turn t = world_begin(n);
    struct buf value = {0};

    verdict_row_encode(&value, &(struct verdict_row){.withdrawn = true});
    assert_int_equal(state_put(n->state, TABLE_ID_VERDICT, ulid_bytes(&w->nodes[about].id),
                               buf_bytes(&value), w->nodes[about].incarnation, 0),
                     0);
    buf_deinit(&value);
    world_finish(n, &t);
}

/* A host that has reached nobody withdraws all its verdicts when any other host returns. */
static void host_gone_outlasts_a_withdrawn_verdict_until_that_is_confirmed(void **state)
{
    (void)state;
    struct world *w = world_new(3);

    put_rules(w, NULL, 0);
    world_power_off(w, 1); /* not the coordinator */
    until(w, said(w, "alert host-gone b@"), 3 * KITH_MIN);
    withdraw_verdict(w, 1, 0);
    pass(w, ALERTS_INTERVAL + KITH_SEC);
    world_dead(w, 1, 0);
    pass(w, 30 * KITH_SEC);
    assert_int_equal(count(w, 0), 1);
    assert_int_equal(said(w, "message"), 1);
    withdraw_verdict(w, 1, 0);
    until(w, said(w, "over host-gone b@"), 40 * KITH_SEC);
    world_free(w);
}

/* Their senders are different hosts, which record their deliveries in one row at the same moment. */
static void test_each_of_several_receivers_is_notified_once(void **state)
{
    (void)state;
    static const char *const names[] = {"r0", "r1", "r2", "r3", "r4", "r5", "r6", "r7"};
    struct alert_receiver to[RECEIVERS_MAX];
    struct world *w = world_new(5);

    for (unsigned i = 0; i < RECEIVERS_MAX; i++)
        to[i] = (struct alert_receiver){.name = bytes_str(names[i]),
                                        .mail = bytes_str("ops@example.org")};
    send_settings(w, (struct alert_rules){.receivers = to, .receivers_n = RECEIVERS_MAX});
    pass(w, 20 * KITH_SEC);
    world_power_off(w, 4);
    pass(w, 3 * KITH_MIN);
    assert_int_equal(said(w, "alert host-gone e@"), RECEIVERS_MAX);
    world_restart(w, 4);
    pass(w, 3 * KITH_MIN);
    assert_int_equal(said(w, "over host-gone e@"), RECEIVERS_MAX);
    /* A host that returns at once takes over from senders whose records were overwritten. */
    for (unsigned host = 0; host < 4; host++) {
        buf_reset(&w->log);
        world_power_off(w, host);
        until(w, said(w, "alert host-gone") == RECEIVERS_MAX, 3 * KITH_MIN);
        world_restart(w, host);
        pass(w, 3 * KITH_MIN);
        assert_int_equal(said(w, "over host-gone"), RECEIVERS_MAX);
    }
    world_free(w);
}

static void test_a_lost_majority_is_an_alert(void **state)
{
    (void)state;
    struct world *w = world_new(3);

    put_rules(w, NULL, 0);
    world_power_off(w, 2);
    pass(w, 2 * KITH_MIN);
    assert_int_equal(said(w, "alert no-majority"), 0);
    world_power_off(w, 1);
    until(w, said(w, "alert no-majority a@"), 2 * KITH_MIN);
    until(w, said(w, "alert host-gone b@"), 30 * KITH_SEC);
    world_restart(w, 1);
    until(w, said(w, "over no-majority a@"), 2 * KITH_MIN);
    world_free(w);
}

static void test_next_host_sends_when_receivers_are_unreachable(void **state)
{
    (void)state;
    struct world *w = world_new(4);

    put_rules(w, NULL, 0);
    for (unsigned k = 0; k < 2; k++)
        w->nodes[k].unheard = true;
    world_power_off(w, 3);
    until(w, said(w, "alert host-gone d@c"), 3 * KITH_MIN);
    pass(w, 60 * KITH_SEC);
    assert_int_equal(said(w, "message"), 1);
    world_free(w);
}

static void set_unheard(struct world *w, bool unheard)
{
    for (unsigned k = 0; k < w->nodes_n; k++)
        w->nodes[k].unheard = unheard;
}

static void test_a_failed_delivery_is_retried_within_seconds(void **state)
{
    (void)state;
    struct world *w = world_new(3);

    put_rules(w, NULL, 0);
    set_unheard(w, true);
    world_power_off(w, 2);
    until(w, count(w, 0) == 1, 2 * KITH_MIN);
    pass(w, 30 * KITH_SEC); /* both hosts have failed */
    set_unheard(w, false);
    until(w, said(w, "alert host-gone c@"), 25 * KITH_SEC);
    world_free(w);
}

static void test_a_failing_receiver_is_an_alert_until_it_is_reached(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct alert_info first;
    struct arena mem = {0};

    put_rules(w, NULL, 0);
    set_unheard(w, true);
    world_power_off(w, 2);
    pass(w, 10 * KITH_MIN);
    world_restart(w, 2);
    until(w, count(w, 0) == 1, 2 * KITH_MIN);
    assert_int_equal(listed(w, 0, false, &first, &mem), 1);
    assert_non_null(
        strstr(arena_str(&mem, first.text), "do not reach the receiver people: no route"));
    set_unheard(w, false);
    until(w, said(w, "message"), NOTIFIER_RETRY_MAX + 15 * KITH_SEC);
    until(w, count(w, 0) == 0, KITH_MIN);
    arena_deinit(&mem);
    world_free(w);
}

static void test_alertmanager_gets_an_alert_until_it_resolves_even_if_silenced(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct alert_receiver to = {.name = bytes_str("am"),
                                .alertmanager = bytes_str("http://am:9093")};
    struct buf payload = {0};

    put_alert_rules_encode(
        &payload, &(struct put_alert_rules){.rules = {.receivers = &to, .receivers_n = 1}});
    world_request(w, 0, WIRE_PUT_ALERT_RULES, buf_bytes(&payload));
    pass(w, KITH_MIN);
    assert_int_equal(said(w, "message"), 0);
    world_power_off(w, 2);
    until(w, said(w, "alert host-gone c@") == 2, 2 * KITH_MIN);
    mark(w, &(struct mark_alert){.silence = bytes_str("host-gone/*")});
    pass(w, 10 * NOTIFIER_RESEND);
    assert_in_range(said(w, "alert host-gone c@"), 10, 12);
    world_restart(w, 2);
    until(w, said(w, "over host-gone c@"), 2 * KITH_MIN);
    unsigned messages = said(w, "message");

    pass(w, 4 * NOTIFIER_RESEND);
    assert_int_equal(said(w, "message"), messages);
    buf_deinit(&payload);
    world_free(w);
}

static void test_silenced_or_acknowledged_alerts_do_not_notify(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct alert_info first;
    struct arena mem = {0};

    put_rules(w, NULL, 0);
    mark(w, &(struct mark_alert){.silence = bytes_str("host-gone/*"), .for_ms = 180000});
    world_power_off(w, 2);
    until(w, count(w, 0) == 1, 2 * KITH_MIN);
    pass(w, 30 * KITH_SEC);
    assert_int_equal(said(w, "message"), 0);
    assert_int_equal(listed(w, 0, false, &first, &mem), 1);
    assert_true(first.silenced_until_ms > 0 && !first.acked_by.len);
    mark(w, &(struct mark_alert){.ack = bytes_of(first.id.data, 6), .by = bytes_str("Ada")});
    assert_int_equal(w->reply_kind, WIRE_DONE);
    pass(w, KITH_SEC);
    assert_int_equal(listed(w, 1, false, &first, &mem), 1);
    assert_true(bytes_equal_str(first.acked_by, "Ada"));
    pass(w, 3 * KITH_MIN); /* the silence is over */
    assert_int_equal(said(w, "message"), 0);
    mark(w, &(struct mark_alert){.ack = bytes_str("0123456789abcdef")});
    assert_true(world_refused(w, "kith alerts"));
    arena_deinit(&mem);
    world_free(w);
}

/* What the last request was answered with. */
static struct done answered(struct world *w, struct arena *mem)
{
    struct wire_error err;
    struct done done;

    assert_int_equal(w->reply_kind, WIRE_DONE);
    assert_int_equal(done_decode(&done, arena_bytes(mem, buf_bytes(&w->reply)), mem, &err), 0);
    return done;
}

static void expect_warning(struct world *w, const char *silence, const char *warning)
{
    struct arena mem = {0};

    mark(w, &(struct mark_alert){.silence = bytes_str(silence), .for_ms = 1000});
    assert_string_equal(arena_str(&mem, answered(w, &mem).warning), warning);
    arena_deinit(&mem);
}

static void test_unknown_names_cause_a_warning(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    struct service_spec web = world_spec("web", 1, NULL);
    struct arena mem = {0};

    world_apply(w, 0, &web, 1);
    pass(w, KITH_SEC);
    expect_warning(w, "host-gone", "");
    expect_warning(w, "host-gone/*", "");
    expect_warning(w, "*/web", "");
    expect_warning(w, "web/0", "");
    expect_warning(w, "service-short/web", "");
    expect_warning(w, "b", "");
    expect_warning(w, "hostgone",
                   "there is no rule, service or host hostgone: did you mean host-gone?");
    expect_warning(w, "service-short/wbe", "there is no service or host wbe: did you mean web?");
    expect_warning(w, "service-shrt/web",
                   "there is no rule service-shrt: did you mean service-short?");
    expect_warning(w, "elsewhere", "there is no rule, service or host elsewhere now");

    const struct alert_rule rules[] = {
        {.name = bytes_str("own"), .series = bytes_str("service/wbe/missing")},
        {.name = bytes_str("all"), .series = bytes_str("service/*/missing")},
        {.name = bytes_str("away"), .series = bytes_str("member/zebra/gone")},
        {.name = bytes_str("memory-shrot"), .disabled = true},
        {.name = bytes_str("disk-full"), .disabled = true},
    };
    put_rules(w, rules, 5);
    assert_string_equal(
        arena_str(&mem, answered(w, &mem).warning),
        "own: there is no service wbe: did you mean web?; away: there is no host zebra now; "
        "memory-shrot: there is no rule of this name to turn off: did you mean memory-short?");
    arena_deinit(&mem);
    world_free(w);
}

/* ---- who judges comes and goes ---- */

/* Who does for the whole cluster: all but what is about one service or one host's own figures. */
static unsigned judge_of_all(struct world *w)
{
    static const struct ulid cluster;

    for (unsigned k = 0; k < w->nodes_n; k++) {
        if (w->nodes[k].up && coordinator_is_self(&w->nodes[k].control->context.catalog, &cluster))
            return k;
    }
    fail_msg("nobody judges");
    return 0;
}

/* Since when there is one of this rule, as any node has it; 0: there is none that lasts. */
static int64_t begun(struct world *w, const char *rule)
{
    struct arena mem = {0};
    int64_t since_ms = 0;
    unsigned k = 0;
    uint32_t n;

    while (!w->nodes[k].up)
        k++;
    const struct alert *rows = alert_rows_load(w->nodes[k].state, &mem, &n);

    for (uint32_t i = 0; i < n; i++) {
        if (bytes_equal_str(rows[i].row.rule, rule) && !rows[i].row.resolved_ms)
            since_ms = rows[i].row.since_ms;
    }
    arena_deinit(&mem);
    return since_ms;
}

static void test_start_time_survives_a_change_of_evaluator(void **state)
{
    (void)state;
    struct world *w = world_new(5);
    struct service_spec web = world_spec("web", 1, NULL);

    put_rules(w, NULL, 0);
    world_trait(w, "web", TRAIT_BROKEN);
    world_apply(w, 0, &web, 1);
    world_power_off(w, 4);
    until(w, begun(w, "host-gone") && begun(w, "service-short"), 5 * KITH_MIN);
    int64_t gone = begun(w, "host-gone"), is_short = begun(w, "service-short");

    for (unsigned turn = 0; turn < 4; turn++) {
        unsigned judge = judge_of_all(w);

        world_kill(w, judge);
        pass(w, 90 * KITH_SEC);
        assert_int_equal(begun(w, "host-gone") != 0, true);
        assert_int_equal(begun(w, "service-short"), is_short);
        world_restart(w, judge);
        pass(w, 90 * KITH_SEC);
        assert_int_equal(begun(w, "host-gone"), gone);
        assert_int_equal(begun(w, "service-short"), is_short);
    }
    assert_int_equal(said(w, "over service-short"), 0);
    world_free(w);
}

static void end_isolation(struct world *w, unsigned node)
{
    for (unsigned k = 0; k < w->nodes_n; k++) {
        if (k != node)
            world_heal(w, node, k);
    }
    for (unsigned k = 0; k < w->nodes_n; k++)
        world_revive(w, k);
}

/* For each host, and each moment in the hosts' passes. */
static void test_unsent_notifications_are_dropped_after_isolation(void **state)
{
    (void)state;
    for (unsigned round = 0; round < 15; round++) {
        struct world *w = world_new(3);
        unsigned node = round % 3;

        put_rules(w, NULL, 0);
        pass(w, KITH_MIN);
        w->nodes[node].unheard = true;
        world_isolate(w, node);
        pass(w, (90 + round) * KITH_SEC);
        assert_int_equal(said(w, "alert host-gone"), 1);
        w->nodes[node].unheard = false;
        if (round % 2) /* the receiver is reached before the other hosts */
            until(w, said(w, "alert no-majority"), 2 * KITH_MIN);
        end_isolation(w, node);
        pass(w, 15 * KITH_SEC);
        assert_int_equal(begun(w, "host-gone"), 0);
        pass(w, 2 * KITH_MIN);
        assert_int_equal(said(w, "alert host-gone"), 1);
        assert_int_equal(said(w, "alert no-majority"), said(w, "over no-majority"));
        assert_int_equal(said(w, "over host-gone"), 1);
        world_free(w);
    }
}

static void test_a_minority_does_not_resolve_an_earlier_alert_about_a_service(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct service_spec web = world_spec("web", 1, NULL);

    put_rules(w, NULL, 0);
    world_trait(w, "web", TRAIT_SICK);
    world_apply(w, 0, &web, 1);
    until(w, said(w, "alert service-short"), 5 * KITH_MIN);
    unsigned node = world_running_on(w, 0, "web") ? 1 : 0;

    for (unsigned k = 0; k < 3; k++) /* only the minority's notifications count */
        w->nodes[k].unheard = k != node;
    world_isolate(w, node);
    world_trait(w, "web", 0);
    until(w, world_healthy(w, node, "web"), 2 * KITH_MIN);
    pass(w, 2 * KITH_MIN);
    assert_int_equal(said(w, "over service-short"), 0);
    set_unheard(w, false);
    end_isolation(w, node);
    until(w, said(w, "over service-short"), 2 * KITH_MIN);
    world_free(w);
}

static void test_an_isolated_host_does_not_blame_the_receiver(void **state)
{
    (void)state;
    struct world *w = world_new(3);

    /* Nothing is delivered after the partition, which would reset the failures. */
    put_rules(w, &(struct alert_rule){.name = bytes_str("host-gone"), .disabled = true}, 1);
    w->nodes[0].unheard = true;
    world_isolate(w, 0);
    pass(w, 5 * KITH_MIN);
    w->nodes[0].unheard = false;
    end_isolation(w, 0);
    pass(w, 3 * KITH_MIN);
    assert_int_equal(said(w, "alert receiver-failing"), 0);
    world_free(w);
}

/* What a host measures first after a start may not say yet what an alert is about. */
static void tell_filling(struct world *w, uint64_t value, kith_time for_us)
{
    struct metric_value one = {
        .series = bytes_str("host/disk_full_in"), .value = value, .unit = METRIC_UNIT_MS};

    for (kith_time at_us = 0; at_us < for_us; at_us += 10 * KITH_SEC) {
        struct turn t = world_begin(&w->nodes[0]);

        control_on_measurements(
            w->nodes[0].control, &t,
            &(struct event_measure){.metrics = &one, .metrics_n = value ? 1 : 0});
        world_finish(&w->nodes[0], &t);
        pass(w, 10 * KITH_SEC);
    }
}

static void test_host_local_alert_survives_a_restart(void **state)
{
    (void)state;
    struct world *w = world_new(2);
    const struct alert_rule rule = {.name = bytes_str("filling"),
                                    .series = bytes_str("host/disk_full_in"),
                                    .threshold = 1000000,
                                    .unit = METRIC_UNIT_MS,
                                    .below = true,
                                    .for_ms = 60000};

    put_rules(w, &rule, 1);
    tell_filling(w, 1000, 2 * KITH_MIN);
    int64_t since_ms = begun(w, "filling");

    assert_true(since_ms != 0);
    world_restart(w, 0);
    tell_filling(w, /* value= */ 0, 20 * KITH_SEC);
    tell_filling(w, METRIC_UNKNOWN, 5 * KITH_MIN);
    assert_int_equal(begun(w, "filling"), since_ms);
    tell_filling(w, 1000, 2 * KITH_MIN);
    assert_int_equal(begun(w, "filling"), since_ms);
    tell_filling(w, 2000000, 20 * KITH_SEC);
    assert_int_equal(begun(w, "filling"), 0);
    world_free(w);
}

/* ---- an alert storm during a partition ---- */

#define FLOOD 1250u /* of each of eight hosts: 10,000 */

static const struct alert_rule flood_rule = {.name = {(const uint8_t *)"flood", 5},
                                             .series = {(const uint8_t *)"instance/*/*/cpu", 16},
                                             .threshold = 1};

/* As the history of each host would, every ten seconds. */
static void measure(struct world *w, uint64_t value)
{
    struct metric_value *figures = calloc(FLOOD, sizeof(*figures));
    char(*names)[32] = calloc(FLOOD, sizeof(*names));

    for (unsigned i = 0; i < FLOOD; i++) {
        snprintf(names[i], sizeof(names[i]), "instance/web/%u/cpu", i);
        figures[i] = (struct metric_value){.series = bytes_str(names[i]), .value = value};
    }
    for (unsigned k = 0; k < w->nodes_n; k++) {
        struct turn t = world_begin(&w->nodes[k]);

        control_on_measurements(w->nodes[k].control, &t,
                                &(struct event_measure){.metrics = figures, .metrics_n = FLOOD});
        world_finish(&w->nodes[k], &t);
    }
    free(figures);
    free(names);
}

static void pass_measured(struct world *w, kith_time for_us, uint64_t value)
{
    for (kith_time at_us = 0; at_us < for_us; at_us += 10 * KITH_SEC) {
        measure(w, value);
        pass(w, 10 * KITH_SEC);
    }
}

/* Alerts that last as this node holds them, and what is counted beside them. */
static uint32_t kept(struct world *w, unsigned node, uint32_t *ret_more)
{
    struct arena mem = {0};
    uint32_t n, lasting = 0;
    const struct alert *rows = alert_rows_load(w->nodes[node].state, &mem, &n);

    for (uint32_t i = 0; i < n; i++)
        lasting += !rows[i].row.resolved_ms;
    *ret_more = alert_rows_count_overflow(w->nodes[node].state, &mem);
    arena_deinit(&mem);
    return lasting;
}

static void test_alert_storm_in_a_partition_is_capped_and_sent_once(void **state)
{
    (void)state;
    struct world *w = world_new(8);
    uint32_t more;

    put_rules(w, &flood_rule, 1);
    mark(w, &(struct mark_alert){.silence = bytes_str("host-gone")});
    pass(w, 10 * KITH_SEC);
    world_split(w, 4);
    pass_measured(w, 2 * KITH_MIN, 5);
    for (unsigned k = 0; k < 8; k += 4) {
        assert_in_range(kept(w, k, &more), ALERTS_MAX - 8, ALERTS_MAX);
        assert_true(more >= FLOOD * 4 - ALERTS_MAX);
    }
    unsigned told = said(w, "alert flood");

    assert_in_range(told, 2 * (ALERTS_MAX - 8), 2 * ALERTS_MAX + 8); /* each side once */
    for (unsigned a = 0; a < 4; a++) {
        for (unsigned b = 4; b < 8; b++)
            world_heal(w, a, b);
    }
    for (unsigned k = 0; k < 8; k++)
        world_revive(w, k);
    pass_measured(w, 2 * KITH_MIN, 5);
    assert_true(world_agree(w));
    assert_in_range(kept(w, 0, &more), ALERTS_MAX - 8, ALERTS_MAX);
    assert_int_equal(kept(w, 0, &more) + more, 8 * FLOOD);
    assert_in_range(said(w, "alert flood"), told, told + 16); /* nothing again */
    pass_measured(w, KITH_MIN, 0);
    assert_int_equal(kept(w, 0, &more), 0);
    assert_int_equal(more, 0);
    world_free(w);
}

/* What the one that steers HAProxy on a host says of it. */
static void say_of_mesh(struct world *w, unsigned node, struct mesh_status status)
{
    struct turn t = world_begin(&w->nodes[node]);
    struct buf said = {0};

    mesh_status_encode(&said, &status);
    control_on_mesh_status(w->nodes[node].control, &t, buf_bytes(&said));
    world_finish(&w->nodes[node], &t);
    buf_deinit(&said);
}

/* Serves 100 requests every ten seconds for a minute. */
static void serve(struct world *w, struct mesh_info *service, unsigned failing)
{
    for (int i = 0; i < 6; i++) {
        service->requests += 100;
        service->errors += failing;
        say_of_mesh(w, 0, (struct mesh_status){.services = service, .services_n = 1});
        tell_filling(w, 0, 10 * KITH_SEC);
    }
}

static void failing_requests_raise_an_alert(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct mesh_info web = {.service = bytes_str("web")};

    serve(w, &web, 50);
    assert_int_equal(count(w, 0), 0);
    serve(w, &web, 100);
    assert_true(begun(w, "requests-failing"));
    serve(w, &web, 0);
    assert_int_equal(count(w, 0), 0);
    world_free(w);
}

static void one_outage_is_one_alert_whichever_host_sees_it(void **state)
{
    (void)state;
    for (unsigned ingress = 0; ingress < 3; ingress++) {
        struct world *w = world_new(3);
        struct mesh_info web = {.service = bytes_str("web")};
        int64_t since_ms = 0;

        for (int step = 0; step < 36; step++) {
            web.requests += 100;
            web.errors += step < 30 ? 100 : 0;
            say_of_mesh(w, ingress, (struct mesh_status){.services = &web, .services_n = 1});
            struct turn t = world_begin(&w->nodes[ingress]);

            control_on_measurements(w->nodes[ingress].control, &t, &(struct event_measure){0});
            world_finish(&w->nodes[ingress], &t);
            pass(w, 10 * KITH_SEC);
            since_ms = since_ms ? since_ms : begun(w, "requests-failing");
            if (step < 30)
                assert_int_equal(begun(w, "requests-failing"), since_ms);
        }
        assert_true(since_ms);
        assert_int_equal(count(w, 0), 0);
        world_free(w);
    }
}

static void test_broken_mesh_raises_an_alert(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct alert_info first;
    struct arena mem = {0};

    say_of_mesh(w, 1, (struct mesh_status){.problem = bytes_str("HAProxy did not start")});
    pass(w, 8 * KITH_SEC);
    assert_int_equal(count(w, 0), 0);
    until(w, count(w, 0) == 1, 15 * KITH_SEC);
    listed(w, 2, /* all= */ false, &first, &mem);
    assert_true(bytes_equal_str(first.rule, "mesh-out"));
    say_of_mesh(w, 1, (struct mesh_status){0});
    until(w, count(w, 0) == 0, 20 * KITH_SEC);
    say_of_mesh(w, 1, (struct mesh_status){.cert_problem = bytes_str("/c.pem has no certificate")});
    until(w, count(w, 0) == 1, 50 * KITH_SEC);
    listed(w, 2, /* all= */ false, &first, &mem);
    assert_true(bytes_equal_str(first.rule, "ingress-certificate"));
    say_of_mesh(w, 1, (struct mesh_status){0});
    until(w, count(w, 0) == 0, 20 * KITH_SEC);
    arena_deinit(&mem);
    world_free(w);
}

static void change_key(struct world *w, enum key_op_kind kind, const char *key)
{
    struct key_op op = {.kind = kind, .key = bytes_str(key)};
    struct buf payload = {0};

    change_keys_encode(&payload, &(struct change_keys){.ops = &op, .ops_n = 1});
    world_request(w, 0, WIRE_CHANGE_KEYS, buf_bytes(&payload));
    buf_deinit(&payload);
}

static void test_stuck_bus_expansion_raises_an_alert(void **state)
{
    (void)state;
    struct service_spec bus = world_spec(BUS_SERVICE, 1, NULL);
    struct world *w = world_new(3);
    struct alert_info first;
    struct arena mem = {0};

    world_apply(w, 0, &bus, 1);
    change_key(w, KEY_OP_KIND_SET, BUS_GROWING_KEY);
    pass(w, KITH_MIN);
    assert_int_equal(count(w, 0), 0); /* it takes its time */
    until(w, count(w, 0) == 1, 2 * KITH_MIN);
    listed(w, 2, /* all= */ false, &first, &mem);
    assert_true(bytes_equal_str(first.rule, "bus-growing"));
    change_key(w, KEY_OP_KIND_DELETE, BUS_GROWING_KEY);
    until(w, count(w, 0) == 0, 20 * KITH_SEC);
    arena_deinit(&mem);
    world_free(w);
}

/* Until somebody applies the service with another `traffic:`, or none. */
static unsigned server_host(struct world *w, uint32_t slot)
{
    const struct instance *i;

    INSTANCES_FOREACH (i, service_instances(world_service(w, 0, BUS_SERVICE))) {
        if (slot-- == 0)
            break;
    }
    unsigned k = 0;

    while (!ulid_equal(&w->nodes[k].control->context.self, instance_node(i)))
        k++;
    return k;
}

/* The hosts of the other servers have the opposite: they are far behind. */
static void tell_waiting(struct world *w, unsigned host, uint64_t value, kith_time for_us)
{
    for (kith_time at_us = 0; at_us < for_us; at_us += 10 * KITH_SEC) {
        for (unsigned k = 0; k < w->nodes_n; k++) {
            struct metric_value one = {.series = bytes_str("queue/mail/waiting"),
                                       .value = k == host ? value : 9000 - value};

            if (!w->nodes[k].up)
                continue;
            struct turn t = world_begin(&w->nodes[k]);

            control_on_measurements(w->nodes[k].control, &t,
                                    &(struct event_measure){.metrics = &one, .metrics_n = 1});
            world_finish(&w->nodes[k], &t);
        }
        pass(w, 10 * KITH_SEC);
    }
}

static void test_queue_evaluation_fails_over_to_the_next_server(void **state)
{
    (void)state;
    const struct alert_rule rule = {
        .name = bytes_str("grows"), .series = bytes_str("queue/*/waiting"), .threshold = 5000};
    struct service_spec bus = world_spec(BUS_SERVICE, 3, NULL);
    struct world *w = world_new(3);

    bus.distinct_hosts = true;
    world_apply(w, 0, &bus, 1);
    put_rules(w, &rule, 1);
    until(w, world_healthy(w, 0, BUS_SERVICE) == 3, KITH_MIN);
    unsigned first = server_host(w, 0), second = server_host(w, 1);

    tell_waiting(w, first, 0, KITH_MIN);
    assert_int_equal(begun(w, "grows"), 0);
    tell_waiting(w, first, 9000, KITH_MIN);
    int64_t since_ms = begun(w, "grows");

    assert_true(since_ms != 0);
    world_kill(w, first);
    tell_waiting(w, second, 9000, 2 * KITH_MIN);
    assert_int_equal(begun(w, "grows"), since_ms);
    tell_waiting(w, second, 0, 20 * KITH_SEC);
    assert_int_equal(begun(w, "grows"), 0);
    world_free(w);
}

static void tell_jobs(struct world *w, kith_time for_us)
{
    struct metric_value jobs = {.series = bytes_str("queue/shop:mail/jobs"), .value = 1000};

    for (kith_time at_us = 0; at_us < for_us; at_us += 10 * KITH_SEC) {
        struct turn t = world_begin(&w->nodes[0]);

        control_on_measurements(w->nodes[0].control, &t,
                                &(struct event_measure){.metrics = &jobs, .metrics_n = 1});
        world_finish(&w->nodes[0], &t);
        pass(w, 10 * KITH_SEC);
    }
}

static void test_jobs_raise_an_alert_until_their_queue_is_declared(void **state)
{
    (void)state;
    struct service_spec bus = world_spec(BUS_SERVICE, 1, NULL),
                        worker = world_spec("shop-worker", 0, NULL);
    struct world *w = world_new(1);

    world_apply(w, 0, &bus, 1);
    until(w, world_healthy(w, 0, BUS_SERVICE) == 1, KITH_MIN);
    tell_jobs(w, 2 * KITH_MIN);
    assert_true(begun(w, "queue-undeclared") != 0);
    worker.stack = (struct stack_member){.name = bytes_str("shop"), .service = bytes_str("worker")};
    worker.handlers = &(struct handler_spec){.kind = HANDLER_KIND_QUEUE,
                                             .name = bytes_str("mail"),
                                             .path = bytes_str("/mail"),
                                             .port = worker.ports[0].name};
    worker.handlers_n = 1;
    world_apply(w, 0, &worker, 1);
    assert_true(world_done(w));
    tell_jobs(w, KITH_MIN);
    assert_int_equal(begun(w, "queue-undeclared"), 0);
    world_free(w);
}

static void test_withdrawn_canary_raises_an_alert(void **state)
{
    (void)state;
    struct mesh_split share = {.tag = bytes_str("v2"), .ppm = 100000};
    struct mesh_info info = {.service = bytes_str("api"),
                             .withdrawn_canaries = 1,
                             .withdrawn = bytes_str("v2: 100 % errors")};
    struct service_spec api = world_spec("api", 0, NULL);
    struct world *w = world_new(3);
    struct alert_info first;
    struct arena mem = {0};

    api.mesh = (struct mesh_spec){.kind = MESH_KIND_HTTP, .traffic = &share, .traffic_n = 1};
    world_apply(w, 0, &api, 1);
    assert_true(world_done(w));
    pass(w, 10 * KITH_SEC);
    assert_int_equal(count(w, 0), 0);
    say_of_mesh(w, 1, (struct mesh_status){.services = &info, .services_n = 1});
    until(w, count(w, 0) == 1, 20 * KITH_SEC);
    listed(w, 2, /* all= */ false, &first, &mem);
    assert_true(bytes_equal_str(first.rule, "trial-withdrawn"));
    say_of_mesh(w, 1, (struct mesh_status){0});
    api.mesh.traffic_n = 0;
    world_apply(w, 0, &api, 1);
    assert_true(world_done(w));
    until(w, count(w, 0) == 0, 20 * KITH_SEC);
    arena_deinit(&mem);
    world_free(w);
}

static void put_role(struct world *w, const char *name, struct access_object on)
{
    struct access_rule rule = {ACCESS_PERMISSION_RUN, on};
    struct role_row role = {.name = bytes_str(name), .rules = &rule, .rules_n = 1};
    struct buf value = {0};

    role_row_encode(&value, &role);
    for (unsigned k = 0; k < w->nodes_n; k++)
        rolebook_apply_row(&w->nodes[k].control->context.rolebook, TABLE_ID_ROLE, role.name,
                           buf_bytes(&value));
    buf_deinit(&value);
}

static void test_a_team_on_the_shared_user_is_an_alert(void **state)
{
    (void)state;
    struct service_spec specs[] = {world_spec("team", 0, NULL), world_spec("admins", 0, NULL)};
    struct world *w = world_new(3);
    struct alert_info first;
    struct arena mem = {0};

    world_apply(w, 0, specs, 2);
    put_role(w, "deployer", authority_wildcard(OBJECT_KIND_SERVICE));
    pass(w, 20 * KITH_SEC);
    assert_int_equal(count(w, 0), 0);
    put_role(w, "team", authority_object(OBJECT_KIND_SERVICE, specs[0].name));
    pass(w, 20 * KITH_SEC);
    assert_int_equal(listed(w, 2, /* all= */ false, &first, &mem), 1);
    assert_true(bytes_equal_str(first.rule, "shared-user") &&
                bytes_equal_str(first.subject, "team"));
    specs[0].user = bytes_str("auto");
    world_apply(w, 0, specs, 1);
    until(w, count(w, 0) == 0, 20 * KITH_SEC);
    arena_deinit(&mem);
    world_free(w);
}

static void test_two_rules_with_one_name_are_refused(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct alert_rule rules[] = {
        {.name = bytes_str("b")}, {.name = bytes_str("a")}, {.name = bytes_str("b")}};

    put_rules(w, rules, 2);
    send_rules(w, rules, 3);
    assert_int_equal(w->reply_kind, WIRE_FAILED);
    assert_non_null(strstr(buf_cstr(&w->reply), "two rules have the same name"));
    world_free(w);
}

static void test_an_id_consists_of_hexadecimal_digits(void **state)
{
    uint64_t id = 0;

    (void)state;
    assert_true(alert_id_parse(bytes_str("0aF9"), &id));
    assert_int_equal(id, 0x0af9);
    assert_false(alert_id_parse(bytes_str("g"), &id));
    assert_false(
        alert_id_parse(bytes_str("\x11"), &id)); /* it differs from '1' only in the bit of case */
}

static void a_long_pause_of_a_backup_is_critical(void **state)
{
    (void)state;
    struct service_spec db = world_spec("db", 0, NULL);
    struct world *w = world_new(1);
    struct data_lock *lock = &w->nodes[0].control->context.data_lock;
    struct alert_info first;

    world_apply(w, 0, &db, 1);
    pass(w, 10 * KITH_SEC);
    *lock = (struct data_lock){.mode = DATA_LOCK_CAPTURE, .service = world_service(w, 0, "db")->id};
    pass(w, 10 * KITH_SEC);
    assert_int_equal(count(w, 0), 0);
    until(w, count(w, 0) == 1, 15 * KITH_SEC);
    listed(w, 0, /* all= */ false, &first, &w->kept);
    assert_true(bytes_equal_str(first.rule, "backup-pause") &&
                first.severity == ALERT_SEVERITY_CRITICAL);
    *lock = (struct data_lock){0};
    until(w, count(w, 0) == 0, 20 * KITH_SEC);
    world_free(w);
}

static void an_alert_follows_its_cause(void **state)
{
    (void)state;
    static const char *const names[] = {"orders", "invoices"};
    struct world *w = world_new(1);
    struct alert_info seen[2];

    for (size_t k = 0; k < 2; k++) {
        struct service_spec spec = world_spec(names[k], 0, NULL);

        world_apply(w, 0, &spec, 1);
        w->nodes[0].control->context.data_lock = (struct data_lock){
            .mode = DATA_LOCK_CAPTURE, .service = world_service(w, 0, names[k])->id};
        pass(w, 70 * KITH_SEC);
        assert_int_equal(listed(w, 0, /* all= */ true, &seen[k], &w->kept), 1);
        assert_non_null(strstr(arena_str(&w->kept, seen[k].text), names[k]));
    }
    assert_int_equal(seen[0].since_ms, seen[1].since_ms);
    world_free(w);
}

static void test_an_alert_that_a_receiver_missed_is_sent_as_resolved(void **state)
{
    (void)state;
    struct world *w = world_new(3);

    put_rules(w, NULL, 0);
    for (unsigned outage = 1; outage <= 2; outage++) {
        set_unheard(w, true);
        world_power_off(w, 2);
        pass(w, 2 * KITH_MIN);
        world_restart(w, 2);
        pass(w, KITH_MIN);
        set_unheard(w, false);
        pass(w, 5 * KITH_MIN);
        assert_int_equal(said(w, "alert host-gone"), 0);
        assert_int_equal(said(w, "over host-gone c@"), outage);
    }
    world_free(w);
}

/* ---- a cluster that is left alone ---- */

static void a_host_that_shuts_down_is_missed_unless_it_only_reboots(void **state)
{
    (void)state;
    struct world *w = world_new(5);

    put_rules(w, NULL, 0);
    world_leave(w, 4);
    world_shut_down(w, 3);
    pass(w, 2 * KITH_MIN);
    world_restart(w, 3);
    pass(w, 5 * KITH_MIN);
    assert_int_equal(said(w, "message"), 0);
    world_shut_down(w, 3);
    until(w, said(w, "alert host-gone d@"), 3 * KITH_MIN);
    for (unsigned k = 0; k < 3; k++) { /* whichever host evaluates the rule starts again */
        world_crash(w, k);
        world_restart(w, k);
        pass(w, 3 * KITH_MIN);
    }
    assert_int_equal(said(w, "message"), 1);
    world_forget(w, 3, 0);
    until(w, said(w, "over host-gone d@"), KITH_MIN);
    world_free(w);
}

static void a_flapping_alert_is_held_until_it_is_quiet(void **state)
{
    (void)state;
    struct alert_rule rule = {.name = bytes_str("away"), .series = bytes_str("member/*/gone")};
    struct world *w = world_new(3);

    put_rules(w, &rule, 1);
    pass(w, KITH_MIN);
    for (unsigned round = 0; round < 10; round++) {
        world_power_off(w, 2);
        pass(w, 25 * KITH_SEC);
        world_restart(w, 2);
        pass(w, 25 * KITH_SEC);
    }
    assert_in_range(said(w, "alert away c@"), 1, 2);
    assert_int_equal(count(w, 0), 1);
    pass(w, 2 * ALERTS_FLAP_TIME);
    assert_int_equal(count(w, 0), 0);
    assert_int_equal(said(w, "over away c@"), said(w, "alert away c@"));
    world_free(w);
}

/* One sample of 10 s, with at most one request. */
static void visit(struct world *w, struct mesh_info *site, bool requests, bool fails)
{
    site->requests += requests;
    site->errors += requests && fails;
    say_of_mesh(w, 0, (struct mesh_status){.services = site, .services_n = 1});
    tell_filling(w, 0, 10 * KITH_SEC);
}

static void the_outage_of_a_quiet_site_is_one_alert(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 8; seed++) {
        struct world *w = world_new(1);
        struct mesh_info web = {.service = bytes_str("web")};
        struct rng rng;

        rng_seed(&rng, seed);
        put_rules(w, NULL, 0);
        for (unsigned k = 0; k < 20; k++) /* a single error is no outage */
            visit(w, &web, /* requests= */ k == 3, /* fails= */ true);
        assert_int_equal(said(w, "message"), 0);
        for (unsigned k = 0; k < 30; k++) {
            visit(w, &web, /* requests= */ true, /* fails= */ true);
            for (uint64_t idle = rng_below(&rng, 10); idle; idle--)
                visit(w, &web, /* requests= */ false, /* fails= */ false);
        }
        if (said(w, "alert requests-failing") != 1 || said(w, "over"))
            fail_msg("seed %u: %s", (unsigned)seed, buf_cstr(&w->log));
        for (unsigned k = 0; k < 20; k++) /* it ends with a success, or without visitors */
            visit(w, &web, /* requests= */ seed % 2, /* fails= */ false);
        assert_int_equal(said(w, "over requests-failing"), 1);
        world_free(w);
    }
}

/* The visitors may have gone to another host, which serves them. */
static void a_pause_after_a_short_outage_raises_no_alert(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct mesh_info web = {.service = bytes_str("web")};

    put_rules(w, NULL, 0);
    for (unsigned k = 0; k < 20; k++)
        visit(w, &web, /* requests= */ k >= 3 && k < 6, /* fails= */ true);
    assert_int_equal(said(w, "message"), 0);
    world_free(w);
}

static void heartbeats_come_from_one_host_of_a_majority(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct alert_receiver to = {.name = bytes_str("monitor"),
                                .heartbeat = bytes_str("http://monitor/")};

    send_settings(w, (struct alert_rules){.receivers = &to, .receivers_n = 1});
    assert_int_equal(w->reply_kind, WIRE_DONE);
    for (unsigned lost = 0; lost < 3; lost++) {
        world_power_off(w, lost);
        pass(w, KITH_MIN);
        buf_reset(&w->log);
        pass(w, 10 * NOTIFIER_HEARTBEAT);
        assert_in_range(said(w, "message"), 10, 12);
        assert_int_equal(said(w, "alert"), 0);
        world_restart(w, lost);
    }
    pass(w, KITH_MIN);
    world_power_off(w, 1);
    world_power_off(w, 2);
    pass(w, 10 * KITH_SEC);
    buf_reset(&w->log);
    pass(w, 5 * NOTIFIER_HEARTBEAT);
    assert_int_equal(said(w, "message"), 0);
    world_free(w);
}

static void put_token(struct world *w, const char *name, int64_t age_h, int64_t left_h,
                      const char *login)
{
    struct turn t = world_begin(&w->nodes[0]);
    int64_t now_ms = t.wall_us / KITH_MS;
    struct token_row row = {.accessor = bytes_str(name),
                            .name = bytes_str(name),
                            .login = bytes_str(login),
                            .created_ms = now_ms - age_h * 3600000,
                            .expires_ms = now_ms + left_h * 3600000};
    struct key32 hash = {0};
    struct buf value = {0};

    memcpy(&hash, name, strlen(name));
    token_row_encode(&value, &row);
    assert_int_equal(state_put(t.state, TABLE_ID_TOKEN, bytes_of(&hash, sizeof(hash)),
                               buf_bytes(&value), 0, row.expires_ms + 86400000),
                     0);
    world_finish(&w->nodes[0], &t);
    buf_deinit(&value);
}

static void a_lasting_token_that_expires_soon_is_an_alert(void **state)
{
    (void)state;
    struct world *w = world_new(2);

    put_rules(w, NULL, 0);
    put_token(w, "ci", 77 * 24, 13 * 24, "");
    put_token(w, "weekly", 24, 6 * 24, "");
    put_token(w, "later", 75 * 24, 15 * 24, "");
    put_token(w, "daily", 1, 23, "");
    put_token(w, "expired", 90 * 24, -1, "");
    put_token(w, "person", 77 * 24, 13 * 24, "issuer");
    until(w, said(w, "alert token-expiring ci@"), 2 * KITH_MIN);
    assert_int_equal(count(w, 1), 1);
    const struct notice_list *list =
        world_question(w, 1, WIRE_GET_NOTICES, &(struct get_notices){0});

    assert_int_equal(list->notices_n, 2);
    assert_true(bytes_equal_str(list->notices[0].subject, "weekly"));
    assert_true(bytes_equal_str(list->notices[1].subject, "ci"));
    put_token(w, "ci", 0, 90 * 24, "");
    until(w, said(w, "over token-expiring ci@"), 2 * KITH_MIN);
    world_free(w);
}

static void the_tokens_that_expire_first_are_named_and_the_others_counted(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    char name[8];

    put_rules(w, NULL, 0);
    for (int k = 0; k < 40; k++) {
        snprintf(name, sizeof(name), "t%d", k);
        put_token(w, name, 77 * 24, 100 - k, "");
    }
    const struct notice_list *list =
        world_question(w, 0, WIRE_GET_NOTICES, &(struct get_notices){0});

    assert_int_equal(list->notices_n, 33);
    assert_true(bytes_equal_str(list->notices[0].subject, "t39"));
    assert_true(bytes_equal_str(list->notices[31].subject, "t8"));
    assert_true(bytes_equal_str(list->notices[32].text, "further tokens that expire soon: 8"));
    until(w, said(w, "alert token-expiring t39@"), 2 * KITH_MIN);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_alert_follows_its_cause),
        cmocka_unit_test(a_long_pause_of_a_backup_is_critical),
        cmocka_unit_test(test_host_loss_and_recovery_each_notify_once),
        cmocka_unit_test(host_gone_ends_soon_after_any_host_returns),
        cmocka_unit_test(test_each_of_several_receivers_is_notified_once),
        cmocka_unit_test(test_a_lost_majority_is_an_alert),
        cmocka_unit_test(test_two_rules_with_one_name_are_refused),
        cmocka_unit_test(test_next_host_sends_when_receivers_are_unreachable),
        cmocka_unit_test(test_a_failed_delivery_is_retried_within_seconds),
        cmocka_unit_test(test_a_failing_receiver_is_an_alert_until_it_is_reached),
        cmocka_unit_test(test_alertmanager_gets_an_alert_until_it_resolves_even_if_silenced),
        cmocka_unit_test(test_silenced_or_acknowledged_alerts_do_not_notify),
        cmocka_unit_test(test_unknown_names_cause_a_warning),
        cmocka_unit_test(one_outage_is_one_alert_whichever_host_sees_it),
        cmocka_unit_test(failing_requests_raise_an_alert),
        cmocka_unit_test(test_broken_mesh_raises_an_alert),
        cmocka_unit_test(test_stuck_bus_expansion_raises_an_alert),
        cmocka_unit_test(test_queue_evaluation_fails_over_to_the_next_server),
        cmocka_unit_test(test_a_team_on_the_shared_user_is_an_alert),
        cmocka_unit_test(test_jobs_raise_an_alert_until_their_queue_is_declared),
        cmocka_unit_test(test_withdrawn_canary_raises_an_alert),
        cmocka_unit_test(test_start_time_survives_a_change_of_evaluator),
        cmocka_unit_test(test_unsent_notifications_are_dropped_after_isolation),
        cmocka_unit_test(test_a_minority_does_not_resolve_an_earlier_alert_about_a_service),
        cmocka_unit_test(test_an_isolated_host_does_not_blame_the_receiver),
        cmocka_unit_test(test_host_local_alert_survives_a_restart),
        cmocka_unit_test(test_alert_storm_in_a_partition_is_capped_and_sent_once),
        cmocka_unit_test(test_an_id_consists_of_hexadecimal_digits),
        cmocka_unit_test(test_an_alert_that_a_receiver_missed_is_sent_as_resolved),
        cmocka_unit_test(a_host_that_shuts_down_is_missed_unless_it_only_reboots),
        cmocka_unit_test(a_flapping_alert_is_held_until_it_is_quiet),
        cmocka_unit_test(the_outage_of_a_quiet_site_is_one_alert),
        cmocka_unit_test(a_pause_after_a_short_outage_raises_no_alert),
        cmocka_unit_test(heartbeats_come_from_one_host_of_a_majority),
        cmocka_unit_test(a_lasting_token_that_expires_soon_is_an_alert),
        cmocka_unit_test(the_tokens_that_expire_first_are_named_and_the_others_counted),
        cmocka_unit_test(host_gone_outlasts_a_withdrawn_verdict_until_that_is_confirmed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
