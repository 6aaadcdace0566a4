#ifndef KITH_CONTROL_CHECK_TTL_H
#define KITH_CONTROL_CHECK_TTL_H
/*
 * Tracks the TTL checks, and the checks that this host runs (checkrun.h), in the check lists of its registrations
 * (checklist.h): which registration has a given check ID, and when each check is due. A check that is not reported
 * within its TTL becomes critical. One that stays critical for its reap_ms ends its registration. All timers start
 * again when the daemon starts.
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

struct check_ttl { /* a zeroed one is valid and empty */
    struct check_ttl_ids ids;
    struct check_ttl_times times; /* those that are due at some time */
};

void check_ttl_deinit(struct check_ttl *r);

/* One of this peer's registrations has these checks in place of those; either may be NULL: it has none. What is not new
 * keeps its time. */
void check_ttl_take(struct endpoint_set *ep, struct context *c, const struct turn *t,
                    const struct ulid *registration, const struct registration_row *was,
                    const struct registration_row *is);
/* The check was reported, or registered once more: its TTL begins again, unless it is critical. */
void check_ttl_renew(struct endpoint_set *ep, struct context *c, const struct turn *t,
                     const struct endpoint_check *check);
/* Whose check it is; NULL: there is none of that ID in a list. */
const struct ulid *check_ttl_find(const struct endpoint_set *ep, struct bytes id);

/* Does what is due. Returns when the next is. */
kith_time check_ttl_settle(struct endpoint_set *ep, struct context *c, struct turn *t);

#endif
