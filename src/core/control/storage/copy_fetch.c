#include "core/control/storage/copy_fetch.h"

#include "core/control/catalog/standbys.h"
#include "core/control/storage/pool_ops.h"

static bool has_diverged(const struct copy_offer *offer, const struct copy_snapshot *copy)
{
    return copy_has_diverged(&(struct volume){.pool = offer->pool}, copy, &offer->snapshot);
}

/* A home that went back in time announces its old snapshot before it has examined its disk, and so does a gateway that
 * lags behind. If that lasts without a fault, only a clock was set back. */
static bool may_be_outdated(const struct volume_ctx *w, const struct copy_offer *offer,
                            const struct copy_snapshot *copy)
{
    const struct copy_snapshot *next = &offer->snapshot;

    if (ulid_compare(&next->id, &copy->id) > 0)
        return false;
    if (ulid_equal(&copy->generation, &next->generation))
        return !next->ancestors_n || has_diverged(offer, copy);
    /* Only the table of volumes shows which generation is the current one. */
    return !copy_set_first(w->draft.base, &offer->pool.set);
}

bool copy_fetch_may_follow(struct volume_ctx *w, const struct copy_offer *offer,
                           const struct copy_snapshot *copy)
{
    if (standbys_is_ahead(copy, &offer->pool.generation, &offer->gap))
        return false;
    if (!may_be_outdated(w, offer, copy))
        return true;
    const struct task *timer =
        tasks_get(w->tasks, w->turn, TASK_OLDER_TIMER, &offer->pool.set, &copy->id);

    return volume_ctx_check_deadline(w, timer->updated_us + COPY_OLDER_WAIT);
}

void copy_fetch_start(struct volume_ctx *w, struct task *task, const struct copy_offer *offer,
                      const struct copy_snapshot *copy, struct pool_order *order)
{
    struct copy_row row = pool_ops_read_row(w, &w->context->self, &offer->pool.set);
    int64_t now_ms = w->turn->wall_us / KITH_MS;

    order->task = POOL_TASK_RECEIVE;
    order->set = offer->pool.set;
    order->snapshot = offer->snapshot;
    if (order->snapshot.time_ms > now_ms || order->snapshot.time_ms < 0)
        order->snapshot.time_ms = now_ms; /* a clock that is ahead must not hide the copy's age */
    if (copy_needs_repair(&row))
        order->repair = row.check.damaged;
    if (has_diverged(offer, copy))
        order->diverged = *copy;
    pool_ops_start_task(w, task, order, &offer->from);
}
