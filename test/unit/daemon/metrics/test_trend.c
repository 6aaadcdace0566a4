#include "daemon/metrics/trend.h"

#include "lib/base/mem.h"
#include "metrics/store/packed_value.h"
#include "test.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NOW_S 1800000000u
#define GIB   (UINT64_C(1) << 30)

/* Free space shrinks by `lost_an_hour` each hour, and ends at `free`. */
static uint64_t full_in_hours(uint64_t free, int64_t lost_an_hour, uint64_t hours)
{
    void *memory = mem_alloc(layout_bytes(&history_shape));
    struct history *h;
    struct disk_trend t = {0};
    layout_format(memory, &history_shape);
    assert_int_equal(history_open(&h, memory, layout_bytes(&history_shape)), 0);
    for (uint64_t s = NOW_S - hours * 3600; s < NOW_S; s += 60) {
        int64_t before = (int64_t)(NOW_S - s) * lost_an_hour / 3600;
        struct history_point p = {.series = bytes_str("host/disk_free"),
                                  .value = (uint64_t)((int64_t)free + before)};
        history_add(h, s, &p, 1);
    }
    uint64_t in = trend_disk_time_to_full(&t, h, NOW_S);
    history_close(h);
    mem_free(memory);
    return in == METRIC_NONE ? METRIC_NONE : in / 1000000 / 3600;
}

static void trend_extrapolates_the_last_day(void **unused)
{
    (void)unused;
    assert_in_range(full_in_hours(100 * GIB, GIB, 24), 98, 102);
    assert_in_range(full_in_hours(10 * GIB, GIB, 24), 9, 11);
    assert_int_equal(full_in_hours(10 * GIB, 0, 24), TREND_MAX_S / 3600);
    assert_int_equal(full_in_hours(100 * GIB, -(int64_t)GIB, 24), TREND_MAX_S / 3600);
}

static void an_hour_shows_no_trend(void **unused)
{
    (void)unused;
    assert_true(full_in_hours(10 * GIB, GIB, 1) == METRIC_NONE);
    assert_true(full_in_hours(10 * GIB, GIB, 0) == METRIC_NONE);
}

/* ---- memory ---- */

#define SAMPLES 600 /* of a trace; see memory_traces/record.py */
#define HOUR_S  3600u
#define DAY_S   (24 * HOUR_S)

struct trace {
    char name[64];
    uint64_t bytes[SAMPLES], peak;
};

struct replay {
    void *memory;
    struct history *history;
    uint64_t now_s;
};

struct outcome { /* in seconds after the start; 0: never */
    uint64_t warned_s, killed_s;
    unsigned warnings;
    bool killed_by_jump; /* of more than a tenth of the limit, which no trend predicts */
};

static struct replay begin_replay(void)
{
    struct layout_shape shape = history_shape;
    shape.columns = 2;
    struct replay r = {.memory = mem_alloc(layout_bytes(&shape)), .now_s = NOW_S};
    layout_format(r.memory, &shape);
    assert_int_equal(history_open(&r.history, r.memory, layout_bytes(&shape)), 0);
    return r;
}

static void end_replay(struct replay *r)
{
    history_close(r->history);
    mem_free(r->memory);
}

/* Runs one process, with the trace stretched to `length_s`, under the built-in rule. */
static struct outcome run_process(struct replay *r, const struct trace *trace, uint64_t length_s,
                                  uint64_t limit_bytes)
{
    struct memory_reading m = {.series = bytes_str("held"), .limit_bytes = limit_bytes};
    uint64_t step_s = length_s > DAY_S ? 60 : 10; /* to save time */
    struct memory_trend t = {0};
    struct outcome ret = {0};
    bool was_firing = false;
    for (m.age_s = step_s; m.age_s < length_s && !ret.killed_s; m.age_s += step_s) {
        r->now_s += step_s;
        uint64_t before = m.used_bytes;
        m.used_bytes = trace->bytes[m.age_s * SAMPLES / length_s];
        ret.killed_by_jump =
            m.used_bytes >= limit_bytes && m.used_bytes > before + limit_bytes / 10;
        bool firing = trend_memory_time_to_full(&t, r->history, &m, r->now_s) / 1000000 < 3 * DAY_S;
        history_add(r->history, r->now_s,
                    &(struct history_point){.series = m.series, .value = m.used_bytes}, 1);
        ret.warnings += firing && !was_firing;
        ret.warned_s = firing && !ret.warned_s ? m.age_s : ret.warned_s;
        ret.killed_s = m.used_bytes >= limit_bytes ? m.age_s : 0;
        was_firing = firing;
    }
    return ret;
}

