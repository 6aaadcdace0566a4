#include "daemon/metrics/bus_sample.h"
#include "core/control/services/bus.h"
#include "core/control/services/bus_series.h"
#include "core/wire/gen/history.h"
#include "metrics/store/packed_value.h"
#include "workload/runtime/procenv.h"
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define SERVER_PREFIX "instance/" BUS_SERVICE "/"
#define FILE_MAX      65536u

/* Does not follow a symbolic link or block on a FIFO. */
static struct bytes read_file(const char *dir, struct arena *mem)
{
    int fd = open(arena_printf(mem, "%s/" BUS_SERIES_FILE, dir),
                  O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0)
        return (struct bytes){0};
    uint8_t *text = arena_alloc(mem, FILE_MAX);
    ssize_t len = read(fd, text, FILE_MAX);
    close(fd);
    return bytes_of(text, len > 0 ? (size_t)len : 0);
}

/* Returns the full series name; empty if the bus may not report that series. */
static struct bytes full_series_name(struct bytes series, struct bytes prefix, struct arena *mem)
{
    if (series.len > 0 && memchr(series.data, '/', series.len) == NULL)
        return bytes_str(
            arena_printf(mem, BYTES_FMT "/" BYTES_FMT, BYTES_ARG(prefix), BYTES_ARG(series)));
    return bus_series_matches(series) ? series : (struct bytes){0};
}

size_t bus_sample_read(struct history_point *ret, const char *data, struct bytes prefix,
                       int64_t wall_ms, struct arena *mem)
{
    const size_t skip = strlen(SERVER_PREFIX);
    struct history_values sample;
    struct wire_error err;
    size_t n = 0;
    if (!bytes_starts(prefix, bytes_str(SERVER_PREFIX)))
        return 0;
    const char *dir = procenv_data_dir(mem, data, bytes_str(BUS_SERVICE),
                                       bytes_of(prefix.data + skip, prefix.len - skip));
    if (dir == NULL || history_values_decode(&sample, read_file(dir, mem), mem, &err) != 0 ||
        sample.from_ms < wall_ms - BUS_SAMPLE_FRESH_MS ||
        sample.from_ms > wall_ms + BUS_SAMPLE_FRESH_MS)
        return 0;
    for (uint32_t i = 0; i < sample.series_n && n < BUS_SERIES_MAX; i++) {
        const struct history_values_series *s = &sample.series[i];
        struct bytes name = full_series_name(s->series, prefix, mem);
        /* In the file, 0 means no value, and other values are offset by 1. */
        if (name.len > 0 && s->values_n == 1 && s->unit <= METRIC_UNIT_BYTES_PER_SECOND)
            ret[n++] =
                (struct history_point){.series = name,
                                       .unit = (uint8_t)s->unit,
                                       .value = s->values[0] > 0 ? s->values[0] - 1 : METRIC_NONE};
    }
    return n;
}
