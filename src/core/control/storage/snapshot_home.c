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
    struct snapshot_ledger l;
    struct task *task;
    struct volume_group group; /* empty unless this host is the home */
    uint32_t keep;
};

static struct task *task_of(struct tasks *tasks, const struct turn *t, const struct ulid *set)
{
    return tasks_get(tasks, t, TASK_SAVE, set, set);
}

/* Includes a finished task whose result has not been applied to the row yet. */
static bool is_under_way(const struct task *task)
{
    return task->state == TASK_RUNNING || task->state == TASK_DONE;
}

static bool is_loaded(const struct snapshot_ledger *l)
{
    return l->first && ulid_equal(&l->row.generation, &l->first->pool.generation);
}

static bool is_restore(const struct volume_snapshot *s)
{
    return s && s->reason == SNAPSHOT_REASON_RESTORE;
}

/* ---- admission of service versions ---- */

static bool is_admitted(const struct visit *at, const struct service *s)
{
    const struct data_version *own = snapshot_version_of(&at->l.row, &s->id);

    return own && ulid_equal(&own->version, &s->row.spec);
}

/* The snapshot to restore before the service may start; zero if none. */
static struct ulid owed_restore(const struct visit *at, const struct service *s)
{
    const struct data_version *own = snapshot_version_of(&at->l.row, &s->id);

    if (!own || is_admitted(at, s))
        return none;
    return snapshot_of_rollback(at->w->turn->state, s, own->newest_us);
}

static bool owes_restore(const struct visit *at, const struct service *s)
{
    struct ulid snapshot = owed_restore(at, s);

    return !ulid_is_zero(&snapshot);
}

struct presence {
    bool waits;   /* an instance is about to start */
    bool ends;    /* an instance is stopping */
    bool started; /* an instance already runs the current version */
};

static struct presence presence_of(const struct visit *at, const struct service *s)
{
    struct presence p = {0};
    struct local *i;

    TREE_FOREACH_FROM(i, local_tree, locals_first(at->locals))
    {
        if (!ulid_equal(&i->service, &s->id))
            continue;
        p.waits |= i->phase == PHASE_IDLE && i->state == INSTANCE_STATE_PENDING;
        p.ends |= i->phase == PHASE_ENDING;
        p.started |= i->phase > PHASE_CLAIMING && ulid_equal(&i->spec_id, &s->row.spec);
    }
    return p;
}

/* An automatic rollback does not count as an update: its snapshot could evict the snapshot from before the failed
 * version. */
static bool is_update(struct visit *at, const struct service *s)
{
    const struct state *state = at->w->turn->state;
    const struct data_version *own = snapshot_version_of(&at->l.row, &s->id);
    struct ulid last = own ? own->version : none;

    if (own ? version_applied_us(state, &s->id, &s->row.spec) <= own->newest_us
            : !version_before(state, &s->id, &s->row.spec, &last))
        return false;
    const struct service_spec *former = version_spec(state, &s->id, &last, &at->l.mem);

    return !former || !spec_same_process(former, service_spec(&at->w->context->catalog, s));
}

static struct volume_snapshot *add_for(struct visit *at, const struct service *s,
                                       const struct ulid *source)
{
    const struct data_version *own = snapshot_version_of(&at->l.row, &s->id);

    return snapshot_ledger_add(&at->l,
                               (struct volume_snapshot){.id = turn_ulid(at->w->turn),
                                                        .reason = source ? SNAPSHOT_REASON_RESTORE
                                                                         : SNAPSHOT_REASON_UPDATE,
                                                        .service = s->id,
                                                        .version = own ? own->version : none,
                                                        .next_version = s->row.spec,
                                                        .source = source ? *source : none});
}

