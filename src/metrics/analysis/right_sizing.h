#ifndef KITH_METRICS_ANALYSIS_RIGHT_SIZING_H
#define KITH_METRICS_ANALYSIS_RIGHT_SIZING_H
/*
 * The advice of `kith metrics advise`: the resources that a service should request, and when a host's disk will be
 * full.
 *
 * Each host estimates the needs of its own instances (metrics/forecast/capacity.h). The advice for a service is the
 * largest estimate, rounded up to 0.01 CPU and 1 MiB. A request within 10 % of the advice is left alone.
 */
#include "core/wire/gen/client.h"
#include "core/wire/gen/history.h"
#include "lib/base/buf.h"
#include "metrics/forecast/capacity.h"
#include "metrics/store/packed_value.h"

#include <jansson.h>

struct right_sizing {
    const struct service_info *service; /* must include its specification */
    uint64_t cpu_millis, memory_bytes;  /* METRIC_NONE: there is too little history */
    struct bytes pattern;               /* of the CPU usage, such as "daily" */
};

/* The capacity that the advice frees across all instances. Negative if it needs more. */
struct right_sizing_total {
    int64_t cpu_millis, memory_mib;
};

/* The advice borrows from the service and from the responses. */
void right_sizing_init(struct right_sizing *advice, const struct service_info *service);
/* Returns the request for each host. The caller sets `node`. */
struct get_history right_sizing_query(const struct right_sizing *advice, struct arena *mem);
void right_sizing_add_host(struct right_sizing *advice, const struct history_values *response);

/* Whether the service's requests should change. */
bool right_sizing_differs(const struct right_sizing *advice);
void right_sizing_add_to_total(struct right_sizing_total *total, const struct right_sizing *advice);

void right_sizing_print_titles(struct buf *out);
void right_sizing_print_row(struct buf *out, const struct right_sizing *advice);
void right_sizing_print_total(struct buf *out, const struct right_sizing_total *total);
/* Appends the service file with the advised requests as another YAML document, unless no change is advised. */
void right_sizing_print_file(struct buf *out, const struct right_sizing *advice);
json_t *right_sizing_json(const struct right_sizing *advice);

/* The request and the forecast for a host's disk. right_sizing_forecast_disk() returns false if there is too little
 * history. */
struct get_history right_sizing_disk_query(int64_t now_ms, struct arena *mem);
bool right_sizing_forecast_disk(struct capacity_full *ret, const struct history_values *response,
                                struct arena *mem);
/* Prints nothing for a disk that is not filling up. */
void right_sizing_print_disk(struct buf *out, struct bytes host, const struct capacity_full *full);
json_t *right_sizing_disk_json(struct bytes host, const struct capacity_full *full);

#endif
