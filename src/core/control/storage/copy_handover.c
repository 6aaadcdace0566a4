#include "core/control/storage/copy_handover.h"

#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/service_status.h"
#include "core/control/host/slot_handover.h"
#include "core/control/storage/pool_ops.h"
#include "core/control/storage/volume_move.h"

#define PLACEMENT_WAIT (2 * KITH_SEC) /* for the coordinators to learn of the new home */

/* `to` may be zero. Returns false if the set cannot move. */
static bool begin_urgent_move(struct volume_ctx *w, const struct volume *first,
                              const struct ulid *to, uint32_t attempts_left)
{
    struct volume_move_plan plan = {
        .id = turn_ulid(w->turn), .to = *to, .urgent = true, .attempts_left = attempts_left};
    struct buf why = {0};
    bool has_begun = volume_move_begin(w, first, &plan, &why);

    buf_deinit(&why);
    return has_begun;
}

/* ---- at shutdown ---- */

/* Without one, the next home would get no lease. */
static bool leaves_majority(const struct catalog *c)
{
    struct quorum votes = quorum_of(c);

    votes.alive -= votes.alive && voters_can_vote(c, &c->self);
    return quorum_has_majority(votes);
}

/* Each set gets one move. Returns whether that is under way. */
static bool hand_over_set(struct volume_ctx *w, const struct volume *first)
{
    const struct catalog *c = &w->context->catalog;
    struct task *marker = tasks_get(w->tasks, w->turn, TASK_HANDOVER_TIMER, &first->pool.set,
                                    &first->pool.generation);
    bool is_late = volume_ctx_check_deadline(w, marker->updated_us + COPY_HANDOVER_CATCH_UP);
    struct ulid standby;

    if (!ulid_is_zero(&first->target)) {
        marker->state = TASK_DONE;
        if (first->urgent && first->state == VOLUME_STATE_COPYING && is_late)
            volume_move_cancel(w, first, "it did not catch up in time for the shutdown");
        return first->urgent;
    }
    if (marker->state == TASK_DONE || is_late || copy_status_has_home_failed(c, first) ||
        copy_status_why_no_handover(c, w->turn, first, &standby, &w->draft.mem))
        return false;
    return w->draft.new_items || begin_urgent_move(w, first, &standby, COPY_HANDOVER_ATTEMPTS);
}

static bool hand_over_sets(struct volume_ctx *w)
{
    const struct context *c = w->context;
    const struct volume *v;
    bool is_under_way = false;

    if (c->halting || !c->catalog.volumes.pooled_n ||
        members_feature_level(c->catalog.members) < FEATURE_DURABILITY ||
        !leaves_majority(&c->catalog) ||
        volume_ctx_check_deadline(w, c->leaving_since_us + COPY_HANDOVER_TIMEOUT))
        return false;
    HOME_SETS_FOREACH (v, w) {
        is_under_way |= hand_over_set(w, v);
    }
    return is_under_way;
}

/* ---- after a takeover ---- */

struct attempt {
    bool is_refused, has_failed, has_started, is_pending;
};

static void add_service(struct attempt *a, struct volume_ctx *w, const struct service *s)
{
    struct local_instance *i;
    bool has_process = false, has_started = false, is_refused = false;

    if (s->is_job || !service_desired_count(&w->context->catalog, s) ||
        service_is_one_shot(&w->context->catalog, s))
        return;
    TREE_FOREACH_FROM(i, local_tree, local_instances_first(w->instances))
    {
        if (!ulid_equal(&i->service, &s->id))
            continue;
        has_process |= i->phase != PHASE_IDLE;
        has_started |= i->started_ok && i->phase == PHASE_UP;
        if (!local_own_placement(w->context, i))
            continue;
        is_refused |= i->state == INSTANCE_STATE_REFUSED;
        a->has_failed |= slot_handover_cannot_run(i);
    }
    /* The previous home may place the slot again while it catches up. That instance is refused as a duplicate. */
    a->is_refused |= is_refused && !has_process;
    a->has_started |= has_started;
    a->is_pending |= !has_started;
}

static void check_attempt(struct volume_ctx *w, const struct volume *first)
{
    struct volume_group group = volumes_group(&w->context->catalog, first->name, &w->draft.mem);
    kith_time since_us =
        tasks_get(w->tasks, w->turn, TASK_ATTEMPT_TIMER, &first->pool.set, &first->move)
            ->updated_us;
    struct attempt a = {0};
    const struct volume *v;

    if (w->draft.new_items || !volume_ctx_check_deadline(w, since_us + PLACEMENT_WAIT))
        return;
    for (uint32_t k = 0; k < group.services_n; k++)
        add_service(&a, w, group.services[k]);
    /* A service that fails beside a working one is probably broken on every host. */
    if (a.is_pending && (a.is_refused || (a.has_failed && !a.has_started) ||
                         volume_ctx_find_unplaceable(w, &group, &first->home))) {
        (void)begin_urgent_move(w, first, &(struct ulid){0}, first->attempts_left - 1);
    } else if (!a.is_pending || volume_ctx_check_deadline(w, since_us + COPY_ATTEMPT_TIMEOUT)) {
        COPY_SET_FOREACH(v, w, first)
        volume_draft_edit(&w->draft, v)->attempts_left = 0;
    }
}

bool copy_handover_reconcile(struct volume_ctx *w)
{
    struct context *c = w->context;
    const struct volume *v;

    if (c->leaving) {
        if (!c->pool_access.handover_ended && !hand_over_sets(w))
            c->pool_access.handover_ended = c->dirty = true;
        return !c->pool_access.handover_ended;
    }
    HOME_SETS_FOREACH (v, w) {
        if (v->attempts_left && v->state == VOLUME_STATE_READY &&
            !copy_status_has_home_failed(&c->catalog, v))
            check_attempt(w, v);
    }
    return false;
}
