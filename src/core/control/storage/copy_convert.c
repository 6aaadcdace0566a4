#include "core/control/storage/copy_convert.h"

#include "core/control/catalog/replicas.h"
#include "core/control/catalog/service_status.h"
#include "core/control/host/fencing.h"
#include "core/control/host/preflight.h"
#include "core/control/host/volume_mounts.h"
#include "core/control/stacks/serving.h"
#include "core/control/storage/pool_ops.h"
#include "core/control/storage/stored_rows.h"

#define LIVE_PASSES     2 /* the second pass copies the changes made during the first */
#define SWITCH_ATTEMPTS 2 /* a killed attempt may have succeeded, which the retry detects */

/* volume.move also holds the id of a conversion. */
static bool is_same_conversion(const struct volume *v, const struct volume *first)
{
    return volume_is_converting(v) && ulid_equal(&v->move, &first->move);
}

#define CONVERSION_FOREACH(v, w, first)                                                            \
    VOLUMES_FOREACH (v, w)                                                                         \
        if (is_same_conversion(v, first))

static bool is_switch_abandoned(const struct volume_ctx *w, const struct volume *v)
{
    struct stored_row row;

    return stored_rows_read(w->turn, &w->context->self, ulid_bytes(&v->id), &row) &&
           ulid_equal(&row.abandoned, &v->move);
}

/* ---- planning a conversion ---- */

struct conversion_plan {
    const struct volume **volumes;
    uint32_t volumes_n;
    struct copies_spec policy;
    const struct volume *join_target; /* the volume whose copy set the others join, or NULL */
    uint32_t convert_count;           /* number of volumes to convert */
    kith_time delay_us;
};

/* Returns false if the group cannot be converted now. */
static bool make_plan(struct conversion_plan *p, struct volume_ctx *w,
                      const struct volume_group *group)
{
    *p = (struct conversion_plan){
        .volumes = arena_array(&w->draft.mem, group->names_n, sizeof(const struct volume *)),
        .policy = serving_pool_policy(&w->context->catalog, group)};
    for (uint32_t k = 0; k < group->names_n; k++) {
        const struct volume *v = volumes_find(w->draft.base, group->names[k]);

        if (!v || !ulid_equal(&v->home, &w->context->self))
            continue;
        if (v->state != VOLUME_STATE_READY || v->incoming.len ||
            replicas_is_superseded(w->turn->state, v))
            return false;
        if (copy_policy_needs_pool(&p->policy) && volume_is_pooled(v) &&
            (!p->join_target || v < p->join_target))
            p->join_target = v;
        p->volumes[p->volumes_n++] = v;
    }
    return true;
}

static bool needs_conversion(const struct conversion_plan *p, const struct volume *v)
{
    if (!copy_policy_needs_pool(&p->policy))
        return volume_is_pooled(v);
    return !p->join_target || !copy_set_has(p->join_target, v);
}

static const char *check_limits(struct volume_ctx *w, const struct conversion_plan *p)
{
    if (copy_policy_needs_pool(&p->policy) && p->volumes_n > COPY_SNAPSHOT_VOLUMES_MAX_ITEMS)
        return arena_printf(&w->draft.mem, "at most %u volumes can be copied together",
                            COPY_SNAPSHOT_VOLUMES_MAX_ITEMS);
    if (copy_policy_needs_pool(&p->policy) &&
        (w->draft.base->pooled_n + p->convert_count > COPIES_VOLUMES_MAX ||
         !volume_draft_has_capacity(&w->draft)))
        return arena_printf(&w->draft.mem,
                            "the cluster has as many volumes with copies as it can hold (%u)",
                            w->draft.base->pooled_n);
    return NULL;
}

static void note_failure(struct volume_ctx *w, const struct volume *v, bool leaving_pool,
                         const char *why)
{
    volume_ctx_set_note(w, v, leaving_pool ? "cannot leave the pool: %s" : "no standby copies: %s",
                        why);
}