/* The error of the last failed attempt, or NULL if there is none or a retry is due. */
static const char *recent_failure(struct visit *at, const struct service *s)
{
    for (uint32_t k = at->l.row.snapshots_n; k-- > 0;) {
        const struct volume_snapshot *last = &at->l.snapshots[k];

        if (last->state != SNAPSHOT_STATE_FAILED || !ulid_equal(&last->next_version, &s->row.spec))
            continue;
        const struct task *pause =
            tasks_get(at->w->tasks, at->w->turn, TASK_WAIT, &s->id, &last->id);

        return volume_work_is_due(at->w, pause->at_us + SNAPSHOT_RESTORE_RETRY)
                   ? NULL
                   : arena_str(&at->l.mem, last->error);
    }
    return NULL;
}

static void begin_rollback(struct visit *at, const struct service *s, const struct ulid *source)
{
    const struct catalog *c = &at->w->context->catalog;
    const struct volume *v = snapshot_volume_of(c, service_spec(c, s));
    const char *why = recent_failure(at, s);

    if (!why)
        why = snapshot_obstacle(c, at->w->turn->state, v ? v : at->l.first, source, &at->l.mem);
    snapshot_ledger_block(&at->l, &s->id, why ? why : "");
    if (!why && !snapshot_creating(&at->l.row))
        (void)add_for(at, s, source);
}

static void consider(struct visit *at, const struct service *s)
{
    struct ulid source = owed_restore(at, s);
    struct presence p = presence_of(at, s);

    if (!ulid_is_zero(&source))
        begin_rollback(at, s, &source);
    else if (p.started || !at->keep || !is_update(at, s))
        snapshot_ledger_admit(&at->l, &s->id, &s->row.spec);
    else if (p.waits && !p.ends && !snapshot_creating(&at->l.row) && !add_for(at, s, NULL))
        snapshot_ledger_admit(&at->l, &s->id, &s->row.spec);
}

static void forget_removed_services(struct visit *at)
{
    uint32_t n = 0;

    for (uint32_t k = 0; k < at->l.row.versions_n; k++) {
        bool mounts = false;

        for (uint32_t i = 0; i < at->group.services_n; i++)
            mounts |= ulid_equal(&at->group.services[i]->id, &at->l.versions[k].service);
        if (mounts || catalog_get(&at->w->context->catalog, &at->l.versions[k].service))
            at->l.versions[n++] = at->l.versions[k];
    }
    at->l.row.versions_n = n;
}

/* ---- timeouts of the pool ---- */

/* Only the label shows whether the restore for a rollback has been done. */
static bool needs_label(const struct visit *at)
{
    for (uint32_t k = 0; k < at->group.services_n; k++) {
        struct ulid source = snapshot_of_rollback(at->w->turn->state, at->group.services[k], 0);

        if (!ulid_is_zero(&source))
            return true;
    }
    return false;
}

static void stop_waiting(struct visit *at, const struct service *s)
{
    struct volume_snapshot *creating = snapshot_ledger_creating(&at->l);

    at->l.row.generation = at->l.first->pool.generation;
    at->task->state = TASK_NEW; /* the result is ignored, and the next task kills this one */
    if (at->keep && is_update(at, s)) {
        if (!creating || !ulid_equal(&creating->service, &s->id))
            creating = add_for(at, s, /* source= */ NULL);
        if (creating)
            snapshot_ledger_fail(&at->l, creating, TOO_SLOW);
    }
    snapshot_ledger_admit(&at->l, &s->id, &s->row.spec);
}

static void limit_waits(struct visit *at)
{
    if (is_restore(snapshot_creating(&at->l.row)) || (!is_loaded(&at->l) && needs_label(at)))
        return;
    for (uint32_t k = 0; k < at->group.services_n; k++) {
        const struct service *s = at->group.services[k];

        if (is_admitted(at, s) || owes_restore(at, s))
            continue;
        struct presence p = presence_of(at, s);

        if (!p.waits || p.ends)
            continue;
        const struct task *wait =
            tasks_get(at->w->tasks, at->w->turn, TASK_SAVE_WAIT, &s->id, &s->row.spec);

        if (volume_work_is_due(at->w, wait->at_us + SNAPSHOT_TIMEOUT))
            stop_waiting(at, s);
    }
}

/* ---- the data lock ---- */

