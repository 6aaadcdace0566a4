#ifndef KITH_CONTROL_REBALANCER_H
#define KITH_CONTROL_REBALANCER_H
/*
 * Slow rebalancing. Running instances stay where they are, so the load is uneven after a host joins or returns. The
 * coordinator of the zero id corrects that by moving one instance at a time, as `kith instance move` does.
 *
 * It moves only after REBALANCE_QUIET_PERIOD in which no host was missing and nothing was deployed or moved. A service
 * that is unhealthy, or has restarted in that time, stays where it is. Moves are REBALANCE_INTERVAL apart, or back to
 * back after `kith cluster rebalance`.
 *
 * A move must help: the source has at least two more instances of the service than the target, or as many and at least
 * two more in total. It never moves instances with persistent data, services that run on every host, or packed services
 * (`place: {strategy: pack}`).
 *
 * When no such move is left, it moves the services with place.follow_traffic (traffic_moves.h). The moves of one plan
 * are back to back. Spreading a service wins over traffic, and traffic wins over the total number of instances.
 */
#include "core/control/catalog/service_status.h"
#include "core/control/placement/traffic_moves.h"
#include "core/state/turn.h"

#define MOVES_FEATURE_LEVEL 2 /* the members_feature_level() level that supports moves */

#define REBALANCE_QUIET_PERIOD (5 * KITH_MIN)
#define REBALANCE_INTERVAL     (20 * KITH_MIN)
#define REBALANCE_POLL         (1 * KITH_MIN) /* health poll interval; 1 s after `kith cluster rebalance` */

struct context;
struct scheduler;

/* Key of the row in the cluster table that requests an immediate rebalance (core/control/commands/relocation.h). The
 * row is deleted on completion. */
#define REBALANCE_REQUEST_KEY "rebalance/00000000000000000000000000"

struct rebalancer {                       /* valid when zeroed */
    kith_time healthy_since_us;           /* 0 if the cluster was unhealthy at the last poll */
    kith_time next_poll_us, next_move_us; /* earliest times of the next poll and move */
    /* The latest request and the latest completed one, by the wall clock of the host that accepted them. */
    int64_t requested_ms, done_ms;
    struct traffic_plan traffic;
};

/* Requests an immediate rebalance. */
void rebalancer_request_now(struct rebalancer *b, int64_t requested_ms);
/* Call on any membership change, which may make this host the rebalancer. */
void rebalancer_on_member(struct rebalancer *b);
/* Appends what a requested rebalance has to wait for or leave out, if anything. */
void rebalancer_describe_blockers(struct buf *out, const struct scheduler *scheduler,
                                  const struct context *c);
/* Moves one instance if a move is due. Returns the next deadline. */
kith_time rebalancer_reconcile(struct scheduler *scheduler, struct rebalancer *b, struct context *c,
                               struct turn *t);

#endif
