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

struct bus_metrics { /* a zeroed one is valid */
    json_t *stored;  /* by stream: the number of its last message, at the last sample */
    kith_time at_us; /* of that */
    json_t *dead;    /* by stream: its dead letters. NULL: not known */
    json_int_t dead_messages, dead_last; /* what the stream of dead letters had then */
};

void bus_metrics_deinit(struct bus_metrics *f);

/* A monitoring page, which is the caller's. NULL: it is no JSON. */
json_t *bus_metrics_page(const char *text);

/* Whether the dead letters have to be counted anew, which the monitoring pages do not do. */
bool bus_metrics_lack_dead(struct bus_metrics *f, const json_t *jsz);
/* `info`: what JetStream says of their stream, with all its subjects; NULL: it has not answered. */
void bus_metrics_count_dead(struct bus_metrics *f, const json_t *info);

#define BUS_METRICS_WORKERS                                                                        \
    256u /* consumers that are asked about; queues with further ones have gaps */

struct bus_workers {     /* a consumer of a queue that has messages, led by another server */
    const char *subject; /* at which that one is asked */
    json_t *detail;      /* of jsz */
};

/* Version 2.9 knows what workers have taken only where it leads them. That is struck from `jsz`, and is a gap unless
 * bus_metrics_taken() puts it back. Returns how many; `ret` has room for BUS_METRICS_WORKERS, subjects are in mem. */
size_t bus_metrics_lack_taken(struct bus_workers *ret, json_t *jsz, const json_t *varz,
                              struct arena *mem);
void bus_metrics_taken(const struct bus_workers *w, const json_t *info); /* NULL: it was refused */

/* One sample, without its from_ms; in mem. `jsz` and `varz` are these pages, or NULL. `now_us` is monotonic. */
struct history_values bus_metrics_sample(struct bus_metrics *f, const json_t *jsz,
                                         const json_t *varz, kith_time now_us, struct arena *mem);

#endif
