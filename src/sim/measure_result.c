#include "core/wire/frame.h"
#include "lib/base/buf.h"
#include "lib/base/mem.h"
#include "sim/measure.h"
#include "sim/measure_internal.h"

#include <stdlib.h>

struct samples {
    double *values;
    size_t n, cap;
    uint64_t missing;
};

static void add_sample(struct samples *s, double value)
{
    MEM_RESERVE_ONE(s->values, s->n, s->cap);
    s->values[s->n++] = value;
}

static int compare_doubles(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;
    return x < y ? -1 : x > y;
}

/* Returns the nearest-rank percentile of sorted samples. */
static double sample_percentile(const struct samples *s, uint64_t per_mille)
{
    size_t rank = (size_t)((s->n * per_mille + 999) / 1000);
    return s->n == 0 ? 0 : s->values[rank > 0 ? rank - 1 : 0];
}

/* Adds a result row that summarizes the samples, and frees them. */
static void add_row(struct measure_result *ret, const char *name, const char *unit,
                    struct samples *s)
{
    double sum = 0;
    if (s->n > 0)
        qsort(s->values, s->n, sizeof(*s->values), compare_doubles);
    for (size_t i = 0; i < s->n; i++)
        sum += s->values[i];
    if (ret->rows_n < sizeof(ret->rows) / sizeof(ret->rows[0]))
        ret->rows[ret->rows_n++] = (struct measure_row){
            .name = name,
            .unit = unit,
            .n = s->n,
            .missing = s->missing,
            .mean = s->n > 0 ? sum / (double)s->n : 0,
            .p50 = sample_percentile(s, 500),
            .p99 = sample_percentile(s, 990),
            .p999 = sample_percentile(s, 999),
            .max = s->n > 0 ? s->values[s->n - 1] : 0,
        };
    mem_free(s->values);
    *s = (struct samples){0};
}

static void add_scalar(struct measure_result *ret, const char *name, const char *unit, double value)
{
    struct samples s = {0};
    add_sample(&s, value);
    add_row(ret, name, unit, &s);
}

static const char *make_row_name(struct measure_result *ret, const char *before, const char *name,
                                 const char *after)
{
    struct buf text = {0};
    if (ret->names_n == sizeof(ret->names) / sizeof(ret->names[0]))
        return "?";
    buf_printf(&text, "%s%s%s", before, name, after);
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] == ' ')
            text.data[i] = '_';
    }
    char *copy = mem_str(buf_cstr(&text));
    buf_deinit(&text);
    ret->names[ret->names_n++] = copy;
    return copy;
}

static double decode_ms(uint32_t us_plus_one)
{
    return (double)(us_plus_one - 1) / 1000.0;
}

/* Returns whether the host has been running since `since_us`, and is not paused now. */
static bool has_survived(const struct measured_host *h, kith_time since_us)
{
    return h->running && h->running_since_us <= since_us && !h->paused;
}

static bool is_known_to_all(const struct measure *m, const struct death *d)
{
    for (uint32_t i = 0; i < m->hosts_n; i++) {
        if (has_survived(&m->hosts[i], d->at_us) && !d->known[i])
            return false;
    }
    return true;
}

static void report_deaths(const struct measure *m, struct measure_result *ret)
{
    struct samples suspected = {0}, found = {0}, known = {0}, spread = {0};
    uint64_t n = 0, cut_short = 0;
    for (const struct death *d = m->deaths; d; d = d->next) {
        uint32_t first = UINT32_MAX;
        if (d->restarted && !is_known_to_all(m, d)) {
            cut_short++;
            continue;
        }
        n++;
        if (d->suspected)
            add_sample(&suspected, decode_ms(d->suspected));
        for (uint32_t i = 0; i < m->hosts_n; i++) {
            if (d->known[i] && d->known[i] < first)
                first = d->known[i];
        }
        if (first < UINT32_MAX)
            add_sample(&found, decode_ms(first));
        else
            found.missing++;
        for (uint32_t i = 0; i < m->hosts_n; i++) {
            if (!has_survived(&m->hosts[i], d->at_us))
                continue;
            if (d->known[i]) {
                add_sample(&known, decode_ms(d->known[i]));
                add_sample(&spread, decode_ms(d->known[i] - first + 1));
            } else {
                known.missing++;
            }
        }
    }
    add_scalar(ret, "deaths", "", (double)n);
    add_scalar(ret, "deaths_cut_short", "", (double)cut_short);
    add_row(ret, "death_suspected", "ms", &suspected); /* first observer only */
    add_row(ret, "death_found", "ms", &found);         /* first observer only */
    add_row(ret, "death_known", "ms", &known);
    add_row(ret, "verdict_spread", "ms", &spread);
}

