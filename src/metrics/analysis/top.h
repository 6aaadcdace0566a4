#ifndef KITH_METRICS_ANALYSIS_TOP_H
#define KITH_METRICS_ANALYSIS_TOP_H
/* The current load of the live hosts and of their instances, the busiest first, as `kith top` shows it. */
#include "core/wire/gen/client.h"
#include "core/wire/gen/history.h"
#include "lib/base/buf.h"

#include <jansson.h>

#define TOP_HOSTS_MAX 64 /* only the instances of this many hosts are listed */

struct top_instance;

struct top {
    struct member_info *hosts;
    uint32_t hosts_n;
    struct top_instance *instances;
    uint32_t instances_n;
    uint32_t silent_hosts; /* hosts that sent no history */
};

/* *t borrows from the member list and from the responses. */
void top_init(struct top *t, const struct member_list *members);
void top_deinit(struct top *t);

/* Returns the request for each host. The caller sets `node`. */
struct get_history top_query(int64_t now_ms, struct arena *mem);
/* `response` is NULL if the host has sent none. */
void top_add_host(struct top *t, struct bytes host, const struct history_values *response);

/* Prints a table of hosts and a table of instances, with these row limits. */
void top_print(struct buf *out, const struct top *t, uint32_t host_rows, uint32_t instance_rows);
/* In percent, bytes, requests per second and milliseconds. */
json_t *top_json(const struct top *t);

#endif
