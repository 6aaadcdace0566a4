#include "core/control/storage/snapshot_home.h"

#include "core/control/catalog/replicas.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/spec_diff.h"
#include "core/control/catalog/versions.h"
#include "core/control/host/fencing.h"
#include "core/control/host/volume_mounts.h"
#include "core/control/placement/version_check.h"
#include "core/control/stacks/migration_snapshots.h"
#include "core/control/stacks/release_rows.h"
#include "core/control/stacks/serving.h"
#include "core/control/storage/copy_home.h"
#include "core/control/storage/copy_pause.h"
#include "core/control/storage/pool_ops.h"
#include "core/control/storage/snapshot_editor.h"
#include "core/control/storage/snapshot_fetch.h"
#include "core/wire/gen/backup.h"

#include <string.h>

#define TIMEOUT_MESSAGE "the pool has not answered in time"
#define LATE_MESSAGE                                                                               \
    "the rollback arrived late, and would discard the writes since it was requested"

static const struct ulid zero_id;

/* Context for processing one copy set. */
struct set_ctx {
    struct volume_ctx *w;
    struct local_instances *locals;
    struct snapshot_editor editor;
    struct task *task;
    struct volume_group group; /* empty unless this host is the home */
    /* The number of pre-update snapshots to keep. */
    bool takes_snapshots;
};

static struct task *get_task(struct tasks *tasks, const struct turn *t, const struct ulid *set)
{
    return tasks_get(tasks, t, TASK_USER_SNAPSHOTS, set, set);
}

/* Includes a finished task whose result has not been applied to the row yet. */
static bool is_in_progress(const struct task *task)
{
    return task->state == TASK_RUNNING || task->state == TASK_DONE;
}

static bool is_label_loaded(const struct snapshot_editor *editor)
{
    return editor->first_volume &&
           ulid_equal(&editor->row.generation, &editor->first_volume->pool.generation);
}

static bool is_restore(const struct volume_snapshot *s)
{
    return s && s->reason == SNAPSHOT_REASON_RESTORE;
}

/* ---- admission of service versions ---- */

static bool is_admitted(const struct set_ctx *ctx, const struct service *s)
{
    const struct data_version *admitted = snapshot_version_of(&ctx->editor.row, &s->id);

    return admitted && ulid_equal(&admitted->version, &s->row.spec);
}

/* The snapshot to restore before the service may start; zero if none. */
static struct ulid pending_restore(const struct set_ctx *ctx, const struct service *s)
{
    const struct data_version *admitted = snapshot_version_of(&ctx->editor.row, &s->id);

    if (!admitted || is_admitted(ctx, s))
        return zero_id;
    return snapshot_of_rollback(ctx->w->turn->state, s, admitted->newest_us);
}

static bool has_pending_restore(const struct set_ctx *ctx, const struct service *s)
{
    struct ulid snapshot = pending_restore(ctx, s);

    return !ulid_is_zero(&snapshot);
}

/* Nothing is pruned meanwhile, because the oldest snapshot may be the one to restore. */
static bool awaits_any_restore(const struct set_ctx *ctx)
{
    for (uint32_t k = 0; k < ctx->group.services_n; k++) {
        if (has_pending_restore(ctx, ctx->group.services[k]))
            return true;
    }
    return false;
}

struct instance_summary {
    bool pending;  /* an instance is about to start */
    bool stopping; /* an instance is stopping */
    bool started;  /* an instance already runs the current version */
};

static const struct release_service *find_predecessor(const struct set_ctx *ctx,
                                                      const struct service *s, struct arena *mem)
{
    return release_find_predecessor(ctx->w->turn->state, target_spec(&ctx->w->context->catalog, s),
                                    mem);
}

static struct instance_summary summarize_instances(const struct set_ctx *ctx,
                                                   const struct service *s)
{
    struct instance_summary summary = {0};
    struct arena mem = {0};
    const struct release_service *predecessor = find_predecessor(ctx, s, &mem);
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(ctx->locals))
    {
        summary.stopping |=
            predecessor && i->phase != PHASE_IDLE && ulid_equal(&i->service, &predecessor->id);
        if (!ulid_equal(&i->service, &s->id))
            continue;
        summary.pending |= i->phase == PHASE_IDLE && i->state == INSTANCE_STATE_PENDING;
        summary.stopping |= i->phase == PHASE_ENDING;
        summary.started |= i->phase > PHASE_CHECKING_PORTS && ulid_equal(&i->spec_id, &s->row.spec);
    }
    arena_deinit(&mem);
    return summary;
}

