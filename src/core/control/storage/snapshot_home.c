#include "core/control/storage/snapshot_home.h"

#include "core/control/catalog/service_status.h"
#include "core/control/catalog/spec_diff.h"
#include "core/control/catalog/versions.h"
#include "core/control/host/fencing.h"
#include "core/control/host/mounting.h"
#include "core/control/storage/copy_home.h"
#include "core/control/storage/copy_pause.h"
#include "core/control/storage/copy_work.h"
#include "core/control/storage/snapshot_ledger.h"
#include "core/wire/gen/backup.h"

#include <string.h>

#define TOO_SLOW "the pool has not answered in time, and the new version has started without it"

static const struct ulid none;

/* Context for processing one copy set. */
struct visit {
    struct volume_work *w;
    struct locals *locals;
    struct snapshot_ledger ledger;
    struct task *task;
    struct volume_group group; /* empty unless this host is the home */
    /* The number of pre-update snapshots to keep. */
    uint32_t keep;
};

static struct task *get_task(struct tasks *tasks, const struct turn *t, const struct ulid *set)
{
    return tasks_get(tasks, t, TASK_SAVE, set, set);
}

/* Includes a finished task whose result has not been applied to the row yet. */
static bool is_in_progress(const struct task *task)
{
    return task->state == TASK_RUNNING || task->state == TASK_DONE;
}

static bool is_label_loaded(const struct snapshot_ledger *l)
{
    return l->first && ulid_equal(&l->row.generation, &l->first->pool.generation);
}

static bool is_restore(const struct volume_snapshot *s)
{
    return s && s->reason == SNAPSHOT_REASON_RESTORE;
}

/* ---- admission of service versions ---- */

static bool is_admitted(const struct visit *visit, const struct service *s)
{
    const struct data_version *own = snapshot_version_of(&visit->ledger.row, &s->id);

    return own && ulid_equal(&own->version, &s->row.spec);
}

/* The snapshot to restore before the service may start; zero if none. */
static struct ulid pending_restore(const struct visit *visit, const struct service *s)
{
    const struct data_version *own = snapshot_version_of(&visit->ledger.row, &s->id);

    if (!own || is_admitted(visit, s))
        return none;
    return snapshot_of_rollback(visit->w->turn->state, s, own->newest_us);
}

static bool has_pending_restore(const struct visit *visit, const struct service *s)
{
    struct ulid snapshot = pending_restore(visit, s);

    return !ulid_is_zero(&snapshot);
}

struct instance_summary {
    bool pending;  /* an instance is about to start */
    bool stopping; /* an instance is stopping */
    bool started;  /* an instance already runs the current version */
};

static struct instance_summary summarize_instances(const struct visit *visit,
                                                   const struct service *s)
{
    struct instance_summary summary = {0};
    struct local *i;

    TREE_FOREACH_FROM(i, local_tree, locals_first(visit->locals))
    {
        if (!ulid_equal(&i->service, &s->id))
            continue;
        summary.pending |= i->phase == PHASE_IDLE && i->state == INSTANCE_STATE_PENDING;
        summary.stopping |= i->phase == PHASE_ENDING;
        summary.started |= i->phase > PHASE_CLAIMING && ulid_equal(&i->spec_id, &s->row.spec);
    }
    return summary;
}

/* An automatic rollback does not count as an update: its snapshot could evict the snapshot from before the failed
 * version. */
static bool is_update(struct visit *visit, const struct service *s)
{
    const struct state *state = visit->w->turn->state;
    const struct data_version *own = snapshot_version_of(&visit->ledger.row, &s->id);
    struct ulid last = own ? own->version : none;

    if (own ? version_applied_us(state, &s->id, &s->row.spec) <= own->newest_us
            : !version_find_previous(state, &s->id, &s->row.spec, &last))
        return false;
    const struct service_spec *previous = version_spec(state, &s->id, &last, &visit->ledger.mem);

    return !previous || !spec_same_process(previous, service_spec(&visit->w->context->catalog, s));
}

