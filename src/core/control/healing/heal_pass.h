#ifndef KITH_CONTROL_HEAL_PASS_H
#define KITH_CONTROL_HEAL_PASS_H
/* One periodic pass of auto-remediation (healing.h) over the slots (service replicas), hosts and alerts that this
 * host is responsible for. Internal to this directory. */
#include "core/control/alerts/heal_rows.h"
#include "core/control/common/context.h"
#include "core/control/healing/heal_plan.h"
#include "core/control/healing/healing.h"

struct heal_pass {
    struct healing *healing;
    const struct healing_deps *deps;
    struct turn *turn;
    struct arena mem;
    int64_t now_ms;
    struct heal *rows; /* All remediation records, sorted by id; in `mem`. */
    uint32_t rows_n;
};

/* A slot, host or alert that has a remediation row, or may need one. */
struct heal_target {
    uint64_t id; /* of its row */
    /* Identifies the problem: subject, service, slot, host and description. */
    struct heal_row problem;
    struct heal_observation observed;
    /* The workflow for the problem. NULL if there is no problem, or no workflow for it. */
    const struct heal_flow *flow;
};

/* Starts, continues or closes the target's remediation. */
void heal_advance(struct heal_pass *pass, const struct heal_target *target);

/* Checks the slots of the services that this host coordinates. */
void heal_slots(struct heal_pass *pass);
/* Checks all hosts, if this host coordinates their remediation. */
void heal_hosts(struct heal_pass *pass);
/* Checks the alerts that this host evaluates. */
void heal_alerts(struct heal_pass *pass);

#endif
