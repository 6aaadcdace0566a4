#ifndef KITH_CONTROL_PLACE_H
#define KITH_CONTROL_PLACE_H
/*
 * The scheduler. A slot is one replica position of a service, and a placement is the row that assigns a slot to a host.
 *
 * One live member, the service's coordinator (coordinator.h), decides for each service. It keeps every slot filled as
 * long as a suitable host exists, withdraws surplus slots, highest first, and cleans up after a removed service. Each
 * placement has a higher epoch than its predecessor. If two coordinators decide concurrently, a merge keeps exactly one
 * of their rows.
 *
 * vacancy.h determines when a slot needs a decision: running instances stay where they are, and nothing moves because a
 * host has returned.
 */
#include "core/control/placement/coordinator.h"
#include "core/control/placement/vacancy.h"

struct context;
struct place;

#define PLACE_RETRY (1 * KITH_SEC) /* retry interval for slots that no host fits */

void place_start(struct place *p, const struct members *members, const struct turn *t);
void place_deinit(struct place *p);
/* Makes placement decisions for the services marked by catalog_touch(). Returns the next deadline. */
kith_time place_reconcile(struct place *place, struct context *c, struct turn *t);

/* Writes a placement with the slot's next epoch, which also supersedes a tombstone. Placements must be written
 * through this function or place_hand_over(). If row->data or row->to is zero, it is derived from the previous
 * placement. Returns false if the write fails. */
bool place_write(struct context *c, struct turn *t, const struct service *s,
                 const struct slot *slot, struct placement_row *row);
/* Like place_write(), for the host that hands the slot's data over. The row skips HOLD_HANDOVER_EPOCHS, so it wins
 * against writes by hosts that are unaware of the handover and still name the outdated copy. */
bool place_hand_over(struct context *c, struct turn *t, const struct service *s,
                     const struct slot *slot, struct placement_row *row);
/* Writes a placement that names the existing instance that vacancy_evaluate() found. */
void place_confirm(struct context *c, struct turn *t, const struct vacancy *v);
/* Picks a move target for a slot: `wanted` if the service fits there, or the best host if `wanted` is NULL. Returns
 * false if there is none. */
bool place_pick_target(struct place *place, struct context *c, struct turn *t, struct service *s,
                       const struct slot *slot, const struct ulid *wanted, struct ulid *ret);

#endif
