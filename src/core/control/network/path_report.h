#ifndef KITH_CONTROL_NETWORK_PATH_REPORT_H
#define KITH_CONTROL_NETWORK_PATH_REPORT_H
/* Derives series for alerts, and the health of the ingress, from the checks of the paths to other hosts. */
#include "core/control/network/network.h"
#include "core/wire/wire_metric.h"

#define PATH_REPORT_SERIES 7u

/* Writes one metric for each kind of fault that exists, with the other hosts as its cause. Returns their number. */
uint32_t path_report_collect(struct metric_value ret[PATH_REPORT_SERIES], const struct context *c,
                             const struct turn *t, struct arena *mem);
bool path_report_has_series(struct bytes series);

/* Whether a load balancer should avoid this host: its containers reach no other host, while those of another host with
 * an ingress do. If all hosts are affected, each still serves what it can. */
bool path_report_is_cut_off(const struct context *c, const struct turn *t);

#endif
