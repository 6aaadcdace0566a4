#include "daemon/metrics/bus_sample.h"
#include "core/control/services/bus.h"
#include "core/control/services/bus_series.h"
#include "core/wire/gen/history.h"
#include "metrics/store/packed_value.h"
#include "workload/runtime/procenv.h"
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define OF_SERVERS "instance/" BUS_SERVICE "/"
#define FILE_MAX   65536u

/* Does not follow a symbolic link or block on a FIFO. */
static struct bytes read_file(const char *folder, struct arena *mem)
{
    int fd = open(arena_printf(mem, "%s/" BUS_SERIES_FILE, folder),
                  O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0)
        return (struct bytes){0};
    uint8_t *text = arena_alloc(mem, FILE_MAX);
    ssize_t len = read(fd, text, FILE_MAX);
    close(fd);
    return bytes_of(text, len > 0 ? (size_t)len : 0);
}

/* Returns the full series name; empty if the bus may not report that series. */
static struct bytes name_of(struct bytes series, struct bytes of, struct arena *mem)
{
    if (series.len > 0 && memchr(series.data, '/', series.len) == NULL)
        return bytes_str(
            arena_printf(mem, BYTES_FMT "/" BYTES_FMT, BYTES_ARG(of), BYTES_ARG(series)));
    return bus_series_is(series) ? series : (struct bytes){0};
}

size_t bus_sample_read(struct history_point *ret, const char *data, struct bytes of,
                       int64_t wall_ms, struct arena *mem)
{
    const size_t skip = strlen(OF_SERVERS);
    struct history_values sample;
    struct wire_error err;
    size_t n = 0;
    if (!bytes_starts(of, bytes_str(OF_SERVERS)))
        return 0;
    const char *folder = procenv_data_dir(mem, data, bytes_str(BUS_SERVICE),
                                          bytes_of(of.data + skip, of.len - skip));
    if (folder == NULL || history_values_decode(&sample, read_file(folder, mem), mem, &err) != 0 ||
        sample.from_ms < wall_ms - BUS_SAMPLE_FRESH_MS ||
        sample.from_ms > wall_ms + BUS_SAMPLE_FRESH_MS)
        return 0;
    for (uint32_t i = 0; i < sample.series_n && n < BUS_SERIES_MAX; i++) {
        const struct history_values_series *s = &sample.series[i];
        struct bytes name = name_of(s->series, of, mem);
        if (name.len > 0 && s->values_n == 1 && s->unit <= FIGURE_UNIT_BYTES_PER_SECOND)
            ret[n++] =
                (struct history_point){.series = name,
                                       .unit = (uint8_t)s->unit,
                                       .value = s->values[0] > 0 ? s->values[0] - 1 : METRIC_NONE};
    }
    return n;
}
