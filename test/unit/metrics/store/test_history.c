/*
 * Compares the history with a plain list of all samples. Under any clock changes and crashes, each ring must return its
 * latest rows and nothing else.
 */
#include "metrics/store/history.h"

#include "lib/base/mem.h"
#include "lib/base/rng.h"
#include "metrics/store/packed_value.h"
#include "metrics/store/window.h"
#include "rings.h"
#include "test.h"
#include <stdio.h>
#include <string.h>

#define ADDED_MAX 400
#define SERIES    3

static const char *const names[SERIES] = {"a", "b", "c"};

struct added {
    uint64_t at_s;
    uint64_t values[SERIES];
};

struct model {
    struct added list[ADDED_MAX]; /* one for each row of the first ring */
    size_t n;
};

static void model_add(struct model *m, const struct added *a)
{
    struct added *last = m->n ? &m->list[m->n - 1] : NULL;
    if (last && last->at_s == a->at_s) {
        for (unsigned i = 0; i < SERIES; i++)
            last->values[i] = a->values[i];
        return;
    }
    m->list[m->n++] = *a;
}

/* A ring's row: what was added one after the other in one of its steps. */
struct run {
    uint64_t step, sum;
    uint64_t count;
};

static size_t runs_of(const struct model *m, unsigned ring, unsigned series, struct run *runs)
{
    uint64_t step_s = rings_shape.rings[ring].step_s;
    size_t n = 0;
    for (size_t i = 0; i < m->n; i++) {
        uint64_t step = m->list[i].at_s / step_s;
        if (n == 0 || runs[n - 1].step != step)
            runs[n++] = (struct run){.step = step};
        if (m->list[i].values[series] == METRIC_NONE)
            continue;
        runs[n - 1].sum += m->list[i].values[series];
        runs[n - 1].count++;
    }
    return n;
}

/* Of the rows that the ring still has, those of this step; the mean of them, if the clock was there twice. */
static uint64_t expected(const struct run *runs, size_t n, uint32_t rows, uint64_t step)
{
    uint64_t sum = 0, count = 0;
    for (size_t i = n > rows ? n - rows : 0; i < n; i++) {
        if (runs[i].step != step || runs[i].count == 0)
            continue;
        sum += (runs[i].sum + runs[i].count / 2) / runs[i].count;
        count++;
    }
    return count ? (sum + count / 2) / count : METRIC_NONE;
}

static void compare(const struct rings *r, const struct model *m, uint64_t seed)
{
    struct run runs[ADDED_MAX];
    struct history_series s;
    uint32_t at = 0;
    for (unsigned i = 0; history_next(r->history, &at, &s); i++) {
        for (unsigned ring = 0; ring < LAYOUT_RINGS; ring++) {
            size_t n = runs_of(m, ring, i, runs);
            for (size_t k = 0; k < n; k++) {
                uint32_t step_s = rings_shape.rings[ring].step_s;
                struct window w = {runs[k].step * step_s, step_s, 1, ring};
                uint64_t is, wanted = expected(runs, n, rings_shape.rings[ring].rows, runs[k].step);
                window_read(r->history, &w, &s.column, 1, &is);
                if (is != wanted)
                    print_error("seed %llu, ring %u, step %llu\n", (unsigned long long)seed, ring,
                                (unsigned long long)runs[k].step);
                assert_int_equal(is, wanted);
            }
        }
    }
    assert_int_equal(at, SERIES);
}

/* Mostly a second later; sometimes away for a while, or the clock jumps either way. */
static uint64_t next_time(struct rng *rng, uint64_t at_s)
{
    switch (rng_below(rng, 20)) {
    case 0:
        return at_s + rng_below(rng, 100);
    case 1:
        return at_s - rng_below(rng, 50);
    case 2:
        return at_s + 100000;
    case 3:
        return at_s > 200000 ? at_s - 100000 : at_s;
    default:
        return at_s + 1;
    }
}