static struct volume_snapshot *add_service_snapshot(struct visit *visit, const struct service *s,
                                                    const struct ulid *source)
{
    const struct data_version *own = snapshot_version_of(&visit->ledger.row, &s->id);

    return snapshot_ledger_add(&visit->ledger,
                               (struct volume_snapshot){.id = turn_ulid(visit->w->turn),
                                                        .reason = source ? SNAPSHOT_REASON_RESTORE
                                                                         : SNAPSHOT_REASON_UPDATE,
                                                        .service = s->id,
                                                        .version = own ? own->version : none,
                                                        .next_version = s->row.spec,
                                                        .source = source ? *source : none});
}

/* The error of the last failed attempt, or NULL if there is none or a retry is due. */
static const char *recent_failure(struct visit *visit, const struct service *s)
{
    for (uint32_t k = visit->ledger.row.snapshots_n; k-- > 0;) {
        const struct volume_snapshot *last = &visit->ledger.snapshots[k];

        if (last->state != SNAPSHOT_STATE_FAILED || !ulid_equal(&last->next_version, &s->row.spec))
            continue;
        const struct task *pause =
            tasks_get(visit->w->tasks, visit->w->turn, TASK_WAIT, &s->id, &last->id);

        return volume_work_is_due(visit->w, pause->updated_us + SNAPSHOT_RESTORE_RETRY)
                   ? NULL
                   : arena_str(&visit->ledger.mem, last->error);
    }
    return NULL;
}

static void begin_rollback(struct visit *visit, const struct service *s, const struct ulid *source)
{
    const struct catalog *c = &visit->w->context->catalog;
    const struct volume *v = snapshot_volume_of(c, service_spec(c, s));
    const char *why = recent_failure(visit, s);

    if (!why)
        why = snapshot_find_obstacle(c, visit->w->turn->state, v ? v : visit->ledger.first, source,
                                     &visit->ledger.mem);
    snapshot_ledger_block(&visit->ledger, &s->id, why ? why : "");
    if (!why && !snapshot_find_creating(&visit->ledger.row))
        (void)add_service_snapshot(visit, s, source);
}

/* Begins a pending rollback, or admits the version if it needs no snapshot. Otherwise requests the snapshot once an
 * instance is about to start and none is stopping. If the row is full, admits without a snapshot. */
static void try_admit(struct visit *visit, const struct service *s)
{
    struct ulid source = pending_restore(visit, s);
    struct instance_summary summary = summarize_instances(visit, s);

    if (!ulid_is_zero(&source))
        begin_rollback(visit, s, &source);
    else if (summary.started || !visit->keep || !is_update(visit, s))
        snapshot_ledger_admit(&visit->ledger, &s->id, &s->row.spec);
    else if (summary.pending && !summary.stopping && !snapshot_find_creating(&visit->ledger.row) &&
             !add_service_snapshot(visit, s, NULL))
        snapshot_ledger_admit(&visit->ledger, &s->id, &s->row.spec);
}

static void forget_removed_services(struct visit *visit)
{
    uint32_t n = 0;

    for (uint32_t k = 0; k < visit->ledger.row.versions_n; k++) {
        bool mounts = false;

        for (uint32_t i = 0; i < visit->group.services_n; i++)
            mounts |= ulid_equal(&visit->group.services[i]->id, &visit->ledger.versions[k].service);
        if (mounts || catalog_get(&visit->w->context->catalog, &visit->ledger.versions[k].service))
            visit->ledger.versions[n++] = visit->ledger.versions[k];
    }
    visit->ledger.row.versions_n = n;
}

/* ---- timeouts of the pool ---- */

/* Only the label shows whether the restore for a rollback has been done. */
static bool needs_label(const struct visit *visit)
{
    for (uint32_t k = 0; k < visit->group.services_n; k++) {
        struct ulid source =
            snapshot_of_rollback(visit->w->turn->state, visit->group.services[k], 0);

        if (!ulid_is_zero(&source))
            return true;
    }
    return false;
}

