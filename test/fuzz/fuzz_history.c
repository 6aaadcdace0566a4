/* The metrics history file: the input is used both as a whole file and to corrupt a valid one. */
#include "lib/base/mem.h"
#include "metrics/store/window.h"

#include <assert.h>
#include <string.h>

#define SERIES_MAX 8
#define STEPS_MAX  32

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct layout_shape shape = {
    .columns = SERIES_MAX,
    .rings = {{1, 16}, {2, 8}, {4, 8}, {12, 8}},
};

static void read_all(const struct history *h, uint64_t from_s, uint64_t now_s)
{
    uint64_t values[SERIES_MAX * STEPS_MAX];
    uint32_t columns[SERIES_MAX], at = 0, n = 0;
    struct window w = window_fit(h, from_s, now_s, 1, STEPS_MAX, now_s);
    struct history_series s;

    assert(w.steps <= STEPS_MAX);
    while (history_next(h, &at, &s)) {
        assert(s.name.len > 0 && s.name.len <= LAYOUT_NAME_MAX);
        if (n < SERIES_MAX)
            columns[n++] = s.column;
    }
    window_read(h, &w, columns, n, values);
}

/* It can be read and written to, and read again. */
static void use(void *memory, size_t bytes)
{
    struct history_point p = {.series = bytes_str("host/cpu"), .value = 7};
    struct history *h;

    if (history_open(&h, memory, bytes))
        return;
    read_all(h, 0, 100);
    for (uint64_t s = 100; s < 120; s++)
        history_add(h, s, &p, 1);
    read_all(h, 90, 120);
    history_close(h);
    assert(history_open(&h, memory, bytes) == 0);
    read_all(h, 90, 120);
    history_close(h);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    size_t bytes = layout_bytes(&shape), head = 4096, at = 0;
    uint8_t *memory = mem_alloc(size + 1);

    memcpy(memory, data, size);
    use(memory, size);
    mem_free(memory);

    memory = mem_alloc(bytes);
    layout_format(memory, &shape);
    if (size > 2)
        at = (size_t)(data[0] | data[1] << 8) % (bytes - head);
    for (size_t i = 2; i < size; i++)
        memory[head + (at + i) % (bytes - head)] = data[i];
    use(memory, bytes);
    mem_free(memory);
    return 0;
}
