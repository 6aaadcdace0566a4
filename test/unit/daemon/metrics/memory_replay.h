#ifndef KITH_TEST_MEMORY_REPLAY_H
#define KITH_TEST_MEMORY_REPLAY_H
/* Replays a process's use of memory through the history and the trend. */
#include "daemon/metrics/trend.h"
#include "lib/base/mem.h"
#include "test.h"

#define NOW_S   1800000000u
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

static inline struct replay begin_replay(void)
{
    struct layout_shape shape = history_shape;
    shape.columns = 2;
    struct replay r = {.memory = mem_alloc(layout_bytes(&shape)), .now_s = NOW_S};
    layout_format(r.memory, &shape);
    assert_int_equal(history_open(&r.history, r.memory, layout_bytes(&shape)), 0);
    return r;
}

static inline void end_replay(struct replay *r)
{
    history_close(r->history);
    mem_free(r->memory);
}

/* Runs one process, with the trace stretched to `length_s`, under the built-in rule. */
static inline struct outcome run_process(struct replay *r, const struct trace *trace,
                                         uint64_t length_s, uint64_t limit_bytes)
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

#endif
