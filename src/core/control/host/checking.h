#ifndef KITH_CONTROL_CHECKING_H
#define KITH_CONTROL_CHECKING_H
/*
 * The checks of an instance whose process is up, which decide whether it is starting, running or unhealthy. There are
 * three optional checks, each run as health.h describes:
 *
 *   startup     runs alone until it has passed. When it has failed `fail` times the instance is restarted
 *   readiness   (`check`) decides whether the instance is used
 *   liveness    restarts the instance when it has failed `fail` times in a row
 *
 * Liveness does not stop an instance that is merely slow to start: its failures count once any of the three has passed,
 * or, if it is the only check, after min_up. A start counts as successful only when liveness has passed too, so a new
 * version with a wrong liveness check affects one instance and is rolled back.
 *
 * A ready instance is reported as unhealthy while it waits for a dependency (host_needs.h), and while it is damped
 * (backoff.h) and another instance serves: a flapping instance is better than none.
 */
#include "core/control/common/context.h"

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
