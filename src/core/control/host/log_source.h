#ifndef KITH_CONTROL_HOST_LOG_SOURCE_H
#define KITH_CONTROL_HOST_LOG_SOURCE_H
/*
 * Labels an instance's output with its service and retention. The label stays with the files, so the output can be
 * found and expired after the cluster has forgotten the instance. A change applies without a restart.
 */
#include "core/control/common/context.h"

struct local_instance;

/* Fills in i->launch.source for a start, after launch_resolve(). */
void log_source_prepare_start(const struct context *c, struct local_instance *i);
/* Updates the label of a running instance if it has changed. */
void log_source_reconcile(const struct context *c, struct turn *t, struct local_instance *i);

#endif
