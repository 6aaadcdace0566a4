#ifndef KITH_CONTROL_HEALING_H
#define KITH_CONTROL_HEALING_H
/*
 * Auto-remediation by workflows (heal_flows.h), once a user has turned it on. A service's coordinator decides about its
 * slots, and the coordinator of the zero id (placement/place.h) about hosts. Steps are ordinary commands
 * (heal_steps.h). Attempts and their results are rows (heal_rows.h), so another host can continue.
 *
 * Every second it checks the slots (slot_watch.h), then plans the next steps (heal_plan.h). While auto-remediation is
 * off, nothing is checked.
 *
 * If HEALING_BAD_HOST_SLOTS slots become healthy by leaving a host within HEALING_SPAN, that host is quarantined for a
 * while.
 */
#include "core/control/healing/heal_flows.h"
#include "core/control/healing/reachability.h"
#include "core/control/healing/slot_watch.h"
#include "core/state/turn.h"

#define HEALING_INTERVAL       (1 * KITH_SEC)
#define HEALING_BAD_HOST_SLOTS 3u
#define HEALING_SPAN           (1 * KITH_HOUR)

struct control;

/* A local step in progress (heal_steps.h). */
struct local_step {
    uint64_t step_id; /* 0: none */
    uint64_t heal_id; /* id of its remediation row */
};
#define HEALING_LOCAL_MAX 8u

struct healing { /* valid and empty when zeroed */
    struct flow_set flows;
    bool flows_loaded;
    struct slot_watches watches;
    struct reachability reachability;
    struct local_step local_steps[HEALING_LOCAL_MAX];
    kith_time next_pass_us;
};

void healing_deinit(struct healing *h);
/* A row of the table of alerts changed. */
void healing_on_row(struct control *c, struct turn *t, const struct row *row);
void healing_on_step_done(struct control *c, struct turn *t, const struct event_remediated *e);
/* Call about once a second. */
void healing_tick(struct control *c, struct turn *t);

#endif
