#ifndef KITH_CONTROL_SILENT_HOSTS_H
#define KITH_CONTROL_SILENT_HOSTS_H
/*
 * Decides which lost hosts are silent, so that connections to them are aborted: those of the mesh by
 * EFFECT_SILENT_HOST, and those of the private networks by the next plan.
 *
 * A verdict of the failure detector is not enough, because it concerns only the daemon. A host is silent if its kernel
 * also neither accepts nor refuses a connection at two ports. An overloaded host still does that.
 */
#include "core/control/catalog/lost_hosts.h"
#include "core/control/common/context.h"

/* A host that was lost this long ago, and is silent, is probed only once in this time. */
#define SILENT_HOSTS_SETTLED_US (60 * KITH_SEC)

/* Updates `silent` of each lost host, and returns whether one has changed. Lowers *at_us to the next deadline. */
bool silent_hosts_watch(struct lost_hosts *l, const struct context *c, struct turn *t,
                        bool mesh_used, kith_time *at_us);

#endif
