#include "core/control/storage/sync_home.h"

#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/sync_status.h"
#include "core/control/host/fencing.h"
#include "core/control/storage/pool_ops.h"
#include "core/state/journal.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"
#include "lib/base/plant.h"

enum sync_phase {
    SYNC_AT_REST,
    SYNC_ENDING,  /* until the record has `id`, and no standby */
    SYNC_CLEARED, /* the server may start */
    SYNC_UNGATING,
    SYNC_ALONE,
    SYNC_CHECKING,
    /* From here on, the row has the offer, and commits may wait for the receiver. */
    SYNC_GATING,
    SYNC_BARRIER,
    SYNC_STREAMING,
};

struct sync_home {
    struct sync_home *next;
    struct ulid generation;
    bool in_use;
    enum sync_phase phase;
    /* The session, or the id of the next record. At rest, it is lower than the id of each snapshot since then. */
    struct ulid id;
    struct ulid standby; /* zero: the check is not for a session */
    bool has_server, is_checked, was_recorded;
    uint32_t failures;
    kith_time since_us; /* when `id` was chosen */
};

struct home_ctx {
    struct volume_ctx *w;
    struct sync_home *h;
    const struct volume *first;
    const struct sync_record *record;
    const struct local_instance *server; /* NULL: it has no process */
    bool wants_start;
    uint32_t databases_n;
    struct sync_report report; /* for this host's row */
};

void sync_homes_deinit(struct sync_homes *all)
{
    while (all->first) {
        struct sync_home *h = all->first;

        all->first = h->next;
        mem_free(h);
    }
}

static struct sync_home *find_home(const struct volume_ctx *w, const struct volume *first)
{
    struct sync_home *h = w->sync->first;

    while (h && !ulid_equal(&h->generation, &first->pool.generation))
        h = h->next;
    return h;
}

static void begin_phase(struct home_ctx *x, enum sync_phase phase)
{
    x->h->phase = phase;
    x->h->id = turn_ulid(x->w->turn);
    x->h->since_us = x->w->turn->now_us;
}

static void set_error(struct home_ctx *x, struct bytes why)
{
    x->report.error = wire_text_sanitize(&x->w->draft.mem, arena_bytes(&x->w->draft.mem, why),
                                         SYNC_REPORT_ERROR_MAX);
}

static struct copy_row read_row(const struct home_ctx *x, const struct ulid *node)
{
    return copy_row_stored(x->w->turn->state, node, &x->first->pool.set, &x->w->draft.mem);
}

/* Starts the step unless it has run for this id. With `retries`, a failed one is repeated. */
static struct task *run_step(struct home_ctx *x, enum sync_step step, bool retries)
{
    struct task *task = pool_ops_sync_task(x->w, step, &x->first->pool.set, &x->h->id);
    struct pool_order order = {.task = POOL_TASK_SYNC,
                               .set = x->first->pool.set,
                               .generation = x->first->pool.generation,
                               .sync = {.step = step, .offer.sender = x->report.offer.sender}};

    if (x->server)
        order.sync.instance = x->server->id;
    if (!ulid_is_zero(&x->h->standby))
        order.sync.offer.session = x->h->id;
    if (task->state == TASK_NEW || (retries && pool_ops_is_task_due(x->w, task)))
        pool_ops_start_task(x->w, task, &order, /* from= */ NULL);
    if (task->state == TASK_FAILED && retries)
        set_error(x, buf_bytes(&task->error));
    return task;
}

static void propose_pool(struct home_ctx *x, const struct volume_pool *pool)
{
    if (!volume_draft_is_edited(&x->w->draft, x->first))
        pool_ops_update_set(x->w, x->first, pool);
}

static void propose_record(struct home_ctx *x, const struct ulid *id, const struct ulid *standby)
{
    struct volume_pool pool = x->first->pool;

    /* A promotion that was requested under the protection has accepted no loss. */
    if (sync_record_is_protected(x->record) && !ulid_equal(&pool.promote, &x->first->home))
        pool.promote = (struct ulid){0};
    pool.sync.id = *id;
    pool.sync.standby = standby ? *standby : (struct ulid){0};
    if (!ulid_is_zero(&x->report.offer.volume))
        pool.sync.volume = x->report.offer.volume;
    propose_pool(x, &pool);
}

