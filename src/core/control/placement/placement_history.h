#ifndef KITH_CONTROL_PLACEMENT_HISTORY_H
#define KITH_CONTROL_PLACEMENT_HISTORY_H
/*
 * The record of a service's instances on each host, for `place: {strategy: adaptive}`. It is derived from rows that
 * every host has, so every coordinator gets the same result:
 *
 *   placements   record the outcome of the slot on its previous hosts
 *   instances    count as one start each, and one more for each restart, which implies an early exit
 *
 * A start is bad if it exited early, was refused, failed, is unhealthy, or was lost with its host. A host's score is
 * its fraction of bad starts, in quarters, so that one accident does not decide. With fewer than HISTORY_STARTS_MIN
 * starts in total, the service is placed as with `spread`.
 */
#include "core/control/placement/ranking.h"

#define HISTORY_STARTS_MIN 10u
/* At this many starts of a slot on a host, both counts are halved, so that old results decay. */
#define HISTORY_STARTS_MAX 32u

/* Adds the service's start history to each host of `t`. */
void placement_history_count(struct ranking *t, const struct service *s);
/* Computes the per-host start counts (`struct fared`) for a slot's next placement, on `node`. Returns the number of
 * entries. */
uint32_t placement_history_next(const struct catalog *c, const struct placement *previous,
                                const struct ulid *node,
                                struct slot_host_history ret[PLACEMENT_ROW_HOST_HISTORY_MAX_ITEMS]);
/* Explains the choice of `h` by the adaptive or cheap strategy, in at most PLACEMENT_ROW_REASONS_MAX bytes. Returns
 * the number of lines stored: 0 or 1. */
uint32_t placement_history_explain(const struct service_spec *spec, const struct ranking *ranking,
                                   const struct ranked_host *h, struct arena *mem,
                                   struct bytes *ret);

#endif