/* An automatic rollback does not count as an update: its snapshot could evict the snapshot from before the failed
 * version. */
static bool is_update(struct set_ctx *ctx, const struct service *s)
{
    const struct state *state = ctx->w->turn->state;
    const struct data_version *admitted = snapshot_version_of(&ctx->editor.row, &s->id);
    struct ulid last = admitted ? admitted->version : zero_id;

    if (!admitted && find_predecessor(ctx, s, &ctx->editor.mem))
        return true;
    if (admitted ? version_applied_us(state, &s->id, &s->row.spec) <= admitted->newest_us
                 : !version_find_previous(state, &s->id, &s->row.spec, &last))
        return false;
    const struct service_spec *previous = version_spec(state, &s->id, &last, &ctx->editor.mem);

    return !previous || !spec_same_process(previous, target_spec(&ctx->w->context->catalog, s));
}

static struct volume_snapshot *add_service_snapshot(struct set_ctx *ctx, const struct service *s,
                                                    const struct ulid *source)
{
    const struct data_version *admitted = snapshot_version_of(&ctx->editor.row, &s->id);

    return snapshot_editor_add(
        &ctx->editor, (struct volume_snapshot){.id = turn_ulid(ctx->w->turn),
                                               .reason = source ? SNAPSHOT_REASON_RESTORE
                                                                : SNAPSHOT_REASON_UPDATE,
                                               .service = s->id,
                                               .version = admitted ? admitted->version : zero_id,
                                               .next_version = s->row.spec,
                                               .source = source ? *source : zero_id});
}

static bool is_manual_rollback(struct set_ctx *ctx, const struct service *s)
{
    const struct state *state = ctx->w->turn->state;
    struct ulid id = version_command(state, &s->id, &s->row.spec);
    const struct row *row = state_get(state, TABLE_ID_COMMAND, ulid_bytes(&id));
    struct command_row command;
    struct wire_error err;

    return row && command_row_decode(&command, row->value, &ctx->editor.mem, &err) == 0 &&
           (command.kind == COMMAND_KIND_ROLLBACK || command.kind == COMMAND_KIND_UNDO);
}

/* Rolls back an update that has no snapshot, because its changes to the data could not be undone. Returns false if
 * the version must start anyway: it may have used the data already, or the user is recovering from another one. */
static bool reject_update(struct set_ctx *ctx, const struct service *s, const char *error)
{
    return snapshot_version_of(&ctx->editor.row, &s->id) && !is_manual_rollback(ctx, s) &&
           version_check_reject(
               ctx->w->context, ctx->w->turn, s,
               arena_printf(&ctx->editor.mem,
                            "the snapshot before the update has failed: %s. Try again, or "
                            "turn off the automatic rollback to update without a snapshot",
                            error));
}

/* The error of the last failed attempt, or NULL if there is none or a retry is due. */
static const char *recent_failure(struct set_ctx *ctx, const struct service *s)
{
    for (uint32_t k = ctx->editor.row.snapshots_n; k-- > 0;) {
        const struct volume_snapshot *last = &ctx->editor.snapshots[k];

        if (last->state != SNAPSHOT_STATE_FAILED || !ulid_equal(&last->next_version, &s->row.spec))
            continue;
        const struct task *retry_timer =
            tasks_get(ctx->w->tasks, ctx->w->turn, TASK_WAIT_TIMER, &s->id, &last->id);

        return volume_ctx_check_deadline(ctx->w, retry_timer->updated_us + SNAPSHOT_RESTORE_RETRY)
                   ? NULL
                   : arena_str(&ctx->editor.mem, last->error);
    }
    return NULL;
}

/* Whether the services have kept writing long after the request, as behind a partition. The verdict stands when they
 * stop. A rollback that began in time may take any time. */