static void fail_conversion(struct volume_ctx *w, const struct volume *v, bool leaving_pool,
                            const char *why)
{
    struct volume *next = volume_draft_edit(&w->draft, v);

    next->state = VOLUME_STATE_READY;
    next->next_set = next->next_generation = (struct ulid){0};
    next->conversion_failed = true;
    note_failure(w, v, leaving_pool, why);
}

static void begin_conversion(struct volume_ctx *w, const struct conversion_plan *p)
{
    struct ulid id = turn_ulid(w->turn);
    struct volume_pool target_pool =
        p->join_target ? p->join_target->pool : (struct volume_pool){0};
    const char *limit_error = check_limits(w, p);

    if (copy_policy_needs_pool(&p->policy) && !p->join_target)
        target_pool.set = target_pool.generation = id;
    for (uint32_t k = 0; k < p->volumes_n; k++) {
        const struct volume *v = p->volumes[k];

        if (needs_conversion(p, v) && limit_error && v->conversion_failed)
            note_failure(w, v, /* leaving_pool= */ false, limit_error);
        else if (needs_conversion(p, v) && limit_error)
            fail_conversion(w, v, /* leaving_pool= */ false, limit_error);
        if (!needs_conversion(p, v) || limit_error)
            continue;
        struct volume *next = volume_draft_edit(&w->draft, v);

        next->state = VOLUME_STATE_CONVERTING;
        next->move = id;
        next->next_set = target_pool.set;
        next->next_generation = target_pool.generation;
    }
    volume_draft_close(&w->draft);
}

static kith_time conversion_delay(const struct volume_ctx *w, const struct conversion_plan *p,
                                  const struct volume *v)
{
    if (v->conversion_failed)
        return is_switch_abandoned(w, v) ? CONVERT_RETRY_SWITCH : CONVERT_RETRY;
    return copy_policy_needs_pool(&p->policy) ? 0 : CONVERT_LEAVE_DELAY;
}

/* A conversion stops the services, which must not happen for a version that is then refused. */
static bool awaits_preflight(const struct volume_ctx *w, const struct volume_group *group)
{
    for (uint32_t k = 0; k < group->services_n; k++) {
        if (preflight_is_pending(w->instances, group->services[k]))
            return true;
    }
    return false;
}

static void convert_if_needed(struct volume_ctx *w, struct bytes name)
{
    struct volume_group group = volumes_group(&w->context->catalog, name, &w->draft.mem);
    const struct volume *first = NULL;
    struct conversion_plan p;

    if (!group.services_n || !make_plan(&p, w, &group))
        return;
    for (uint32_t k = 0; k < p.volumes_n; k++) {
        const struct volume *v = p.volumes[k];

        if (needs_conversion(&p, v)) {
            first = first && first < v ? first : v;
            if (conversion_delay(w, &p, v) > p.delay_us)
                p.delay_us = conversion_delay(w, &p, v);
            p.convert_count++;
        } else if (v->conversion_failed) { /* the conversion is no longer needed */
            volume_draft_edit(&w->draft, v)->conversion_failed = false;
            volume_draft_edit(&w->draft, v)->note = (struct bytes){0};
        }
    }
    if (!first)
        return;
    kith_time since_us =
        tasks_get(w->tasks, w->turn, TASK_CONVERT_TIMER, &first->id, &first->move)->updated_us;

    if (volume_ctx_check_deadline(w, since_us + p.delay_us) && !w->draft.new_items &&
        w->context->data_lock.mode == DATA_LOCK_NONE && !awaits_preflight(w, &group))
        begin_conversion(w, &p);
}

/* ---- running a conversion ---- */

