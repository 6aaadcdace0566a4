#ifndef KITH_CONTROL_SCHEDULER_H
#define KITH_CONTROL_SCHEDULER_H
/*
 * The scheduler. A slot is one replica position of a service, and a placement is the row that assigns a slot to a host.
 *
 * One live member, the service's coordinator (coordinator.h), decides for each service. It keeps every slot filled as
 * long as a suitable host exists, withdraws surplus slots, highest first, and cleans up after a removed service. Each
 * placement has a higher epoch than its predecessor. If two coordinators decide concurrently, a merge keeps exactly one
 * of their rows.
 *
 * slot_eval.h determines when a slot needs a decision: running instances stay where they are, and nothing moves because
 * a host has returned.
 */
#include "core/control/placement/coordinator.h"
#include "core/control/placement/slot_eval.h"

struct context;
struct scheduler;

#define SCHEDULER_RETRY (1 * KITH_SEC) /* retry interval for slots that no host fits */

void scheduler_start(struct scheduler *p, const struct members *members, const struct turn *t);
void scheduler_deinit(struct scheduler *p);
/* Makes placement decisions for the services marked by catalog_mark_dirty(). Returns the next deadline. */
kith_time scheduler_reconcile(struct scheduler *scheduler, struct context *c, struct turn *t);

/* Whether any service has fewer placements than it needs, whichever host coordinates it. */
bool scheduler_has_unplaced(const struct catalog *c);

/* Writes a placement with the slot's next epoch, which also supersedes a tombstone. Placements must be written
 * through this function or scheduler_write_handover(). If row->data or row->to is zero, it is derived from the previous
 * placement. Returns false if the write fails. */
bool scheduler_write_placement(struct context *c, struct turn *t, const struct service *s,
                               const struct slot *slot, struct placement_row *row);
/* Like scheduler_write_placement(), for the host that hands the slot's data over. The row skips
 * SLOT_DATA_HANDOVER_EPOCHS, so it wins against writes by hosts that are unaware of the handover and still name the
 * outdated copy. */
bool scheduler_write_handover(struct context *c, struct turn *t, const struct service *s,
                              const struct slot *slot, struct placement_row *row);
/* Writes a placement that names the existing instance that slot_evaluate() found. */
void scheduler_adopt_instance(struct context *c, struct turn *t, const struct slot_eval *v);
/* Picks a move target for a slot: `wanted` if the service fits there, or the best host if `wanted` is NULL. Returns
 * false if there is none. */
bool scheduler_pick_target(struct scheduler *scheduler, struct context *c, struct turn *t,
                           struct service *s, const struct slot *slot, const struct ulid *wanted,
                           struct ulid *ret);

#endif
