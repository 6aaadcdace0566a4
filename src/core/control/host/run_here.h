#ifndef KITH_CONTROL_RUN_HERE_H
#define KITH_CONTROL_RUN_HERE_H
/*
 * A run of a job on its host. The host requests the run (catalog/claims.h) until it is granted or has another host.
 * Once granted, the run starts and continues until it exits, regardless of later placements or applies. The last
 * RUN_HERE_KEPT runs of each job stay in the instance rows as its history.
 */
#include "core/control/common/context.h"

struct local;
struct locals;

#define RUN_HERE_KEPT 10u

/* PHASE_IDLE, and all else is there. False: it waits, or is not to run here. */
bool run_here_may_start(struct locals *locals, struct context *c, struct turn *t, struct local *i);
/* PHASE_IDLE: its service was stopped before it began, and it is to run here all the same. */
bool run_here_has_chance(const struct context *c, const struct turn *t, const struct local *i);
/* It is not to be started here any more. */
bool run_here_is_over(const struct context *c, const struct turn *t, const struct local *i);
/* PHASE_IDLE: it is one of the last. */
bool run_here_is_kept(const struct locals *locals, const struct local *i);

/* Reports a run that this host was granted and will not start: because it may have started it before, or because the
 * other side of a partition placed a run for another time. */
void run_here_review(struct locals *locals, struct context *c, struct turn *t, struct local *i);
/* This host was granted it, or may be, and did not start it. Its row has to say so until it starts the run, or another
 * host is granted it. */
bool run_here_is_witness(const struct locals *locals, const struct context *c, const struct turn *t,
                         const struct local *i);
/* This host could not start it, and others have had their turn: it is handed on no more, and has failed. */
bool run_here_is_hopeless(const struct turn *t, const struct local *i);

#endif