static bool is_rollback_late(struct set_ctx *ctx, const struct service *s,
                             const struct ulid *source)
{
    const struct turn *t = ctx->w->turn;
    const struct data_version *admitted = snapshot_version_of(&ctx->editor.row, &s->id);
    kith_time applied_us = version_applied_us(t->state, &s->id, &s->row.spec);
    const struct volume *v;
    bool in_use = false;

    if (admitted && admitted->restore_error.len)
        return bytes_starts(admitted->restore_error, bytes_str(LATE_MESSAGE));
    for (uint32_t k = 0; k < ctx->editor.row.snapshots_n; k++) {
        const struct volume_snapshot *attempt = &ctx->editor.snapshots[k];

        if (ulid_equal(&attempt->source, source) && attempt->time_ms >= applied_us / KITH_MS)
            return false;
    }
    COPY_SET_FOREACH(v, ctx->w, ctx->editor.first_volume)
    in_use |= volume_mounts_in_use(ctx->locals, v->name);
    return in_use && applied_us < t->wall_us - SNAPSHOT_ROLLBACK_DELAY_MAX;
}

static void begin_rollback(struct set_ctx *ctx, const struct service *s, const struct ulid *source)
{
    const struct catalog *c = &ctx->w->context->catalog;
    const struct volume *v = snapshot_volume_of(c, target_spec(c, s));
    const char *why = recent_failure(ctx, s);

    if (!why && is_rollback_late(ctx, s, source))
        why = arena_printf(&ctx->editor.mem,
                           LATE_MESSAGE "; `kith volume revert " BYTES_FMT " %s` completes it",
                           BYTES_ARG(ctx->editor.first_volume->name), ulid_text(source).s);
    if (!why)
        why = snapshot_why_blocked(c, ctx->w->turn->state, v ? v : ctx->editor.first_volume, source,
                                   &ctx->editor.mem);
    snapshot_editor_block(&ctx->editor, &s->id, why ? why : "");
    if (!why && !snapshot_find_creating(&ctx->editor.row))
        (void)add_service_snapshot(ctx, s, source);
}

/* Begins a pending rollback, or admits the version if it needs no snapshot. Otherwise requests the snapshot once an
 * instance is about to start and none is stopping. */
static void try_admit(struct set_ctx *ctx, const struct service *s)
{
    struct ulid source = pending_restore(ctx, s);
    struct instance_summary summary = summarize_instances(ctx, s);

    if (!ulid_is_zero(&source))
        begin_rollback(ctx, s, &source);
    else if (summary.started || !ctx->takes_snapshots || !is_update(ctx, s))
        snapshot_editor_admit(&ctx->editor, &s->id, &s->row.spec);
    else if (summary.pending && !summary.stopping && !snapshot_find_creating(&ctx->editor.row) &&
             !add_service_snapshot(ctx, s, NULL) &&
             !reject_update(ctx, s, "the volume has too many snapshots"))
        snapshot_editor_admit(&ctx->editor, &s->id, &s->row.spec);
}

static void forget_removed_services(struct set_ctx *ctx)
{
    uint32_t n = 0;

    for (uint32_t k = 0; k < ctx->editor.row.versions_n; k++) {
        bool mounts = false;

        for (uint32_t i = 0; i < ctx->group.services_n; i++)
            mounts |= ulid_equal(&ctx->group.services[i]->id, &ctx->editor.versions[k].service);
        if (mounts || catalog_get(&ctx->w->context->catalog, &ctx->editor.versions[k].service))
            ctx->editor.versions[n++] = ctx->editor.versions[k];
    }
    ctx->editor.row.versions_n = n;
}

/* ---- timeouts of the pool ---- */

/* Only the label shows whether the restore for a rollback has been done. */
static bool needs_label(const struct set_ctx *ctx)
{
    for (uint32_t k = 0; k < ctx->group.services_n; k++) {
        struct ulid source = snapshot_of_rollback(ctx->w->turn->state, ctx->group.services[k], 0);

        if (!ulid_is_zero(&source))
            return true;
    }
    return false;
}