/* Hosts of an earlier release would promote a copy without its WAL. */
static bool can_protect(const struct home_ctx *x)
{
    return sync_status_applies(x->first) && x->first->pool.fencing == VOLUME_FENCING_ON &&
           x->databases_n <= 1 && !read_row(x, &x->first->home).thaw &&
           members_feature_level(x->w->context->catalog.members) >= FEATURE_RESILIENCE;
}

static bool is_recorded(const struct home_ctx *x)
{
    return sync_record_is_protected(x->record) && ulid_equal(&x->record->id, &x->h->id);
}

/* ---- while no server runs ---- */

static void protect_at_rest(struct home_ctx *x)
{
    const struct catalog *c = &x->w->context->catalog;
    const struct volume_pool *pool = &x->first->pool;

    if (!can_protect(x) || ulid_is_zero(&x->record->id)) {
        if (sync_record_is_protected(x->record) || can_protect(x))
            propose_record(x, &x->h->id, /* standby= */ NULL);
        return;
    }
    if (sync_record_is_protected(x->record) &&
        !sync_status_why_unprotected(c, x->first, &x->w->draft.mem))
        return;
    for (const struct ulid *id = pool->standbys; id < pool->standbys + pool->standbys_n; id++) {
        struct copy_snapshot copy = read_row(x, id).snapshot;

        if (copy.at_rest && ulid_equal(&copy.session, &x->record->id) &&
            ulid_compare(&copy.id, &x->h->id) > 0 && !ulid_equal(id, &x->record->standby) &&
            sync_status_is_candidate(c, x->first, id, &x->w->draft.mem)) {
            propose_record(x, &x->record->id, id);
            return;
        }
    }
}

/* ---- going alone ---- */

static void begin_ending(struct home_ctx *x)
{
    x->h->standby = (struct ulid){0};
    begin_phase(x, SYNC_ENDING);
}

static bool is_thawed(const struct home_ctx *x)
{
    return copy_ids_contain(buf_bytes(&x->w->context->pool_access.thawed_generations),
                            &x->h->generation);
}

static void record_no_standby(struct home_ctx *x)
{
    bool is_protected = sync_record_is_protected(x->record);

    if ((!is_protected &&
         (ulid_equal(&x->record->id, &x->h->id) || x->first->pool.fencing == VOLUME_FENCING_OFF)) ||
        (x->server && PLANTED(PLANT_SYNC_ALONE_UNDECIDED))) {
        x->report.offer = (struct sync_offer){0};
        x->h->phase = x->server ? SYNC_UNGATING : SYNC_CLEARED;
        return;
    }
    if (is_thawed(x) && x->server && x->server->phase == PHASE_UP)
        (void)run_step(x, SYNC_STEP_UNGATE, /* retries= */ true);
    if (!is_protected || PLANTED(PLANT_SYNC_NO_PROBE) ||
        (!fencing_is_withdrawn(x->w->context, x->first) &&
         run_step(x, SYNC_STEP_PROBE, /* retries= */ true)->state == TASK_DONE))
        propose_record(x, &x->h->id, /* standby= */ NULL);
}

static void end_session(struct home_ctx *x, struct bytes why)
{
    bool was_stable = x->h->was_recorded && x->w->turn->now_us >= x->h->since_us + SYNC_STABLE;

    if (x->h->was_recorded)
        journal_add(x->w->turn->journal, x->w->turn->wall_us / KITH_MS, "unprotected",
                    x->first->name, BYTES_FMT, BYTES_ARG(why));
    x->h->failures = was_stable ? 0 : x->h->failures + 1;
    x->h->was_recorded = false;
    x->h->is_checked = false; /* a check removes a gate that ALTER SYSTEM has written back */
    set_error(x, why);
    begin_ending(x);
}

/* ---- admission ---- */

/* Takes the standbys in turn while admissions fail. */
static struct ulid choose_standby(const struct home_ctx *x)
{
    const struct context *c = x->w->context;
    const struct volume_pool *pool = &x->first->pool;

    for (uint32_t k = 0; can_protect(x) && k < pool->standbys_n; k++) {
        const struct ulid *id = &pool->standbys[(k + x->h->failures) % pool->standbys_n];

        if (sync_status_is_candidate(&c->catalog, x->first, id, &x->w->draft.mem))
            return *id;
    }
    return (struct ulid){0};
}

