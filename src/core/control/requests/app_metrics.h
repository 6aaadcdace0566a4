#ifndef KITH_CONTROL_APP_METRICS_H
#define KITH_CONTROL_APP_METRICS_H
/*
 * The metrics that this host's applications report (message give_figures): how many requests they handled since their
 * last report, how many of these failed, and how long they took. The history stores them as
 * instance/SERVICE/SLOT/requests and so on, and alert rules evaluate them.
 *
 * An application may report at any interval. Its last report stays valid until somewhat after the next one is due. At
 * most APP_METRICS_MAX applications can report on one host.
 */
#include "core/control/host/local.h"
#include "core/wire/wire_metric.h"

#define APP_METRICS_MAX  64u
#define APP_METRICS_EACH 5u              /* series of each */
#define APP_METRICS_LATE (10 * KITH_SEC) /* beyond the time that it took the last time */
#define APP_METRICS_FIRST                                                                          \
    (10 * KITH_SEC) /* taken for that time, of one that speaks for the first time */
#define APP_METRICS_GONE (10 * KITH_MIN) /* then its series end */

struct app_metric {
    struct bytes of; /* the series' names begin so; on the heap */
    kith_time at_us, apart_us;
    uint64_t values[APP_METRICS_EACH];
};

struct app_metrics { /* a zeroed one is valid and empty */
    struct app_metric items[APP_METRICS_MAX];
    uint32_t count;
};

void app_metrics_deinit(struct app_metrics *a);

void app_metrics_receive(struct app_metrics *a, const struct context *c,
                         const struct locals *locals, struct turn *t, const struct incoming *in);
/* Into `ret`, which has room for all; names in mem. Returns how many. */
uint32_t app_metrics_tell(struct app_metrics *a, kith_time now_us, struct metric_value *ret,
                          struct arena *mem);
/* Of the instance whose series begin so: in 95 of 100 requests it was no slower. METRIC_UNKNOWN: it does not say. */
uint64_t app_metrics_p95(const struct app_metrics *a, struct bytes of, kith_time now_us);

#endif
