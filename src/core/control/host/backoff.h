#ifndef KITH_CONTROL_BACKOFF_H
#define KITH_CONTROL_BACKOFF_H
/* The delays for an instance that keeps failing: before it is restarted, and before it gets traffic again. */
#include "core/wire/gen/service.h"
#include "lib/base/time.h"

#include <stdint.h>

/* ---- restarts ---- */

/*
 * The restart policy. A process that exits is restarted after the delays that the specification lists, with the last
 * one repeating. After `max` exits within `window_ms`, the instance has failed. Older exits are forgotten. An instance
 * that became healthy, or was up for min_up, starts again at the first delay. Pure; the caller keeps the history.
 */

/* Number of exits remembered. A larger `max` is clamped to this. */
#define RESTART_HISTORY_MAX 32

#define RESTART_DEFAULT_DELAY (1 * KITH_SEC) /* if the specification lists no delays */

struct restart_history { /* valid and empty when zeroed */
    kith_time at_us[RESTART_HISTORY_MAX];
    uint32_t count;
    uint32_t streak; /* exits since the last successful start; indexes the delays */
};

/* Records an exit. `started_ok`: the process had started successfully. Returns true to restart it after
 * *ret_wait_us, or false if the instance has failed. */
bool restart_on_exit(struct restart_history *r, const struct restart_policy *policy,
                     bool started_ok, kith_time now_us, kith_time *ret_wait_us);
/* after a new specification or a manual restart */
void restart_reset_history(struct restart_history *r);

/* ---- flap damping ---- */

/*
 * Flap damping: an instance that repeatedly becomes unhealthy must stay healthy for a while before it is used, and
 * longer each time. Everything is counted in checks, so it works with any check interval. Pure; health_probes.h decides
 * whether the service can do without a damped instance.
 */

/* healthy-to-unhealthy transitions (falls) after which an instance counts as flapping. */
#define FLAP_THRESHOLD    3u
#define FLAP_DAMPING      10u /* checks for which it is then damped; doubles with each further fall */
#define FLAP_DAMPING_MAX  40u
#define FLAP_RESET_CHECKS 60u /* healthy checks after which the falls are forgotten */

struct flap_state {          /* valid when zeroed */
    uint32_t falls;          /* transitions from healthy to unhealthy */
    uint32_t healthy_checks; /* checks since it became healthy */
    bool damped;             /* it is healthy, and not for long enough yet */
};

/* Call after each check, with the health before and after it. */
void flap_record_check(struct flap_state *f, bool was_healthy, bool healthy);
uint32_t flap_damping_checks(const struct flap_state *f); /* the damping period, in checks */

static inline bool flap_is_flapping(const struct flap_state *f)
{
    return f->falls >= FLAP_THRESHOLD;
}

#endif
