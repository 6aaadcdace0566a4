/*
 * Measures anomaly detection over all series in a daemon's history. The series start with four weeks of data and
 * continue for a day. Prints `NAME VALUE` lines for test/bench/bench_foresight.py.
 */
#include "daemon/metrics/anomaly_watch.h"
#include "lib/base/mem.h"
#include "metrics/store/history.h"

#include <malloc.h>
#include <stdio.h>
#include <time.h>

#define DAY_S  86400u
#define NOW_S  (20000ull * DAY_S)
#define SERIES 500u
#define STEP_S 300u
#define LOOK_S 10u

static double spent_s(void)
{
    struct timespec t;

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

/* Each has a course of its own over the day. */
static void add(struct history *h, uint64_t at_s, struct history_point *points)
{
    for (uint32_t i = 0; i < SERIES; i++)
        points[i].value =
            1000 + 100 * ((at_s / 3600 + i) % 24) + at_s / STEP_S * 7919 * (i + 1) % 50;
    history_add(h, at_s, points, SERIES);
}

int main(void)
{
    void *memory = mem_alloc(layout_bytes(&history_shape));
    struct history_point *points = mem_alloc(SERIES * sizeof(*points));
    struct metric_value *figures = mem_alloc(ANOMALY_WATCH_MAX * sizeof(*figures));
    const struct bytes all = bytes_str("host/*");
    struct anomaly_watch watch = {0};
    struct arena mem = {0}, names = {0};
    struct history *h;
    uint64_t at_s = NOW_S - 28 * DAY_S;
    uint32_t known = 0;

    layout_format(memory, &history_shape);
    if (history_open(&h, memory, layout_bytes(&history_shape)))
        return 2;
    for (uint32_t i = 0; i < SERIES; i++)
        points[i].series = bytes_str(arena_printf(&names, "host/figure_%03u", i));
    for (; at_s < NOW_S; at_s += STEP_S)
        add(h, at_s, points);
    size_t before = mallinfo2().uordblks;
    double begin_s = spent_s();

    while (known < SERIES) { /* some at each look */
        known = anomaly_watch_update(&watch, h, &all, 1, at_s, figures, &mem);
        arena_reset(&mem);
    }
    double began_s = spent_s() - begin_s, used_s = 0;

    for (; at_s < NOW_S + DAY_S; at_s += LOOK_S) {
        if (at_s % STEP_S == 0)
            add(h, at_s, points);
        begin_s = spent_s();
        anomaly_watch_update(&watch, h, &all, 1, at_s, figures, &mem);
        used_s += spent_s() - begin_s;
        arena_reset(&mem);
    }
    arena_deinit(&mem);
    printf("series %u\nbegin_ms %.2f\ncore %.6f\nbytes %zu\n", known, 1000 * began_s / SERIES,
           used_s / DAY_S, mallinfo2().uordblks - before);
    anomaly_watch_deinit(&watch);
    history_close(h);
    arena_deinit(&names);
    mem_free(figures);
    mem_free(points);
    mem_free(memory);
    return 0;
}
