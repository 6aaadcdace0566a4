#ifndef KITH_CONTROL_BACKOFF_H
#define KITH_CONTROL_BACKOFF_H
/* The delays for an instance that keeps failing: before it is restarted, and before it gets traffic again. */
#include "core/wire/gen/service.h"
#include "lib/base/time.h"

#include <stdbool.h>
#include <stdint.h>

/* ---- restarts ---- */

/*
 * The restart policy. A process that exits is restarted after the delays that the specification lists, with the last
 * one repeating. After `max` exits within `per_ms`, the instance has failed. Older exits are forgotten. An instance
 * that became healthy, or was up for min_up, starts again at the first delay. Pure; the caller keeps the history.
 */

/* As many ends are remembered; a larger `max` means this. */
#define RESTARTS_KEPT 32

#define RESTART_WAIT (1 * KITH_SEC) /* where the specification lists none */

struct restarts { /* a zeroed one is valid and empty */
    kith_time at_us[RESTARTS_KEPT];
    uint32_t count;
    uint32_t quick; /* ends in a row before it had come up well, and the one before these */
};

/* A process ended; `well`: it had come up well. True: start it again after *ret_wait_us. False: it has failed. */
bool restart_again(struct restarts *r, const struct restart_policy *policy, bool well,
                   kith_time now_us, kith_time *ret_wait_us);
void restart_forget(struct restarts *r); /* by a new specification, or a person's restart */

/* ---- flap damping ---- */

/*
 * Flap damping: an instance that repeatedly becomes unhealthy must stay healthy for a while before it is used, and
 * longer each time. Everything is counted in checks, so it works with any check interval. Pure; checking.h decides
 * whether the service can do without a damped instance.
 */

#define FLAP_FALLS     3u /* from so many on it flaps */
#define FLAP_HOLD      10u /* checks that it is damped for then; twice as many after each further fall */
#define FLAP_HOLD_MOST 40u
#define FLAP_CALM      60u /* healthy for so many checks, its falls are forgotten */

struct flap {        /* a zeroed one is valid: it never fell */
    uint32_t falls;  /* from healthy to unhealthy */
    uint32_t steady; /* checks since it got healthy */
    bool damped;     /* it is healthy, and not for long enough yet */
};

/* After each check: whether it was healthy before that, and is now. */
void flap_note(struct flap *f, bool was_healthy, bool healthy);
uint32_t flap_hold(const struct flap *f); /* of one that flaps, in checks */

static inline bool flap_flaps(const struct flap *f)
{
    return f->falls >= FLAP_FALLS;
}

#endif