static bool read_trace(FILE *file, struct trace *ret)
{
    static char line[SAMPLES * 12];
    char *rest = fgets(line, sizeof line, file);
    if (rest == NULL)
        return false;
    *ret = (struct trace){0};
    snprintf(ret->name, sizeof ret->name, "%s", strsep(&rest, " "));
    for (unsigned i = 0; i < SAMPLES; i++) {
        ret->bytes[i] = strtoull(rest, &rest, 10) << 10;
        ret->peak = ret->bytes[i] > ret->peak ? ret->bytes[i] : ret->peak;
    }
    return true;
}

/* A leak needs a warning while a twentieth of the process's life is left, and the others need none. Returns false if
 * the replay says nothing, because a sudden allocation has killed the process before its leak did. */
static bool judge(const struct trace *trace, uint64_t length_s, unsigned limit_percent)
{
    struct replay r = begin_replay();
    struct outcome o = run_process(&r, trace, length_s, trace->peak * limit_percent / 100);
    end_replay(&r);
    printf(
        "%-16s %4u h, limit %3u %% of the peak: %u warnings, the first at %7u s, killed at %7u s%s\n",
        trace->name, (unsigned)(length_s / HOUR_S), limit_percent, o.warnings, (unsigned)o.warned_s,
        (unsigned)o.killed_s, o.killed_by_jump ? " by a jump" : "");
    if (limit_percent > 100)
        assert_int_equal(o.warnings, 0);
    else if (!o.killed_by_jump)
        assert_in_range(o.warned_s, 1, o.killed_s - o.killed_s / 20);
    return !o.killed_by_jump;
}

/* Returns the number of replays that say nothing. */
static unsigned replay_set(const char *path)
{
    static const uint64_t lengths_s[] = {HOUR_S, 8 * HOUR_S, 3 * DAY_S, 28 * DAY_S};
    static const unsigned fatal_percent[] = {70, 85, 99}, ample_percent[] = {115, 130, 200};
    FILE *file = fopen(path, "r");
    unsigned traces = 0, jumps = 0;
    assert_non_null(file);
    for (struct trace trace; read_trace(file, &trace); traces++) {
        const unsigned *percent = strstr(trace.name, "leak") ? fatal_percent : ample_percent;
        for (size_t i = 0; i < sizeof lengths_s / sizeof *lengths_s; i++) {
            for (size_t k = 0; k < sizeof fatal_percent / sizeof *fatal_percent; k++)
                jumps += !judge(&trace, lengths_s[i], percent[k]);
        }
    }
    fclose(file);
    assert_int_equal(traces, 8);
    return jumps;
}

#define TRACES KITH_SOURCE_ROOT "/test/unit/daemon/metrics/memory_traces/"

static void only_recorded_leaks_are_announced(void **unused)
{
    (void)unused;
    /* At the tightest limit, a worker of PostgreSQL's autovacuum can reach it long before the leak does. */
    assert_int_equal(replay_set(TRACES "tuning.txt"), 3);
    assert_int_equal(replay_set(TRACES "second_tuning.txt"), 0);
    assert_int_equal(replay_set(TRACES "holdout.txt"), 3);
}

/* Stays at `from` until sample `begin`, and then grows by `rise` with each. */
static struct trace make_ramp(uint64_t from, unsigned begin, uint64_t rise)
{
    struct trace trace = {0};
    for (unsigned i = 0; i < SAMPLES; i++)
        trace.bytes[i] = from + (i > begin ? i - begin : 0) * rise;
    return trace;
}

static void a_late_leak_is_announced_once(void **unused)
{
    (void)unused;
    struct replay r = begin_replay();
    struct trace trace = make_ramp(GIB, 570, GIB / 25); /* takes the last hour of a day */
    struct outcome o = run_process(&r, &trace, DAY_S, 2 * GIB);
    assert_int_equal(o.warnings, 1);
    assert_in_range(o.killed_s - o.warned_s, 300, 900);
    end_replay(&r);
}

static void a_restart_forgets_the_trend(void **unused)
{
    (void)unused;
    struct replay r = begin_replay();
    struct trace leak = make_ramp(GIB, 0, GIB / 650),
                 level = make_ramp(leak.bytes[SAMPLES - 1], 0, 0);
    uint64_t first_s = run_process(&r, &leak, HOUR_S, 2 * GIB).warned_s;
    assert_true(first_s > 0);
    assert_int_equal(run_process(&r, &level, HOUR_S, 2 * GIB).warnings, 0);
    assert_in_range(run_process(&r, &leak, HOUR_S, 2 * GIB).warned_s, first_s - 120, first_s + 120);
    end_replay(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(trend_extrapolates_the_last_day),
        cmocka_unit_test(an_hour_shows_no_trend),
        cmocka_unit_test(only_recorded_leaks_are_announced),
        cmocka_unit_test(a_late_leak_is_announced_once),
        cmocka_unit_test(a_restart_forgets_the_trend),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
