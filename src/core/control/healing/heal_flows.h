#ifndef KITH_CONTROL_HEAL_FLOWS_H
#define KITH_CONTROL_HEAL_FLOWS_H
/*
 * The workflows (flows) of auto-remediation. A workflow lists the steps to try for one kind of problem, such as a crash
 * loop. The set consists of the built-in workflows (docs/guides/operate/auto-remediation.md) and the custom workflows
 * applied with `kith cluster heal flows`, which replace built-in workflows of the same name.
 */
#include "core/state/state.h"
#include "core/wire/gen/heal.h"

#define HEAL_KEY_FLOWS "flows"

struct flow_set { /* empty when zeroed; free with flow_set_deinit() */
    struct arena mem;
    const struct heal_flow *flows;
    uint32_t flows_n, custom_n; /* the first custom_n flows are the user's */
    bool enabled;
};

/* Returns the built-in workflows. */
const struct heal_flow *flow_set_builtin(uint32_t *ret_n);

/* Reloads the set from its row. Without a row the set is empty and off. */
void flow_set_load(struct flow_set *f, const struct state *state);
void flow_set_deinit(struct flow_set *f);

/* Returns the first enabled workflow for this kind of problem, or NULL. */
const struct heal_flow *flow_set_find_by_problem(const struct flow_set *f,
                                                 enum heal_trigger trouble);
const struct heal_flow *flow_set_find_by_name(const struct flow_set *f, struct bytes name);

#endif
