#ifndef KITH_CONTROL_HEAL_STEPS_H
#define KITH_CONTROL_HEAL_STEPS_H
/*
 * Executes one step of an auto-remediation workflow (heal_flows.h). Restarts, moves and drains are submitted as
 * ordinary commands, so they are validated like a user's and appear in `kith change ls`. If a step is refused, the
 * workflow continues with the next step.
 */
#include "core/wire/gen/heal.h"

struct healing_deps;
struct turn;

#define HEAL_QUARANTINE_MS (60 * 60 * 1000) /* a host's first quarantine; each repeat doubles it */
#define HEAL_DOUBLINGS_MAX 5u

/* Runs a step and describes the result in *ret, with its text in mem. A local step (clean or hook) completes
 * asynchronously, and healing_on_step_done() then receives the id in *ret_step_id. For other steps that id is 0. */
void heal_step_run(const struct healing_deps *deps, struct turn *t, const struct heal_step *step,
                   const struct heal_row *problem, struct heal_attempt *ret, uint64_t *ret_step_id,
                   struct arena *mem);

/* Call it when the problem is over. Undrains a host that a step has drained, unless somebody has drained it since. */
void heal_steps_revert(const struct healing_deps *deps, struct turn *t,
                       const struct heal_row *problem, struct arena *mem);

#endif
