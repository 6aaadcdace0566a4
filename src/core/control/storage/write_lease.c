#include "core/control/storage/write_lease.h"

#include "core/control/catalog/copy_rows.h"
#include "core/control/host/fencing.h"
#include "core/control/host/lease.h"
#include "core/control/kv/grant_request.h"

#define DURATION_MS ((LEASE_TERM + FENCING_GRACE + LEASE_KILL_MARGIN) / KITH_MS)

static void propose_lease(struct volume_ctx *w, const struct lease_row *row)
{
    struct ulid id = copy_lease_id(&row->node);
    struct slot slot = slot_ordinal(0);
    struct buf key = {0};

    placement_key_put(&key, &id, &slot);
    grant_request_lease(w->store, w->context, w->turn, buf_bytes(&key), row);
    buf_deinit(&key);
}

bool write_lease_renew(struct volume_ctx *w)
{
    struct context *c = w->context;
    struct write_lease *lease = w->lease;
    const struct turn *t = w->turn;
    const struct observed_lease *observed = copy_lease_of(&c->catalog, &c->self);
    struct lease_row row = observed ? observed->row : (struct lease_row){0};

    if (ulid_is_zero(&lease->run_id))
        lease->run_id = turn_ulid(w->turn);
    bool is_held = !row.ended && ulid_equal(&row.instance, &lease->run_id);

    /* A new grant has arrived. The lease runs from the time of the request, on the boot clock. */
    if (is_held && row.requested_us + LEASE_TERM > c->pool_access.lease_until_us) {
        c->pool_access.lease_until_us = row.requested_us + LEASE_TERM;
        c->pool_access.fencing_token = row.fence;
        c->dirty = true;
        lease->granted_us = t->now_us;
    }
    /* Request the lease if it is not held or a renewal is due. The same request is resent only after a delay. */
    if ((!is_held || volume_ctx_check_deadline(w, t->now_us + row.requested_us +
                                                      LEASE_RENEW_INTERVAL - t->boot_us)) &&
        (lease->request_seq != row.number + 1 || volume_ctx_check_deadline(w, lease->retry_us))) {
        lease->request_seq = row.number + 1;
        lease->retry_us = t->now_us + LEASE_RETRY;
        (void)volume_ctx_check_deadline(w, lease->retry_us);
        propose_lease(w, &(struct lease_row){.node = c->self,
                                             .instance = lease->run_id,
                                             .number = lease->request_seq,
                                             .fence = row.fence,
                                             .requested_us = t->boot_us,
                                             .ttl_ms = DURATION_MS});
    }
    return is_held &&
           c->pool_access.lease_until_us - t->boot_us >= LEASE_TERM - LEASE_REQUEST_MAX_AGE;
}

bool write_lease_revoke(struct volume_ctx *w, const struct volume *v)
{
    const struct observed_lease *observed = copy_lease_of(&w->context->catalog, &v->home);
    struct lease_row row = observed ? observed->row : (struct lease_row){0};
    kith_time *retry_us = &w->lease->revoke_retry_us;

    if (row.fence > v->pool.term)
        return true;
    if (!volume_ctx_check_deadline(w, lease_expiry_us(observed)) ||
        !volume_ctx_check_deadline(w, *retry_us))
        return false;
    *retry_us = w->turn->now_us + LEASE_RETRY;
    (void)volume_ctx_check_deadline(w, *retry_us);
    row.node = row.instance = v->home;
    row.number++;
    row.fence = v->pool.term + 1;
    row.ended = true;
    propose_lease(w, &row);
    return false;
}