static void report_verdicts(const struct measure *m, struct measure_result *ret)
{
    struct samples flaps = {0};
    add_scalar(ret, "verdicts", "", (double)m->verdicts);
    add_scalar(ret, "false_verdicts", "", (double)m->false_n);
    add_scalar(ret, "false_verdicts_late", "", (double)m->false_late_n);
    add_scalar(ret, "false_verdicts_held", "", (double)m->false_accepted);
    for (uint32_t subject = 0; subject < m->hosts_n; subject++) {
        uint8_t worst = 0;
        for (uint32_t i = 0; i < m->hosts_n; i++) {
            uint8_t n = m->flaps[(size_t)i * m->hosts_n + subject];
            worst = n > worst ? n : worst;
        }
        add_sample(&flaps, worst);
        for (const struct verdict *v = m->hosts[subject].verdicts; v; v = v->next) {
            if (v->is_false && ret->false_verdicts_n < MEASURE_FALSE_VERDICTS_MAX)
                ret->false_verdicts[ret->false_verdicts_n++] = v->about;
        }
    }
    add_row(ret, "flaps", "", &flaps);
}

static void report_splits(const struct measure *m, struct measure_result *ret)
{
    add_scalar(ret, "split_pairs", "", (double)m->split_pairs);
    add_scalar(ret, "split_unseen", "", (double)m->split_unseen);
    add_scalar(ret, "split_known", "ms", (double)m->split_us / 1000.0);
}

static void report_writes(const struct measure *m, struct measure_result *ret)
{
    struct samples latency = {0}, copies = {0};
    for (const struct tracked_write *w = m->writes; w; w = w->next) {
        for (uint32_t i = 0; i < m->hosts_n; i++) {
            if (i == w->host || !has_survived(&m->hosts[i], w->at_us))
                continue;
            if (w->arrived[i])
                add_sample(&latency, decode_ms(w->arrived[i]));
            else
                latency.missing++;
            add_sample(&copies, w->copies[i]);
        }
    }
    add_row(ret, "write_held", "ms", &latency);
    add_row(ret, "write_copies", "", &copies);
}

static void report_slots(const struct measure *m, const struct spread *spread, const char *name,
                         struct measure_result *ret)
{
    struct samples times = {0};
    for (uint32_t i = 0; i < m->hosts_n; i++) {
        kith_time since_us;
        if (spread_is_complete(spread, i, &since_us))
            add_sample(&times, (double)(since_us - m->applied_us) / 1000.0);
        else
            times.missing += m->hosts[i].running;
    }
    add_scalar(ret, make_row_name(ret, "", name, "_slots"), "", spread_key_count(spread));
    add_row(ret, name, "ms", &times);
}

/* Reports traffic by frame kind: the mean per host, and that of the host that sent most. */
static void report_frame_kinds(const struct measure *m, double seconds, uint32_t running,
                               struct measure_result *ret)
{
    const struct measured_host *worst = &m->hosts[0];
    for (uint32_t i = 0; i < m->hosts_n; i++) {
        if (m->hosts[i].running && m->hosts[i].bytes > worst->bytes)
            worst = &m->hosts[i];
    }
    for (uint32_t kind = 0; kind < MEASURE_KINDS; kind++) {
        uint64_t sum = 0;
        for (uint32_t i = 0; i < m->hosts_n; i++)
            sum += m->hosts[i].running ? m->hosts[i].kind_bytes[kind] : 0;
        if (m->kind_frames[kind] == 0)
            continue;
        const char *name = frame_kind_name(kind);
        add_scalar(ret, make_row_name(ret, "sent_kind_", name, ""), "B/s",
                   (double)sum / seconds / running);
        add_scalar(ret, make_row_name(ret, "sent_worst_kind_", name, ""), "B/s",
                   (double)worst->kind_bytes[kind] / seconds);
    }
}

static void report_worst_connections(const struct measure *m, struct measure_result *ret)
{
    static const char *const sockets[MEASURE_SOCKETS] = {"probe", "bulk", "pub"};
    const struct measured_host *worst = &m->hosts[0];
    for (uint32_t i = 0; i < m->hosts_n; i++) {
        if (m->hosts[i].connections_max > worst->connections_max)
            worst = &m->hosts[i];
    }
    for (int role = 0; role < MEASURE_SOCKETS; role++) {
        add_scalar(ret, make_row_name(ret, "connections_worst_", sockets[role], ""), "",
                   worst->open_max[role][0]);
        add_scalar(ret, make_row_name(ret, "connections_worst_", sockets[role], "_by_others"), "",
                   worst->open_max[role][1]);
    }
}