static void abandon_snapshot(struct set_ctx *ctx, const struct service *s)
{
    struct volume_snapshot *creating = snapshot_editor_find_creating(&ctx->editor);

    ctx->editor.row.generation = ctx->editor.first_volume->pool.generation;
    ctx->task->state = TASK_NEW; /* the result is ignored, and the next task kills this one */
    if (ctx->takes_snapshots && is_update(ctx, s)) {
        if (!creating || !ulid_equal(&creating->service, &s->id))
            creating = add_service_snapshot(ctx, s, /* source= */ NULL);
        if (creating)
            snapshot_editor_set_failed(&ctx->editor, creating, TIMEOUT_MESSAGE);
        if (reject_update(ctx, s, TIMEOUT_MESSAGE))
            return;
    }
    snapshot_editor_admit(&ctx->editor, &s->id, &s->row.spec);
}

static void enforce_timeouts(struct set_ctx *ctx)
{
    if (is_restore(snapshot_find_creating(&ctx->editor.row)) ||
        (!is_label_loaded(&ctx->editor) && needs_label(ctx)))
        return;
    for (uint32_t k = 0; k < ctx->group.services_n; k++) {
        const struct service *s = ctx->group.services[k];

        if (is_admitted(ctx, s) || has_pending_restore(ctx, s))
            continue;
        struct instance_summary summary = summarize_instances(ctx, s);

        if (!summary.pending || summary.stopping)
            continue;
        const struct task *wait =
            tasks_get(ctx->w->tasks, ctx->w->turn, TASK_SNAPSHOT_TIMER, &s->id, &s->row.spec);

        if (volume_ctx_check_deadline(ctx->w, wait->updated_us + SNAPSHOT_TIMEOUT))
            abandon_snapshot(ctx, s);
    }
}

/* ---- the data lock ---- */

static bool has_lock(const struct set_ctx *ctx)
{
    const struct data_lock *lock = &ctx->w->context->data_lock;

    return lock->mode == DATA_LOCK_REPLACE && ulid_equal(&lock->copy_set, &ctx->editor.set);
}

/* Returns true once the lock is held and no instance uses the data. */
static bool acquire_lock(struct set_ctx *ctx)
{
    struct context *c = ctx->w->context;
    const struct volume *v;

    if (c->data_lock.mode == DATA_LOCK_NONE) {
        c->data_lock = (struct data_lock){
            .mode = DATA_LOCK_REPLACE,
            .labelled = !ulid_is_zero(&snapshot_find_creating(&ctx->editor.row)->service),
            .copy_set = ctx->editor.set};
        c->dirty = true;
    }
    COPY_SET_FOREACH(v, ctx->w, ctx->editor.first_volume)
    {
        if (volume_mounts_in_use(ctx->locals, v->name))
            return false;
    }
    return has_lock(ctx);
}

/* An instance that had exhausted its restarts on the previous data may start again. */
static void release_lock(struct set_ctx *ctx)
{
    struct context *c = ctx->w->context;
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(ctx->locals))
    {
        if (!volume_mounts_are_locked(c, &c->data_lock, i))
            continue;
        i->retry_us = ctx->w->turn->now_us;
        if (i->state == INSTANCE_STATE_FAILED && !i->scheduled_run_ms)
            i->state = INSTANCE_STATE_STOPPED;
    }
    c->data_lock = (struct data_lock){0};
    c->dirty = true;
}

/* ---- the task ---- */

void snapshot_home_start_task(struct volume_ctx *w, struct task *task, const struct ulid *subject,
                              const struct snapshot_order *order)
{
    struct effect_data_backup e = {
        .number = ++w->context->last_transfer_id,
        .workspace = bytes_str(arena_printf(&w->draft.mem, "%s.saved", ulid_text(subject).s)),
        .pool = true};
    struct buf encoded = {0};

    backup_order_encode(&encoded,
                        &(struct backup_order){.task = BACKUP_TASK_SNAPSHOTS, .snapshots = *order});
    e.order = buf_bytes(&encoded);
    copy_pause_start_task(w, task, &e);
    buf_deinit(&encoded);
}

/* A manual restore also admits the services that were waiting for a different restore: the operator has chosen the
 * data. */
