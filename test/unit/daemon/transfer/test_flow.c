#include "daemon/transfer/flow.h"

#include "test.h"

static void sender_stays_within_the_receive_window(void **state)
{
    (void)state;
    struct flow from = {0}, to = {0};
    assert_int_equal(flow_sendable(&from, 100), 0);
    to.advertised = from.send_limit = flow_window_end(&to);
    assert_int_equal(flow_sendable(&from, 100), 100);
    assert_int_equal(flow_sendable(&from, 2 * FLOW_WINDOW), FLOW_WINDOW);
    from.sent = FLOW_WINDOW;
    assert_int_equal(flow_sendable(&from, 100), 0);

    assert_int_equal(flow_receive(&to, 0, FLOW_WINDOW), 0);
    assert_false(flow_needs_update(&to)); /* nothing was consumed */
    to.consumed = FLOW_UPDATE_MIN - 1;
    assert_false(flow_needs_update(&to));
    to.consumed = FLOW_UPDATE_MIN;
    assert_true(flow_needs_update(&to));
    from.send_limit = flow_window_end(&to);
    assert_int_equal(flow_sendable(&from, FLOW_WINDOW), FLOW_UPDATE_MIN);
}

static void lost_bytes_and_window_overruns_are_detected(void **state)
{
    (void)state;
    struct flow f = {.advertised = 1000};
    assert_int_equal(flow_receive(&f, 0, 600), 0);
    assert_int_equal(flow_receive(&f, 700, 10), FLOW_LOST);
    assert_int_equal(flow_receive(&f, 0, 10), FLOW_LOST); /* once more */
    assert_int_equal(flow_receive(&f, 600, 401), FLOW_OVERRUN);
    assert_int_equal(flow_receive(&f, 600, 400), 0);
    assert_int_equal(f.received, 1000);
}

/* Sends as fast as it may for so long; the clock goes on by a millisecond, or to when there is something to do. */
static uint64_t sent_within(struct pacer *p, kith_time span_us, size_t *ret_largest)
{
    uint64_t sent = 0;
    kith_time begin_us = 77 * KITH_SEC;
    *ret_largest = 0;
    for (kith_time now_us = begin_us; now_us < begin_us + span_us;) {
        size_t may = pacer_allowance(p, 1 << 24, now_us);
        *ret_largest = may > *ret_largest ? may : *ret_largest;
        pacer_record_sent(p, may, now_us);
        sent += may;
        kith_time next_us = pacer_next_send(p, now_us);
        now_us = next_us > now_us ? next_us : now_us + KITH_MS / 10;
    }
    return sent;
}

static void rate_limit_releases_small_chunks(void **state)
{
    static const uint64_t rates[] = {1000, 1000000, 64000000, 1000000000};
    size_t largest;
    (void)state;
    for (size_t i = 0; i < sizeof rates / sizeof *rates; i++) {
        struct pacer p = {.bytes_per_s = rates[i]};
        uint64_t sent = sent_within(&p, 10 * KITH_SEC, &largest);
        assert_in_range(sent, rates[i] * 10 / 100 * 97, rates[i] * 10 / 100 * 103);
        assert_true(largest <= rates[i] / 100 + 1);
    }
}

/* On a busy host, the sender wakes 30 ms late. */
static void rate_is_sustained_despite_late_wakeups(void **state)
{
    (void)state;
    struct pacer p = {.bytes_per_s = 64000000};
    uint64_t sent = 0;
    kith_time now_us = KITH_SEC;
    while (now_us < 11 * KITH_SEC) {
        size_t may = pacer_allowance(&p, 1 << 24, now_us);
        pacer_record_sent(&p, may, now_us);
        sent += may;
        now_us = pacer_next_send(&p, now_us) + 30 * KITH_MS;
    }
    assert_in_range(sent, 600000000, 660000000);
}

static void idle_time_does_not_accumulate_credit(void **state)
{
    (void)state;
    struct pacer p = {.bytes_per_s = 1000000};
    pacer_record_sent(&p, 5000, 0);
    assert_int_equal(pacer_allowance(&p, 1 << 20, 3600 * KITH_SEC), 10001);
}

static void sending_is_unlimited_without_a_rate(void **state)
{
    (void)state;
    struct pacer p = {0};
    pacer_record_sent(&p, 1 << 30, 5);
    assert_int_equal(pacer_allowance(&p, 1 << 20, 5), 1 << 20);
    assert_int_equal(pacer_next_send(&p, 5), 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sender_stays_within_the_receive_window),
        cmocka_unit_test(lost_bytes_and_window_overruns_are_detected),
        cmocka_unit_test(rate_limit_releases_small_chunks),
        cmocka_unit_test(rate_is_sustained_despite_late_wakeups),
        cmocka_unit_test(idle_time_does_not_accumulate_credit),
        cmocka_unit_test(sending_is_unlimited_without_a_rate),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
