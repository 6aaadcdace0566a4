#include "daemon/counts.h"

#include <string.h>

#define LANE_COUNTERS  5
#define SHELL_COUNTERS 7
#define STORE_COUNTERS 6

static void add_counter(struct event_counters_read *event, struct counter *list, const char *name,
                        uint64_t value)
{
    list[event->counters_n++] = (struct counter){.name = bytes_str(name), .value = (int64_t)value};
}

static void add_lane(struct event_counters_read *event, struct counter *list, const char *lane,
                     const struct links_depth *d, struct arena *mem)
{
    const struct {
        const char *name;
        uint64_t value;
    } counters[LANE_COUNTERS] = {
        {"connections", d->connections},     {"queued", d->frames},
        {"queued_bytes", d->bytes},          {"dropped_full", d->dropped_full},
        {"dropped_stale", d->dropped_stale},
    };
    for (size_t i = 0; i < LANE_COUNTERS; i++)
        add_counter(event, list, arena_printf(mem, "lane.%s.%s", lane, counters[i].name),
                    counters[i].value);
}

static void add_store(struct event_counters_read *event, struct counter *list,
                      const struct store *store)
{
    struct store_stats stats;
    store_stats(store, &stats);
    add_counter(event, list, "store.syncs", stats.syncs);
    add_counter(event, list, "store.folds", stats.checkpoints);
    add_counter(event, list, "store.log_bytes", stats.redo_bytes);
    add_counter(event, list, "store.file_bytes", stats.file_bytes);
    add_counter(event, list, "store.map_bytes", stats.map_bytes);
    add_counter(event, list, "store.free_pages", stats.free_pages);
}

void counts_collect(struct event_counters_read *ret, const struct transport *t,
                    const struct store *store, struct arena *mem)
{
    const struct wire_enum *lanes = &wire_lane_enum;
    const struct transport_counters c = transport_counters(t);
    struct links_depth depth[LINKS_LANES];
    struct counter *list = arena_array(
        mem, lanes->values_n * LANE_COUNTERS + SHELL_COUNTERS + STORE_COUNTERS, sizeof *list);
    *ret = (struct event_counters_read){.counters = list};
    transport_queue_depths(t, depth);
    for (size_t i = 0; i < lanes->values_n; i++)
        add_lane(ret, list, lanes->values[i].name, &depth[lanes->values[i].id], mem);
    add_counter(ret, list, "shell.frames_in", c.frames_in);
    add_counter(ret, list, "shell.frames_out", c.frames_out);
    add_counter(ret, list, "shell.bytes_in", c.bytes_in);
    add_counter(ret, list, "shell.bytes_out", c.bytes_out);
    add_counter(ret, list, "shell.replies_dropped", c.dropped_replies);
    add_counter(ret, list, "shell.connections_refused", c.refused);
    add_counter(ret, list, "shell.messages_malformed", c.malformed);
    if (store != NULL)
        add_store(ret, list, store);
}

/* ---- rates for the metrics history ---- */

static struct metric_value update_rate(const char *series, uint64_t *last, uint64_t total,
                                       kith_time elapsed_us)
{
    uint64_t delta = total - *last;
    *last = total;
    return (struct metric_value){.series = bytes_str(series),
                                 .unit = METRIC_UNIT_BYTES_PER_SECOND,
                                 .value = elapsed_us > 0 ? delta * 1000000 / (uint64_t)elapsed_us
                                                         : UINT64_MAX};
}

/* The generated types call a metric a "figure". */
struct effect gossip_metrics_add(struct gossip_metrics *g, const struct effect *e,
                                 const struct transport *t, kith_time now_us, struct arena *mem)
{
    const struct transport_counters c = transport_counters(t);
    kith_time elapsed_us = g->sampled_us > 0 ? now_us - g->sampled_us : 0;
    struct metric_value *list = arena_array(mem, e->metrics.metrics_n + 2, sizeof *list);
    struct effect all = *e;
    list[0] = update_rate("kith/gossip_in", &g->in, c.bytes_in, elapsed_us);
    list[1] = update_rate("kith/gossip_out", &g->out, c.bytes_out, elapsed_us);
    if (e->metrics.metrics_n > 0)
        memcpy(list + 2, e->metrics.metrics, e->metrics.metrics_n * sizeof *list);
    all.metrics.metrics = list;
    all.metrics.metrics_n += 2;
    g->sampled_us = now_us;
    return all;
}