static void admit_after_snapshot(struct set_ctx *ctx, const struct volume_snapshot *s)
{
    if (!ulid_is_zero(&s->service)) {
        snapshot_editor_admit(&ctx->editor, &s->service, &s->next_version);
        return;
    }
    for (uint32_t k = 0; is_restore(s) && k < ctx->group.services_n; k++) {
        if (has_pending_restore(ctx, ctx->group.services[k]))
            snapshot_editor_admit(&ctx->editor, &ctx->group.services[k]->id,
                                  &ctx->group.services[k]->row.spec);
    }
}

/* The row was already written in this step, so changes made to it here affect only the label. */
static void start_task(struct set_ctx *ctx)
{
    const struct volume_snapshot *creating = snapshot_find_creating(&ctx->editor.row);
    struct ulid *to_remove =
        arena_array(&ctx->editor.mem, SNAPSHOT_ORDER_REMOVE_MAX_ITEMS, sizeof(*to_remove));
    struct snapshot_order order = {.set = ctx->editor.set, .remove = to_remove};
    struct data_label label = {0};

    for (uint32_t k = 0; k < ctx->editor.row.snapshots_n; k++) {
        if (ctx->editor.snapshots[k].state >= SNAPSHOT_STATE_FAILED)
            to_remove[order.remove_n++] = ctx->editor.snapshots[k].id;
    }
    if (creating) {
        order.create = creating->id;
        order.source = creating->source;
        admit_after_snapshot(ctx, creating);
    }
    if (ctx->editor.first_volume)
        order.generation = ctx->editor.first_volume->pool.generation;
    if (is_label_loaded(&ctx->editor)) {
        label = (struct data_label){.versions = ctx->editor.versions,
                                    .versions_n = ctx->editor.row.versions_n};
        order.label = &label;
    }
    snapshot_home_start_task(ctx->w, ctx->task, &ctx->editor.set, &order);
}

static bool is_present(const struct snapshot_result *result, const struct ulid *id)
{
    for (uint32_t k = 0; k < result->present_n; k++) {
        if (ulid_equal(&result->present[k], id))
            return true;
    }
    return false;
}

/* Drops the snapshots whose removal has finished, and fails ready snapshots that are missing from the pool. */
static void compare_with_pool(struct set_ctx *ctx, const struct snapshot_result *result)
{
    uint32_t n = 0;

    for (uint32_t k = 0; k < ctx->editor.row.snapshots_n; k++) {
        const struct volume_snapshot *s = &ctx->editor.snapshots[k];

        if (s->state != SNAPSHOT_STATE_REMOVING || is_present(result, &s->id))
            ctx->editor.snapshots[n++] = *s;
        ctx->editor.row.unsynced |= s->state >= SNAPSHOT_STATE_FAILED && is_present(result, &s->id);
    }
    ctx->editor.row.snapshots_n = n;
    for (uint32_t k = 0; k < n; k++) {
        struct volume_snapshot *s = &ctx->editor.snapshots[k];

        if (s->state == SNAPSHOT_STATE_READY && !is_present(result, &s->id))
            snapshot_editor_set_failed(&ctx->editor, s, "it is missing from the pool");
    }
}

static void prune_snapshots(struct set_ctx *ctx)
{
    const struct volume_snapshot *last_good = NULL;

    for (uint32_t k = 0; k < ctx->group.services_n && !last_good; k++) {
        struct bytes stack =
            target_spec(&ctx->w->context->catalog, ctx->group.services[k])->stack.name;

        if (stack.len)
            last_good = migration_snapshots_find_last_good(ctx->w->turn->state, stack,
                                                           &ctx->editor.row, &ctx->editor.mem);
    }
    snapshot_editor_prune(&ctx->editor,
                          serving_snapshot_retention(&ctx->w->context->catalog, &ctx->group),
                          last_good);
}