static void admit_without_snapshot(struct visit *visit, const struct service *s)
{
    struct volume_snapshot *creating = snapshot_ledger_find_creating(&visit->ledger);

    visit->ledger.row.generation = visit->ledger.first->pool.generation;
    visit->task->state = TASK_NEW; /* the result is ignored, and the next task kills this one */
    if (visit->keep && is_update(visit, s)) {
        if (!creating || !ulid_equal(&creating->service, &s->id))
            creating = add_service_snapshot(visit, s, /* source= */ NULL);
        if (creating)
            snapshot_ledger_fail(&visit->ledger, creating, TOO_SLOW);
    }
    snapshot_ledger_admit(&visit->ledger, &s->id, &s->row.spec);
}

static void enforce_timeouts(struct visit *visit)
{
    if (is_restore(snapshot_find_creating(&visit->ledger.row)) ||
        (!is_label_loaded(&visit->ledger) && needs_label(visit)))
        return;
    for (uint32_t k = 0; k < visit->group.services_n; k++) {
        const struct service *s = visit->group.services[k];

        if (is_admitted(visit, s) || has_pending_restore(visit, s))
            continue;
        struct instance_summary summary = summarize_instances(visit, s);

        if (!summary.pending || summary.stopping)
            continue;
        const struct task *wait =
            tasks_get(visit->w->tasks, visit->w->turn, TASK_SAVE_WAIT, &s->id, &s->row.spec);

        if (volume_work_is_due(visit->w, wait->updated_us + SNAPSHOT_TIMEOUT))
            admit_without_snapshot(visit, s);
    }
}

/* ---- the data lock ---- */

static bool has_lock(const struct visit *visit)
{
    const struct data_lock *lock = &visit->w->context->data_lock;

    return lock->mode == DATA_LOCK_REPLACE && ulid_equal(&lock->copy_set, &visit->ledger.set);
}

/* Returns true once the lock is held and no instance uses the data. */
static bool acquire_lock(struct visit *visit)
{
    struct context *c = visit->w->context;
    const struct volume *v;

    if (c->data_lock.mode == DATA_LOCK_NONE) {
        c->data_lock = (struct data_lock){
            .mode = DATA_LOCK_REPLACE,
            .labelled = !ulid_is_zero(&snapshot_find_creating(&visit->ledger.row)->service),
            .copy_set = visit->ledger.set};
        c->dirty = true;
    }
    SET_FOREACH(v, visit->w, visit->ledger.first)
    {
        if (mounting_is_used(visit->locals, v->name))
            return false;
    }
    return has_lock(visit);
}

/* An instance that had exhausted its restarts on the previous data may start again. */
static void release_lock(struct visit *visit)
{
    struct context *c = visit->w->context;
    struct local *i;

    TREE_FOREACH_FROM(i, local_tree, locals_first(visit->locals))
    {
        if (!mounting_is_locked(c, &c->data_lock, i))
            continue;
        i->retry_us = visit->w->turn->now_us;
        if (i->state == INSTANCE_STATE_FAILED && !i->run_ms)
            i->state = INSTANCE_STATE_STOPPED;
    }
    c->data_lock = (struct data_lock){0};
    c->dirty = true;
}

/* ---- the task ---- */

void snapshot_home_run(struct volume_work *w, struct task *task, const struct ulid *subject,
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
    copy_pause_run(w, task, &e);
    buf_deinit(&encoded);
}

/* A manual restore also admits the services that were waiting for a different restore: the operator has chosen the
 * data. */
static void admit_after_snapshot(struct visit *visit, const struct volume_snapshot *s)
{
    if (!ulid_is_zero(&s->service)) {
        snapshot_ledger_admit(&visit->ledger, &s->service, &s->next_version);
        return;
    }
    for (uint32_t k = 0; is_restore(s) && k < visit->group.services_n; k++) {
        if (has_pending_restore(visit, visit->group.services[k]))
            snapshot_ledger_admit(&visit->ledger, &visit->group.services[k]->id,
                                  &visit->group.services[k]->row.spec);
    }
}

