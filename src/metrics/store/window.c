#include "metrics/store/window.h"

#include "lib/base/mem.h"
#include "metrics/store/history_internal.h"

/* Returns the finest ring that reaches back to `from_s`, or else the last ring. A ring's newest row is incomplete,
 * so it does not count. */
static unsigned choose_ring(const struct layout_shape *shape, uint64_t from_s, uint64_t now_s)
{
    unsigned ring = 0;

    while (ring + 1 < LAYOUT_RINGS &&
           from_s + (uint64_t)shape->rings[ring].step_s * (shape->rings[ring].rows - 1) < now_s)
        ring++;
    return ring;
}

static uint64_t rounded_up(uint64_t value, uint64_t step)
{
    return (value + step - 1) / step * step;
}

/* Counts the steps that overlap the period. */
static uint64_t count_steps(uint64_t from_s, uint64_t span_s, uint64_t step_s)
{
    return (from_s + span_s - 1) / step_s - from_s / step_s + 1;
}

struct window window_fit(const struct history *h, uint64_t from_s, uint64_t to_s, uint32_t step_s,
                         uint32_t steps_max, uint64_t now_s)
{
    const struct layout_shape *shape = &h->file.shape;
    unsigned ring = choose_ring(shape, from_s, now_s);
    uint64_t ring_step_s = shape->rings[ring].step_s;
    uint64_t span_s = to_s > from_s ? to_s - from_s : 1;
    uint64_t step = rounded_up(step_s ? step_s : 1, ring_step_s);

    if (count_steps(from_s, span_s, step) > steps_max) /* both ends may fall inside a step */
        step = rounded_up(span_s / (steps_max - 1) + 1, ring_step_s);
    if (step > UINT32_MAX)
        step = UINT32_MAX / ring_step_s * ring_step_s;
    uint64_t steps = count_steps(from_s, span_s, step);

    return (struct window){
        .from_s = from_s / step * step,
        .step_s = (uint32_t)step,
        .steps = steps < steps_max ? (uint32_t)steps : steps_max,
        .ring = ring,
    };
}

struct sums {
    uint64_t *values; /* the caller's output array */
    uint32_t *counts;
    const uint32_t *columns;
    size_t n;
};

static void add_row(const struct history *h, const struct window *w, uint32_t number, uint64_t step,
                    struct sums *s)
{
    const uint32_t *row = layout_row(&h->file, w->ring, number);

    for (size_t i = 0; i < s->n; i++) {
        uint32_t packed = row[s->columns[i]];
        size_t at = i * w->steps + step;

        if (packed == PACKED_VALUE_GAP || number < h->file.entries[s->columns[i]].since[w->ring])
            continue;
        s->values[at] = (s->counts[at] ? s->values[at] : 0) + packed_value_unpack(packed);
        s->counts[at]++;
    }
}

void window_read(const struct history *h, const struct window *w, const uint32_t *columns, size_t n,
                 uint64_t *ret)
{
    const struct layout_mark *marks = h->file.marks[w->ring];
    uint64_t ring_step_s = h->file.shape.rings[w->ring].step_s;
    struct sums s = {.values = ret, .columns = columns, .n = n};

    s.counts = mem_alloc(n * w->steps * sizeof(*s.counts) + 1);
    for (size_t i = 0; i < n * w->steps; i++)
        ret[i] = METRIC_NONE;
    for (uint32_t i = 0; i < h->file.shape.rings[w->ring].rows; i++) {
        uint64_t at_s = marks[i].step * ring_step_s;

        if (at_s >= w->from_s && at_s < w->from_s + (uint64_t)w->steps * w->step_s &&
            layout_mark_is_valid(&h->file, w->ring, i) &&
            layout_row_is_valid(&h->file, w->ring, marks[i].number))
            add_row(h, w, marks[i].number, (at_s - w->from_s) / w->step_s, &s);
    }
    for (size_t i = 0; i < n * w->steps; i++) {
        if (s.counts[i] && !h->file.entries[columns[i / w->steps]].adds_up)
            ret[i] = history_mean(ret[i], s.counts[i]);
    }
    mem_free(s.counts);
}