static void add(struct rings *r, struct model *m, struct rng *rng, uint64_t at_s)
{
    struct history_point points[SERIES];
    struct added a = {.at_s = at_s};
    for (unsigned i = 0; i < SERIES; i++) {
        a.values[i] = rng_below(rng, 4) ? rng_below(rng, 1000) : METRIC_NONE;
        points[i] = (struct history_point){.series = bytes_str(names[i]), .value = a.values[i]};
    }
    assert_int_equal(history_add(r->history, at_s, points, SERIES), 0);
    model_add(m, &a);
}

static void history_matches_a_reference_model(void **unused)
{
    (void)unused;
    for (uint64_t seed = 1; seed <= 200; seed++) {
        struct model m = {.n = 0};
        uint64_t at_s = 100000;
        struct rings r;
        struct rng rng;
        rng_seed(&rng, seed);
        rings_new(&r, &rings_shape);
        for (uint64_t i = 0, n = 1 + rng_below(&rng, ADDED_MAX); i < n; i++) {
            add(&r, &m, &rng, at_s);
            at_s = next_time(&rng, at_s);
            if (rng_below(&rng, 30) == 0)
                rings_restart(&r);
        }
        compare(&r, &m, seed);
        rings_free(&r);
    }
}

/* Simulates a crash after only some of a sample's bytes were written. */
static void crash_during_a_write_loses_only_that_sample(void **unused)
{
    (void)unused;
    struct rng rng;
    rng_seed(&rng, 7);
    for (int round = 0; round < 300; round++) {
        struct rings r;
        rings_new(&r, &rings_shape);
        uint64_t n = 30 + rng_below(&rng, 30);
        for (uint64_t s = 0; s < n; s++)
            rings_add(&r, 1200 + s, "a", s);
        struct layout_mark *mark = NULL;
        struct layout l;
        assert_int_equal(layout_read(&l, r.memory, r.bytes), 0);
        unsigned ring = (unsigned)rng_below(&rng, LAYOUT_RINGS);
        uint32_t newest = 0;
        for (uint32_t i = 0; i < rings_shape.rings[ring].rows; i++) {
            if (l.marks[ring][i].number > newest) {
                newest = l.marks[ring][i].number;
                mark = &l.marks[ring][i];
            }
        }
        assert_non_null(mark);
        layout_row_begin(&l, ring, ring ? newest : newest + 1);
        layout_row(&l, ring, ring ? newest : newest + 1)[0] = (uint32_t)rng_u64(&rng);
        rings_restart(&r);
        rings_add(&r, 1200 + n, "a", n);
        for (uint64_t s = n - 20; s <= n; s++)
            assert_int_equal(rings_value(&r, "a", 1200 + s, 1, 1200 + n), s);
        uint64_t from = n / 12 * 12, mean = (from + n + 1) / 2;
        struct window w = {1200 + from, 12, 1, 3};
        uint64_t is;
        window_read(r.history, &w, &(uint32_t){0}, 1, &is);
        assert_int_equal(is, mean);
        rings_free(&r);
    }
}

/* A power loss left only some pages on disk. Each value read must be correct or a gap. */
static void damaged_rows_are_gaps(void **unused)
{
    (void)unused;
    struct rng rng;
    rng_seed(&rng, 3);
    for (int round = 0; round < 300; round++) {
        struct rings r;
        rings_new(&r, &rings_shape);
        for (uint64_t s = 0; s < 24; s++)
            rings_add(&r, 1200 + s, "a", 500 + s);
        size_t rows_at = 4096 + rings_shape.columns * sizeof(struct layout_entry);
        size_t at = rows_at + rng_below(&rng, r.bytes - rows_at);
        size_t len = rng_below(&rng, r.bytes - at);
        memset((uint8_t *)r.memory + at, (int)rng_below(&rng, 256), len);
        rings_restart(&r);
        for (uint64_t s = 0; s < 24; s++) {
            uint64_t is = rings_value(&r, "a", 1200 + s, 1, 1223);
            assert_true(is == 500 + s || is == METRIC_NONE);
        }
        rings_add(&r, 1224, "a", 7);
        assert_int_equal(rings_value(&r, "a", 1224, 1, 1224), 7);
        rings_free(&r);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(history_matches_a_reference_model),
        cmocka_unit_test(crash_during_a_write_loses_only_that_sample),
        cmocka_unit_test(damaged_rows_are_gaps),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