/* The row was already written in this step, so changes made to it here affect only the label. */
static void start_task(struct visit *visit)
{
    const struct volume_snapshot *creating = snapshot_find_creating(&visit->ledger.row);
    struct ulid *gone =
        arena_array(&visit->ledger.mem, SNAPSHOT_ORDER_REMOVE_MAX_ITEMS, sizeof(*gone));
    struct snapshot_order order = {.set = visit->ledger.set, .remove = gone};
    struct data_label label = {0};

    for (uint32_t k = 0; k < visit->ledger.row.snapshots_n; k++) {
        if (visit->ledger.snapshots[k].state >= SNAPSHOT_STATE_FAILED)
            gone[order.remove_n++] = visit->ledger.snapshots[k].id;
    }
    if (creating) {
        order.create = creating->id;
        order.source = creating->source;
        admit_after_snapshot(visit, creating);
    }
    if (visit->ledger.first)
        order.generation = visit->ledger.first->pool.generation;
    if (is_label_loaded(&visit->ledger)) {
        label = (struct data_label){.versions = visit->ledger.versions,
                                    .versions_n = visit->ledger.row.versions_n};
        order.label = &label;
    }
    snapshot_home_run(visit->w, visit->task, &visit->ledger.set, &order);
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
static void compare_with_pool(struct visit *visit, const struct snapshot_result *result)
{
    uint32_t n = 0;

    for (uint32_t k = 0; k < visit->ledger.row.snapshots_n; k++) {
        const struct volume_snapshot *s = &visit->ledger.snapshots[k];

        if (s->state != SNAPSHOT_STATE_REMOVING || is_present(result, &s->id))
            visit->ledger.snapshots[n++] = *s;
        visit->ledger.row.unsynced |=
            s->state >= SNAPSHOT_STATE_FAILED && is_present(result, &s->id);
    }
    visit->ledger.row.snapshots_n = n;
    for (uint32_t k = 0; k < n; k++) {
        struct volume_snapshot *s = &visit->ledger.snapshots[k];

        if (s->state == SNAPSHOT_STATE_READY && !is_present(result, &s->id))
            snapshot_ledger_fail(&visit->ledger, s, "it is missing from the pool");
    }
}

/* `why` is NULL after a success. */
static void finish_snapshot(struct visit *visit, struct volume_snapshot *s, const char *why)
{
    if (why)
        snapshot_ledger_fail(&visit->ledger, s, why);
    else
        snapshot_ledger_succeed(&visit->ledger, s);
    if (!why || !is_restore(s))
        admit_after_snapshot(visit, s);
    if (s->reason == SNAPSHOT_REASON_UPDATE && visit->keep)
        snapshot_ledger_prune(&visit->ledger, visit->keep);
}

static void apply_result(struct visit *visit)
{
    struct snapshot_result result;
    struct wire_error err;

    if (snapshot_result_decode(&result,
                               arena_bytes(&visit->ledger.mem, buf_bytes(&visit->task->result)),
                               &visit->ledger.mem, &err) != 0) {
        task_end(visit->task, visit->w->turn, /* bytes= */ 0,
                 bytes_str("its result is unreadable"));
        return;
    }
    visit->task->state = TASK_NEW;
    visit->ledger.row.unsynced = false;
    compare_with_pool(visit, &result);

    struct volume_snapshot *creating = snapshot_ledger_find_creating(&visit->ledger);

    if (creating)
        finish_snapshot(visit, creating,
                        result.error.len ? arena_str(&visit->ledger.mem, result.error) : NULL);
    if (visit->ledger.first && !is_label_loaded(&visit->ledger)) {
        visit->ledger.row.generation = visit->ledger.first->pool.generation;
        visit->ledger.row.versions_n = result.label.versions_n;
        for (uint32_t k = 0; k < result.label.versions_n; k++)
            visit->ledger.versions[k] = result.label.versions[k];
    }
}

/* A restore that ended without a result may have replaced the data, so it is repeated. */
static void apply_failure(struct visit *visit)
{
    struct volume_snapshot *creating = snapshot_ledger_find_creating(&visit->ledger);

    if (creating && !is_restore(creating))
        finish_snapshot(visit, creating, buf_cstr(&visit->task->why));
}

/* ---- one set ---- */

/* The set has moved or failed over. The next comparison with the pool shows whether an interrupted restore has saved
 * the previous data. */
static void leave_generation(struct visit *visit)
{
    struct volume_snapshot *creating = snapshot_ledger_find_creating(&visit->ledger);

    if (is_restore(creating)) {
        creating->state = SNAPSHOT_STATE_READY;
        creating->error = bytes_str("the volume has moved during the restore");
        visit->ledger.row.unsynced = true;
    } else if (creating) {
        snapshot_ledger_fail(&visit->ledger, creating, "the volume has moved meanwhile");
    }
    visit->ledger.row.generation = none;
    visit->ledger.row.versions_n = 0;
    visit->task->state = TASK_NEW;
}

static bool has_volumes(const struct visit *visit, const struct volume_snapshot *s)
{
    for (uint32_t k = 0; k < s->volumes_n; k++) {
        const struct volume *v = volumes_get(visit->w->draft.base, &s->volumes[k]);

        if (v && v->state != VOLUME_STATE_REMOVING)
            return true;
    }
    return false;
}

static void remove_orphans(struct visit *visit)
{
    for (uint32_t k = 0; k < visit->ledger.row.snapshots_n; k++) {
        if (!has_volumes(visit, &visit->ledger.snapshots[k]))
            snapshot_ledger_remove(&visit->ledger, &visit->ledger.snapshots[k]);
    }
    if (!copy_set_first(visit->w->draft.base, &visit->ledger.set))
        snapshot_ledger_prune(&visit->ledger, /* keep= */ 0);
}

static void plan_changes(struct visit *visit)
{
    if (!visit->ledger.first) {
        remove_orphans(visit);
        return;
    }
    if (!is_label_loaded(&visit->ledger))
        return;
    forget_removed_services(visit);
    for (uint32_t k = 0; k < visit->group.services_n; k++) {
        if (!is_admitted(visit, visit->group.services[k]))
            try_admit(visit, visit->group.services[k]);
    }
}

static void start_task_if_needed(struct visit *visit, bool is_open)
{
    const struct volume_snapshot *creating = snapshot_find_creating(&visit->ledger.row);
    bool wanted = creating || visit->ledger.row.unsynced ||
                  (visit->ledger.first && !is_label_loaded(&visit->ledger));

    if (is_restore(creating) && !acquire_lock(visit))
        return;
    /* A failure of some other task does not delay a snapshot. */
    if (creating && !is_restore(creating) && visit->task->state == TASK_FAILED)
        visit->task->state = TASK_NEW;
    if (wanted && is_open && copy_work_may_try(visit->w, visit->task))
        start_task(visit);
}

/* Writing a row in table `copy` makes this host delete the set's directory, and the pool if it is empty. */
static void retire_row(struct visit *visit)
{
    snapshot_ledger_delete(&visit->ledger);
    if (visit->ledger.existed && !visit->ledger.first) {
        struct copy_row row =
            copy_work_read(visit->w, &visit->w->context->self, &visit->ledger.set);

        copy_work_write(visit->w, &visit->ledger.set, &row);
    }
}

static void reconcile_set(struct visit *visit)
{
    bool is_open =
        !visit->ledger.first || fencing_is_pool_open(visit->w->context, visit->ledger.first);

    if (!ulid_is_zero(&visit->ledger.row.generation) && !is_label_loaded(&visit->ledger))
        leave_generation(visit);
    if (visit->task->state == TASK_DONE)
        apply_result(visit);
    if (visit->task->state == TASK_FAILED)
        apply_failure(visit);
    if (visit->ledger.first && is_open)
        enforce_timeouts(visit);
    if (!is_in_progress(visit->task) && is_open &&
        !(visit->ledger.first && ulid_equal(&visit->ledger.first->home, &visit->w->context->self) &&
          copy_home_may_be_replaced(visit->w, visit->ledger.first)))
        plan_changes(visit);
    if (has_lock(visit) && !is_restore(snapshot_find_creating(&visit->ledger.row)))
        release_lock(visit);
    if (!visit->ledger.row.snapshots_n && !visit->keep &&
        (!visit->ledger.first || !visit->ledger.existed))
        retire_row(visit);
    else if (snapshot_ledger_write(&visit->ledger))
        start_task_if_needed(visit, is_open);
}

static void visit_set(struct volume_work *w, struct locals *locals, const struct ulid *set)
{
    struct visit visit = {.w = w, .locals = locals, .task = get_task(w->tasks, w->turn, set)};

    snapshot_ledger_init(&visit.ledger, w->context, w->turn, set);
    if (visit.ledger.first) {
        visit.group =
            volumes_group(&w->context->catalog, visit.ledger.first->name, &visit.ledger.mem);
        visit.keep = copy_policy_of(&w->context->catalog, &visit.group).snapshots;
    }
    reconcile_set(&visit);
    snapshot_ledger_deinit(&visit.ledger);
}

void snapshot_home_reconcile(struct volume_work *w, struct locals *locals)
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
        if (volume_is_pooled(v) && ulid_equal(&v->home, self) && copy_work_first(w, v) == v)
            buf_append(&sets, v->pool.set.b, sizeof(set.b));
    }
    for (size_t k = 0; k < sets.len; k += sizeof(set.b)) {
        memcpy(set.b, sets.data + k, sizeof(set.b));
        visit_set(w, locals, &set);
    }
    buf_deinit(&sets);
}