/* `why` is NULL after a success. */
static void finish_snapshot(struct set_ctx *ctx, struct volume_snapshot *s, const char *why)
{
    if (why)
        snapshot_editor_set_failed(&ctx->editor, s, why);
    else
        snapshot_editor_set_ready(&ctx->editor, s);
    const struct service *service = catalog_get(&ctx->w->context->catalog, &s->service);
    bool rejected = why && s->reason == SNAPSHOT_REASON_UPDATE && service &&
                    ulid_equal(&s->next_version, &service->row.spec) &&
                    reject_update(ctx, service, why);

    if (!rejected && (!why || !is_restore(s)))
        admit_after_snapshot(ctx, s);
    if (s->reason == SNAPSHOT_REASON_UPDATE && ctx->takes_snapshots && !awaits_any_restore(ctx))
        prune_snapshots(ctx);
}

static void apply_result(struct set_ctx *ctx)
{
    struct snapshot_result result;
    struct wire_error err;

    if (snapshot_result_decode(&result,
                               arena_bytes(&ctx->editor.mem, buf_bytes(&ctx->task->result)),
                               &ctx->editor.mem, &err) != 0) {
        task_end(ctx->task, ctx->w->turn, /* bytes= */ 0, bytes_str("its result is unreadable"));
        return;
    }
    ctx->task->state = TASK_NEW;
    ctx->editor.row.unsynced = false;
    compare_with_pool(ctx, &result);
    snapshot_editor_adopt(&ctx->editor, &result);

    struct volume_snapshot *creating = snapshot_editor_find_creating(&ctx->editor);

    if (creating)
        finish_snapshot(ctx, creating,
                        result.error.len ? arena_str(&ctx->editor.mem, result.error) : NULL);
    if (ctx->editor.first_volume && !is_label_loaded(&ctx->editor)) {
        ctx->editor.row.generation = ctx->editor.first_volume->pool.generation;
        ctx->editor.row.versions_n = result.label.versions_n;
        for (uint32_t k = 0; k < result.label.versions_n; k++)
            ctx->editor.versions[k] = result.label.versions[k];
    }
}

/* A restore that ended without a result may have replaced the data, so it is repeated. */
static void apply_failure(struct set_ctx *ctx)
{
    struct volume_snapshot *creating = snapshot_editor_find_creating(&ctx->editor);

    if (creating && !is_restore(creating))
        finish_snapshot(ctx, creating, buf_cstr(&ctx->task->error));
}

/* ---- one set ---- */

/* The set has moved or failed over. The next comparison with the pool shows whether an interrupted restore has saved
 * the previous data. */
static void leave_generation(struct set_ctx *ctx)
{
    struct volume_snapshot *creating = snapshot_editor_find_creating(&ctx->editor);

    if (is_restore(creating)) {
        creating->state = SNAPSHOT_STATE_READY;
        creating->error = bytes_str("the volume has moved during the restore");
        ctx->editor.row.unsynced = true;
    } else if (creating) {
        snapshot_editor_set_failed(&ctx->editor, creating, "the volume has moved meanwhile");
    }
    ctx->editor.row.generation = zero_id;
    ctx->editor.row.fetch_error = (struct bytes){0};
    ctx->editor.row.versions_n = 0;
    ctx->task->state = TASK_NEW;
}

static bool has_volumes(const struct set_ctx *ctx, const struct volume_snapshot *s)
{
    for (uint32_t k = 0; k < s->volumes_n; k++) {
        const struct volume *v = volumes_get(ctx->w->draft.base, &s->volumes[k]);

        if (v && v->state != VOLUME_STATE_REMOVING)
            return true;
    }
    return false;
}

/* A host that has been away may learn of the volume table before it learns of the takeover. */
static bool may_fail_back(struct set_ctx *ctx)
{
    const struct context *c = ctx->w->context;

    return state_first_any(c->catalog.state, TABLE_ID_REALM, (struct bytes){0}) &&
           ((!c->caught_up && members_alive_count(c->catalog.members) > 1) ||
            replicas_may_return(&c->catalog, &ctx->editor.set, &ctx->editor.mem));
}

static void remove_orphans(struct set_ctx *ctx)
{
    if (may_fail_back(ctx))
        return;
    for (uint32_t k = 0; k < ctx->editor.row.snapshots_n; k++) {
        if (!has_volumes(ctx, &ctx->editor.snapshots[k]))
            snapshot_editor_remove(&ctx->editor, &ctx->editor.snapshots[k]);
    }
    if (!copy_set_first(ctx->w->draft.base, &ctx->editor.set))
        snapshot_editor_prune(&ctx->editor, /* keep= */ 0, /* spared= */ NULL);
}

