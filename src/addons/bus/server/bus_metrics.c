#include "addons/bus/server/bus_metrics.h"

#include "addons/bus/jobs/queue_stream.h"
#include "addons/bus/nats/bus_link.h"
#include "core/control/services/bus_series.h"
#include "core/wire/wire_metric.h"
#include "lib/base/subject.h"

#include <stdlib.h>
#include <string.h>

#define NAME_MAX_BYTES 200    /* Keeps series names within the history's limit. */
#define COUNT_SCALE    1000u  /* counts are in thousandths */
#define EXACT_MAX      0x1p53 /* Integers up to this are exact in a double. */
#define ACK_PENDING    "num_ack_pending"
#define DEAD_PREFIX    "dead."

static json_int_t int_field(const json_t *object, const char *name)
{
    double value = json_number_value(json_object_get(object, name));

    return value > 0 && value < EXACT_MAX ? (json_int_t)value : 0;
}

/* Servers write "no limit" as 2^64 - 1, for which jansson would refuse the whole page if it read integers. */
json_t *bus_metrics_parse_page(const char *text)
{
    return json_loads(text, JSON_DECODE_INT_AS_REAL, NULL);
}

void bus_metrics_deinit(struct bus_metrics *m)
{
    json_decref(m->last_seqs);
    json_decref(m->dead);
    json_decref(m->delayed);
    *m = (struct bus_metrics){0};
}

/* ---- selecting streams ---- */

struct stream {
    const char *name;
    const json_t *detail, *state;
    enum { STREAM_DEAD, STREAM_QUEUE, STREAM_OTHER } kind; /* In order of priority. */
};

static bool has_metrics(const char *name)
{
    return name && strlen(name) <= NAME_MAX_BYTES && subject_is_stream(bytes_str(name)) &&
           (!bus_is_internal(name) || strcmp(name, BUS_DEAD) == 0);
}

static int by_kind_and_name(const void *a, const void *b)
{
    const struct stream *x = a, *y = b;

    return x->kind != y->kind ? (int)x->kind - (int)y->kind : strcmp(x->name, y->name);
}

/* Returns the streams of the NATS account APP, which holds Kith's users. */
static const json_t *details_of(const json_t *jsz)
{
    const json_t *account;
    size_t i;

    json_array_foreach(json_object_get(jsz, "account_details"), i, account)
    {
        const char *name = json_string_value(json_object_get(account, "name"));

        if (name && strcmp(name, "APP") == 0)
            return json_object_get(account, "stream_detail");
    }
    return NULL;
}

static const json_t *find_stream(const json_t *jsz, const char *name)
{
    const json_t *detail;
    size_t i;

    json_array_foreach(details_of(jsz), i, detail)
    {
        const char *found = json_string_value(json_object_get(detail, "name"));

        if (found && strcmp(found, name) == 0)
            return detail;
    }
    return NULL;
}

bool bus_metrics_has_stream(const json_t *jsz, const char *name)
{
    return find_stream(jsz, name) != NULL;
}

static struct stream *list_streams(const json_t *jsz, size_t *ret_n, struct arena *mem)
{
    const json_t *details = details_of(jsz), *detail;
    struct stream *all = arena_array(mem, json_array_size(details) + 1, sizeof(*all));
    size_t i, n = 0;

    json_array_foreach(details, i, detail)
    {
        const char *name = json_string_value(json_object_get(detail, "name"));

        if (has_metrics(name))
            all[n++] = (struct stream){.name = name,
                                       .detail = detail,
                                       .state = json_object_get(detail, "state"),
                                       .kind = strcmp(name, BUS_DEAD) == 0 ? STREAM_DEAD
                                               : bus_is_queue(detail)      ? STREAM_QUEUE
                                                                           : STREAM_OTHER};
    }
    qsort(all, n, sizeof(*all), by_kind_and_name);
    *ret_n = n;
    return all;
}

static bool has_leader(const struct stream *s)
{
    const json_t *cluster = json_object_get(s->detail, "cluster");

    return !cluster || json_string_length(json_object_get(cluster, "leader")) > 0;
}

/* ---- dead letters and delayed messages ---- */

/* Discards *counts if the stream has changed. */
static bool need_count(json_t **counts, json_int_t *counted_messages, json_int_t *counted_last,
                       const json_t *stream)
{
    const json_t *state = json_object_get(stream, "state");
    json_int_t messages = int_field(state, "messages"), last = int_field(state, "last_seq");

    if (!*counts || messages != *counted_messages || last != *counted_last) {
        json_decref(*counts);
        *counts = messages ? NULL : json_object();
    }
    *counted_messages = messages;
    *counted_last = last;
    return !*counts;
}