static bool has_lock(const struct visit *at)
{
    const struct data_lock *lock = &at->w->context->data_lock;

    return lock->mode == DATA_LOCK_REPLACE && ulid_equal(&lock->set, &at->l.set);
}

/* Returns true once the lock is held and no instance uses the data. */
static bool lock(struct visit *at)
{
    struct context *c = at->w->context;
    const struct volume *v;

    if (c->data_lock.mode == DATA_LOCK_NONE) {
        c->data_lock =
            (struct data_lock){.mode = DATA_LOCK_REPLACE,
                               .labelled = !ulid_is_zero(&snapshot_creating(&at->l.row)->service),
                               .set = at->l.set};
        c->dirty = true;
    }
    SET_FOREACH(v, at->w, at->l.first)
    {
        if (mounting_is_used(at->locals, v->name))
            return false;
    }
    return has_lock(at);
}

/* An instance that had exhausted its restarts on the previous data may start again. */
static void unlock(struct visit *at)
{
    struct context *c = at->w->context;
    struct local *i;

    TREE_FOREACH_FROM(i, local_tree, locals_first(at->locals))
    {
        if (!mounting_is_locked(c, &c->data_lock, i))
            continue;
        i->retry_us = at->w->turn->now_us;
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
        .number = ++w->context->transfers,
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
static void admit_after(struct visit *at, const struct volume_snapshot *s)
{
    if (!ulid_is_zero(&s->service)) {
        snapshot_ledger_admit(&at->l, &s->service, &s->next_version);
        return;
    }
    for (uint32_t k = 0; is_restore(s) && k < at->group.services_n; k++) {
        if (owes_restore(at, at->group.services[k]))
            snapshot_ledger_admit(&at->l, &at->group.services[k]->id,
                                  &at->group.services[k]->row.spec);
    }
}

/* The row was already written in this step, so changes made to it here affect only the label. */
static void run(struct visit *at)
{
    const struct volume_snapshot *creating = snapshot_creating(&at->l.row);
    struct ulid *gone = arena_array(&at->l.mem, SNAPSHOT_ORDER_REMOVE_MAX_ITEMS, sizeof(*gone));
    struct snapshot_order order = {.set = at->l.set, .remove = gone};
    struct data_label label = {0};

    for (uint32_t k = 0; k < at->l.row.snapshots_n; k++) {
        if (at->l.snapshots[k].state >= SNAPSHOT_STATE_FAILED)
            gone[order.remove_n++] = at->l.snapshots[k].id;
    }
    if (creating) {
        order.create = creating->id;
        order.source = creating->source;
        admit_after(at, creating);
    }
    if (at->l.first)
        order.generation = at->l.first->pool.generation;
    if (is_loaded(&at->l)) {
        label = (struct data_label){.versions = at->l.versions, .versions_n = at->l.row.versions_n};
        order.label = &label;
    }
    snapshot_home_run(at->w, at->task, &at->l.set, &order);
}

static bool is_present(const struct snapshot_result *result, const struct ulid *id)
{
    for (uint32_t k = 0; k < result->present_n; k++) {
        if (ulid_equal(&result->present[k], id))
            return true;
    }
    return false;
}

static void compare_with_pool(struct visit *at, const struct snapshot_result *result)
{
    uint32_t n = 0;

    for (uint32_t k = 0; k < at->l.row.snapshots_n; k++) {
        const struct volume_snapshot *s = &at->l.snapshots[k];

        if (s->state != SNAPSHOT_STATE_REMOVING || is_present(result, &s->id))
            at->l.snapshots[n++] = *s;
        at->l.row.unsynced |= s->state >= SNAPSHOT_STATE_FAILED && is_present(result, &s->id);
    }
    at->l.row.snapshots_n = n;
    for (uint32_t k = 0; k < n; k++) {
        struct volume_snapshot *s = &at->l.snapshots[k];

        if (s->state == SNAPSHOT_STATE_READY && !is_present(result, &s->id))
            snapshot_ledger_fail(&at->l, s, "it is missing from the pool");
    }
}

/* `why` is NULL after a success. */
static void finish(struct visit *at, struct volume_snapshot *s, const char *why)
{
    if (why)
        snapshot_ledger_fail(&at->l, s, why);
    else
        snapshot_ledger_succeed(&at->l, s);
    if (!why || !is_restore(s))
        admit_after(at, s);
    if (s->reason == SNAPSHOT_REASON_UPDATE && at->keep)
        snapshot_ledger_prune(&at->l, at->keep);
}

static void take_result(struct visit *at)
{
    struct snapshot_result result;
    struct wire_error err;

    if (snapshot_result_decode(&result, arena_bytes(&at->l.mem, buf_bytes(&at->task->result)),
                               &at->l.mem, &err) != 0) {
        task_end(at->task, at->w->turn, /* bytes= */ 0, bytes_str("its result is unreadable"));
        return;
    }
    at->task->state = TASK_NEW;
    at->l.row.unsynced = false;
    compare_with_pool(at, &result);

    struct volume_snapshot *creating = snapshot_ledger_creating(&at->l);

    if (creating)
        finish(at, creating, result.error.len ? arena_str(&at->l.mem, result.error) : NULL);
    if (at->l.first && !is_loaded(&at->l)) {
        at->l.row.generation = at->l.first->pool.generation;
        at->l.row.versions_n = result.label.versions_n;
        for (uint32_t k = 0; k < result.label.versions_n; k++)
            at->l.versions[k] = result.label.versions[k];
    }
}

/* A restore that ended without a result may have replaced the data, so it is repeated. */
static void take_failure(struct visit *at)
{
    struct volume_snapshot *creating = snapshot_ledger_creating(&at->l);

    if (creating && !is_restore(creating))
        finish(at, creating, buf_cstr(&at->task->why));
}

/* ---- one set ---- */

/* The set has moved or failed over. The next comparison with the pool shows whether an interrupted restore has saved
 * the previous data. */
static void leave_generation(struct visit *at)
{
    struct volume_snapshot *creating = snapshot_ledger_creating(&at->l);

    if (is_restore(creating)) {
        creating->state = SNAPSHOT_STATE_READY;
        creating->error = bytes_str("the volume has moved during the restore");
        at->l.row.unsynced = true;
    } else if (creating) {
        snapshot_ledger_fail(&at->l, creating, "the volume has moved meanwhile");
    }
    at->l.row.generation = none;
    at->l.row.versions_n = 0;
    at->task->state = TASK_NEW;
}

static bool has_volumes(const struct visit *at, const struct volume_snapshot *s)
{
    for (uint32_t k = 0; k < s->volumes_n; k++) {
        const struct volume *v = volumes_get(at->w->draft.base, &s->volumes[k]);

        if (v && v->state != VOLUME_STATE_REMOVING)
            return true;
    }
    return false;
}

static void remove_orphans(struct visit *at)
{
    for (uint32_t k = 0; k < at->l.row.snapshots_n; k++) {
        if (!has_volumes(at, &at->l.snapshots[k]))
            snapshot_ledger_remove(&at->l, &at->l.snapshots[k]);
    }
    if (!copy_set_first(at->w->draft.base, &at->l.set))
        snapshot_ledger_prune(&at->l, /* keep= */ 0);
}

static void decide(struct visit *at)
{
    if (!at->l.first) {
        remove_orphans(at);
        return;
    }
    if (!is_loaded(&at->l))
        return;
    forget_removed_services(at);
    for (uint32_t k = 0; k < at->group.services_n; k++) {
        if (!is_admitted(at, at->group.services[k]))
            consider(at, at->group.services[k]);
    }
}

static void act(struct visit *at, bool is_open)
{
    const struct volume_snapshot *creating = snapshot_creating(&at->l.row);
    bool wanted = creating || at->l.row.unsynced || (at->l.first && !is_loaded(&at->l));

    if (is_restore(creating) && !lock(at))
        return;
    /* A failure of some other task does not delay a snapshot. */
    if (creating && !is_restore(creating) && at->task->state == TASK_FAILED)
        at->task->state = TASK_NEW;
    if (wanted && is_open && copy_work_may_try(at->w, at->task))
        run(at);
}

/* Writing a row in table `copy` makes this host delete the set's directory, and the pool if it is empty. */
static void retire(struct visit *at)
{
    snapshot_ledger_delete(&at->l);
    if (at->l.existed && !at->l.first) {
        struct copy_row row = copy_work_row(at->w, &at->w->context->self, &at->l.set);

        copy_work_write(at->w, &at->l.set, &row);
    }
}

static void settle_set(struct visit *at)
{
    bool is_open = !at->l.first || fencing_is_open(at->w->context, at->l.first);

    if (!ulid_is_zero(&at->l.row.generation) && !is_loaded(&at->l))
        leave_generation(at);
    if (at->task->state == TASK_DONE)
        take_result(at);
    if (at->task->state == TASK_FAILED)
        take_failure(at);
    if (at->l.first && is_open)
        limit_waits(at);
    if (!is_under_way(at->task) && is_open &&
        !(at->l.first && ulid_equal(&at->l.first->home, &at->w->context->self) &&
          copy_home_may_be_replaced(at->w, at->l.first)))
        decide(at);
    if (has_lock(at) && !is_restore(snapshot_creating(&at->l.row)))
        unlock(at);
    if (!at->l.row.snapshots_n && !at->keep && (!at->l.first || !at->l.existed))
        retire(at);
    else if (snapshot_ledger_write(&at->l))
        act(at, is_open);
}

static void visit_set(struct volume_work *w, struct locals *locals, const struct ulid *set)
{
    struct visit at = {.w = w, .locals = locals, .task = task_of(w->tasks, w->turn, set)};

    snapshot_ledger_init(&at.l, w->context, w->turn, set);
    if (at.l.first) {
        at.group = volumes_group(&w->context->catalog, at.l.first->name, &at.l.mem);
        at.keep = copy_policy_of(&w->context->catalog, &at.group).snapshots;
    }
    settle_set(&at);
    snapshot_ledger_deinit(&at.l);
}

void snapshot_home_settle(struct volume_work *w, struct locals *locals)
{
    const struct ulid *self = &w->context->self;
    struct buf sets = {0};
    const struct volume *v;
    struct ulid set;

    for (const struct row *row = state_first(w->turn->state, TABLE_ID_SNAPSHOT, ulid_bytes(self));
         row; row = state_next(w->turn->state, row, ulid_bytes(self))) {
        memcpy(set.b, row->key.data + sizeof(self->b), sizeof(set.b));
        v = copy_set_first(w->draft.base, &set);
        if (w->draft.base->number && (!v || !ulid_equal(&v->home, self)))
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

static void enter(struct snapshot_ledger *l, const struct snapshot_request *request)
{
    bool restores = request->action == SNAPSHOT_ACTION_RESTORE;

    if (!l->first || snapshot_find(&l->row, &request->id))
        return;
    if (!is_loaded(l)) { /* the row makes the next step read the label */
        (void)snapshot_ledger_write(l);
        return;
    }
    const struct volume_snapshot *source = snapshot_find(&l->row, &request->snapshot);
    const char *why = snapshot_obstacle(&l->context->catalog, l->turn->state, l->first,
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

void snapshot_home_take(struct tasks *tasks, struct context *c, struct turn *t,
                        const struct snapshot_request *request)
{
    struct snapshot_ledger l;

    if (t->wall_us / KITH_MS > request->until_ms || is_under_way(task_of(tasks, t, &request->set)))
        return;
    snapshot_ledger_init(&l, c, t, &request->set);

    struct volume_snapshot *named = snapshot_ledger_find(&l, &request->snapshot);
    bool busy = snapshot_creating(&l.row) != NULL;

    if (!busy && request->action != SNAPSHOT_ACTION_REMOVE) {
        enter(&l, request);
    } else if (!busy && named) {
        snapshot_ledger_remove(&l, named);
        (void)snapshot_ledger_write(&l);
    }
    snapshot_ledger_deinit(&l);
}