static void add_migration_snapshot(struct set_ctx *ctx)
{
    struct ulid release = migration_snapshots_find_due(
        &ctx->w->context->catalog, ctx->w->turn->state, ctx->editor.first_volume);

    if (!ulid_is_zero(&release))
        (void)snapshot_editor_add(&ctx->editor,
                                  (struct volume_snapshot){.id = turn_ulid(ctx->w->turn),
                                                           .reason = SNAPSHOT_REASON_UPDATE,
                                                           .next_version = release});
}

static void plan_changes(struct set_ctx *ctx)
{
    if (!ctx->editor.first_volume) {
        snapshot_fetch_release(&ctx->editor);
        remove_orphans(ctx);
        return;
    }
    if (!is_label_loaded(&ctx->editor))
        return;
    forget_removed_services(ctx);
    for (uint32_t k = 0; k < ctx->group.services_n; k++) {
        if (!is_admitted(ctx, ctx->group.services[k]))
            try_admit(ctx, ctx->group.services[k]);
    }
    if (ctx->takes_snapshots && !snapshot_find_creating(&ctx->editor.row))
        add_migration_snapshot(ctx);
}

static void start_task_if_needed(struct set_ctx *ctx, bool is_open)
{
    const struct volume_snapshot *creating = snapshot_find_creating(&ctx->editor.row);
    bool has_work = creating || ctx->editor.row.unsynced ||
                    (ctx->editor.first_volume && !is_label_loaded(&ctx->editor));

    if (is_restore(creating) && !acquire_lock(ctx))
        return;
    /* A failure of some other task does not delay a snapshot. */
    if (creating && !is_restore(creating) && ctx->task->state == TASK_FAILED)
        ctx->task->state = TASK_NEW;
    if (has_work && is_open && pool_ops_is_task_due(ctx->w, ctx->task))
        start_task(ctx);
}

/* Writing a row in table `copy` makes this host delete the set's directory, and the pool if it is empty. */
static void delete_snapshot_row(struct set_ctx *ctx)
{
    snapshot_editor_delete(&ctx->editor);
    if (ctx->editor.row_existed && !ctx->editor.first_volume) {
        struct copy_row row = pool_ops_read_row(ctx->w, &ctx->w->context->self, &ctx->editor.set);

        pool_ops_write_row(ctx->w, &ctx->editor.set, &row);
    }
}

static void reconcile_set(struct set_ctx *ctx)
{
    bool is_open = !ctx->editor.first_volume ||
                   fencing_is_pool_open(ctx->w->context, ctx->editor.first_volume);

    if (!ulid_is_zero(&ctx->editor.row.generation) && !is_label_loaded(&ctx->editor))
        leave_generation(ctx);
    if (ctx->task->state == TASK_DONE)
        apply_result(ctx);
    if (ctx->task->state == TASK_FAILED)
        apply_failure(ctx);
    if (ctx->editor.first_volume && is_open) {
        enforce_timeouts(ctx);
        snapshot_fetch_run(ctx->w, &ctx->editor, /* may_edit= */ !is_in_progress(ctx->task));
    }
    if (!is_in_progress(ctx->task) && is_open &&
        !(ctx->editor.first_volume &&
          ulid_equal(&ctx->editor.first_volume->home, &ctx->w->context->self) &&
          copy_home_may_be_replaced(ctx->w, ctx->editor.first_volume)))
        plan_changes(ctx);
    if (has_lock(ctx) && !is_restore(snapshot_find_creating(&ctx->editor.row)))
        release_lock(ctx);
    if (!ctx->editor.row.snapshots_n && !ctx->takes_snapshots &&
        (!ctx->editor.first_volume ||
         (!ctx->editor.row_existed && !ctx->editor.row.fetch_error.len)))
        delete_snapshot_row(ctx);
    else if (snapshot_editor_write(&ctx->editor))
        start_task_if_needed(ctx, is_open);
}