static void run_pool_task(struct volume_ctx *w, struct task *task, enum pool_task pool_task,
                          const struct volume *v)
{
    const struct task *prepare_task =
        tasks_get(w->tasks, w->turn, TASK_CONVERT_COPY, &v->id, &v->move);

    /* The row makes this host clean up if the set is never created. */
    if (!ulid_is_zero(&v->next_set)) {
        struct copy_row row = pool_ops_read_row(w, &w->context->self, &v->next_set);

        pool_ops_write_row(w, &v->next_set, &row);
    }
    pool_ops_start_task(
        w, task,
        &(struct pool_order){.task = pool_task,
                             .set = v->next_set,
                             .generation = v->next_generation,
                             .volume = v->id,
                             .since_ms = pool_ops_task_result(w, prepare_task).since_ms},
        /* from= */ NULL);
}

/* The switch waits for a running job to finish, and for a starting instance. */
static bool has_busy_instance(const struct volume_ctx *w, const struct volume *v)
{
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(w->instances))
    {
        if (i->phase != PHASE_IDLE && spec_mounts_volume(i->spec, v->name) &&
            (i->scheduled_run_ms || i->state == INSTANCE_STATE_STARTING))
            return true;
    }
    return false;
}

static bool are_pools_open(const struct volume_ctx *w, const struct volume *v)
{
    const struct volume *sibling = copy_set_first(w->draft.base, &v->next_set);

    return fencing_is_pool_open(w->context, v) &&
           (!sibling || fencing_is_pool_open(w->context, sibling));
}

/* Copies the data while the services run. `first` is the conversion's first volume in the table. */
static void run_live_passes(struct volume_ctx *w, const struct volume *first)
{
    const struct task *failed = NULL;
    const struct volume *v;
    bool all_ready = w->context->data_lock.mode == DATA_LOCK_NONE;

    CONVERSION_FOREACH(v, w, first)
    {
        struct task *task = tasks_get(w->tasks, w->turn, TASK_CONVERT_COPY, &v->id, &v->move);

        if (are_pools_open(w, v) && (task->state == TASK_NEW ||
                                     (task->state == TASK_DONE && task->run_count < LIVE_PASSES)))
            run_pool_task(w, task, POOL_TASK_PREPARE, v);
        if (task->state == TASK_FAILED)
            failed = task;
        all_ready &=
            task->state == TASK_DONE && task->run_count >= LIVE_PASSES && !has_busy_instance(w, v);
    }
    CONVERSION_FOREACH(v, w, first)
    {
        if (failed)
            fail_conversion(w, v, ulid_is_zero(&v->next_set),
                            arena_str(&w->draft.mem, buf_bytes(&failed->error)));
        else if (all_ready)
            volume_draft_edit(&w->draft, v)->state = VOLUME_STATE_SWITCHING;
    }
}

static void complete_conversion(struct volume_ctx *w, const struct volume *v)
{
    const struct volume *sibling = copy_set_first(w->draft.base, &v->next_set);
    struct volume *next = volume_draft_edit(&w->draft, v);

    next->pool = sibling
                     ? sibling->pool
                     : (struct volume_pool){.set = v->next_set, .generation = v->next_generation};
    next->state = VOLUME_STATE_READY;
    next->next_set = next->next_generation = (struct ulid){0};
    next->conversion_failed = false;
    next->note = (struct bytes){0};
}

/* Records on disk that the switch must not be retried, and returns true once that write has finished. Only then may
 * the failure be proposed: consensus may commit it while this host crashes without learning so, and the volume must
 * then stay in its old location. */
static bool abandon_switch(struct volume_ctx *w, const struct volume *v)
{
    struct task *flush = tasks_get(w->tasks, w->turn, TASK_FLUSH_ROWS, &v->id, &v->move);
    struct stored_row row;

    if (!stored_rows_read(w->turn, &w->context->self, ulid_bytes(&v->id), &row))
        row = (struct stored_row){0};
    row.abandoned = v->move;
    stored_rows_write(w->context, w->turn, ulid_bytes(&v->id), &row);
    if (flush->state == TASK_NEW)
        task_set_running(flush, preflight_start(w->context, w->turn, /* spec= */ NULL));
    return flush->state == TASK_DONE || flush->state == TASK_FAILED;
}

