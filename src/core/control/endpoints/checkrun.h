#ifndef KITH_CONTROL_CHECKRUN_H
#define KITH_CONTROL_CHECKRUN_H
/*
 * Runs the active health checks (HTTP, TCP, gRPC, script) of this host's registrations, as a Consul agent does. A
 * registration is an endpoint that a client registered. A check's plan is its definition: kind, target, interval and
 * thresholds.
 *
 * This module schedules each check, has it run (EFFECT_CHECK), and interprets the results: passing after
 * `success_threshold` consecutive successes, critical after `failure_threshold` failures. The registration's row is
 * written when the check's health changes. If only the output changes, the write waits for CHECKRUN_OUTPUT_SYNC.
 *
 * An alias check runs nothing: it mirrors the health of another registration and of that registration's host, and is
 * evaluated when either changes.
 *
 * Script checks need `--check-scripts`, and a target other than the registration's own host needs
 * `--check-other-hosts`, because the permission to register services must not grant either. Both rules are checked at
 * registration, and again at each run.
 *
 * A check is due `interval_ms` after it was last due, however long it takes, but never overlaps with itself. After the
 * daemon starts, the checks are spread over their intervals.
 */
#include "core/state/turn.h"
#include "core/wire/gen/service.h"
#include "lib/base/arena.h"
#include "lib/base/tree.h"

/* Default interval. This and the next two values are Consul's. */
#define CHECKRUN_INTERVAL        (10 * KITH_SEC)
#define CHECKRUN_TIMEOUT         (10 * KITH_SEC)
#define CHECKRUN_OUTPUT_SYNC     (5 * KITH_MIN)
#define CHECKRUN_INTERVAL_MIN_MS 1000u
/* After the timeout plus this, the result counts as lost. */
#define CHECKRUN_RESULT_GRACE (5 * KITH_SEC)

struct checkrun_entry;
struct context;
struct endpoint_set;

TREE_HEAD(checkrun_ids, checkrun_entry);
TREE_HEAD(checkrun_times, checkrun_entry);

struct checkrun { /* A zeroed struct is valid and empty. */
    struct checkrun_ids ids;
    struct checkrun_times deadlines;
    uint64_t last_run_id; /* Sequence number of the last run. */
    uint32_t aliases_n;   /* Number of alias checks. */
    bool aliases_dirty;   /* The target of an alias may have changed. */
    bool allow_scripts, allow_other_hosts;
};

void checkrun_deinit(struct checkrun *r);

/* Returns why this host refuses to run the check for a registration at `addr`, or NULL. */
const char *checkrun_validate_plan(const struct endpoint_set *ep, const struct context *c,
                                   const struct check_plan *plan, struct bytes addr);

/* Updates the schedule after a local registration changed. Either row may be NULL. Unchanged checks keep their
 * schedule. */
void checkrun_update(struct endpoint_set *ep, struct context *c, const struct turn *t,
                     const struct ulid *registration, const struct registration_row *old_row,
                     const struct registration_row *new_row);
/* Call when any registration or member has changed. */
void checkrun_mark_aliases_dirty(struct endpoint_set *ep, struct context *c);
/* Handles a check result. Returns false if the result is not for this module. */
bool checkrun_on_result(struct endpoint_set *ep, struct context *c, struct turn *t,
                        const struct event_checked *e);
/* Starts the checks that are due. Returns the next deadline. */
kith_time checkrun_reconcile(struct endpoint_set *ep, struct context *c, struct turn *t);

#endif
