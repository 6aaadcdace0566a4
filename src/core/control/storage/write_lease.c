#include "core/control/storage/write_lease.h"

#include "core/control/catalog/copy_rows.h"
#include "core/control/host/fencing.h"
#include "core/control/host/lease.h"
#include "core/control/kv/claiming.h"

#define DURATION_MS ((LEASE_TERM + FENCING_GRACE + LEASE_KILL_MARGIN) / KITH_MS)

static void propose_lease(struct volume_work *w, const struct lease_row *row)
{
    struct ulid id = copy_lease_id(&row->node);
    struct slot slot = slot_ordinal(0);
    struct buf key = {0};

    placement_key_put(&key, &id, &slot);
    claiming_request_lease(w->store, w->context, w->turn, buf_bytes(&key), row);
    buf_deinit(&key);
}

bool write_lease_renew(struct volume_work *w)
{
    struct context *c = w->context;
    struct write_lease *l = w->lease;
    const struct turn *t = w->turn;
    const struct observed_lease *known = copy_lease_of(&c->catalog, &c->self);
    struct lease_row row = known ? known->row : (struct lease_row){0};

    if (ulid_is_zero(&l->run_id))
        l->run_id = turn_ulid(w->turn);
    bool ours = !row.ended && ulid_equal(&row.instance, &l->run_id);

    /* A new grant has arrived. The lease runs from the time of the request, on the boot clock. */
    if (ours && row.asked_us + LEASE_TERM > c->pool.lease_until_us) {
        c->pool.lease_until_us = row.asked_us + LEASE_TERM;
        c->pool.fence = row.fence;
        c->dirty = true;
        l->granted_us = t->now_us;
    }
    /* Request the lease if it is not held or a renewal is due. The same request is resent only after a delay. */
    if ((!ours || volume_work_is_due(w, t->now_us + row.asked_us + LEASE_RENEW - t->boot_us)) &&
        (l->request_seq != row.number + 1 || volume_work_is_due(w, l->retry_us))) {
        l->request_seq = row.number + 1;
        l->retry_us = t->now_us + LEASE_RETRY;
        (void)volume_work_is_due(w, l->retry_us);
        propose_lease(w, &(struct lease_row){.node = c->self,
                                             .instance = l->run_id,
                                             .number = l->request_seq,
                                             .fence = row.fence,
                                             .asked_us = t->boot_us,
                                             .lasts_ms = DURATION_MS});
    }
    return ours && c->pool.lease_until_us - t->boot_us >= LEASE_TERM - LEASE_FRESH;
}

bool write_lease_revoke(struct volume_work *w, const struct volume *v)
{
    const struct observed_lease *known = copy_lease_of(&w->context->catalog, &v->home);
    struct lease_row row = known ? known->row : (struct lease_row){0};
    kith_time *retry_us = &w->lease->revoke_us;

    if (row.fence > v->pool.term)
        return true;
    if (!volume_work_is_due(w, lease_expiry_us(known)) || !volume_work_is_due(w, *retry_us))
        return false;
    *retry_us = w->turn->now_us + LEASE_RETRY;
    (void)volume_work_is_due(w, *retry_us);
    row.node = row.instance = v->home;
    row.number++;
    row.fence = v->pool.term + 1;
    row.ended = true;
    propose_lease(w, &row);
    return false;
}
