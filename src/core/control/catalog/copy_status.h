#ifndef KITH_CONTROL_COPY_STATUS_H
#define KITH_CONTROL_COPY_STATUS_H
/* How well its standby copies protect a volume (copy_rows.h). Failover and all status output use this. */
#include "core/control/catalog/copy_rows.h"
#include "core/state/turn.h"

/* Whether this host is a live standby with a copy of the whole set. */
bool copy_status_can_serve(const struct catalog *c, const struct turn *t, const struct volume *v,
                           const struct ulid *node);
/* Of those, the one with the newest copy. False: there is none. */
bool copy_status_best(const struct catalog *c, const struct turn *t, const struct volume *v,
                      struct ulid *ret);
/* Why no standby would take over automatically if the home were down now. In mem. NULL: *ret would. */
const char *copy_status_obstacle(const struct catalog *c, const struct turn *t,
                                 const struct volume *v, struct ulid *ret, struct arena *mem);

/* Fills in what `info` says of copies. `wanted`: by the services of its group. In mem. */
void copy_status_describe(struct volume_info *info, const struct catalog *c, const struct turn *t,
                          const struct volume *v, uint32_t wanted, struct arena *mem);

#endif
