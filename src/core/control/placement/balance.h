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

#define MOVING_LEVEL 2 /* the members_feature_level() level that supports moves */

#define BALANCE_QUIET (5 * KITH_MIN)
#define BALANCE_EVERY (20 * KITH_MIN)
#define BALANCE_POLL  (1 * KITH_MIN) /* health poll interval; 1 s after `kith rebalance` */

struct context;
struct place;

/* Key of the row in the cluster table that requests an immediate rebalance (core/control/commands/relocation.h). The
 * row is deleted on completion. */
#define BALANCE_ROW "rebalance/00000000000000000000000000"

struct balance {                          /* valid when zeroed */
    kith_time healthy_since_us;           /* 0 if the cluster was unhealthy at the last poll */
    kith_time next_poll_us, next_move_us; /* earliest times of the next poll and move */
    /* The latest request and the latest completed one, by the wall clock of the host that accepted them. */
    int64_t requested_ms, done_ms;
};

/* Requests an immediate rebalance. */
void balance_request_now(struct balance *b, int64_t requested_ms);
/* Call on any membership change, which may make this host the rebalancer. */
void balance_on_member(struct balance *b);
/* Moves one instance if a move is due. Returns the next deadline. */
kith_time balance_reconcile(struct place *place, struct balance *balance, struct context *c,
                            struct turn *t);

#endif
