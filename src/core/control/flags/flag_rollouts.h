#ifndef KITH_CONTROL_FLAG_ROLLOUTS_H
#define KITH_CONTROL_FLAG_ROLLOUTS_H
/*
 * Advances the canary rollouts and experiments of feature flags. Each rollout has one coordinator host, which evaluates
 * the reports of all hosts. If a new value performs worse than the old value (core/flags/flag_guard.h), the canary is
 * withdrawn (rolled back) on all hosts. If a step has run long enough, with enough reports and a clear result, the next
 * step starts.
 *
 * During a partition each side decides from its own data. Afterwards a withdrawal on either side wins
 * (catalog/flag_rows.h).
 */
#include "core/control/flags/flag_reports.h"

/* Moves the flag's canary to `step`. Returns the result of state_put(). */
int flag_rollouts_set_step(struct turn *t, const struct flag_row *flag, uint32_t step);

/* Evaluates the running canaries that this host coordinates. Call about once a second. */
void flag_rollouts_tick(struct context *c, struct turn *t);

/* A row of table flag changed. */
void flag_rollouts_on_row(struct flag_reports *r, struct lookup_changes *l, struct context *c,
                          struct turn *t, const struct row *row);

#endif