static void begin_admission(struct home_ctx *x)
{
    struct sync_home *h = x->h;
    struct ulid standby = choose_standby(x);
    kith_time delay_us =
        h->failures
            ? kith_time_min(SYNC_RETRY << (h->failures < 8 ? h->failures - 1 : 7), SYNC_RETRY_MAX)
            : 0;

    if (x->databases_n > 1)
        set_error(x, bytes_str("two services with data.sync share a volume"));
    else if (h->is_checked && ulid_is_zero(&standby))
        x->report.error = (struct bytes){0};
    if ((h->is_checked && ulid_is_zero(&standby)) ||
        !volume_ctx_check_deadline(x->w, h->since_us + delay_us))
        return;
    h->standby = standby;
    begin_phase(x, SYNC_CHECKING);
}

static void check_server(struct home_ctx *x)
{
    struct sync_home *h = x->h;
    const struct task *task = run_step(x, SYNC_STEP_CHECK, /* retries= */ false);
    struct sync_offer offer = pool_ops_task_result(x->w, task).sync.offer;

    if (task->state == TASK_RUNNING)
        return;
    h->is_checked = task->state == TASK_DONE;
    if (!h->is_checked || ulid_is_zero(&h->standby)) {
        h->failures += !h->is_checked;
        set_error(x, buf_bytes(&task->error));
        begin_phase(x, SYNC_ALONE);
        return;
    }
    offer.session = h->id;
    offer.standby = h->standby;
    offer.service = x->server->service;
    offer.address = x->server->network.address;
    x->report.offer = offer;
    h->phase = SYNC_GATING;
}

/* A receiver outlives a restart of its daemon. */
static const char *find_standby_defect(const struct home_ctx *x)
{
    const struct catalog *c = &x->w->context->catalog;
    const struct ulid *id = &x->h->standby;
    struct copy_row row = read_row(x, id);

    if (!copy_is_standby(x->first, id))
        return "it is no longer a standby";
    if (!node_is_alive(c, id) && !(is_recorded(x) && node_is_restarting(c, id)))
        return "it is down";
    if (ulid_equal(&row.sync.ended, &x->h->id))
        return arena_str(&x->w->draft.mem, row.sync.error);
    if (copy_is_damaged(&row))
        return "its copy is damaged";
    return copy_status_find_disk_fault(c, x->first, id, &x->w->draft.mem);
}

/* Returns why the session must end, or nothing. */
static struct bytes advance_session(struct home_ctx *x)
{
    struct sync_home *h = x->h;
    const char *defect = find_standby_defect(x);

    if (!can_protect(x))
        return bytes_str("it no longer has automatic failover");
    if (defect)
        return bytes_str(arena_printf(
            &x->w->draft.mem, "the standby " BYTES_FMT ": %s",
            BYTES_ARG(node_display_name(&x->w->context->catalog, &h->standby)), defect));
    if (h->phase == SYNC_GATING) {
        const struct task *gate = run_step(x, SYNC_STEP_GATE, /* retries= */ false);

        if (gate->state != TASK_DONE)
            return buf_bytes(&gate->error);
        x->report.offer.sender = pool_ops_task_result(x->w, gate).sync.offer.sender;
        x->report.offer.password = (struct bytes){0};
        h->phase = PLANTED(PLANT_SYNC_NO_BARRIER) ? SYNC_STREAMING : SYNC_BARRIER;
    }
    const struct task *watch = run_step(x, SYNC_STEP_WATCH, /* retries= */ false);

    if (watch->state != TASK_RUNNING)
        return watch->error.len ? buf_bytes(&watch->error) : bytes_str("the session has ended");
    if (h->phase == SYNC_BARRIER) {
        const struct task *barrier = run_step(x, SYNC_STEP_BARRIER, /* retries= */ false);

        if (barrier->state != TASK_DONE)
            return buf_bytes(&barrier->error);
        h->phase = SYNC_STREAMING;
    }
    return (struct bytes){0};
}

static void record_standby(struct home_ctx *x)
{
    struct sync_home *h = x->h;
    struct copy_snapshot copy = read_row(x, &h->standby).snapshot;

    if (!is_recorded(x)) {
        if (ulid_equal(&copy.session, &h->id) || PLANTED(PLANT_SYNC_OLD_SNAPSHOT))
            propose_record(x, &h->id, &h->standby);
        return;
    }
    if (!h->was_recorded)
        journal_add(x->w->turn->journal, x->w->turn->wall_us / KITH_MS, "protected", x->first->name,
                    BYTES_FMT " has every commit",
                    BYTES_ARG(node_display_name(&x->w->context->catalog, &h->standby)));
    h->was_recorded = true;
    x->report.error = (struct bytes){0};
}

