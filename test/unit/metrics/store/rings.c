#include "rings.h"

#include "lib/base/mem.h"
#include "metrics/store/window.h"
#include "test.h"

const struct layout_shape rings_shape = {
    .columns = 3,
    .rings = {{1, 24}, {2, 24}, {4, 24}, {12, 24}},
};

static void open_it(struct rings *r)
{
    assert_int_equal(history_open(&r->history, r->memory, r->bytes), 0);
}

void rings_new(struct rings *r, const struct layout_shape *shape)
{
    r->bytes = layout_bytes(shape);
    r->memory = mem_alloc(r->bytes);
    layout_format(r->memory, shape);
    open_it(r);
}

void rings_restart(struct rings *r)
{
    history_close(r->history);
    open_it(r);
}

void rings_free(struct rings *r)
{
    history_close(r->history);
    mem_free(r->memory);
}

size_t rings_add(struct rings *r, uint64_t wall_s, const char *series, uint64_t value)
{
    struct history_point p = {.series = bytes_str(series), .value = value};

    return history_add(r->history, wall_s, &p, 1);
}

uint64_t rings_value(const struct rings *r, const char *series, uint64_t at_s, uint32_t step_s,
                     uint64_t now_s)
{
    struct window w =
        window_fit(r->history, at_s, at_s + step_s, step_s, /* steps_max= */ 2, now_s);
    struct history_series s;
    uint64_t values[2];
    uint32_t at = 0;

    while (history_next(r->history, &at, &s)) {
        if (!bytes_equal_str(s.name, series))
            continue;
        window_read(r->history, &w, &s.column, 1, values);
        return values[0];
    }
    return METRIC_NONE;
}
