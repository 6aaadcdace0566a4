#ifndef KITH_CONTROL_LIFECYCLE_H
#define KITH_CONTROL_LIFECYCLE_H
/*
 * The lifecycle of one instance on its host: ports, start, checks, exit, and what follows. Each function advances it
 * one step, writes its row, and emits the effects.
 *
 *   pending --ports claimed--> starting --checks pass--> running <--> unhealthy
 *   any of these --signalled to stop--> stopping --> stopped, or pending again
 *   any of these --exits on its own--> pending after a backoff, or failed
 *
 * The intent is on disk before the process exists: the start waits until the row and the local row host/INSTANCE are
 * stored. The local row is deleted when the exit status is in the row.
 */
#include "core/control/common/context.h"

struct local;
struct locals;

/* A told process that ignores SIGKILL is told again. */
#define LIFECYCLE_KILL_AGAIN (5 * KITH_SEC)

/* PHASE_IDLE, all it needs is there: gives it ports and starts it. */
void lifecycle_begin(struct locals *locals, struct context *c, struct turn *t, struct local *i);
void lifecycle_claimed(struct locals *locals, struct context *c, struct turn *t, struct local *i,
                       const struct event_claimed *e);
void lifecycle_started(struct locals *locals, struct context *c, struct turn *t, struct local *i,
                       const struct event_started *e);
void lifecycle_exited(struct locals *locals, struct context *c, struct turn *t, struct local *i,
                      const struct event_exited *e);

/* PHASE_UP: it is to end; `again`: it is started again after that. Others are told at once not to use it. While they
 * have another one, its process hears of it later: draining.h. */
void lifecycle_stop(struct context *c, struct turn *t, struct local *i, bool again,
                    const char *why);
/* The same for one that nobody wants. */
void lifecycle_leave(struct context *c, struct turn *t, struct local *i, const char *why);
/* Without the wait for its callers, in which a restart can be cancelled. */
void lifecycle_restart_now(struct context *c, struct turn *t, struct local *i, const char *why);
/* Somebody wants it: it goes on if it leaves, and its process has not heard of it yet. */
void lifecycle_keep(struct context *c, struct turn *t, struct local *i);
/* It runs, and was told to end by a former daemon. */
void lifecycle_await_end(struct context *c, struct turn *t, struct local *i);
/* PHASE_IDLE: it is not to be started; `state` is what it ends as. */
void lifecycle_rest(struct locals *locals, struct context *c, struct turn *t, struct local *i,
                    enum instance_state state);
/* Does what is due: a check (checking.h), a kill. */
void lifecycle_time(struct context *c, struct turn *t, struct local *i);
kith_time lifecycle_deadline(const struct local *i);
void lifecycle_signal(struct turn *t, const struct ulid *id, int signal);
void lifecycle_clean(struct turn *t,
                     const struct ulid *id); /* after what is written in this step is stored */

/* ---- waiting for an image ---- */

/*
 * An instance whose image or artifact is being fetched. Its start was requested but has not completed, which may take
 * minutes. So it reports its progress, and can be cancelled.
 */

struct local;

/* It is not to start any more. The answer comes as for any start that fails. */
void fetching_end(struct turn *t, struct local *i);
/* The same when its service is to run another one by now. */
void fetching_review(struct context *c, struct turn *t, struct local *i);

#endif
