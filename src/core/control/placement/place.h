#ifndef KITH_CONTROL_PLACE_H
#define KITH_CONTROL_PLACE_H
/*
 * Places instances. One live member, the service's coordinator (coordinator.h), decides for each service. It keeps
 * every slot filled as long as a suitable host exists, withdraws surplus slots, highest first, and cleans up after a
 * removed service. A decision is one row per slot, with an epoch one higher than the previous one, so a merge keeps
 * exactly one of two coordinators' decisions.
 *
 * vacancy.h determines when a slot needs a decision: running instances stay where they are, and nothing moves because a
 * host has returned.
 */
#include "core/control/placement/coordinator.h"
#include "core/control/placement/vacancy.h"

struct context;
struct place;

#define PLACE_RETRY (1 * KITH_SEC) /* slots for which no host fits are looked at again */

void place_start(struct place *p, const struct members *members, const struct turn *t);
void place_deinit(struct place *p);
/* Decides for the services that were touched. Returns when to come again. */
kith_time place_settle(struct place *place, struct context *c, struct turn *t);

/* The one way a placement is written: the next epoch of its slot, after that of a deleted one as well. What is left
 * zero of its data and of where it is to move to follows from the former one. False: it could not be. */
bool place_write(struct context *c, struct turn *t, const struct service *s,
                 const struct slot *slot, struct placement_row *row);
/* The same by the host that gives the slot's data away. The row skips HOLD_HANDOVER_EPOCHS, so it wins against whatever
 * hosts write that have not heard of it: those rows name the copy that is now outdated. */
bool place_hand_over(struct context *c, struct turn *t, const struct service *s,
                     const struct slot *slot, struct placement_row *row);
/* The slot is where it is, as vacancy_look() found: its row is to say so. */
void place_confirm(struct context *c, struct turn *t, const struct vacancy *v);
/* Where else a slot could go: the best host, or `wanted` if that has room. False: there is none. */
bool place_target(struct place *place, struct context *c, struct turn *t, struct service *s,
                  const struct slot *slot, const struct ulid *wanted, struct ulid *ret);

#endif
