#ifndef KITH_CONTROL_CHECK_TTL_H
#define KITH_CONTROL_CHECK_TTL_H
/*
 * Timers for the health checks of this host's registrations (endpoints that clients registered). It covers the entries
 * of their check lists (checklist.h) that have a TTL or that this host runs (checkrun.h), and maps each check ID to its
 * registration.
 *
 * A check that is not reported within its TTL becomes critical. If a check stays critical for its deregister_after_ms,
 * its registration is deleted. All timers start again when the daemon starts.
 *
 * A registration with one plain check is not tracked here, and costs only its row (registration.h keeps its timer).
 */
#include "core/state/turn.h"
#include "core/wire/gen/service.h"
#include "lib/base/tree.h"

struct check_ttl_entry;
struct context;
struct endpoint_set;

TREE_HEAD(check_ttl_ids, check_ttl_entry);
TREE_HEAD(check_ttl_times, check_ttl_entry);

struct check_ttl { /* A zeroed struct is valid and empty. */
    struct check_ttl_ids ids;
    struct check_ttl_times deadlines; /* The entries that have a deadline. */
};

void check_ttl_deinit(struct check_ttl *ttl);

/* Updates the timers after a local registration changed. Either row may be NULL. Unchanged checks keep their
 * deadlines. */
void check_ttl_update(struct endpoint_set *ep, struct context *c, const struct turn *t,
                      const struct ulid *registration, const struct registration_row *old_row,
                      const struct registration_row *new_row);
/* Restarts the TTL of a check that was reported or registered again, unless it is critical. */
void check_ttl_renew(struct endpoint_set *ep, struct context *c, const struct turn *t,
                     const struct endpoint_check *check);
/* Returns the registration that has a tracked check with this ID, or NULL. */
const struct ulid *check_ttl_find_owner(const struct endpoint_set *ep, struct bytes id);

/* Handles expired timers. Returns the next deadline. */
kith_time check_ttl_reconcile(struct endpoint_set *ep, struct context *c, struct turn *t);

#endif
