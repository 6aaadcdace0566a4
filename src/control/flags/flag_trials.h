#ifndef KITH_CONTROL_FLAG_TRIALS_H
#define KITH_CONTROL_FLAG_TRIALS_H
/*
 * What becomes of roll-outs and experiments. For each one a host decides, chosen as a service's coordinator is, by the
 * reports of all hosts:
 *
 *   a value does worse (flags/flag_guard.h)                            the trial is withdrawn, everywhere
 *   a step has had its time and its reports, and nothing is doubtful   the next step begins
 *
 * In a cut each side decides by what it sees. Afterwards a withdrawal on either side counts (catalog/flag_rows.h).
 */
#include "control/flags/flag_reports.h"

/* Writes the row of the flag's trial as being at this step. As state_put(). */
int flag_trials_step(struct turn *t, const struct flag_row *flag, uint32_t step);

/* About once a second. */
void flag_trials_look(struct context *c, struct turn *t);

/* A row of table flag changed. */
void flag_trials_row(struct flag_reports *r, struct lookup_changes *l, struct context *c,
                     struct turn *t, const struct row *row);

#endif
