#ifndef KITH_CONTROL_LEASES_H
#define KITH_CONTROL_LEASES_H
/*
 * The rows of table lease, and when this host first saw each in its current version, by its own clock. The holder
 * requested the lease before any host could see the row. So a lease has certainly expired once its term has passed
 * here, and clocks need not be synchronized. host/lease.h explains what leases are for.
 */
#include "core/control/catalog/instances.h"
#include "core/wire/gen/service.h"
#include "lib/base/time.h"
#include "lib/base/tree.h"

#define LEASE_DRIFT 32 /* clock rates are assumed to differ by less than 1 part in LEASE_DRIFT */

struct row;

struct observed_lease {
    TREE_ENTRY(observed_lease) by_slot;
    struct ulid service;
    struct slot slot;
    struct lease_row row;
    kith_time first_seen_us;
    kith_time renewed_us; /* the same for the last version that had not ended; 0: none */
};

static inline int observed_lease_compare(const struct observed_lease *a,
                                         const struct observed_lease *b)
{
    int order = ulid_compare(&a->service, &b->service);

    return order ? order : slot_compare(&a->slot, &b->slot);
}

TREE_HEAD(lease_tree, observed_lease);
TREE_FUNCTIONS(lease_tree, observed_lease, by_slot, observed_lease_compare)

struct leases { /* zero-initialize before use */
    struct lease_tree tree;
    kith_time next_expiry_us; /* lower bound of the next expiry; 0 if there is none */
};

void leases_deinit(struct leases *l);
/* Applies a row of table lease. Returns true if another host only renewed its lease. That needs no reaction: code
 * that waits for the expiry finds the new time when it wakes. */
bool leases_on_row(struct leases *l, const struct ulid *self, const struct row *row,
                   kith_time now_us);
/* Returns the id that represents a service name in the table's keys. It never equals a service's id. */
struct ulid leases_name_id(struct bytes name);
bool leases_is_name_id(const struct ulid *id);
/* Lowers next_expiry_us to `at_us`, unless `at_us` is 0. */
void leases_expect_expiry(struct leases *l, kith_time at_us);
/* Returns NULL if the lease has no row. */
const struct observed_lease *leases_find(const struct leases *l, const struct ulid *service,
                                         const struct slot *slot);
/* Returns when everything that ran under the lease has certainly stopped, or 0 if the lease is NULL or released. */
kith_time lease_expiry_us(const struct observed_lease *lease);

#endif
