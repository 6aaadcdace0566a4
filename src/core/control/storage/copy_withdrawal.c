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

static struct task *get_marker(struct volume_ctx *w, const struct volume *first)
{
    return tasks_get(w->tasks, w->turn, TASK_WITHDRAWN_MARKER, &first->pool.set,
                     &first->pool.generation);
}

/* The writers get no renewal after the one that the marker has seen first. */
static bool are_writers_fenced(struct volume_ctx *w, const struct volume *first)
{
    if (!w->lease->fenced_us)
        return false;
    struct task *marker = get_marker(w, first);

    if (marker->state == TASK_NEW)
        marker->updated_us += w->lease->fenced_us - w->turn->boot_us;
    marker->state = TASK_DONE;
    return !pool_ops_is_mounted(w, first) || volume_ctx_check_deadline(w, marker->updated_us);
}

/* copy_home.h takes the last snapshot when it sees the time. */
static void report_freeze(struct volume_ctx *w, const struct volume *first, bool is_withdrawn)
{
    struct copy_row row = pool_ops_read_row(w, &w->context->self, &first->pool.set);
    bool is_fenced =
        is_withdrawn && first->pool.fencing != VOLUME_FENCING_OFF && are_writers_fenced(w, first);

    if (row.frozen_ms ? is_withdrawn : !is_fenced)
        return;
    row.frozen_ms = is_fenced ? w->turn->wall_us / KITH_MS : 0;
    pool_ops_write_row(w, &first->pool.set, &row);
}

static bool awaits_last_pass(struct volume_ctx *w, const struct volume *first)
{
    const struct catalog *c = &w->context->catalog;
    struct ulid standby = first->pool.promote;

    if (!copy_status_may_home_return(c, w->turn, first) ||
        (ulid_is_zero(&standby) && !copy_status_find_best(c, w->turn, first, &standby)))
        return false;
    struct lost_writes loss = copy_status_find_loss(c, w->turn, first, &standby);

    return loss.until_ms > loss.from_ms &&
           !volume_ctx_check_deadline(w, get_marker(w, first)->updated_us + COPY_LAST_PASS_WAIT);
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
            is_safe &= are_writers_fenced(w, v) && !awaits_last_pass(w, v);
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

    VOLUMES_FOREACH (v, w) {
        if (!volume_is_pooled(v) || pool_ops_first_volume(w, v) != v)
            continue;
        bool is_withdrawn =
            ulid_equal(&v->home, &w->context->self) && copy_withdrawal_applies(w, v);

        report_freeze(w, v, is_withdrawn);
        if (!is_withdrawn)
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