/* The previous home may delete its data once the server has recovered from the promoted copy. */
static void release_replaced(struct home_ctx *x)
{
    struct volume_pool pool = x->first->pool;

    if (!x->h->is_checked || ulid_is_zero(&pool.replaced))
        return;
    pool.superseded = pool.replaced;
    pool.replaced = (struct ulid){0};
    propose_pool(x, &pool);
}

/* ---- one set ---- */

/* A server that is stopping keeps its session, so that its exit leaves it protected. */
static void serve_database(struct home_ctx *x)
{
    struct sync_home *h = x->h;

    if (x->server->phase != PHASE_UP || !spec_syncs_postgres(x->server->spec))
        return;
    if (h->phase == SYNC_UNGATING &&
        run_step(x, SYNC_STEP_UNGATE, /* retries= */ true)->state == TASK_DONE)
        h->phase = SYNC_ALONE;
    if (h->phase == SYNC_ALONE)
        begin_admission(x);
    if (h->phase == SYNC_CHECKING)
        check_server(x);
    struct bytes why = h->phase >= SYNC_GATING ? advance_session(x) : (struct bytes){0};

    if (why.len)
        end_session(x, why);
    else if (h->phase == SYNC_STREAMING)
        record_standby(x);
    release_replaced(x);
}

static void follow_process(struct home_ctx *x)
{
    struct sync_home *h = x->h;
    bool is_starting = h->phase == SYNC_ENDING || h->phase == SYNC_CLEARED;

    if (!x->server && h->phase != SYNC_AT_REST && !(is_starting && x->wants_start)) {
        *h = (struct sync_home){.next = h->next, .generation = h->generation, .in_use = true};
        x->report.error = (struct bytes){0};
        begin_phase(x, SYNC_AT_REST);
    }
    if (h->phase == SYNC_AT_REST && (x->server || x->wants_start))
        begin_ending(x);
    if (h->phase == SYNC_CLEARED && x->server) /* kith-run has removed the gate */
        h->phase = SYNC_ALONE;
}

static void reconcile_set(struct home_ctx *x)
{
    struct sync_home *h = x->h;
    enum sync_phase before;

    follow_process(x);
    h->has_server = x->server != NULL;
    if (h->phase == SYNC_AT_REST) {
        if (!ulid_equal(&x->report.offer.session, &x->record->id))
            x->report.offer = (struct sync_offer){0};
        protect_at_rest(x);
        return;
    }
    /* A phase that has just begun has not started its step yet. Each round ends with a step that runs, or a delay. */
    do {
        before = h->phase;
        if (h->phase == SYNC_ENDING)
            record_no_standby(x);
        else if (x->server)
            serve_database(x);
    } while (h->phase != before);
}

/* Without such a service, any writer may be the database. A container of `kith run` can start a server of its own,
 * whose commits wait for no standby, so it ends the protection at rest as a start does. */
static void find_server(struct home_ctx *x)
{
    const struct catalog *c = &x->w->context->catalog;
    const struct service *s =
        sync_status_find_service(c, x->first, &x->databases_n, &x->w->draft.mem);
    const struct volume *v;
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(x->w->instances))
    {
        bool has_process = i->phase != PHASE_IDLE && i->phase != PHASE_CHECKING_PORTS;
        bool is_database = spec_syncs_postgres(i->spec) || !s || ulid_equal(&s->id, &i->service);
        bool mounts_set = false;

        if (!i->spec || !(is_database || i->spec->container.attached))
            continue;
        COPY_SET_FOREACH(v, x->w, x->first)
        mounts_set |= spec_mounts_volume(i->spec, v->name);
        if (mounts_set && has_process && !is_database)
            x->wants_start = true;
        else if (mounts_set && has_process && (!x->server || spec_syncs_postgres(i->spec)))
            x->server = i;
        x->wants_start |=
            mounts_set && !has_process && i->awaits_clearance && i->state == INSTANCE_STATE_PENDING;
    }
}

/* After a restart of the daemon, a recorded session continues. */
static struct sync_home *add_home(struct home_ctx *x)
{
    struct sync_home *h = x->h = mem_alloc(sizeof(*h));

