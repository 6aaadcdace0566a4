#ifndef KITH_CONTROL_HEALTH_H
#define KITH_CONTROL_HEALTH_H
/*
 * The schedule and thresholds of one health check: healthy after `success_threshold` consecutive successes, unhealthy
 * after `failure_threshold` consecutive failures. A starting instance is checked more often, so that its dependents
 * wait no longer than necessary. No I/O; health_probes.h runs the checks.
 *
 * The interval has a jitter of 10 %, so that instances that started together are not always checked together. The
 * jitter is derived from `jitter_seed` and the check's number, not from the host's random generator.
 *
 * One check runs at a time. A result whose number is not `check_number` is stale.
 */
#include "core/wire/gen/service.h"
#include "lib/base/time.h"

/* between checks while starting, if `every` is not shorter */
#define HEALTH_START_INTERVAL (100 * KITH_MS)
#define HEALTH_INTERVAL       (1 * KITH_SEC) /* default interval */
#define HEALTH_TIMEOUT        (1 * KITH_SEC)
/* after the timeout plus this, the result counts as lost */
#define HEALTH_RESULT_GRACE (5 * KITH_SEC)

struct health_tracker {    /* zeroed: no process */
    uint64_t check_number; /* of the last check started */
    uint64_t jitter_seed;  /* set by the owner, and kept across processes; 0: no jitter */
    bool in_flight;        /* the last check has no result yet */
    bool healthy;
    bool active;
    kith_time began_us;
    uint32_t passes, fails; /* consecutive */
    kith_time next_us;      /* when the next check is due, or the pending check counts as lost */
};

/* a process runs: the first check is due */
void health_begin(struct health_tracker *h, kith_time now_us);
void health_end(struct health_tracker *h);
/* Call when the check has been replaced. Resets the counters, so that the new check must reach its own thresholds. */
void health_reset_counts(struct health_tracker *h, kith_time now_us);
/* Makes the next check due now, unless one is pending. */
void health_expedite(struct health_tracker *h, kith_time now_us);
/* If a check is due, marks it as pending and returns its number. Otherwise returns 0. */
uint64_t health_start_check(struct health_tracker *h, const struct check_spec *check,
                            kith_time now_us);
kith_time health_deadline(const struct health_tracker *h); /* KITH_NEVER: no process */
uint32_t health_timeout_ms(const struct check_spec *check);
/* Whether a check with a start period has failed for so long since the start that the instance is unhealthy. */
bool health_is_overdue(const struct health_tracker *h, const struct check_spec *check,
                       kith_time now_us);
/* Applies a result. Returns true if `h->healthy` has changed. */
bool health_apply_result(struct health_tracker *h, const struct check_spec *check, uint64_t number,
                         bool ok, bool starting, kith_time now_us);

#endif
