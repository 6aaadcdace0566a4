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

#define LEASE_DRIFT 32 /* clocks differ by less than one part in so many */

struct row;

struct lease_known {
    TREE_ENTRY(lease_known) by_slot;
    struct ulid service;
    struct slot slot;
    struct lease_row row;
    kith_time since_us;
};

static inline int lease_known_compare(const struct lease_known *a, const struct lease_known *b)
{
    int order = ulid_compare(&a->service, &b->service);

    return order ? order : slot_compare(&a->slot, &b->slot);
}

TREE_HEAD(lease_tree, lease_known);
TREE_FUNCTIONS(lease_tree, lease_known, by_slot, lease_known_compare)

struct leases { /* a zeroed one is valid and empty */
    struct lease_tree tree;
    kith_time expiry_us; /* no lease expires earlier; 0: none will */
};

void leases_deinit(struct leases *l);
/* A row of table lease, as it is now. True: another host has renewed what it had, and nothing follows from that: who
 * waits for the lease's end sees then that it is later. */
bool leases_row(struct leases *l, const struct ulid *self, const struct row *row, kith_time now_us);
/* Stands for a service's name in the keys of the table. No service has such an id. */
struct ulid leases_name_id(struct bytes name);
bool leases_is_name_id(const struct ulid *id);
/* Lowers expiry_us to `at_us`, unless that is 0. */
void leases_expect_expiry(struct leases *l, kith_time at_us);
/* NULL: nobody ever had it. */
const struct lease_known *leases_find(const struct leases *l, const struct ulid *service,
                                      const struct slot *slot);
/* When all that ran by it has surely ended; 0: it has. */
kith_time lease_over_us(const struct lease_known *lease);

#endif
