#ifndef KITH_CONTROL_VOLUME_HOME_H
#define KITH_CONTROL_VOLUME_HOME_H
/*
 * The lifecycle of a volume, except for moves: it is claimed (added to the volume table with a home, the host that
 * stores it), created, measured and deleted.
 *
 * A group is the volumes that are tied together by the services that mount them. The first host on which an instance
 * needs a missing volume claims all volumes of its group. If that host cannot run every service of the group, it claims
 * them for another host.
 */
#include "core/control/storage/volume_ctx.h"

#define VOLUME_CREATE_RETRY (10 * KITH_SEC)
/* Initial measurement interval; doubles up to the max. */
#define VOLUME_MEASURE_FIRST (5 * KITH_SEC)
#define VOLUME_MEASURE_MAX   (10 * KITH_MIN)

void volume_home_reconcile(struct volume_ctx *w);
void volume_home_on_size(struct tasks *tasks, const struct local_instances *locals,
                         struct context *c, struct turn *t, const struct event_disk_measured *e);

#endif
