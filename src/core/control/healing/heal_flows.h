#ifndef KITH_CONTROL_HEAL_FLOWS_H
#define KITH_CONTROL_HEAL_FLOWS_H
/*
 * The remediation workflows: the built-in ones (docs/guides/operate/auto-remediation.md lists them), and those applied
 * with `kith heal flows`. An applied workflow replaces the built-in one of the same name.
 */
#include "core/state/state.h"
#include "core/wire/gen/heal.h"

#define HEAL_KEY_FLOWS "flows"

struct flow_set { /* a zeroed one has nothing; free it by flows_deinit() */
    struct arena mem;
    const struct heal_flow *flows;
    uint32_t flows_n, put_n; /* so many of them were put: the first ones */
    bool on;
};

/* Those that are there without a file. */
const struct heal_flow *flows_ready(uint32_t *ret_n);

/* Anew, out of the row. */
void flows_load(struct flow_set *f, const struct state *state);
void flows_deinit(struct flow_set *f);

/* The first that is not off; NULL: nothing is done about that. */
const struct heal_flow *flows_for(const struct flow_set *f, enum heal_trouble trouble);
const struct heal_flow *flows_named(const struct flow_set *f, struct bytes name);

#endif
