#ifndef KITH_CONTROL_HEALING_H
#define KITH_CONTROL_HEALING_H
/*
 * Auto-remediation: detects problems such as crash loops, hung instances and alerts, and runs a workflow of repair
 * steps for each (heal_flows.h). It does nothing until a user turns it on.
 *
 * The slots (replicas) of a service are handled by the service's coordinator, the host that schedules it. Faulty hosts
 * are handled by one coordinator for the cluster. Every second a pass samples the slots (slot_monitor.h), plans the
 * next steps (heal_plan.h) and runs them (heal_steps.h). Attempts and results are replicated rows (heal_rows.h), so
 * another host can continue.
 *
 * A host is quarantined if HEALING_BAD_HOST_SLOTS slots become healthy by moving away from it within
 * HEALING_BAD_HOST_WINDOW.
 */
#include "core/control/healing/heal_flows.h"
#include "core/control/healing/reachability.h"
#include "core/control/healing/slot_monitor.h"
#include "core/state/turn.h"

#define HEALING_INTERVAL        (1 * KITH_SEC)
#define HEALING_BAD_HOST_SLOTS  3u
#define HEALING_BAD_HOST_WINDOW (1 * KITH_HOUR)

/* The state of other modules that remediation uses. */
struct healing_deps {
    struct control *control; /* only to submit commands */
    struct context *context;
    struct local_instances *locals;
    struct host_backoffs *host_backoffs;
    const struct alert_inputs *alert_inputs;
};

/* A local step in progress (heal_steps.h). */
struct local_step {
    uint64_t step_id; /* 0: none */
    uint64_t heal_id; /* id of its remediation row */
};
#define HEALING_LOCAL_STEPS_MAX 8u

struct healing { /* valid and empty when zeroed */
    struct flow_set flows;
    bool flows_loaded;
    struct slot_monitors monitors;
    struct reachability reachability;
    struct local_step local_steps[HEALING_LOCAL_STEPS_MAX];
    kith_time next_pass_us;
};

void healing_deinit(struct healing *h);
/* A row of the table of alerts changed. */
void healing_on_row(struct healing *h, struct context *c, struct turn *t, const struct row *row);
void healing_on_step_done(struct healing *h, struct turn *t, const struct event_remediated *e);
/* Call about once a second. */
void healing_tick(struct healing *h, const struct healing_deps *deps, struct turn *t);

#endif
