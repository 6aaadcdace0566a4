#include "core/control/storage/volume_clone.h"

#include "core/control/catalog/snapshot_rows.h"
#include "core/control/host/fencing.h"
#include "core/control/storage/pool_ops.h"
#include "core/control/storage/snapshot_home.h"
#include "lib/base/rehearsal_names.h"

static void choose_set(struct volume_ctx *w, struct volume *next)
{
    const struct volume *v;

    next->next_set = next->next_generation = next->id;
    VOLUMES_FOREACH (v, w) {
        if (volume_is_pooled(v) && v->state == VOLUME_STATE_READY && next->stack.len &&
            bytes_equal(v->stack, next->stack) && ulid_equal(&v->home, &next->home) &&
            ulid_equal(&v->origin.snapshot, &next->origin.snapshot)) {
            next->next_set = v->pool.set;
            next->next_generation = v->pool.generation;
        }
    }
}

const char *volume_clone_plan(struct volume_ctx *w, const struct change_volume *change,
                              struct volume *next)
{
    const struct volume *source = volumes_find(w->draft.base, change->from);

    if (!source)
        return arena_printf(&w->draft.mem, "there is no volume " BYTES_FMT,
                            BYTES_ARG(change->from));
    if (change->seed.len || change->host.len)
        return "a clone has no seed, and is created on the host of its source";
    if (change->anonymous.len &&
        (!volume_is_directory(source->name) || !volume_name_is_valid(change->anonymous)))
        return "`anonymous` must name an anonymous volume of a data directory";
    const char *why = snapshot_why_blocked(&w->context->catalog, w->turn->state, source,
                                           &change->snapshot, &w->draft.mem);

    next->home = source->home;
    next->origin = (struct volume_origin){.set = source->pool.set,
                                          .snapshot = change->snapshot,
                                          .volume = source->id,
                                          .anonymous = change->anonymous};
    if (change->pooled && w->draft.base->pooled_n < COPIES_VOLUMES_MAX)
        choose_set(w, next);
    return why;
}

static void complete_clone(struct volume_ctx *w, const struct volume *v,
                           const struct volume *sibling)
{
    struct volume *next = volume_draft_edit(&w->draft, v);

    next->pool = (struct volume_pool){.set = v->next_set, .generation = v->next_generation};
    if (sibling)
        next->pool = sibling->pool;
    next->state = VOLUME_STATE_READY;
    next->next_set = next->next_generation = (struct ulid){0};
    next->note = (struct bytes){0};
    volume_draft_close(&w->draft);
}

static void start_clone(struct volume_ctx *w, struct task *task, const struct volume *v)
{
    /* The row makes this host clean up if the set is never created. */
    if (!ulid_is_zero(&v->next_set)) {
        struct copy_row row = pool_ops_read_row(w, &w->context->self, &v->next_set);

        pool_ops_write_row(w, &v->next_set, &row);
    }
    snapshot_home_start_task(
        w, task, &v->id,
        &(struct snapshot_order){.set = v->next_set,
                                 .generation = v->next_generation,
                                 .origin = v->origin,
                                 .clone = v->id,
                                 .dispensable = rehearsal_name_matches(v->name)});
}

void volume_clone_create(struct volume_ctx *w, const struct volume *v)
{
    struct task *task = tasks_get(w->tasks, w->turn, TASK_CREATE, &v->id, &v->origin.snapshot);
    const struct volume *sibling = copy_set_first(w->draft.base, &v->next_set);

    if (sibling && !ulid_equal(&sibling->pool.generation, &v->next_generation))
        volume_ctx_set_note(w, v, "the volumes that it is tied to have moved meanwhile");
    else if (task->state == TASK_DONE && !w->draft.new_items)
        /* A non-empty draft may change the sibling's pool. */
        complete_clone(w, v, sibling);
    else if (pool_ops_is_task_due(w, task) &&
             (!sibling || fencing_is_pool_open(w->context, sibling)))
        start_clone(w, task, v);
    else if (task->state == TASK_FAILED)
        volume_ctx_set_note(w, v, "%s", buf_cstr(&task->error));
}
