#include "daemon/metrics/demand_watch.h"

#include "lib/base/mem.h"
#include "metrics/store/packed_value.h"
#include "test.h"

#define DAY_S 86400u
#define NOW_S (20000ull * DAY_S)

struct rig {
    struct history *history;
    void *memory;
    struct demand_watch watch;
    struct metric_value figures[DEMAND_WATCH_MAX];
    struct arena mem;
};

static struct rig *begin(void)
{
    struct rig *r = mem_alloc(sizeof *r);
    r->memory = mem_alloc(layout_bytes(&history_shape));
    layout_format(r->memory, &history_shape);
    assert_int_equal(history_open(&r->history, r->memory, layout_bytes(&history_shape)), 0);
    return r;
}

static void end(struct rig *r)
{
    demand_watch_deinit(&r->watch);
    history_close(r->history);
    mem_free(r->memory);
    arena_deinit(&r->mem);
    mem_free(r);
}

/* Simulates a load that needs about `instances` instances. */
static void live(struct rig *r, uint64_t from_s, uint64_t minutes, uint64_t instances)
{
    for (uint64_t i = 0; i < minutes; i++) {
        uint64_t busy = instances * (950 + i * 7919 % 100);
        const struct history_point points[] = {
            {.series = bytes_str("service/web/demand"), .value = busy},
            {.series = bytes_str("service/web/healthy"), .value = 1}};
        history_add(r->history, from_s + i * 60, points, 2);
    }
}

static uint32_t look(struct rig *r, uint64_t now_s)
{
    return demand_watch_update(&r->watch, r->history, now_s, r->figures, &r->mem);
}

static void forecast_is_slightly_above_the_usual_load(void **unused)
{
    struct rig *r = begin();
    (void)unused;
    live(r, NOW_S - DAY_S, DAY_S / 60, 4);
    assert_int_equal(look(r, NOW_S), 1);
    assert_true(bytes_equal_str(r->figures[0].series, "service/web/expected"));
    assert_in_range(r->figures[0].value, 4000, 4600);
    live(r, NOW_S, 20, 8);
    assert_int_equal(look(r, NOW_S + 20 * 60), 1); /* minute by minute */
    assert_in_range(r->figures[0].value, 8000, 10000);
    end(r);
}

static void no_forecast_in_the_first_hour(void **unused)
{
    struct rig *r = begin();
    (void)unused;
    assert_int_equal(look(r, NOW_S), 0);
    live(r, NOW_S - 3000, 50, 4);
    assert_int_equal(look(r, NOW_S), 0);
    live(r, NOW_S, 20, 4);
    assert_int_equal(look(r, NOW_S + 1200), 1);
    end(r);
}

static void ended_series_are_forgotten(void **unused)
{
    struct rig *r = begin();
    (void)unused;
    live(r, NOW_S - DAY_S, DAY_S / 60, 4);
    assert_int_equal(look(r, NOW_S), 1);
    assert_int_equal(look(r, NOW_S + 3600), 0);
    assert_int_equal(r->watch.count, 0);
    end(r);
}

/* After a busy hour and an idle hour, the high load is not forecast for the rest of the day. */
static void temporary_load_fades_from_the_forecast(void **unused)
{
    struct rig *r = begin();
    (void)unused;
    live(r, NOW_S - 7200, 60, 10);
    live(r, NOW_S - 3600, 60, 0);
    assert_int_equal(look(r, NOW_S), 1);
    assert_in_range(r->figures[0].value, 0, 1000);
    end(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(forecast_is_slightly_above_the_usual_load),
        cmocka_unit_test(no_forecast_in_the_first_hour),
        cmocka_unit_test(ended_series_are_forgotten),
        cmocka_unit_test(temporary_load_fades_from_the_forecast),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
