#ifndef KITH_CONTROL_SLOT_MIGRATION_H
#define KITH_CONTROL_SLOT_MIGRATION_H
/*
 * Migrates a slot (one replica of a service) with its data directory to this host, by iterative pre-copy. This is the
 * destination side; slot_handover.h is the source side. The steps:
 *
 * 1. PREFLIGHT: check that the instance could start here, and fetch its image (preflight.h).
 * 2. PRECOPY: copy the data while the instance runs at the source, until a pass transfers little.
 * 3. STOP_SOURCE: request that the source stops the instance.
 * 4. FINAL_COPY: copy the remaining changes, while keepalives keep the source stopped.
 * 5. HANDOVER: request that the source assigns the slot to the successor instance, which then starts here.
 *
 * After a failure the instance resumes at the source, and the migration restarts with exponential backoff. The data's
 * row shows the progress (data_dirs.h). If the slot goes elsewhere, or the daemon restarts, the copy is abandoned. It
 * is removed once the slot is healthy on another host.
 *
 * After a handover request the local copy may be authoritative, even if the local rows do not show that yet. So the
 * copy is neither removed nor overwritten until the source confirms that it still has the slot.
 */
#include "core/control/catalog/instances.h"
#include "core/state/turn.h"

#define MIGRATION_PASSES_MAX 5 /* maximum number of pre-copy passes */
/* After a pre-copy pass of fewer bytes, the final copy will be short. */
#define MIGRATION_SMALL_PASS (UINT64_C(4) << 20)
/* request interval while the service waits for the handover */
#define MIGRATION_POLL (50 * KITH_MS)
/* request interval otherwise, such as during the final copy */
#define MIGRATION_KEEPALIVE   (2 * KITH_SEC)
#define MIGRATION_BACKOFF     (10 * KITH_SEC) /* after the first failure */
#define MIGRATION_BACKOFF_MAX (10 * KITH_MIN)

struct context;
struct local_instances;

enum migration_step {
    MIGRATION_PREFLIGHT,
    MIGRATION_PRECOPY,
    MIGRATION_STOP_SOURCE,
    MIGRATION_FINAL_COPY,
    MIGRATION_HANDOVER
};

struct slot_migration {
    struct ulid service, source; /* `source` is the host that has the slot */
    struct slot slot;
    struct ulid instance, successor; /* at the source; on this host */
    /* The id that the directory's contents keep across moves. */
    struct ulid lineage;
    enum migration_step step;
    uint64_t pass_id; /* of the pass under way; 0: none */
    unsigned passes;
    uint64_t last_pass_bytes;
    int64_t started_ms; /* start time of the instance that was stopped at the source */
    kith_time next_us, backoff_us;
    /* A job has no running instance during the move, so `instance` is the lineage (id of the data). */
    bool is_job;
    bool maybe_handed_over; /* the source may have handed the slot over; see above */
    bool abandoned;         /* the copy is left over; only service, slot and lineage are reliable */
};

struct slot_migrations { /* valid and empty when zeroed */
    struct slot_migration *items;
    uint32_t count;
    bool leftovers_collected; /* the copies left by the previous daemon have been collected */
};

void slot_migration_deinit(struct slot_migrations *all);
/* Starts, advances and cleans up the moves to this host. Returns when to call again. */
kith_time slot_migration_reconcile(struct slot_migrations *all,
                                   const struct local_instances *locals, struct context *c,
                                   struct turn *t);
void slot_migration_on_pass_done(struct slot_migrations *all, struct local_instances *locals,
                                 struct context *c, struct turn *t,
                                 const struct event_data_moved *e);
/* Handles slot_handover_response, the source's response to a handover request. */
void slot_migration_on_handover(struct slot_migrations *all, struct context *c, struct turn *t,
                                const struct incoming *in);

#endif
