#include "daemon/transfer/flow.h"

#include "test.h"

static void a_side_sends_as_much_as_the_other_has_room_for(void **state)
{
    (void)state;
    struct flow from = {0}, to = {0};
    assert_int_equal(flow_may_send(&from, 100), 0);
    to.told = from.may_send = flow_room(&to);
    assert_int_equal(flow_may_send(&from, 100), 100);
    assert_int_equal(flow_may_send(&from, 2 * FLOW_ROOM), FLOW_ROOM);
    from.sent = FLOW_ROOM;
    assert_int_equal(flow_may_send(&from, 100), 0);

    assert_int_equal(flow_got(&to, 0, FLOW_ROOM), 0);
    assert_false(flow_is_news(&to)); /* nothing was taken */
    to.taken = FLOW_TELL - 1;
    assert_false(flow_is_news(&to));
    to.taken = FLOW_TELL;
    assert_true(flow_is_news(&to));
    from.may_send = flow_room(&to);
    assert_int_equal(flow_may_send(&from, FLOW_ROOM), FLOW_TELL);
}

static void bytes_that_were_lost_or_had_no_room_show(void **state)
{
    (void)state;
    struct flow f = {.told = 1000};
    assert_int_equal(flow_got(&f, 0, 600), 0);
    assert_int_equal(flow_got(&f, 700, 10), FLOW_LOST);
    assert_int_equal(flow_got(&f, 0, 10), FLOW_LOST); /* once more */
    assert_int_equal(flow_got(&f, 600, 401), FLOW_OVER);
    assert_int_equal(flow_got(&f, 600, 400), 0);
    assert_int_equal(f.got, 1000);
}

/* Sends as fast as it may for so long; the clock goes on by a millisecond, or to when there is something to do. */
static uint64_t sent_within(struct pace *p, kith_time span_us, size_t *ret_largest)
{
    uint64_t sent = 0;
    kith_time begin_us = 77 * KITH_SEC;
    *ret_largest = 0;
    for (kith_time now_us = begin_us; now_us < begin_us + span_us;) {
        size_t may = pace_may(p, 1 << 24, now_us);
        *ret_largest = may > *ret_largest ? may : *ret_largest;
        pace_sent(p, may, now_us);
        sent += may;
        kith_time next_us = pace_next(p, now_us);
        now_us = next_us > now_us ? next_us : now_us + KITH_MS / 10;
    }
    return sent;
}

static void a_rate_is_kept_in_small_portions(void **state)
{
    static const uint64_t rates[] = {1000, 1000000, 64000000, 1000000000};
    size_t largest;
    (void)state;
    for (size_t i = 0; i < sizeof rates / sizeof *rates; i++) {
        struct pace p = {.per_s = rates[i]};
        uint64_t sent = sent_within(&p, 10 * KITH_SEC, &largest);
        assert_in_range(sent, rates[i] * 10 / 100 * 97, rates[i] * 10 / 100 * 103);
        assert_true(largest <= rates[i] / 100 + 1);
    }
}

/* On a host that has much to do it is woken 30 ms after it could go on. */
static void a_rate_is_kept_by_who_is_woken_late(void **state)
{
    (void)state;
    struct pace p = {.per_s = 64000000};
    uint64_t sent = 0;
    kith_time now_us = KITH_SEC;
    while (now_us < 11 * KITH_SEC) {
        size_t may = pace_may(&p, 1 << 24, now_us);
        pace_sent(&p, may, now_us);
        sent += may;
        now_us = pace_next(&p, now_us) + 30 * KITH_MS;
    }
    assert_in_range(sent, 600000000, 660000000);
}

static void a_quiet_time_is_not_made_up_for(void **state)
{
    (void)state;
    struct pace p = {.per_s = 1000000};
    pace_sent(&p, 5000, 0);
    assert_int_equal(pace_may(&p, 1 << 20, 3600 * KITH_SEC), 10001);
}

static void without_a_rate_all_may_go(void **state)
{
    (void)state;
    struct pace p = {0};
    pace_sent(&p, 1 << 30, 5);
    assert_int_equal(pace_may(&p, 1 << 20, 5), 1 << 20);
    assert_int_equal(pace_next(&p, 5), 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_side_sends_as_much_as_the_other_has_room_for),
        cmocka_unit_test(bytes_that_were_lost_or_had_no_room_show),
        cmocka_unit_test(a_rate_is_kept_in_small_portions),
        cmocka_unit_test(a_rate_is_kept_by_who_is_woken_late),
        cmocka_unit_test(a_quiet_time_is_not_made_up_for),
        cmocka_unit_test(without_a_rate_all_may_go),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