static void report_traffic(const struct measure *m, kith_time now_us, struct measure_result *ret)
{
    double seconds = (double)(now_us - m->from_us) / 1e6;
    struct samples bytes = {0}, frames = {0}, load = {0}, rest = {0}, lanes[MEASURE_LANES] = {{0}},
                   connections = {0};
    uint32_t running = 0;
    for (uint32_t i = 0; i < m->hosts_n; i++) {
        const struct measured_host *h = &m->hosts[i];
        if (!h->running)
            continue;
        running++;
        add_sample(&bytes, (double)h->bytes / seconds);
        add_sample(&load, (double)h->load_bytes / seconds);
        add_sample(&rest, (double)(h->bytes - h->load_bytes) / seconds);
        add_sample(&frames, (double)h->frames / seconds);
        add_sample(&connections, h->connections_max);
        for (int lane = 0; lane < MEASURE_LANES; lane++)
            add_sample(&lanes[lane], (double)h->lane_bytes[lane] / seconds);
    }
    add_row(ret, "sent", "B/s", &bytes);
    add_row(ret, "sent_load", "B/s", &load);
    add_row(ret, "sent_without_load", "B/s", &rest);
    add_row(ret, "sent_frames", "1/s", &frames);
    add_row(ret, "connections", "", &connections);
    for (int lane = 0; lane < MEASURE_LANES; lane++) {
        const char *name = wire_lane_name((enum wire_lane)lane);
        if (lanes[lane].n > 0 && lane > 0 && lane <= (int)WIRE_LANE_TOPIC)
            add_row(ret, make_row_name(ret, "sent_lane_", name, ""), "B/s", &lanes[lane]);
        mem_free(lanes[lane].values);
    }
    if (running > 0) {
        report_frame_kinds(m, seconds, running, ret);
        report_worst_connections(m, ret);
    }
}

/* Returns the midpoint of a histogram bucket, in ms. */
static double age_ms(size_t tenths)
{
    return (double)tenths * 100.0 + 50.0;
}

static double age_percentile(const struct age_histogram *a, uint64_t n, uint64_t per_mille)
{
    uint64_t rank = (n * per_mille + 999) / 1000, seen = 0;
    size_t i = 0;
    while (i < MEASURE_AGES - 1 && (seen += a->counts[i]) < rank)
        i++;
    return age_ms(i);
}

static void report_ages(const struct age_histogram *a, const char *name, struct measure_result *ret)
{
    uint64_t n = 0;
    double sum = 0;
    for (size_t i = 0; i < MEASURE_AGES; i++) {
        n += a->counts[i];
        sum += (double)a->counts[i] * age_ms(i);
    }
    if (n + a->missing == 0 || ret->rows_n == sizeof(ret->rows) / sizeof(ret->rows[0]))
        return;
    ret->rows[ret->rows_n++] = (struct measure_row){.name = name,
                                                    .unit = "ms",
                                                    .n = n,
                                                    .missing = a->missing,
                                                    .mean = n > 0 ? sum / (double)n : 0,
                                                    .p50 = age_percentile(a, n, 500),
                                                    .p99 = age_percentile(a, n, 990),
                                                    .p999 = age_percentile(a, n, 999),
                                                    .max = age_percentile(a, n, 1000)};
}

static void report_view_timers(const struct measure *m, struct measure_result *ret)
{
    for (const struct view_timer *timer = m->view_timers; timer; timer = timer->next) {
        struct samples s = {0};
        if (timer->elapsed_us < 0)
            s.missing = 1;
        else
            add_sample(&s, (double)timer->elapsed_us / 1000.0);
        add_row(ret, make_row_name(ret, "one_view_after_", timer->what, ""), "ms", &s);
    }
    add_scalar(ret, "wrong_at_end", "", (double)m->wrong_views);
}

void measure_finish(struct measure *m, kith_time now_us, struct measure_result *ret)
{
    *ret = (struct measure_result){0};
    if (m->deaths)
        report_deaths(m, ret);
    report_verdicts(m, ret);
    if (m->split_pairs > 0)
        report_splits(m, ret);
    if (m->writes)
        report_writes(m, ret);
    if (m->placed) {
        report_slots(m, m->placed, "placed", ret);
        report_slots(m, m->healthy, "healthy", ret);
    }
    if (now_us > m->from_us)
        report_traffic(m, now_us, ret);
    report_ages(&m->load_ages, "load_age", ret);
    report_ages(&m->needed_ages, "load_age_needed", ret);
    report_view_timers(m, ret);
}

void measure_result_deinit(struct measure_result *r)
{
    for (size_t i = 0; i < r->names_n; i++)
        mem_free(r->names[i]);
    *r = (struct measure_result){0};
}
