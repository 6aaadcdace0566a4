#ifndef KITH_CONTROL_SOLE_H
#define KITH_CONTROL_SOLE_H
/*
 * Services of which a cut may not make two: `partition: quorum` and `partition: owner`. Of those a slot's next instance
 * starts when the one before has ended, also when people move it, and not before that one ends.
 *
 *     quorum  it is known to have ended by the slot's lease (lease.h)
 *     owner   its host says so, left or was forgotten. Until then nobody places it elsewhere either (placement/hold.h)
 *
 * Whoever is to go, since its host leaves or it is moved, ends as soon as the next one waits for nothing else.
 */
#include "control/common/context.h"

struct local;
struct locals;

/* PHASE_IDLE, all else is there. False: it waits, and its row says for what. */
bool sole_may_start(struct locals *locals, struct context *c, struct turn *t, struct local *i,
                    kith_time *at_us);
/* PHASE_UP, and the placement of its slot names another one: it ends for that. */
bool sole_gives_way(const struct context *c, const struct local *i, const struct placement *p);

#endif