/* ---- requests ---- */

static void record_request(struct snapshot_ledger *l, const struct snapshot_request *request)
{
    bool restores = request->action == SNAPSHOT_ACTION_RESTORE;

    if (!l->first || snapshot_find(&l->row, &request->id))
        return;
    if (!is_label_loaded(l)) { /* the row makes the next step read the label */
        (void)snapshot_ledger_write(l);
        return;
    }
    const struct volume_snapshot *source = snapshot_find(&l->row, &request->snapshot);
    const char *why = snapshot_find_obstacle(&l->context->catalog, l->turn->state, l->first,
                                             /* source= */ NULL, &l->mem);
    struct volume_snapshot *s = snapshot_ledger_add(
        l, (struct volume_snapshot){.id = request->id,
                                    .reason = restores ? SNAPSHOT_REASON_RESTORE
                                                       : SNAPSHOT_REASON_REQUEST,
                                    .source = restores ? request->snapshot : none});

    if (!why && restores && (!source || source->state != SNAPSHOT_STATE_READY))
        why = "the snapshot has been removed";
    if (s && why)
        snapshot_ledger_fail(l, s, why);
    (void)snapshot_ledger_write(l);
}

void snapshot_home_submit(struct tasks *tasks, struct context *c, struct turn *t,
                          const struct snapshot_request *request)
{
    struct snapshot_ledger l;

    if (t->wall_us / KITH_MS > request->until_ms ||
        is_in_progress(get_task(tasks, t, &request->set)))
        return;
    snapshot_ledger_init(&l, c, t, &request->set);

    struct volume_snapshot *named = snapshot_ledger_find(&l, &request->snapshot);
    bool busy = snapshot_find_creating(&l.row) != NULL;

    if (!busy && request->action != SNAPSHOT_ACTION_REMOVE) {
        record_request(&l, request);
    } else if (!busy && named) {
        snapshot_ledger_remove(&l, named);
        (void)snapshot_ledger_write(&l);
    }
    snapshot_ledger_deinit(&l);
}
