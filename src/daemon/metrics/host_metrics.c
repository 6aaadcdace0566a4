#include "daemon/metrics/host_metrics.h"
#include "core/wire/gen/history.h"
#include "metrics/store/packed_value.h"
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <unistd.h>

struct point_writer {
    struct history_point *points;
    size_t n;
    uint64_t elapsed_us; /* since the previous sample; 0 for the first */
};

static void add_point(struct point_writer *w, const char *series, enum metric_unit unit,
                      uint64_t value)
{
    w->points[w->n++] =
        (struct history_point){.series = bytes_str(series), .unit = (uint8_t)unit, .value = value};
}

/* Returns a counter's increase per second, or METRIC_NONE for the first sample. A counter that was reset counts from
 * 0. */
static uint64_t update_rate(const struct point_writer *w, uint64_t *last, uint64_t total)
{
    uint64_t delta = total >= *last ? total - *last : total;
    *last = total;
    return w->elapsed_us > 0 ? delta * 1000000 / w->elapsed_us : METRIC_NONE;
}

/* Converts microseconds per second to thousandths of a percent. */
static uint64_t to_percent(uint64_t us_per_second)
{
    return us_per_second == METRIC_NONE ? METRIC_NONE : us_per_second / 10;
}

static void sample_pressure(struct point_writer *w, struct host_metrics *h)
{
    static const struct {
        const char *path, *series;
    } sources[] = {{"/proc/pressure/cpu", "host/cpu_pressure"},
                   {"/proc/pressure/memory", "host/memory_pressure"},
                   {"/proc/pressure/io", "host/io_pressure"}};
    for (size_t i = 0; i < sizeof sources / sizeof *sources; i++) {
        unsigned long long total;
        FILE *file = fopen(sources[i].path, "re");
        if (file == NULL)
            continue;
        if (fscanf(file, "some avg10=%*f avg60=%*f avg300=%*f total=%llu", &total) == 1)
            add_point(w, sources[i].series, METRIC_UNIT_PERCENT,
                      to_percent(update_rate(w, &h->stalled_us[i], total)));
        fclose(file);
    }
}

static void sample_network(struct point_writer *w, struct host_metrics *h)
{
    uint64_t in = 0, out = 0;
    char line[512];
    FILE *file = fopen("/proc/net/dev", "re");
    if (file == NULL)
        return;
    while (fgets(line, sizeof line, file) != NULL) {
        unsigned long long received, sent;
        const char *colon = strchr(line, ':');
        if (colon == NULL || strncmp(line + strspn(line, " "), "lo:", 3) == 0 ||
            sscanf(colon + 1, "%llu %*u %*u %*u %*u %*u %*u %*u %llu", &received, &sent) != 2)
            continue;
        in += received;
        out += sent;
    }
    fclose(file);
    add_point(w, "host/net_in", METRIC_UNIT_BYTES_PER_SECOND, update_rate(w, &h->net_in, in));
    add_point(w, "host/net_out", METRIC_UNIT_BYTES_PER_SECOND, update_rate(w, &h->net_out, out));
}

static void sample_disk(struct point_writer *w, const char *data)
{
    struct statvfs s;
    if (statvfs(data, &s) != 0 || s.f_blocks == 0)
        return;
    uint64_t used = s.f_blocks - s.f_bfree, usable = used + s.f_bavail; /* as df counts it */
    add_point(w, "host/disk", METRIC_UNIT_PERCENT, usable > 0 ? used * 100000 / usable : 0);
    add_point(w, "host/disk_free", METRIC_UNIT_BYTES, s.f_bavail * s.f_frsize);
}

static void sample_daemon(struct point_writer *w, struct host_metrics *h)
{
    unsigned long pages;
    struct rusage used;
    FILE *file = fopen("/proc/self/statm", "re");
    if (file != NULL) {
        if (fscanf(file, "%*u %lu", &pages) == 1)
            add_point(w, "kith/memory", METRIC_UNIT_BYTES, pages * (uint64_t)sysconf(_SC_PAGESIZE));
        fclose(file);
    }
    getrusage(RUSAGE_SELF, &used);
    uint64_t cpu_us = (uint64_t)(used.ru_utime.tv_sec + used.ru_stime.tv_sec) * 1000000 +
                      (uint64_t)(used.ru_utime.tv_usec + used.ru_stime.tv_usec);
    add_point(w, "kith/cpu", METRIC_UNIT_PERCENT,
              to_percent(update_rate(w, &h->own_cpu_us, cpu_us)));
}

size_t host_metrics_sample(struct host_metrics *h, kith_time now_us, struct history_point *ret)
{
    struct point_writer w = {
        .points = ret, .elapsed_us = h->sampled_us > 0 ? (uint64_t)(now_us - h->sampled_us) : 0};
    struct event_sample sample = shell_host_sample(&h->sampler);
    h->sampled_us = now_us;
    add_point(&w, "host/cpu", METRIC_UNIT_PERCENT,
              w.elapsed_us > 0 ? sample.cpu_permille * 100u : METRIC_NONE);
    add_point(&w, "host/memory", METRIC_UNIT_PERCENT, sample.memory_permille * 100u);
    sample_disk(&w, h->data);
    sample_pressure(&w, h);
    sample_network(&w, h);
    sample_daemon(&w, h);
    return w.n;
}
