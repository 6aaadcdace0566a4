#include "core/state/loads.h"

#include "test.h"

static struct ulid id_of(uint8_t n)
{
    return (struct ulid){{7, n}};
}

static struct load_value value_of(uint16_t value, kith_time taken_us)
{
    return (struct load_value){.value = value, .measured_us = taken_us};
}

static bool put(struct loads *l, uint8_t host, uint16_t value, kith_time taken_us, kith_time now_us)
{
    struct ulid id = id_of(host);
    struct load_value v = value_of(value, taken_us);
    return loads_put(l, loads_host_key(&id), &v, /* source= */ 1, now_us);
}

static uint16_t held(const struct loads *l, uint8_t host, kith_time now_us)
{
    struct ulid id = id_of(host);
    struct load_value v;
    return loads_get_host(l, &id, now_us, &v) ? v.value : 0;
}

/* Reports are compared by age. A slightly newer one may be the same report over a faster path. */
static void the_latest_report_wins(void **unused)
{
    (void)unused;
    struct loads *l = loads_new();
    const kith_time now = KITH_MIN;
    assert_true(put(l, 1, 10, now - 9 * KITH_SEC, now));
    assert_false(put(l, 1, 11, now - 9 * KITH_SEC, now));
    assert_false(put(l, 1, 12, now - 12 * KITH_SEC, now));
    assert_false(put(l, 1, 13, now - 9 * KITH_SEC + LOADS_MIN_GAP - LOADS_TENTH, now));
    assert_int_equal(held(l, 1, now), 10);
    assert_true(put(l, 1, 14, now - 9 * KITH_SEC + LOADS_MIN_GAP, now));
    assert_true(put(l, 1, 15, now, now + KITH_SEC));
    assert_int_equal(held(l, 1, now), 15);
    loads_free(l);
}

static void unwritable_disk_is_reported(void **unused)
{
    (void)unused;
    struct loads *l = loads_new();
    struct ulid id = id_of(1);
    put(l, 1, loads_host_value(500, 1000), KITH_SEC, KITH_SEC);
    assert_false(loads_any_stalled(l, KITH_SEC));
    put(l, 1, loads_host_value(500, LOADS_STALLED), 4 * KITH_SEC, 4 * KITH_SEC);
    assert_true(loads_any_stalled(l, 4 * KITH_SEC) && loads_host_is_stalled(l, &id, 4 * KITH_SEC));
    assert_false(loads_host_has_io_error(l, &id, 4 * KITH_SEC));
    put(l, 1, loads_host_value(LOADS_IO_ERROR, LOADS_STALLED), 6 * KITH_SEC, 6 * KITH_SEC);
    assert_true(loads_host_has_io_error(l, &id, 6 * KITH_SEC));
    put(l, 1, loads_host_value(500, 400), 8 * KITH_SEC, 8 * KITH_SEC);
    assert_false(loads_host_is_stalled(l, &id, 8 * KITH_SEC));
    assert_false(loads_host_is_stalled(NULL, &id, 0) || loads_any_stalled(NULL, 0));
    loads_free(l);
}

static void old_reports_expire(void **unused)
{
    (void)unused;
    struct loads *l = loads_new();
    struct ulid id = id_of(1);
    struct load_value v;
    put(l, 1, 10, KITH_SEC, KITH_SEC);
    assert_true(loads_get_host(l, &id, 31 * KITH_SEC, &v));
    assert_int_equal(v.measured_us, KITH_SEC);
    assert_false(loads_get_host(l, &id, KITH_SEC + LOADS_TTL, &v));
    loads_expire(l, KITH_SEC + LOADS_TTL);
    assert_int_equal(loads_count(l), 0);
    assert_false(loads_get_host(NULL, &id, KITH_SEC, &v));
    loads_free(l);
}

static void updates_are_sent_once_with_hosts_before_endpoints(void **unused)
{
    (void)unused;
    struct loads *l = loads_new();
    struct ulid host = id_of(1), instance = id_of(2);
    struct load_value v = value_of(5, KITH_SEC);
    uint64_t key = loads_host_key(&host), end = key | loads_endpoint_key(&instance);
    loads_put(l, end, &v, 3, KITH_SEC);
    loads_put(l, key, &v, 3, KITH_SEC);
    put(l, 9, 1, KITH_SEC, KITH_SEC);

    struct load_update n;
    size_t at = 0, count = 0;
    uint64_t last = 0;
    while (loads_next_pending(l, &at, KITH_SEC, &n)) {
        assert_true(n.key > last);
        assert_int_equal(n.source, n.load.value == 5 ? 3 : 1);
        last = n.key;
        count++;
    }
    assert_int_equal(count, 3);
    loads_mark_forwarded(l);
    at = 0;
    assert_false(loads_next_pending(l, &at, KITH_SEC, &n));
    put(l, 9, 2, 4 * KITH_SEC, 4 * KITH_SEC);
    at = 0;
    assert_true(loads_next_pending(l, &at, 4 * KITH_SEC, &n));
    assert_int_equal(n.load.value, 2);
    loads_free(l);
}

/* A report sent directly to this peer is newer, but does not prevent forwarding of the broadcast one. */
static void direct_reports_are_used_but_not_forwarded(void **unused)
{
    (void)unused;
    struct loads *l = loads_new();
    struct ulid id = id_of(1);
    struct load_value near = value_of(50, 9 * KITH_SEC), got;
    struct load_update n;
    size_t at = 0;
    loads_put_direct(l, loads_host_key(&id), &near, 10 * KITH_SEC);
    assert_false(loads_next_pending(l, &at, 10 * KITH_SEC, &n));
    near = value_of(40, 5 * KITH_SEC);
    assert_true(loads_put(l, loads_host_key(&id), &near, 1, 10 * KITH_SEC));
    assert_true(loads_get_host(l, &id, 10 * KITH_SEC, &got));
    assert_int_equal(got.value, 50);
    assert_int_equal(got.measured_us, 9 * KITH_SEC);
    loads_free(l);
}

static void table_size_is_bounded(void **unused)
{
    (void)unused;
    struct loads *l = loads_new();
    struct load_value v = value_of(1, KITH_SEC);
    for (uint64_t i = 0; i < LOADS_MAX; i++)
        assert_true(loads_put(l, (i + 101) << 16, &v, 0, KITH_SEC));
    for (uint64_t i = 0; i < 100; i++) /* before the others, and behind them */
        assert_false(loads_put(l, (i % 2 ? i + 1 : LOADS_MAX + 101 + i) << 16, &v, 0, KITH_SEC));
    assert_int_equal(loads_count(l), LOADS_MAX);
    loads_free(l);
}

static void values_stay_in_their_bounds(void **unused)
{
    (void)unused;
    assert_int_equal(loads_host_value(1000, 1000), 250 << 8 | 250);
    assert_int_equal(loads_host_value(99999, 0), 250 << 8);
    assert_int_equal(loads_host_value(500, 4), 125 << 8 | 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_latest_report_wins),
        cmocka_unit_test(unwritable_disk_is_reported),
        cmocka_unit_test(old_reports_expire),
        cmocka_unit_test(updates_are_sent_once_with_hosts_before_endpoints),
        cmocka_unit_test(direct_reports_are_used_but_not_forwarded),
        cmocka_unit_test(table_size_is_bounded),
        cmocka_unit_test(values_stay_in_their_bounds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
