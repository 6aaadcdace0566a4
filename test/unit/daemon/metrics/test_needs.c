#include "daemon/metrics/needs.h"

#include "lib/base/mem.h"
#include "metrics/store/packed_value.h"
#include "test.h"

#define DAY_S 86400u
#define NOW_S (20000ull * DAY_S)
#define MIB   (UINT64_C(1) << 20)

struct rig {
    struct history *history;
    void *memory;
    struct needs_watch watch;
    struct metric_value figures[NEEDS_MAX];
    struct arena mem;
};

/* Two days in which an instance used 0.1 to 0.5 CPUs and up to 100 MiB. */
static struct rig *begin(void)
{
    struct rig *r = mem_alloc(sizeof *r);
    r->memory = mem_alloc(layout_bytes(&history_shape));
    layout_format(r->memory, &history_shape);
    assert_int_equal(history_open(&r->history, r->memory, layout_bytes(&history_shape)), 0);
    for (uint64_t i = 0; i < 2 * DAY_S / 60; i++) {
        const struct history_point points[] = {
            {.series = bytes_str("host/cpu"), .unit = METRIC_UNIT_PERCENT, .value = 90000},
            {.series = bytes_str("instance/web/0/cpu"),
             .unit = METRIC_UNIT_PERCENT,
             .value = 10000 + i / 5 % 100 * 400},
            {.series = bytes_str("instance/web/0/memory"),
             .unit = METRIC_UNIT_BYTES,
             .value = i / 5 % 500 == 3 ? 100 * MIB : 50 * MIB}};
        history_add(r->history, NOW_S - 2 * DAY_S + i * 60, points, 3);
    }
    return r;
}

static void end(struct rig *r)
{
    needs_watch_deinit(&r->watch);
    history_close(r->history);
    arena_deinit(&r->mem);
    mem_free(r->memory);
    mem_free(r);
}

static void estimate_is_usage_plus_headroom(void **unused)
{
    struct rig *r = begin();
    const struct bytes patterns[] = {bytes_str("instance/web/*/cpu"),
                                     bytes_str("instance/web/*/memory"), bytes_str("host/cpu")};
    (void)unused;
    assert_int_equal(
        needs_watch_update(&r->watch, r->history, patterns, 3, NOW_S, r->figures, &r->mem), 2);
    assert_true(bytes_equal_str(r->figures[0].series, "instance/web/0/needs_cpu"));
    assert_in_range(r->figures[0].value, 54000, 56500); /* 95 of 100 are below 48 % */
    assert_true(bytes_equal_str(r->figures[1].series, "instance/web/0/needs_memory"));
    assert_in_range(r->figures[1].value, 114 * MIB, 116 * MIB);
    end(r);
}

static void estimate_is_updated_hourly(void **unused)
{
    struct rig *r = begin();
    const struct bytes pattern = bytes_str("instance/*/*/memory");
    const struct history_point more = {.series = bytes_str("instance/web/0/memory"),
                                       .unit = METRIC_UNIT_BYTES,
                                       .value = 400 * MIB};
    (void)unused;
    assert_int_equal(needs_watch_update(&r->watch, r->history, NULL, 0, NOW_S, r->figures, &r->mem),
                     0);
    assert_int_equal(
        needs_watch_update(&r->watch, r->history, &pattern, 1, NOW_S, r->figures, &r->mem), 1);
    for (unsigned i = 0; i < 30; i++)
        history_add(r->history, NOW_S + i * 10, &more, 1);
    assert_int_equal(
        needs_watch_update(&r->watch, r->history, &pattern, 1, NOW_S + 900, r->figures, &r->mem),
        1);
    assert_true(r->figures[0].value < 200 * MIB);
    assert_int_equal(
        needs_watch_update(&r->watch, r->history, &pattern, 1, NOW_S + 3600, r->figures, &r->mem),
        1);
    assert_true(r->figures[0].value > 400 * MIB);
    assert_int_equal(
        needs_watch_update(&r->watch, r->history, NULL, 0, NOW_S + 3600, r->figures, &r->mem), 0);
    end(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(estimate_is_usage_plus_headroom),
        cmocka_unit_test(estimate_is_updated_hourly),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
