#ifndef KITH_CONTROL_HOST_FIT_H
#define KITH_CONTROL_HOST_FIT_H
/*
 * Explains to users why a slot cannot be scheduled: which requirement of the service no live host meets.
 */
#include "core/control/placement/ranking.h"

/* Reuse one `ranking` for several services, so that the totals are computed only once. */
void host_fit_explain(struct buf *out, const struct catalog *c, const struct service *s,
                      struct ranking *ranking);
/* Whether some live host satisfies the resource, tag and affinity requirements of one instance. */
bool host_fit_exists(const struct catalog *c, const struct service *s, struct ranking *ranking);

#endif
