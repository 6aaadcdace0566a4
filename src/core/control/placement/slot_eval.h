#ifndef KITH_CONTROL_SLOT_EVAL_H
#define KITH_CONTROL_SLOT_EVAL_H
/*
 * Decides whether the scheduler must act on a slot. A slot is one replica position of a service, like a StatefulSet
 * ordinal. Its placement is the replicated row that names the slot's host and instance. A slot is "free" when it may be
 * placed again.
 *
 * Healthy instances are never disturbed: a slot is free only when no instance serves it or is about to. If several of
 * its instances run after a partition, every host keeps the same one (slot_best_instance()): healthy instances first,
 * then by process start time. Rows never decide between running copies, since an isolated host writes rows too.
 *
 * If instances of the slot run on live hosts and are not stopping, the placement is made to name the best one. Another
 * host's decision is overridden only after a delay, which doubles with each override by this host.
 *
 * Otherwise the host of the placed instance matters:
 * - Alive: the slot is free at once if the host refused the instance, failed to run it, or gives it up, and after
 *   SLOT_REPORT_WAIT if the host reports nothing. During a surge of starts the report may only be late, and placing
 *   again would add load, so that wait begins at the surge's end, up to SLOT_SURGE_WAIT in total.
 * - Left the cluster: free at once.
 * - Lost (lost_hosts.h), but the instance's port accepts connections: not free, since only the daemon is down. The
 *   placement records this, unless the daemon announced a restart.
 * - Lost, and the port refuses: free at once. If the instance has no port or was not healthy yet, a refusal shows only
 *   that the daemon is down: free after SLOT_HOST_RETURN_WAIT, or when the daemon misses its announced return.
 * - Lost, and nothing responds: free at once on the larger side of a partition (lost_hosts_are_at_most_half()), and
 *   after SLOT_MINORITY_WAIT on a smaller side.
 *
 * Special cases:
 * - With `partition: quorum` the slot is free at the latest when its lease expires, since the holder has stopped by
 *   then.
 * - A slot with persistent data is never free while the host with the data is absent (slot_data.h), and otherwise free
 *   only for that host.
 * - If a slot was briefly unwanted and its instance has not stopped yet, that instance gets the slot back
 *   (graceful_stop.h).
 * - An instance that its host gives up, or that an update is replacing (rolling_update.h), counts as not running, ranks
 *   last, and yields to any other healthy instance. In an update, the replacement starts while the old instance still
 *   runs, on the same host if it fits there.
 */
#include "core/control/catalog/lost_hosts.h"
#include "core/control/catalog/service_status.h"
#include "core/control/placement/host_backoff.h"
#include "core/control/placement/ranking.h"
#include "core/control/placement/version_check.h"

/* Decisions are deferred this long after a member joins; see slot_eval_on_member_joined(). */
#define SCHEDULER_JOIN_DELAY     (1 * KITH_SEC)
#define SCHEDULER_JOIN_DELAY_MAX (5 * KITH_SEC) /* limit of that delay while members keep joining */
/* Initial delay before overriding another coordinator's decision, from that decision's timestamp. */
#define SCHEDULER_OVERRIDE_DELAY (1 * KITH_SEC)
#define OVERRIDE_DOUBLINGS_MAX   6 /* doublings of SCHEDULER_OVERRIDE_DELAY, to 64 s */
#define SLOT_CONFLICTS_MAX       1024
#define SLOT_HOST_RETURN_WAIT    (60 * KITH_SEC)
#define SLOT_MINORITY_WAIT       (30 * KITH_SEC) /* partition: available */
#define SLOT_REPORT_WAIT         (15 * KITH_SEC)
#define SLOT_SURGE_WAIT          (5 * KITH_MIN)
#define PLACEMENT_ROUND_TRIP     (1 * KITH_SEC)  /* round trip of a placement to its host */
#define PLACEMENT_PROPAGATION    (250 * KITH_MS) /* time for a placement to reach its host */

/* How often this host has overridden other coordinators' decisions for a slot. */
struct slot_conflict {
    struct ulid service;
    struct slot slot;
    unsigned overrides;
};

/* The scheduler's local state. */
struct scheduler { /* valid when zeroed */
    struct host_backoffs host_backoffs;
    struct lost_hosts lost_hosts;
    struct rollback_timers rollback_timers;
    struct ranking ranking; /* cached across turns, allocated in ranking_mem */
    struct arena ranking_mem;
    struct slot_conflict *conflicts;
    size_t conflicts_n;
    kith_time last_join_us;  /* when a member last became alive, or this daemon started */
    int64_t last_join_ms;    /* last_join_us by the wall clock */
    kith_time first_join_us; /* start of the current burst of joins */
    kith_time recheck_us;    /* when to recheck all services */
    kith_time job_check_us;  /* when to recheck jobs; KITH_NEVER if there are none */
    /* end of the current burst of instance starts; see control_on_report_surge() */
    kith_time surge_until_us;
    kith_time filled_us;   /* time of the turn that `filled_count` refers to */
    uint32_t filled_count; /* slots that got a host in this turn */
    uint32_t failed_fills; /* consecutive slots of the current service that found no host */
    bool no_spare;         /* the current service has no spare instance */
};

/* The age by the writer's wall clock, but at least the time that this host has known the placement. Otherwise a writer
 * whose clock is ahead would postpone every timeout. */
kith_time slot_eval_placement_age(const struct turn *t, const struct placement *placement);
/* How much longer a live host has to report on an instance that was placed `age_us` ago; 0 after the timeout. */
kith_time slot_eval_report_wait(const struct scheduler *sched, kith_time age_us, kith_time now_us);

enum slot_action {
    SLOT_ACTION_NONE,        /* the slot is filled, or must wait */
    SLOT_ACTION_ADOPT,       /* record a running instance in the placement */
    SLOT_ACTION_MARK_SILENT, /* record that the instance has stopped responding, but keep waiting */
    SLOT_ACTION_MARK_RESPONDING, /* record that the instance responds although its daemon is down */
    SLOT_ACTION_PLACE,           /* the slot needs a host */
};

/* The result of evaluating one slot (replica position) of a service. */
struct slot_eval {
    struct service *service;
    struct slot slot;
    const struct placement *previous; /* NULL if never placed */
    enum slot_action action;
    /* SLOT_ACTION_ADOPT: the instance to record. SLOT_ACTION_PLACE: an instance that can take over the slot
     * immediately, or NULL. */
    const struct instance *running_instance;
    const char *why;            /* static text */
    struct bytes previous_host; /* name of the host being left; may be empty */
};

/* Fills in *eval. The caller sets `service`, `slot` and `previous`. */
void slot_evaluate(struct scheduler *sched, const struct catalog *c, struct turn *t,
                   struct slot_eval *eval);
/* Call before overriding another coordinator's decision for a filled slot, to increase the backoff. */
void slot_eval_record_override(struct scheduler *sched, const struct slot_eval *eval);

/* Call when a member becomes alive or this host rejoins. Defers decisions for SCHEDULER_JOIN_DELAY, while missing rows
 * arrive. */
void slot_eval_on_member_joined(struct scheduler *sched, const struct turn *t);

#endif
