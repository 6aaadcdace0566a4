#ifndef KITH_BUS_METRICS_H
#define KITH_BUS_METRICS_H
/*
 * Derives the history's metrics (core/control/services/bus_series.h) from what one server of the message bus reports
 * about itself. It does no I/O.
 *
 * Data that the monitoring pages lack is requested from JetStream, so it does not matter whether this server is the
 * leader. A stream without a leader has gaps, because its server may be partitioned and far behind. With more than
 * BUS_SERIES_STREAMS, dead letters have priority, then queues, then streams, each by name. Kith's and MQTT's own
 * streams have no metrics.
 */
#include "core/wire/gen/history.h"
#include "lib/base/arena.h"
#include "lib/base/time.h"

#include <jansson.h>

#define BUS_METRICS_JSZ  "/jsz?consumers=true&config=true"
#define BUS_METRICS_VARZ "/varz"

struct bus_metrics {   /* A zeroed struct is valid. */
    json_t *last_seqs; /* Each stream's last sequence number at the last sample. */
    kith_time at_us;   /* Time of the last sample. */
    json_t *dead;      /* Each stream's number of dead letters; NULL if unknown. */
    json_int_t dead_messages, dead_last; /* The state of BUS_DEAD that `dead` refers to. */
    json_t *delayed; /* The number of messages for each subject of BUS_LATER; NULL if unknown. */
    json_int_t delayed_messages, delayed_last;
};

void bus_metrics_deinit(struct bus_metrics *m);

/* Parses a monitoring page. Returns a new reference, or NULL if it is not JSON. */
json_t *bus_metrics_parse_page(const char *text);

bool bus_metrics_has_stream(const json_t *jsz, const char *name); /* on this server */

/* Whether the dead letters must be recounted by stream, which the monitoring pages do not do. */
bool bus_metrics_need_dead_count(struct bus_metrics *m, const json_t *jsz);
/* `info` is the STREAM.INFO of BUS_DEAD with all subjects, or NULL if the request failed. */
void bus_metrics_count_dead(struct bus_metrics *m, const json_t *info);
/* The same for the delayed messages in BUS_LATER. */
bool bus_metrics_need_delayed_count(struct bus_metrics *m, const json_t *jsz);
void bus_metrics_count_delayed(struct bus_metrics *m, const json_t *info);

/* Consumers queried per sample. Queues with further consumers have gaps. */
#define BUS_METRICS_WORKERS 256u

struct bus_workers {     /* A consumer of a non-empty queue, led by another server. */
    const char *subject; /* The subject of its CONSUMER.INFO request. */
    json_t *detail;      /* Its entry in jsz. */
};

/* nats-server 2.9 knows the in-flight counts only of consumers that it leads. Removes the other counts from `jsz`,
 * which leaves gaps unless bus_metrics_set_inflight() fills them in. Lists those consumers in `ret`, which must hold
 * BUS_METRICS_WORKERS, and returns their number. Subjects are in mem. */
size_t bus_metrics_list_remote(struct bus_workers *ret, json_t *jsz, const json_t *varz,
                               struct arena *mem);
/* `info` is NULL if the request failed. */
void bus_metrics_set_inflight(const struct bus_workers *w, const json_t *info);

/* Builds a sample in mem, without from_ms. `jsz` and `varz` are the monitoring pages, or NULL. `now_us` is
 * monotonic. */
struct history_values bus_metrics_sample(struct bus_metrics *m, const json_t *jsz,
                                         const json_t *varz, kith_time now_us, struct arena *mem);

#endif
