#ifndef KITH_CONTROL_METRICS_REPORT_H
#define KITH_CONTROL_METRICS_REPORT_H
/*
 * The current metrics of workloads: struct metrics_report. Instances, the mesh and the exports are those of this host.
 * Services, jobs, volumes, backups and certificates are those of the cluster, and the same on every host. Queues are
 * known on the hosts of the bus's servers.
 *
 * A report fits into a frame. If it would not, its lists are shortened, and it says how many objects are missing.
 */
#include "core/state/turn.h"

struct control;
struct event_measure;

/* Handles get_metrics_report. */
void handle_get_metrics_report(struct control *c, struct turn *t, const struct incoming *in);

/* Emits EFFECT_PUSH_METRICS. Only one live host adds the cluster-wide values, so that a receiver gets each once. */
void metrics_report_push(struct control *c, struct turn *t);

/* Adds the CPU and memory usage that the daemon measured to the local instances. */
void metrics_report_add_usage(struct control *c, const struct event_measure *e);

#endif
