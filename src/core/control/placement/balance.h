#ifndef KITH_CONTROL_BALANCE_H
#define KITH_CONTROL_BALANCE_H
/*
 * Slow rebalancing. Running instances stay where they are, so the load is uneven after a host joins or returns. The
 * coordinator of the zero id corrects that by moving one instance at a time, as `kith move` does.
 *
 * It moves only after BALANCE_QUIET in which every service had its desired instances, no host was missing and nothing
 * started or moved. Moves are BALANCE_EVERY apart, or back to back after `kith rebalance`.
 *
 * A move must help: the source has at least two more instances of the service than the target, or as many and at least
 * two more in total. It never moves instances with persistent data, services that run on every host, or packed services
 * (`place: {strategy: pack}`).
 */
#include "core/control/catalog/service_status.h"
#include "core/state/turn.h"

#define MOVING_LEVEL 2 /* of members_feature(): hosts that know of moves */

#define BALANCE_QUIET (5 * KITH_MIN)
#define BALANCE_EVERY (20 * KITH_MIN)
#define BALANCE_LOOK  (1 * KITH_MIN) /* whether all is well; a second when somebody asked */

struct context;
struct place;

/* The row of table cluster by which somebody wants it done now (core/control/commands/stay.h); it goes when it is
 * done. */
#define BALANCE_ROW "rebalance/00000000000000000000000000"

struct balance {                /* a zeroed one is valid */
    kith_time well_from_us;     /* all is well since then; 0: it was not when last looked at */
    kith_time look_us, move_us; /* not before */
    int64_t asked_ms, done_ms;  /* by the wall clock of the peer that was asked */
};

/* Somebody wants it done now. */
void balance_ask(struct balance *b, int64_t asked_ms);
/* A member came, went or changed: somebody else may be the one who looks. */
void balance_member(struct balance *b);
/* Moves one when it is time. Returns when to come again. */
kith_time balance_settle(struct place *place, struct balance *balance, struct context *c,
                         struct turn *t);

#endif
