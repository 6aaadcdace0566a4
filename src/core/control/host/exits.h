#ifndef KITH_CONTROL_EXITS_H
#define KITH_CONTROL_EXITS_H
/*
 * Handles a process that exits on its own: a restart after the delays of `restart:`, or none, as `on_exit` specifies.
 * An instance that is not restarted is stopped and done. It keeps its slot, so that no other host starts it, and runs
 * again after a new specification, a manual restart, or a stop and start of its service.
 *
 * With `restart.unhealthy`, an instance that has been unhealthy for that long is stopped, which counts as a failed
 * exit. So does a failed startup or liveness check, and a job's run that exceeds its `timeout`.
 */
#include "core/control/common/context.h"

#define EXITS_LEASE_LOST "lost its lease" /* local.ill of a run */

struct local;
struct locals;

/* How its last process ended, for people. */
void exits_print(struct buf *out, const struct local *i);

/* It has ended as i->exit_status says; `how` is for people. */
void exits_ended(struct locals *locals, struct context *c, struct turn *t, struct local *i,
                 const char *how);
/* Whatever on_exit says: it starts again after the wait that is next, or has failed when that was often enough. */
void exits_again(struct locals *locals, struct context *c, struct turn *t, struct local *i,
                 const char *how);

/* PHASE_UP: its startup or liveness check has failed often enough, with this output: it is ended. */
void exits_check_failed(struct context *c, struct turn *t, struct local *i, struct bytes output);
/* It has ended because that, or exits_time(), wanted it to. */
void exits_cut_short(struct locals *locals, struct context *c, struct turn *t, struct local *i);

/* Ends it if it has been ill for too long, or is a run of a job that takes too long. Returns when that would be, or
 * KITH_NEVER. */
kith_time exits_time(struct context *c, struct turn *t, struct local *i);

#endif