    *h = (struct sync_home){.next = x->w->sync->first, .generation = x->first->pool.generation};
    x->w->sync->first = h;
    begin_phase(x, SYNC_AT_REST);
    if (x->server && sync_record_is_protected(x->record) && x->report.offer.sender &&
        ulid_equal(&x->report.offer.session, &x->record->id) &&
        ulid_equal(&x->report.offer.standby, &x->record->standby)) {
        h->phase = SYNC_STREAMING;
        h->id = x->record->id;
        h->standby = x->record->standby;
        h->is_checked = h->was_recorded = true;
    }
    return h;
}

static bool has_report(const struct sync_report *report)
{
    return !ulid_is_zero(&report->offer.session) || report->error.len;
}

/* Returns whether the server may start. */
static bool reconcile_home(struct volume_ctx *w, const struct volume *first)
{
    struct home_ctx x = {
        .w = w, .h = find_home(w, first), .first = first, .record = &first->pool.sync};
    struct copy_row row = read_row(&x, &first->home);

    if (!ulid_is_zero(&row.sync.offer.standby) || ulid_is_zero(&row.sync.offer.session))
        x.report = row.sync; /* otherwise it is from this host's time as a standby */
    find_server(&x);
    if (first->pool.policy.sync || sync_record_is_protected(x.record) ||
        (x.server && spec_syncs_postgres(x.server->spec)) || x.wants_start) {
        (x.h ? x.h : add_home(&x))->in_use = true;
        reconcile_set(&x);
    } else {
        x.h = NULL;
        x.report = (struct sync_report){0};
    }
    if (has_report(&row.sync) || has_report(&x.report)) {
        row.sync = x.report;
        pool_ops_write_row(w, &first->pool.set, &row);
    }
    return x.h && x.h->phase == SYNC_CLEARED;
}

static bool has_database(const struct volume_ctx *w)
{
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(w->instances))
    {
        if (i->awaits_clearance || spec_syncs_postgres(i->spec))
            return true;
    }
    return false;
}

void sync_home_reconcile(struct volume_ctx *w)
{
    struct pool_access *access = &w->context->pool_access;
    bool may_apply = w->draft.base->pooled_n && has_database(w);
    struct buf cleared = {0};
    const struct volume *v;

    HOME_SETS_FOREACH (v, w) {
        if ((may_apply || v->pool.policy.sync || !ulid_is_zero(&v->pool.sync.id)) &&
            reconcile_home(w, v))
            buf_append(&cleared, v->pool.generation.b, sizeof(v->pool.generation.b));
    }
    for (struct sync_home **at = &w->sync->first; *at;) {
        struct sync_home *h = *at;

        if (h->in_use) {
            h->in_use = false;
            at = &h->next;
        } else {
            *at = h->next;
            mem_free(h);
        }
    }
    w->context->dirty |= !bytes_equal(buf_bytes(&cleared), buf_bytes(&access->cleared_generations));
    buf_deinit(&access->cleared_generations);
    access->cleared_generations = cleared;
}

/* ---- snapshots ---- */

/* Until the record changes, a server that waits for its start counts as at rest. */
void sync_home_tag_snapshot(struct volume_ctx *w, const struct volume *first,
                            struct copy_snapshot *snapshot)
{
    const struct sync_home *h = find_home(w, first);
    const struct sync_record *record = &first->pool.sync;

    if (!h || first->pool.fencing != VOLUME_FENCING_ON ||
        pool_ops_read_row(w, &first->home, &first->pool.set).thaw)
        return;
    if (h->phase == SYNC_STREAMING) {
        snapshot->session = h->id;
    } else if (h->phase == SYNC_AT_REST || sync_record_is_protected(record)) {
        snapshot->session = record->id;
        snapshot->at_rest = !h->has_server;
    }
}

bool sync_home_awaits_snapshot(struct volume_ctx *w, const struct volume *first,
                               const struct copy_snapshot *last)
{
    const struct sync_home *h = find_home(w, first);
    struct copy_snapshot next = {0};

    sync_home_tag_snapshot(w, first, &next);
    if (ulid_is_zero(&next.session) || !sync_status_applies(first))
        return false;
    return !ulid_equal(&last->session, &next.session) || last->at_rest != next.at_rest ||
           (h->phase == SYNC_AT_REST && ulid_compare(&last->id, &h->id) < 0);
}
