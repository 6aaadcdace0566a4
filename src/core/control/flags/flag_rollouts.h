#ifndef KITH_CONTROL_FLAG_ROLLOUTS_H
#define KITH_CONTROL_FLAG_ROLLOUTS_H
/*
 * Advances rollouts and experiments. One host, chosen as a service's coordinator is, decides for each from the reports
 * of all hosts:
 *
 *   a value does worse (core/flags/flag_guard.h)                         the canary is withdrawn on all hosts
 *   a step has had its time and its reports, with a clear result    the next step starts
 *
 * During a partition each side decides from what it sees. Afterwards a withdrawal on either side wins
 * (catalog/flag_rows.h).
 */
#include "core/control/flags/flag_reports.h"

/* Writes the row of the flag's trial as being at this step. As state_put(). */
int flag_rollouts_step(struct turn *t, const struct flag_row *flag, uint32_t step);

/* About once a second. */
void flag_rollouts_look(struct context *c, struct turn *t);

/* A row of table flag changed. */
void flag_rollouts_row(struct flag_reports *r, struct lookup_changes *l, struct context *c,
                       struct turn *t, const struct row *row);

#endif
