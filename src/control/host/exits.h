#ifndef KITH_CONTROL_EXITS_H
#define KITH_CONTROL_EXITS_H
/*
 * What follows when a process has ended by itself: a restart after the waits of `restart:`, or nothing, as `on_exit`
 * says. One that `on_exit` starts no more is stopped and done: it keeps its slot, so that nobody starts it elsewhere,
 * and runs again for a new specification, for a person's restart, or when its service was stopped and is started.
 *
 * Where `restart.unhealthy` is given, one that has not been healthy for so long is ended, and that counts as an end by
 * itself. So does a failed startup or liveness check, and the end of a job's run that took longer than its `timeout`,
 * and it has failed then.
 */
#include "control/common/context.h"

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
