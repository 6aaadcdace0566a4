#include "daemon/metrics/anomaly_watch.h"

#include "lib/base/mem.h"
#include "metrics/store/packed_value.h"
#include "test.h"

#include <string.h>

#define DAY_S 86400u
#define NOW_S (20000ull * DAY_S)

struct rig {
    struct history *history;
    void *memory;
    struct anomaly_watch watch;
    struct metric_value figures[ANOMALY_WATCH_MAX];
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
    anomaly_watch_deinit(&r->watch);
    history_close(r->history);
    mem_free(r->memory);
    arena_deinit(&r->mem);
    mem_free(r);
}

/* 20 to 30 %, and the memory twice that. */
static void live(struct rig *r, uint64_t from_s, uint64_t to_s, uint64_t more)
{
    for (uint64_t s = from_s; s < to_s; s += 60) {
        uint64_t cpu = 20000 + s / 60 * 7919 % 10000 + more;
        const struct history_point points[] = {
            {.series = bytes_str("host/cpu"), .value = cpu, .unit = METRIC_UNIT_PERCENT},
            {.series = bytes_str("host/memory"), .value = 40000, .unit = METRIC_UNIT_PERCENT}};
        history_add(r->history, s, points, 2);
    }
}

static uint32_t look(struct rig *r, const char *pattern, uint64_t now_s)
{
    struct bytes one = bytes_str(pattern);
    return anomaly_watch_update(&r->watch, r->history, &one, pattern[0] != '\0', now_s, r->figures,
                                &r->mem);
}

static void anomaly_is_explained_for_a_while(void **unused)
{
    struct rig *r = begin();
    (void)unused;
    live(r, NOW_S - 5 * DAY_S, NOW_S, 0);
    assert_int_equal(look(r, "host/cpu", NOW_S), 1);
    assert_true(bytes_equal_str(r->figures[0].series, "host/odd_cpu"));
    assert_int_equal(r->figures[0].value, 0);
    live(r, NOW_S, NOW_S + 300, 60000);
    assert_int_equal(look(r, "host/cpu", NOW_S + 299), 1);
    assert_int_equal(r->figures[0].value, 0); /* its 5 minutes are not over */
    look(r, "host/cpu", NOW_S + 300);
    assert_true(r->figures[0].value >= 1200);
    char *why = bytes_to_str(r->figures[0].why);
    assert_non_null(strstr(why, "cpu is 8"));
    assert_non_null(strstr(why, "the closest value in four weeks was 2"));
    mem_free(why);
    live(r, NOW_S + 300, NOW_S + 2400, 0);
    look(r, "host/cpu", NOW_S + 2400);
    assert_int_equal(r->figures[0].value, 0);
    end(r);
}

static void restart_relearns_from_history(void **unused)
{
    struct rig *r = begin();
    (void)unused;
    live(r, NOW_S - 5 * DAY_S, NOW_S, 0);
    live(r, NOW_S, NOW_S + 300, 60000);
    look(r, "host/cpu", NOW_S + 300); /* for the first time */
    assert_true(r->figures[0].value >= 1200);
    end(r);
}

static void only_requested_series_are_watched(void **unused)
{
    struct rig *r = begin();
    (void)unused;
    live(r, NOW_S - 600, NOW_S, 0);
    assert_int_equal(look(r, "host/*", NOW_S), 2);
    assert_int_equal(look(r, "host/memory", NOW_S), 1);
    assert_true(bytes_equal_str(r->figures[0].series, "host/odd_memory"));
    assert_int_equal(look(r, "", NOW_S), 0);
    assert_null(r->watch.items);
    end(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(anomaly_is_explained_for_a_while),
        cmocka_unit_test(restart_relearns_from_history),
        cmocka_unit_test(only_requested_series_are_watched),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
