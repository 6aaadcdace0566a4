#ifndef KITH_CONTROL_VACANCY_H
#define KITH_CONTROL_VACANCY_H
/*
 * Whether a slot needs a decision. Healthy instances are never disturbed: a slot is filled again only when nothing
 * serves it and nothing is going to. If several of its instances run after a partition, the one that stays is the first
 * in an order that every host uses (slot_best_instance() in service_status.h): healthy ones first, then by the start of
 * the process. Rows never decide between running copies, since an isolated host writes rows too.
 *
 * Let W be the instance that the slot's placement names. Consider the slot's instances that run on live hosts and are
 * not stopping:
 *
 *   some run        the placement names the first of them, or else the next epoch does. Another host's decision is left
 *                   alone for a period that doubles each time this host has replaced a decision for the slot
 *   none runs       if W's host is alive, it starts W. If it refused W, failed to run it, or gives it up: free
 *                   immediately. If it reports nothing about W: free after VACANCY_REPORT_WAIT. During a surge of
 *                   starts its report may only be late, and placing W again would add to the load: free
 *                   VACANCY_REPORT_WAIT after the surge's end, and at the latest after VACANCY_SURGE_WAIT
 *   W's host left   free immediately
 *   W's host is silent (lost.h probes it):
 *     W's port accepts     not free: W serves, and only its daemon is down. The placement then records that, unless the
 *                          daemon has announced a restart
 *     W's port refuses     free immediately. If W has no port or was not healthy yet, the refusal shows only that the
 *                          daemon is down: free after VACANCY_RETURN_WAIT, or when the daemon misses its announced
 *                          return
 *     nothing responds     free immediately on the larger side of a partition (lost_is_half_alive()), and after
 *                          VACANCY_MINORITY_WAIT on a smaller side
 *
 * With `partition: quorum` the slot is free at the latest when its lease expires, since nothing runs under it then.
 *
 * A slot with persistent data is never free while the host with the data is absent (hold.h), and otherwise it is free
 * only for that host.
 *
 * If a slot was briefly unwanted and its instance has not stopped yet, that instance gets the slot back (stopping.h).
 *
 * An instance that is given up counts as not running, is last in the order, and yields to any other healthy instance.
 * The same applies to one that is being replaced in an update (rolling.h). Its replacement starts while it still runs,
 * on the same host if it fits there.
 */
#include "core/control/catalog/lost.h"
#include "core/control/catalog/service_status.h"
#include "core/control/placement/avoid.h"
#include "core/control/placement/rank.h"
#include "core/control/placement/version_check.h"

/* Decisions are deferred this long after a member joins; see vacancy_on_member_joined(). */
#define PLACE_JOIN_DELAY     (1 * KITH_SEC)
#define PLACE_JOIN_DELAY_MAX (5 * KITH_SEC) /* limit of that delay while members keep joining */
/* Initial delay before overriding another coordinator's decision, from that decision's timestamp. */
#define PLACE_OVERRIDE_DELAY   (1 * KITH_SEC)
#define OVERRIDE_DOUBLINGS_MAX 6 /* doublings of PLACE_OVERRIDE_DELAY, to 64 s */
#define SLOT_CONFLICTS_MAX     1024
#define VACANCY_RETURN_WAIT    (60 * KITH_SEC)
#define VACANCY_MINORITY_WAIT  (30 * KITH_SEC) /* partition: available */
#define VACANCY_REPORT_WAIT    (15 * KITH_SEC)
#define VACANCY_SURGE_WAIT     (5 * KITH_MIN)
#define VACANCY_ROUND_TRIP     (1 * KITH_SEC)  /* round trip of a placement to its host */
#define VACANCY_PROPAGATION    (250 * KITH_MS) /* time for a placement to reach its host */

/* How often this host has overridden other coordinators' decisions for a slot. */
struct slot_conflict {
    struct ulid service;
    struct slot slot;
    unsigned overrides;
};

/* The scheduler's local state. */
struct place { /* valid when zeroed */
    struct avoids avoids;
    struct lost lost;
    struct canaries canaries;
    struct tally tally; /* cached across turns, allocated in tally_mem */
    struct arena tally_mem;
    struct slot_conflict *conflicts;
    size_t conflicts_n;
    kith_time last_join_us;  /* when a member last became alive, or this daemon started */
    int64_t last_join_ms;    /* last_join_us by the wall clock */
    kith_time first_join_us; /* start of the current burst of joins */
    kith_time recheck_us;    /* when to recheck all services */
    kith_time job_check_us;  /* when to recheck jobs; KITH_NEVER if there are none */
    kith_time
        surge_until_us; /* end of the current burst of instance starts; see control_on_report_surge() */
    kith_time filled_us;   /* time of the turn that `filled` refers to */
    uint32_t filled;       /* slots that got a host in this turn */
    uint32_t failed_fills; /* consecutive slots of the current service that found no host */
    bool no_spare;         /* the current service has no spare instance */
};

/* How much longer a live host has to report on an instance that was placed `age_us` ago; 0 after the timeout. */
kith_time vacancy_report_wait(const struct place *p, kith_time age_us, kith_time now_us);

enum vacancy_kind {
    VACANCY_NONE,       /* the slot is filled, or must wait */
    VACANCY_RUNNING,    /* record a running instance in the placement */
    VACANCY_SILENT,     /* record that the instance has stopped responding, but keep waiting */
    VACANCY_RESPONDING, /* record that the instance responds although its daemon is down */
    VACANCY_FREE,       /* the slot needs a host */
};

/* The result of evaluating one slot (replica position) of a service. */
struct vacancy {
    struct service *service;
    struct slot slot;
    const struct placement *previous; /* NULL if never placed */
    enum vacancy_kind kind;
    /* VACANCY_RUNNING: the instance to record. VACANCY_FREE: an instance that can take over the slot immediately, or
     * NULL. */
    const struct instance *running;
    const char *why;            /* static text */
    struct bytes previous_host; /* name of the host being left; may be empty */
};

/* Fills in *v. The caller sets `service`, `slot` and `previous`. */
void vacancy_evaluate(struct place *p, const struct catalog *c, struct turn *t, struct vacancy *v);
/* Call before overriding another coordinator's decision for a filled slot, to increase the backoff. */
void vacancy_record_override(struct place *p, const struct vacancy *v);

/* Call when a member becomes alive or this host rejoins. Defers decisions for PLACE_JOIN_DELAY, while missing rows
 * arrive. */
void vacancy_on_member_joined(struct place *p, const struct turn *t);

#endif
