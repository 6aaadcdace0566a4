#include "core/control/storage/snapshot_fetch.h"

#include "core/control/catalog/service_status.h"
#include "core/control/storage/pool_ops.h"
#include "core/wire/text.h"

#define FREE_PLACES   8 /* in the home's row, for its own next snapshots */
#define QUIET_RETRIES 2
#define DOUBLINGS_MAX 12u

/* Finds the newest snapshot that a live host has and the row lacks. */
static bool find_missing(const struct catalog *c, const struct ulid *set,
                         const struct snapshot_row *own, struct snapshot_location *ret,
                         struct arena *mem)
{
    struct snapshot_row row;

    *ret = (struct snapshot_location){0};
    if (members_feature_level(c->members) < FEATURE_RESILIENCE)
        return false;
    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m)) {
        if (ulid_equal(&m->id, &c->self) || !node_is_alive(c, &m->id) ||
            !snapshot_row_of(&row, c->state, &m->id, set, mem))
            continue;
        for (uint32_t k = 0; k < row.snapshots_n; k++) {
            const struct volume_snapshot *s = &row.snapshots[k];

            if (s->state == SNAPSHOT_STATE_READY && !snapshot_find(own, &s->id) &&
                (!ret->snapshot || s->time_ms > ret->snapshot->time_ms))
                *ret = (struct snapshot_location){m->id, *set, s};
        }
    }
    return ret->snapshot != NULL;
}

static bool is_due(struct volume_ctx *w, const struct task *task)
{
    if (task->state != TASK_FAILED)
        return task->state == TASK_NEW;
    kith_time delay_us =
        KITH_SEC << (task->failures < DOUBLINGS_MAX ? task->failures : DOUBLINGS_MAX);

    return volume_ctx_check_deadline(w, task->updated_us +
                                            kith_time_min(delay_us, SNAPSHOT_FETCH_RETRY_MAX));
}

void snapshot_fetch_run(struct volume_ctx *w, struct snapshot_editor *editor, bool may_edit)
{
    struct snapshot_location next;

    editor->row.fetch_error = (struct bytes){0};
    if (w->context->leaving ||
        !find_missing(&w->context->catalog, &editor->set, &editor->row, &next, &editor->mem))
        return;
    if (editor->row.snapshots_n + FREE_PLACES >= SNAPSHOT_ROW_SNAPSHOTS_MAX_ITEMS) {
        editor->row.fetch_error = bytes_str("the volume has too many snapshots: remove some");
        return;
    }
    struct task *task =
        tasks_get(w->tasks, w->turn, TASK_FETCH_SAVED, &editor->set, &next.snapshot->id);

    if (task->failures > QUIET_RETRIES)
        editor->row.fetch_error =
            wire_text_sanitize(&editor->mem, buf_bytes(&task->error), SNAPSHOT_ROW_FETCH_ERROR_MAX);
    if (task->state == TASK_DONE && may_edit)
        snapshot_editor_insert(editor, next.snapshot);
    else if (is_due(w, task))
        pool_ops_start_task(w, task,
                            &(struct pool_order){.task = POOL_TASK_RECEIVE,
                                                 .set = editor->set,
                                                 .snapshot.id = next.snapshot->id,
                                                 .saved = true},
                            &next.node);
}

/* A row of an earlier generation may list snapshots that its host has since released to this one. */
void snapshot_fetch_release(struct snapshot_editor *editor)
{
    const struct catalog *c = &editor->context->catalog;
    const struct volume *first = copy_set_first(&c->volumes, &editor->set);
    struct snapshot_row home;

    if (!first || !node_is_alive(c, &first->home) ||
        !snapshot_row_of(&home, c->state, &first->home, &editor->set, &editor->mem) ||
        !ulid_equal(&home.generation, &first->pool.generation))
        return;
    for (uint32_t k = 0; k < editor->row.snapshots_n; k++) {
        struct volume_snapshot *own = &editor->snapshots[k];
        const struct volume_snapshot *fetched = snapshot_find(&home, &own->id);

        if (own->state == SNAPSHOT_STATE_READY && fetched && fetched->state == SNAPSHOT_STATE_READY)
            snapshot_editor_remove(editor, own);
    }
}

bool snapshot_fetch_is_pending(struct volume_ctx *w, const struct volume *v)
{
    struct snapshot_location next;
    struct snapshot_row own;

    (void)snapshot_row_of(&own, w->turn->state, &v->home, &v->pool.set, &w->draft.mem);
    return volume_is_pooled(v) && !own.fetch_error.len && !w->context->leaving &&
           find_missing(&w->context->catalog, &v->pool.set, &own, &next, &w->draft.mem);
}
