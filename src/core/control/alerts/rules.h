#ifndef KITH_CONTROL_ALERT_RULES_H
#define KITH_CONTROL_ALERT_RULES_H
/*
 * The alert rules and receivers: the built-in rules (docs/guides/operate/alerting.md lists them), and what was applied
 * with `kith alerts rules`. An applied rule replaces the built-in rule of the same name.
 */
#include "core/state/state.h"
#include "core/wire/gen/alert.h"

#define ALERT_KEY_RULES "rules"

struct rule_set { /* a zeroed one has nothing; free it by rules_deinit() */
    struct arena mem;
    const struct alert_rule *rules;
    uint32_t rules_n, put_n; /* so many of them were put: the first ones */
    bool no_defaults;
    const struct alert_receiver *receivers;
    uint32_t receivers_n;
};

/* Those that are there without a file. */
const struct alert_rule *rules_defaults(uint32_t *ret_n);

/* Series of which a rule wants to know whether they are odd, as patterns; in mem. */
const struct bytes *rules_anomaly_series(const struct rule_set *r, struct arena *mem,
                                         uint32_t *ret_n);

/* Anew, out of the row. */
void rules_load(struct rule_set *r, const struct state *state);
void rules_deinit(struct rule_set *r);

#endif
