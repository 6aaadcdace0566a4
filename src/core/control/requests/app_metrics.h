#ifndef KITH_CONTROL_APP_METRICS_H
#define KITH_CONTROL_APP_METRICS_H
/*
 * The metrics that this host's applications report (message report_app_metrics): how many requests they handled since
 * their last report, how many of these failed, and how long they took. The history stores them as
 * instance/SERVICE/SLOT/requests and so on, and alert rules evaluate them.
 *
 * An application may report at any interval. Its last report stays valid until somewhat after the next one is due. At
 * most APP_METRICS_MAX applications can report on one host.
 */
#include "core/control/host/local_instance.h"
#include "core/wire/wire_metric.h"

#define APP_METRICS_MAX    64u
#define APP_METRICS_SERIES 5u /* series per application */
/* A report is stale this long after the next one was due, judging by the last interval. */
#define APP_METRICS_GRACE (10 * KITH_SEC)
/* the interval assumed for an application's first report */
#define APP_METRICS_FIRST_INTERVAL (10 * KITH_SEC)
#define APP_METRICS_EXPIRY         (10 * KITH_MIN) /* an application overdue by this much is dropped */

struct app_metric {
    struct bytes prefix; /* prefix of the series names; owned */
    kith_time reported_us, interval_us;
    uint64_t values[APP_METRICS_SERIES];
};

struct app_metrics { /* zero-initialize for an empty set */
    struct app_metric items[APP_METRICS_MAX];
    uint32_t count;
};

void app_metrics_deinit(struct app_metrics *a);

void app_metrics_receive(struct app_metrics *a, const struct context *c,
                         const struct local_instances *locals, struct turn *t,
                         const struct incoming *in);
/* Writes the current values to `ret`, which must hold APP_METRICS_MAX * APP_METRICS_SERIES entries, and drops
 * expired applications. Allocates names in `mem`. Returns the count. */
uint32_t app_metrics_collect(struct app_metrics *a, kith_time now_us, struct metric_value *ret,
                             struct arena *mem);
/* The p95 latency in microseconds of the instance with this series prefix; METRIC_UNKNOWN if it is missing or stale. */
uint64_t app_metrics_p95(const struct app_metrics *a, struct bytes prefix, kith_time now_us);

#endif
