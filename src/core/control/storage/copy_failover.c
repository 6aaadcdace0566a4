#include "core/control/storage/copy_failover.h"

#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/service_status.h"
#include "core/control/storage/copy_handover.h"
#include "core/control/storage/copy_health.h"
#include "core/control/storage/pool_ops.h"
#include "core/control/storage/write_lease.h"

#define COPY_FAULT_WAIT (10 * KITH_SEC)

static void promote_standby(struct volume_ctx *w, const struct volume *first)
{
    const struct context *c = w->context;
    struct copy_snapshot copy =
        copy_row_clamped(w->turn->state, &c->self, first, &w->draft.mem).snapshot;
    struct copy_snapshot home_snapshot =
        pool_ops_read_row(w, &first->home, &first->pool.set).snapshot;
    unsigned long long age_s = copy_age_ms(&copy, w->turn->wall_us / KITH_MS) / 1000;
    bool is_final = copy.final && ulid_equal(&copy.id, &home_snapshot.id) &&
                    ulid_equal(&copy.generation, &first->pool.generation);
    struct bytes old_home = node_display_name(&c->catalog, &first->home);
    struct volume_pool pool = first->pool;
    const struct volume *v;

    pool.generation = turn_ulid(w->turn);
    pool.base = copy.id;
    pool.superseded = pool.promote = (struct ulid){0};
    pool.term = copy_fence_of(&c->catalog, &c->self);
    pool_ops_swap_standby(w, &pool, &first->home, &c->self);
    COPY_SET_FOREACH(v, w, first)
    {
        struct volume *next = volume_draft_edit(&w->draft, v);

        next->state = VOLUME_STATE_READY;
        next->home = c->self;
        next->pool = pool;
        next->move = pool.generation;
        next->target = next->previous = next->next_set = next->next_generation = (struct ulid){0};
        next->healthy_before_n = 0;
        next->moved_back = next->urgent = false;
        next->attempts_left = COPY_HANDOVER_ATTEMPTS;
        volume_ctx_set_note(w, v,
                            "failed over from " BYTES_FMT " with a copy that was %llu s old%s",
                            BYTES_ARG(old_home), age_s,
                            is_final ? ", taken after its services had stopped"
                                     : ", counting the time since the host failed");
    }
    volume_draft_close(&w->draft);
}

/* A failover loses writes, so a home that may be back in a moment gets that time. */
static bool has_waited_for_home(struct volume_ctx *w, const struct volume *first)
{
    const struct catalog *c = &w->context->catalog;

    if (!quorum_has_majority(quorum_of(c)))
        return false;
    struct copy_row own = pool_ops_read_row(w, &c->self, &first->pool.set);
    kith_time since_us =
        tasks_get(w->tasks, w->turn, TASK_FAILOVER_TIMER, &first->pool.set, &first->pool.generation)
            ->updated_us;

    if (node_is_alive(c, &first->home))
        return volume_ctx_check_deadline(w, since_us + COPY_FAULT_WAIT);
    return copy_age_ms(&own.snapshot, w->turn->wall_us / KITH_MS) <=
               first->pool.policy.max_loss_ms ||
           volume_ctx_check_deadline(w, since_us + COPY_OUTAGE_WAIT);
}

/* Promotes this host if an operator has chosen it, or if it qualifies for automatic failover. */
static void fail_over_if_home_failed(struct volume_ctx *w, const struct volume *first)
{
    const struct context *c = w->context;
    struct ulid new_home = first->pool.promote;

    if (c->leaving || !copy_status_has_home_failed(&c->catalog, first))
        return;
    if (ulid_is_zero(&new_home) &&
        (!has_waited_for_home(w, first) ||
         copy_status_why_no_failover(&c->catalog, w->turn, first, &new_home, &w->draft.mem)))
        return;
    if (ulid_equal(&new_home, &c->self) && copy_health_has_probed(w, first) &&
        copy_status_can_serve(&c->catalog, w->turn, first, &new_home) &&
        (first->pool.fencing == VOLUME_FENCING_OFF || write_lease_revoke(w, first)) &&
        !w->draft.new_items)
        promote_standby(w, first);
}

void copy_failover_reconcile(struct majority_clock *clock, struct volume_ctx *w)
{
    const struct volume *v;

    (void)clock;
    VOLUMES_FOREACH (v, w) {
        if (volume_is_pooled(v) && copy_is_standby(v, &w->context->self) &&
            pool_ops_first_volume(w, v) == v)
            fail_over_if_home_failed(w, v);
    }
}