/* Returns true once the switch has succeeded or was abandoned. */
static bool switch_volume(struct volume_ctx *w, const struct volume *v, bool is_unmounted)
{
    struct task *task = tasks_get(w->tasks, w->turn, TASK_CONVERT_SWITCH, &v->id, &v->move);

    /* Keeps the task's result alive. */
    (void)tasks_get(w->tasks, w->turn, TASK_CONVERT_COPY, &v->id, &v->move);
    if (task->failures >= SWITCH_ATTEMPTS || is_switch_abandoned(w, v))
        return abandon_switch(w, v);
    if (is_unmounted && are_pools_open(w, v) &&
        (task->state == TASK_NEW || task->state == TASK_FAILED))
        run_pool_task(w, task, POOL_TASK_SWITCH, v);
    return task->state == TASK_DONE;
}

static void run_switch(struct volume_ctx *w, const struct volume *first)
{
    const struct volume *v;
    bool is_unmounted = w->context->data_lock.mode == DATA_LOCK_NONE, ended = true;

    CONVERSION_FOREACH(v, w, first)
    is_unmounted &= !volume_mounts_in_use(w->instances, v->name);
    CONVERSION_FOREACH(v, w, first)
    ended &= switch_volume(w, v, is_unmounted);
    if (!ended ||
        w->draft.new_items) /* the draft may change the pool of another volume in the set */
        return;
    CONVERSION_FOREACH(v, w, first)
    {
        struct task *task = tasks_get(w->tasks, w->turn, TASK_CONVERT_SWITCH, &v->id, &v->move);

        if (task->state == TASK_DONE)
            complete_conversion(w, v);
        else
            fail_conversion(w, v, ulid_is_zero(&v->next_set),
                            task->error.len ? buf_cstr(&task->error) : "the last pass has failed");
    }
    volume_draft_close(&w->draft);
}

/* Fails the conversion if the target set has been promoted to a new generation meanwhile. */
static bool fail_if_set_promoted(struct volume_ctx *w, const struct volume *v)
{
    const struct volume *sibling = copy_set_first(w->draft.base, &v->next_set);

    if (!sibling || ulid_equal(&sibling->pool.generation, &v->next_generation))
        return false;
    fail_conversion(w, v, /* leaving_pool= */ false, "the other volumes have failed over");
    return true;
}

static bool is_first_of_conversion(const struct volume_ctx *w, const struct volume *v)
{
    const struct volume *earlier = w->draft.base->items;

    while (!is_same_conversion(earlier, v))
        earlier++;
    return earlier == v;
}

void copy_convert_reconcile(struct volume_ctx *w)
{
    const struct catalog *c = &w->context->catalog;
    const struct service *s;
    const struct volume *v;

    VOLUMES_FOREACH (v, w) {
        if (!ulid_equal(&v->home, &w->context->self) ||
            (volume_is_converting(v) && fail_if_set_promoted(w, v)))
            continue;
        if (v->state == VOLUME_STATE_CONVERTING && is_first_of_conversion(w, v))
            run_live_passes(w, v);
        else if (v->state == VOLUME_STATE_SWITCHING && is_first_of_conversion(w, v))
            run_switch(w, v);
        else if (!w->context->leaving && v->state == VOLUME_STATE_READY &&
                 (v->conversion_failed ||
                  (volume_is_pooled(v) && pool_ops_first_volume(w, v) == v)))
            convert_if_needed(w, v->name);
    }
    if (!c->with_copies_n || w->context->leaving)
        return;
    SERVICES_FOREACH(s, c)
    {
        v = s->has_copies ? volumes_find_pinning(c, target_spec(c, s)) : NULL;
        if (v && !volume_is_pooled(v) && ulid_equal(&v->home, &w->context->self))
            convert_if_needed(w, v->name);
    }
}