static void load_and_reconcile_set(struct volume_ctx *w, struct local_instances *locals,
                                   const struct ulid *set)
{
    struct set_ctx ctx = {.w = w, .locals = locals, .task = get_task(w->tasks, w->turn, set)};

    snapshot_editor_init(&ctx.editor, w->context, w->turn, set);
    if (ctx.editor.first_volume) {
        ctx.group =
            volumes_group(&w->context->catalog, ctx.editor.first_volume->name, &ctx.editor.mem);
        ctx.takes_snapshots =
            serving_takes_snapshots(&w->context->catalog, ctx.editor.first_volume, &ctx.group);
    }
    reconcile_set(&ctx);
    snapshot_editor_deinit(&ctx.editor);
}

void snapshot_home_reconcile(struct volume_ctx *w, struct local_instances *locals)
{
    const struct ulid *self = &w->context->self;
    struct buf sets = {0};
    const struct volume *v;
    struct ulid set;

    for (const struct row *row = state_first(w->turn->state, TABLE_ID_SNAPSHOT, ulid_bytes(self));
         row; row = state_next(w->turn->state, row, ulid_bytes(self))) {
        memcpy(set.b, row->key.data + sizeof(self->b), sizeof(set.b));
        v = copy_set_first(w->draft.base, &set);
        if (w->draft.base->sequence && (!v || !ulid_equal(&v->home, self)))
            buf_append(&sets, set.b, sizeof(set.b));
    }
    VOLUMES_FOREACH (v, w) {
        if (volume_is_pooled(v) && ulid_equal(&v->home, self) && pool_ops_first_volume(w, v) == v)
            buf_append(&sets, v->pool.set.b, sizeof(set.b));
    }
    for (size_t k = 0; k < sets.len; k += sizeof(set.b)) {
        memcpy(set.b, sets.data + k, sizeof(set.b));
        load_and_reconcile_set(w, locals, &set);
    }
    buf_deinit(&sets);
}

/* ---- requests ---- */

static void record_request(struct snapshot_editor *editor, const struct snapshot_request *request)
{
    bool restores = request->action == SNAPSHOT_ACTION_RESTORE;

    if (!editor->first_volume || snapshot_find(&editor->row, &request->id))
        return;
    if (!is_label_loaded(editor)) { /* the row makes the next step read the label */
        (void)snapshot_editor_write(editor);
        return;
    }
    const struct volume_snapshot *source = snapshot_find(&editor->row, &request->snapshot);
    const char *why =
        snapshot_why_blocked(&editor->context->catalog, editor->turn->state, editor->first_volume,
                             /* source= */ NULL, &editor->mem);
    struct volume_snapshot *s = snapshot_editor_add(
        editor, (struct volume_snapshot){.id = request->id,
                                         .reason = restores ? SNAPSHOT_REASON_RESTORE
                                                            : SNAPSHOT_REASON_REQUEST,
                                         .source = restores ? request->snapshot : zero_id});

    if (!why && restores && (!source || source->state != SNAPSHOT_STATE_READY))
        why = "the snapshot has been removed";
    if (s && why)
        snapshot_editor_set_failed(editor, s, why);
    (void)snapshot_editor_write(editor);
}

void snapshot_home_submit(struct tasks *tasks, struct context *c, struct turn *t,
                          const struct snapshot_request *request)
{
    struct task *task = get_task(tasks, t, &request->set);
    struct snapshot_editor editor;

    if (t->wall_us / KITH_MS > request->until_ms || is_in_progress(task))
        return;
    snapshot_editor_init(&editor, c, t, &request->set);

    struct volume_snapshot *target = snapshot_editor_find(&editor, &request->snapshot);
    bool busy = snapshot_find_creating(&editor.row) != NULL;

    if (!busy && request->action != SNAPSHOT_ACTION_REMOVE) {
        if (task->state == TASK_FAILED) /* or the new snapshot would get that task's error */
            task->state = TASK_NEW;
        record_request(&editor, request);
    } else if (!busy && target) {
        snapshot_editor_remove(&editor, target);
        (void)snapshot_editor_write(&editor);
    }
    snapshot_editor_deinit(&editor);
}