bool bus_metrics_need_dead_count(struct bus_metrics *m, const json_t *jsz)
{
    return need_count(&m->dead, &m->dead_messages, &m->dead_last, find_stream(jsz, BUS_DEAD));
}

bool bus_metrics_need_delayed_count(struct bus_metrics *m, const json_t *jsz)
{
    return need_count(&m->delayed, &m->delayed_messages, &m->delayed_last,
                      find_stream(jsz, BUS_LATER));
}

void bus_metrics_count_delayed(struct bus_metrics *m, const json_t *info)
{
    json_decref(m->delayed);
    m->delayed = json_incref(json_object_get(json_object_get(info, "state"), "subjects"));
}

/* Subjects are dead.STREAM.CONSUMER.SUBJECT. If the server truncates the list, the counts stay unknown. */
void bus_metrics_count_dead(struct bus_metrics *m, const json_t *info)
{
    const json_t *state = json_object_get(info, "state"), *count;
    json_t *subjects = json_object_get(state, "subjects");
    const char *subject;

    json_decref(m->dead);
    m->dead = NULL;
    if (!state || (json_int_t)json_object_size(subjects) < int_field(state, "num_subjects"))
        return;
    m->dead = json_object();
    json_object_foreach(subjects, subject, count)
    {
        if (strncmp(subject, DEAD_PREFIX, strlen(DEAD_PREFIX)) != 0)
            continue;
        const char *name = subject + strlen(DEAD_PREFIX);
        size_t len = strcspn(name, ".");
        json_int_t before = json_integer_value(json_object_getn(m->dead, name, len));

        json_object_setn_new(m->dead, name, len, json_integer(before + json_integer_value(count)));
    }
}

/* ---- messages in flight ---- */

static bool is_led_elsewhere(const json_t *consumer, const json_t *varz)
{
    const json_t *cluster = json_object_get(consumer, "cluster");

    return cluster &&
           !json_equal(json_object_get(cluster, "leader"), json_object_get(varz, "server_name"));
}

size_t bus_metrics_list_remote(struct bus_workers *ret, json_t *jsz, const json_t *varz,
                               struct arena *mem)
{
    size_t n, i, count = 0;
    const struct stream *all = list_streams(jsz, &n, mem);
    json_t *consumer;

    for (const struct stream *s = all; s < all + n && s < all + BUS_SERIES_STREAMS; s++) {
        if (s->kind != STREAM_QUEUE || !int_field(s->state, "messages") || !has_leader(s))
            continue;
        json_array_foreach(json_object_get(s->detail, "consumer_detail"), i, consumer)
        {
            const char *name = json_string_value(json_object_get(consumer, "name"));

            if (!is_led_elsewhere(consumer, varz))
                continue;
            json_object_del(consumer, ACK_PENDING);
            if (name && count < BUS_METRICS_WORKERS)
                ret[count++] = (struct bus_workers){
                    arena_printf(mem, "$JS.API.CONSUMER.INFO.%s.%s", s->name, name), consumer};
        }
    }
    return count;
}

void bus_metrics_set_inflight(const struct bus_workers *w, const json_t *info)
{
    if (json_object_get(info, ACK_PENDING))
        json_object_set(w->detail, ACK_PENDING, json_object_get(info, ACK_PENDING));
}

/* ---- a sample ---- */

struct sample {
    struct history_values_series *series;
    uint32_t count;
    struct arena *mem;
};

/* Adds a metric. The history stores the value plus 1, and 0 for unknown. */
static void add_series(struct sample *out, const char *series, enum metric_unit unit,
                       uint64_t value)
{
    uint64_t *kept = arena_alloc(out->mem, sizeof(*kept));

    *kept = value == METRIC_UNKNOWN ? 0 : value + 1;
    out->series[out->count++] = (struct history_values_series){
        .series = bytes_str(series), .unit = unit, .values = kept, .values_n = 1};
}

static void add_stream_series(struct sample *out, const struct stream *s, const char *metric,
                              enum metric_unit unit, uint64_t value)
{
    add_series(out,
               arena_printf(out->mem, "%s/%s/%s", s->kind == STREAM_QUEUE ? "queue" : "stream",
                            s->name, metric),
               unit, has_leader(s) ? value : METRIC_UNKNOWN);
}

static uint64_t scaled_count(const json_t *object, const char *name)
{
    return COUNT_SCALE * (uint64_t)int_field(object, name);
}

