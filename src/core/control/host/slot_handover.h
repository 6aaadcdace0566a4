#ifndef KITH_CONTROL_SLOT_HANDOVER_H
#define KITH_CONTROL_SLOT_HANDOVER_H
/*
 * The source host's side of moving a slot (one replica position of a service) to another host, because its placement
 * names a target or this host is drained.
 *
 * Without persistent data, the instance is marked as needing a replacement: the coordinator places a new instance, and
 * the old one stops once the new one is healthy. With persistent data, the target host first copies the data
 * (slot_migration.h). It then asks this host to stop the instance for a final copy pass, and to hand over the slot.
 * Only this host can hand it over. Until then it may restart its instance, if the target sends nothing for
 * SLOT_HANDOVER_TIMEOUT.
 *
 * A slot that was healthy before its move and cannot run on the new host moves back, once. A slot that mounts named
 * volumes follows them. The data of a job moves between two runs.
 */
#include "core/control/host/local_instance.h"

struct context;
struct scheduler;

/* exits without ever being healthy, after which a host counts as unable to run it */
#define SLOT_HANDOVER_EXITS_MAX 3u
#define SLOT_HANDOVER_TIMEOUT   (8 * KITH_SEC) /* four times MIGRATION_KEEPALIVE */
/* interval between searches for a target host during a drain */
#define SLOT_HANDOVER_RETRY (5 * KITH_SEC)

/* Whether the instance must leave this host and has no data to take along. */
bool slot_handover_is_leaving(const struct context *c, const struct local_instance *i);
/* For an instance with data: writes the target host into its placement if it must move, because of a drain, its
 * volumes or a failed move. */
void slot_handover_plan_move(struct scheduler *scheduler, struct context *c, struct turn *t,
                             struct local_instance *i, kith_time *at_us);
/* The same for the data of jobs. */
void slot_handover_plan_jobs(struct scheduler *scheduler, struct context *c, struct turn *t);
/* Starts moving a job's data to a host. The job must have a placement. Returns false if the row could not be
 * written. */
bool slot_handover_move_job(struct context *c, struct turn *t, const struct service *s,
                            const struct ulid *to, const struct ulid *cause);
/* Whether the instance has failed to start on this host, and further attempts are pointless. */
bool slot_handover_cannot_run(const struct local_instance *i);
/* Whether a handover forbids a start now. If so, starts stay blocked until *ret_until_us at least, unless the move
 * is cancelled or its target dies. */
bool slot_handover_blocks_start(const struct context *c, const struct local_instance *i,
                                kith_time now_us, kith_time *ret_until_us);

/* Handles slot_handover_request, in which the target host asks to stop the instance (HANDOVER_STEP_STOP), to resume it
 * (HANDOVER_STEP_RESUME), or to hand over the slot (HANDOVER_STEP_COMMIT). */
void slot_handover_on_request(struct local_instances *locals, struct context *c, struct turn *t,
                              const struct incoming *in);

#endif
