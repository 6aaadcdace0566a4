#include "metrics/store/history.h"

#include "lib/base/mem.h"
#include "metrics/store/history_internal.h"
#include "metrics/store/packed_value.h"

#include <string.h>

const struct layout_shape history_shape = {
    .columns = 500,
    .rings = {{10, 720}, {60, 2880}, {300, 2304}, {1200, 4320}},
};

/* ---- opening ---- */

/* Returns the highest row number in a ring, or 0. A mark is a row's header: its number, time and checksums. */
static uint32_t find_newest_row(const struct layout *file, unsigned ring)
{
    uint32_t newest = 0;

    for (uint32_t i = 0; i < file->shape.rings[ring].rows; i++) {
        if (layout_mark_is_valid(file, ring, i) && file->marks[ring][i].number > newest)
            newest = file->marks[ring][i].number;
    }
    return newest;
}

int history_open(struct history **ret, void *memory, size_t bytes)
{
    struct layout file;
    int problem = layout_read(&file, memory, bytes);

    if (problem)
        return problem;
    struct history *h = mem_alloc(sizeof(*h));
    uint32_t columns = file.shape.columns;

    h->file = file;
    columns_init(&h->columns, &h->file);
    for (unsigned i = 0; i < LAYOUT_RINGS; i++)
        h->newest[i] = find_newest_row(&h->file, i);
    h->row = mem_alloc(columns * sizeof(*h->row));
    h->sums = mem_alloc(columns * sizeof(*h->sums));
    h->counts = mem_alloc(columns * sizeof(*h->counts));
    *ret = h;
    return 0;
}

void history_close(struct history *h)
{
    if (!h)
        return;
    columns_deinit(&h->columns);
    mem_free(h->row);
    mem_free(h->sums);
    mem_free(h->counts);
    mem_free(h);
}

bool history_next(const struct history *h, uint32_t *at, struct history_series *ret)
{
    if (*at >= h->columns.count)
        return false;
    uint32_t column = h->columns.by_name[(*at)++];
    const struct layout_entry *e = &h->file.entries[column];

    *ret = (struct history_series){
        .column = column, .name = bytes_of(e->name, e->name_len), .unit = e->unit};
    return true;
}

/* ---- adding ---- */

static uint32_t step_at(const struct history *h, unsigned ring, uint64_t wall_s)
{
    return (uint32_t)(wall_s / h->file.shape.rings[ring].step_s);
}

static bool row_has_step(const struct history *h, unsigned ring, uint32_t number, uint32_t step)
{
    const struct layout_mark *m = layout_mark(&h->file, ring, number);

    return number && m->number == number && m->step == step;
}

/* Returns the number of the newest row if it covers `wall_s`, or else the next number. */
static uint32_t row_number_at(const struct history *h, unsigned ring, uint64_t wall_s)
{
    uint32_t newest = h->newest[ring];

    return row_has_step(h, ring, newest, step_at(h, ring, wall_s)) ? newest : newest + 1;
}

static void write_row(struct history *h, unsigned ring, uint32_t number, uint64_t wall_s)
{
    layout_row_begin(&h->file, ring, number);
    memcpy(layout_row(&h->file, ring, number), h->row, h->columns.max * sizeof(*h->row));
    layout_row_commit(&h->file, ring, number, step_at(h, ring, wall_s));
    h->newest[ring] = number;
}

static void put_point(struct history *h, uint32_t column, const struct history_point *p,
                      const uint32_t row_numbers[LAYOUT_RINGS], uint32_t coarse_step)
{
    h->row[column] = packed_value_pack(p->value);
    h->columns.last_row[column] = row_numbers[0];
    h->file.entries[column].last_write_step = coarse_step;
}

/* Writes the existing series first, so that a new series cannot evict one of them. */
static size_t put_points(struct history *h, const struct history_point *points, size_t n,
                         const uint32_t row_numbers[LAYOUT_RINGS], uint32_t coarse_step)
{
    size_t refused = 0;

    for (size_t i = 0; i < n; i++) {
        uint32_t column = columns_find(&h->columns, points[i].series);

        if (column != COLUMNS_NONE)
            put_point(h, column, &points[i], row_numbers, coarse_step);
    }
    for (size_t i = 0; i < n; i++) {
        if (!points[i].series.len || points[i].series.len > LAYOUT_NAME_MAX) {
            refused++;
            continue;
        }
        if (columns_find(&h->columns, points[i].series) != COLUMNS_NONE)
            continue;
        uint32_t column = columns_assign(&h->columns, &points[i], row_numbers[0], row_numbers);

        if (column == COLUMNS_NONE)
            refused++;
        else
            put_point(h, column, &points[i], row_numbers, coarse_step);
    }
    return refused;
}

static void accumulate_row(struct history *h, uint32_t number)
{
    const uint32_t *row = layout_row(&h->file, 0, number);

    if (!layout_row_is_valid(&h->file, 0, number))
        return;
    for (uint32_t i = 0; i < h->columns.max; i++) {
        if (row[i] == PACKED_VALUE_GAP || number < h->file.entries[i].since[0])
            continue;
        h->sums[i] += packed_value_unpack(row[i]);
        h->counts[i]++;
    }
}

static void build_row_from_sums(struct history *h)
{
    for (uint32_t i = 0; i < h->columns.max; i++) {
        h->row[i] = PACKED_VALUE_GAP;
        if (h->counts[i])
            h->row[i] = packed_value_pack(
                h->file.entries[i].adds_up ? h->sums[i] : history_mean(h->sums[i], h->counts[i]));
    }
}

/* Recomputes the current row of each coarser ring from the rows of ring 0, going back from the newest. Each ring's
 * step lies within a step of the next, so the sums carry over. */
static void write_coarser_rings(struct history *h, const uint32_t row_numbers[LAYOUT_RINGS],
                                uint64_t wall_s)
{
    uint32_t number = row_numbers[0], step_s = h->file.shape.rings[0].step_s;
    uint32_t end = number > h->file.shape.rings[0].rows ? number - h->file.shape.rings[0].rows : 0;

    memset(h->sums, 0, h->columns.max * sizeof(*h->sums));
    memset(h->counts, 0, h->columns.max * sizeof(*h->counts));
    for (unsigned ring = 1; ring < LAYOUT_RINGS; ring++) {
        for (; number > end; number--) {
            uint64_t at_s = (uint64_t)layout_mark(&h->file, 0, number)->step * step_s;

            if (step_at(h, ring, at_s) != step_at(h, ring, wall_s))
                break;
            accumulate_row(h, number);
        }
        build_row_from_sums(h);
        write_row(h, ring, row_numbers[ring], wall_s);
    }
}

size_t history_add(struct history *h, uint64_t wall_s, const struct history_point *points, size_t n)
{
    uint32_t row_numbers[LAYOUT_RINGS];

    for (unsigned i = 0; i < LAYOUT_RINGS; i++)
        row_numbers[i] = row_number_at(h, i, wall_s);
    if (row_numbers[0] == h->newest[0] && layout_row_is_valid(&h->file, 0, row_numbers[0]))
        memcpy(h->row, layout_row(&h->file, 0, row_numbers[0]), h->columns.max * sizeof(*h->row));
    else
        memset(h->row, 0, h->columns.max * sizeof(*h->row));
    size_t refused = put_points(h, points, n, row_numbers, step_at(h, LAYOUT_RINGS - 1, wall_s));

    write_row(h, 0, row_numbers[0], wall_s);
    write_coarser_rings(h, row_numbers, wall_s);
    return refused;
}
