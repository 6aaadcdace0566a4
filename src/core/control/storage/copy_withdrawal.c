#include "core/control/storage/copy_withdrawal.h"

#include "core/control/catalog/copy_status.h"
#include "core/control/storage/pool_ops.h"
#include "core/control/storage/write_lease.h"

bool copy_withdrawal_applies(struct volume_ctx *w, const struct volume *first)
{
    const struct catalog *c = &w->context->catalog;
    struct ulid standby;

    if (!copy_status_find_home_fault(c, first, &w->draft.mem))
        return false;
    /* An older standby takes over only from a host that is down. */
    return copy_status_find_ahead(c, first) ||
           (members_feature_level(c->members) >= FEATURE_DURABILITY &&
            (!ulid_is_zero(&first->pool.promote) ||
             !copy_status_why_no_failover(c, w->turn, first, &standby, &w->draft.mem)));
}

/* The writers get no renewal after the one that the marker has seen first. */
static bool are_writers_fenced(struct volume_ctx *w, const struct volume *first)
{
    if (!w->lease->fenced_us)
        return false;
    struct task *marker = tasks_get(w->tasks, w->turn, TASK_WITHDRAWN_MARKER, &first->pool.set,
                                    &first->pool.generation);

    if (marker->state == TASK_NEW)
        marker->updated_us += w->lease->fenced_us - w->turn->boot_us;
    marker->state = TASK_DONE;
    return !pool_ops_is_mounted(w, first) || volume_ctx_check_deadline(w, marker->updated_us);
}

/* Raises the fencing number once that takes no set from writers which may still run. */
static void raise_fence(struct volume_ctx *w, uint64_t fence)
{
    const struct volume *v;
    bool is_safe = true;

    HOME_SETS_FOREACH (v, w) {
        struct volume_pool pool = v->pool;

        if (pool.fencing == VOLUME_FENCING_OFF || pool.term >= fence)
            continue;
        if (copy_withdrawal_applies(w, v)) {
            is_safe &= are_writers_fenced(w, v);
            continue;
        }
        is_safe = false;
        pool.term = fence;
        if (!volume_draft_is_edited(&w->draft, v))
            pool_ops_update_set(w, v, &pool);
    }
    if (is_safe)
        w->context->pool_access.fencing_token = fence;
}

void copy_withdrawal_reconcile(struct volume_ctx *w)
{
    struct pool_access *access = &w->context->pool_access;
    uint64_t fence = access->fencing_token;
    struct buf withdrawn = {0};
    const struct volume *v;

    HOME_SETS_FOREACH (v, w) {
        if (!copy_withdrawal_applies(w, v))
            continue;
        buf_append(&withdrawn, v->pool.generation.b, sizeof(v->pool.generation.b));
        if (v->pool.fencing != VOLUME_FENCING_OFF && v->pool.term >= fence)
            fence = v->pool.term + 1;
    }
    w->context->dirty |=
        !bytes_equal(buf_bytes(&withdrawn), buf_bytes(&access->withdrawn_generations));
    buf_deinit(&access->withdrawn_generations);
    access->withdrawn_generations = withdrawn;
    if (fence > access->fencing_token)
        raise_fence(w, fence);
}