/* Every message of a queue that is not in flight counts as waiting, even without a consumer. */
static void add_queue_metrics(struct sample *out, const struct bus_metrics *m,
                              const struct stream *s)
{
    uint64_t messages = scaled_count(s->state, "messages"), in_flight = 0;
    bool known = true;
    const json_t *consumer;
    size_t i;

    json_array_foreach(json_object_get(s->detail, "consumer_detail"), i, consumer)
    {
        known = known && json_object_get(consumer, ACK_PENDING);
        in_flight += scaled_count(consumer, ACK_PENDING);
    }
    if (in_flight > messages) /* The two counts are not read atomically. */
        in_flight = messages;
    add_stream_series(out, s, "waiting", METRIC_UNIT_COUNT,
                      known ? messages - in_flight : METRIC_UNKNOWN);
    add_stream_series(out, s, "taken", METRIC_UNIT_COUNT, known ? in_flight : METRIC_UNKNOWN);
    if (queue_stream_is_own(s->detail))
        add_stream_series(
            out, s, "jobs", METRIC_UNIT_COUNT,
            messages + scaled_count(m->dead, s->name) +
                scaled_count(m->delayed, arena_printf(out->mem, "later.%s", s->name)));
}

/* Unknown for a new or recreated stream. */
static uint64_t inbound_rate(const struct bus_metrics *m, const struct stream *s, kith_time now_us)
{
    const json_t *before = json_object_get(m->last_seqs, s->name);
    json_int_t more = int_field(s->state, "last_seq") - json_integer_value(before);
    kith_time since_ms = (now_us - m->at_us) / KITH_MS;

    return before && more >= 0 && since_ms > 0
               ? (uint64_t)more * COUNT_SCALE * 1000 / (uint64_t)since_ms
               : METRIC_UNKNOWN;
}

static void add_stream_metrics(struct sample *out, const struct bus_metrics *m,
                               const struct stream *s, kith_time now_us)
{
    if (s->kind == STREAM_QUEUE)
        add_queue_metrics(out, m, s);
    else
        add_stream_series(out, s, "messages", METRIC_UNIT_COUNT,
                          scaled_count(s->state, "messages"));
    if (s->kind != STREAM_DEAD)
        add_stream_series(out, s, "dead", METRIC_UNIT_COUNT,
                          m->dead ? scaled_count(m->dead, s->name) : METRIC_UNKNOWN);
    add_stream_series(out, s, "bytes", METRIC_UNIT_BYTES, (uint64_t)int_field(s->state, "bytes"));
    add_stream_series(out, s, "in", METRIC_UNIT_PER_SECOND, inbound_rate(m, s, now_us));
}

static void add_server_metrics(struct sample *out, const json_t *jsz, const json_t *varz,
                               size_t omitted)
{
    uint64_t used = (uint64_t)int_field(jsz, "storage");
    uint64_t limit = (uint64_t)int_field(json_object_get(jsz, "config"), "max_storage");

    add_series(out, "connections", METRIC_UNIT_COUNT,
               varz ? scaled_count(varz, "connections") : METRIC_UNKNOWN);
    add_series(out, "store", METRIC_UNIT_BYTES, jsz ? used : METRIC_UNKNOWN);
    add_series(out, "store_used", METRIC_UNIT_PERCENT,
               limit ? used * 100 * COUNT_SCALE / limit : METRIC_UNKNOWN);
    add_series(out, "left_out", METRIC_UNIT_COUNT, jsz ? COUNT_SCALE * omitted : METRIC_UNKNOWN);
}

struct history_values bus_metrics_sample(struct bus_metrics *m, const json_t *jsz,
                                         const json_t *varz, kith_time now_us, struct arena *mem)
{
    struct sample out = {.series = arena_array(mem, BUS_SERIES_MAX, sizeof(*out.series)),
                         .mem = mem};
    json_t *stored = json_object();
    size_t n;
    const struct stream *all = list_streams(jsz, &n, mem);
    size_t kept = n < BUS_SERIES_STREAMS ? n : BUS_SERIES_STREAMS;

    add_server_metrics(&out, jsz, varz, n - kept);
    for (const struct stream *s = all; s < all + kept; s++) {
        add_stream_metrics(&out, m, s, now_us);
        if (has_leader(s)) /* Otherwise catching up would count as new messages. */
            json_object_set_new(stored, s->name, json_integer(int_field(s->state, "last_seq")));
    }
    json_decref(m->last_seqs);
    m->last_seqs = stored;
    m->at_us = now_us;
    return (struct history_values){.steps = 1, .series = out.series, .series_n = out.count};
}
