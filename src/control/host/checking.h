#ifndef KITH_CONTROL_CHECKING_H
#define KITH_CONTROL_CHECKING_H
/*
 * The checks of an instance whose process is up, and which of starting, running and unhealthy it is by them. There are
 * three, each optional, and each runs as health.h says:
 *
 *   startup     runs alone until it has passed. When it has failed `fail` times the instance is restarted
 *   readiness   (`check`) decides whether the instance is used
 *   liveness    restarts the instance when it has failed `fail` times in a row
 *
 * Liveness does not end what is merely slow to start: its failures count once any of the three has passed, or, where
 * it is the only one, after min_up. An instance has come up well only when liveness has passed too, so that a new
 * version with a wrong one takes one instance, and goes back.
 *
 * One that is ready by its check is withheld, as unhealthy, while it waits for a service that it needs (host_needs.h),
 * and while it is damped (flap.h) and another instance serves: a service is better served badly than not at all.
 */
#include "control/common/context.h"

struct local;

/* Others are told why one does not get healthy when that has lasted so long, and of other reasons after so long. */
#define CHECKING_SAY_FIRST (1 * KITH_SEC)
#define CHECKING_SAY_AGAIN (5 * KITH_SEC)

/* A new process is up. These three set its state, and leave writing its row to the caller. */
void checking_begin(struct local *i, kith_time now_us);
/* Its process has been up, and i->state holds until checks say otherwise. */
void checking_resume(struct local *i, kith_time now_us);
/* It goes by another specification now. `other_check`: that has to pass before others take it, too. */
void checking_renew(struct local *i, bool other_check, kith_time now_us);
void checking_end(struct local *i);
/* While its processes are paused it keeps its health, and checks under way do not count. */
void checking_pause(struct local *i, bool paused, kith_time now_us);

/* False: nothing is to be decided because of it; only the time of the next check is another one. */
bool checking_result(struct context *c, struct turn *t, struct local *i,
                     const struct event_checked *e);
/* What it waits for has changed, and its reason says so: its state follows, and its row is written. */
void checking_review(struct context *c, struct turn *t, struct local *i);
/* Its checks have nothing against it, or have not begun: it is not ill, though it is not running. */
bool checking_excuses(const struct local *i);

/* PHASE_UP: does what is due. */
void checking_time(struct context *c, struct turn *t, struct local *i);
kith_time checking_deadline(const struct local *i);
/* PHASE_UP, with a readiness check that has begun: runs it now, unless one is under way, which *ret_shared tells.
 * Returns its number (health.h). */
uint64_t checking_now(struct context *c, struct turn *t, struct local *i, bool *ret_shared);

/* The text of a result. An HTTP check is named by its path as the service file has it, without the query: the path
 * that was requested may contain secrets. */
struct bytes checking_redact(const struct local *i, const struct event_checked *e,
                             struct arena *mem);

#endif
