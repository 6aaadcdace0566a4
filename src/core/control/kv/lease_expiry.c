#include "core/control/kv/lease_expiry.h"

#include "core/control/common/context.h"
#include "core/control/kv/grant_request.h"

/* The table also has the votes between clusters, which follow other rules (federation/standby/realm_vote.h). */
static bool is_service_lease(const struct catalog *c, const struct observed_lease *lease)
{
    return leases_is_name_id(&lease->service) || catalog_get(c, &lease->service);
}

static void mark_ended(struct key_store *store, struct context *c, struct turn *t,
                       const struct observed_lease *lease)
{
    struct lease_row ended = lease->row;
    struct buf key = {0};

    ended.number++;
    ended.ended = true;
    placement_key_put(&key, &lease->service, &lease->slot);
    grant_request_lease(store, c, t, buf_bytes(&key), &ended);
    buf_deinit(&key);
}

kith_time lease_expiry_reconcile(struct key_store *store, struct context *c, struct turn *t)
{
    struct leases *leases = &c->catalog.leases;
    struct observed_lease *lease;

    if (!leases->next_expiry_us || !voters_can_vote(&c->catalog, &c->self) ||
        !quorum_has_majority(quorum_of(&c->catalog)))
        return KITH_NEVER;
    if (t->now_us < leases->next_expiry_us)
        return leases->next_expiry_us;
    leases->next_expiry_us = 0;
    TREE_FOREACH (lease, lease_tree, &leases->tree) {
        kith_time expiry_us = lease_expiry_us(lease);

        if (!expiry_us || !is_service_lease(&c->catalog, lease))
            continue;
        if (t->now_us >= expiry_us) {
            mark_ended(store, c, t, lease);
            expiry_us = t->now_us + LEASE_EXPIRY_RETRY;
        }
        leases_expect_expiry(leases, expiry_us);
    }
    return leases->next_expiry_us ? leases->next_expiry_us : KITH_NEVER;
}
