#ifndef KITH_CONTROL_FARED_H
#define KITH_CONTROL_FARED_H
/*
 * The record of a service's instances on each host, for `place: {strategy: adaptive}`. It is derived from rows that
 * every host has, so every coordinator gets the same result:
 *
 *   placements   record the outcome of the slot on its previous hosts
 *   instances    count as one start each, and one more for each restart, which implies an early exit
 *
 * A start is bad if it exited early, was refused, failed, is unhealthy, or was lost with its host. A host's score is
 * its fraction of bad starts, in quarters, so that one accident does not decide. With fewer than FARED_LEAST starts in
 * total, the service is placed as with `spread`.
 */
#include "core/control/placement/rank.h"

#define FARED_LEAST 10u
#define FARED_MOST                                                                                 \
    32u /* starts of a slot on a host; beyond it both counts are halved, and the past fades */

/* Counts it for the hosts of a tally. */
void fared_count(struct tally *t, const struct service *s);
/* What the next placement of a slot says of the hosts that it had, if it is on `node` then. Returns how many. */
uint32_t fared_next(const struct catalog *c, const struct placement *former,
                    const struct ulid *node, struct fared ret[PLACEMENT_ROW_FARED_MAX_ITEMS]);
/* What decided beside room and numbers, with strategy cheap too; at most a line of PLACEMENT_ROW_REASONS_MAX. Returns
 * how many. */
uint32_t fared_explain(const struct service_spec *spec, const struct tally *tally,
                       const struct tally_host *h, struct arena *mem, struct bytes *ret);

#endif
