#include "core/control/storage/backup_runs.h"

#include "core/control/catalog/copy_rows.h"
#include "core/control/catalog/inventory_rows.h"
#include "core/control/catalog/replicas.h"
#include "core/control/catalog/restore_drill.h"
#include "core/control/catalog/restore_holds.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/stack_holds.h"
#include "core/control/host/fencing.h"
#include "core/control/host/health_probes.h"
#include "core/control/host/launch.h"
#include "core/control/host/preflight.h"
#include "core/control/host/volume_mounts.h"
#include "core/control/placement/backup_scope.h"
#include "core/control/stacks/serving.h"
#include "core/control/storage/backup_orders.h"
#include "core/control/storage/backup_takeover.h"
#include "core/control/storage/stored_rows.h"
#include "core/control/storage/timed_restore.h"
#include "core/state/cluster_time.h"
#include "core/state/hash.h"
#include "core/state/journal.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"
#include "lib/base/rehearsal_names.h"

#include <string.h>

#define STATUS_TTL_MS   (INT64_C(400) * 24 * 3600 * 1000) /* the row outlives its service */
#define SWEEP_WORKSPACE "sweep"
#define STARTUP_GRACE   (15 * KITH_SEC)

enum step {
    STEP_IDLE,
    STEP_PREPARE,
    STEP_PREPARED, /* waits until no writer is starting or stopping */
    STEP_CAPTURE,
    STEP_UPLOAD,
    STEP_VERIFY,
    STEP_REKEY,
    STEP_FETCH,
    STEP_AWAIT_SOURCE, /* before STEP_FETCH: a clone waits for a backup of its source */
    STEP_FETCHED,      /* waits until every instance that uses the data has stopped */
    STEP_REPLACE,
};

struct backup_run {
    struct backup_run *next;
    struct ulid service;
    struct slot slot;
    char workspace[2 * ULID_TEXT_LEN + 2];
    bool seen_this_tick;
    enum step step;
    uint64_t task_id;         /* identifies the running task; 0 if none */
    struct buf error, result; /* error and result of the last task */
    struct buf prepared;      /* the result of STEP_PREPARE, or the request of STEP_AWAIT_SOURCE */
    struct buf status;        /* the row that this host wrote last */
    kith_time began_us;
    uint64_t inputs_hash; /* hash_inputs() at the start; 0 if resumed after a daemon restart */
    int64_t captured_ms;  /* the backup contains no later writes */
    uint64_t parts_hash;  /* of what it contains */
    uint32_t paused_ms;
    bool prunes_repository;
    struct ulid requester;       /* the host that received the restore request */
    kith_time requester_seen_us; /* when `requester` was last seen alive */
};

/* Context for processing one slot. */
struct slot_ctx {
    struct backup_runs *runs;
    struct local_instances *locals;
    struct context *c;
    struct turn *t;
    const struct service *service;
    const struct service_spec *spec;
    const struct backup_scope *scope;
    struct backup_run *run;
    struct backup_status_row status;
    /* This is the service's first slot. Only it may create the repository, because restic has no lock for that. */
    bool is_first_slot;
    bool has_repository; /* some slot already has a backup in the repository */
    int64_t now_ms;
    struct arena *mem;
};

static void free_run(struct backup_run **at)
{
    struct backup_run *run = *at;

    *at = run->next;
    buf_deinit(&run->error);
    buf_deinit(&run->result);
    buf_deinit(&run->prepared);
    buf_deinit(&run->status);
    mem_free(run);
}

void backup_runs_deinit(struct backup_runs *runs)
{
    while (runs->first)
        free_run(&runs->first);
    wal_watch_deinit(&runs->watches);
}

/* ---- the host's data lock, which keeps instances off data that is captured or replaced ---- */

static struct data_lock make_lock(const struct slot_ctx *v, enum data_lock_mode mode)
{
    struct data_lock lock = {.mode = mode, .service = v->service->id, .slot = v->scope->slot};

    for (uint32_t k = 0; k < v->scope->parts_n; k++) {
        const struct backup_part *part = &v->scope->parts[k];

        lock.has_directory |= part->directory.len > 0;
        if ((!part->directory.len || volumes_get(&v->c->catalog.volumes, &part->id)) &&
            lock.volumes_n < BACKUP_VOLUMES_MAX)
            lock.volumes[lock.volumes_n++] = part->id;
    }
    return lock;
}

static bool has_lock(const struct context *c, const struct backup_run *run)
{
    return c->data_lock.mode != DATA_LOCK_NONE && !c->data_lock.for_retained &&
           ulid_equal(&c->data_lock.service, &run->service) &&
           slot_compare(&c->data_lock.slot, &run->slot) == 0;
}

static void release_lock(struct local_instances *locals, struct context *c, const struct turn *t,
                         const struct backup_run *run)
{
    struct local_instance *i;

    if (!has_lock(c, run))
        return;
    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (i->paused)
            health_probes_pause(i, /* paused= */ false, t->now_us);
    }
    volume_mounts_unlock(locals, c, t);
}

/* ---- the status ---- */

static bool write_status(struct slot_ctx *v, enum backup_activity activity)
{
    struct backup_key key = backup_key(BACKUP_KEY_STATUS, &v->service->id, &v->scope->slot);
    struct buf value = {0};

    v->status.node = v->c->self;
    v->status.activity = activity;
    backup_status_row_encode(&value, &v->status);
    int r = state_put(v->t->state, TABLE_ID_BACKUP, bytes_of(key.b, key.len), buf_bytes(&value),
                      /* major= */ 0, v->now_ms + STATUS_TTL_MS);

    buf_deinit(&v->run->status);
    v->run->status = value;
    return r == 0;
}

/* A host that has not heard of a failover still writes the row. Its version would make this host repeat a restore.
 * A major version cannot fence that write, because release 0.3.0 rejects one in this table. */
static void reclaim_status(struct slot_ctx *v)
{
    struct backup_status_row own;
    struct wire_error err;

    /* A restore that resumes after a restart of the daemon has not written the row yet. */
    if (!v->run->status.len && v->status.activity >= BACKUP_ACTIVITY_FETCHING &&
        ulid_equal(&v->status.node, &v->c->self))
        backup_status_row_encode(&v->run->status, &v->status);
    if (!v->run->status.len || ulid_is_zero(&v->status.node) ||
        ulid_equal(&v->status.node, &v->c->self) ||
        backup_status_row_decode(&own, arena_bytes(v->mem, buf_bytes(&v->run->status)), v->mem,
                                 &err))
        return;
    v->status = own;
    (void)write_status(v, own.activity);
}

static struct bytes make_status_text(const struct slot_ctx *v, const char *text)
{
    return wire_text_sanitize(v->mem, bytes_str(text), BACKUP_STATUS_ROW_RESULT_MAX);
}

static void add_journal_entry(const struct slot_ctx *v, const char *what, const char *text)
{
    journal_add(v->t->journal, v->now_ms, what, v->service->row.name, "slot " BYTES_FMT ": %s",
                BYTES_ARG(v->scope->slot_name), text);
}

static void finish_run(struct slot_ctx *v, enum backup_outcome outcome, const char *result)
{
    release_lock(v->locals, v->c, v->t, v->run);
    v->run->step = STEP_IDLE;
    if (!ulid_is_zero(&v->status.request) && v->status.outcome == BACKUP_OUTCOME_PENDING) {
        v->status.outcome = outcome;
        v->status.result = make_status_text(v, result);
    }
    (void)write_status(v, BACKUP_ACTIVITY_IDLE);
    buf_reset(&v->run->error);
}

/* The journal entry omits the reason, which may quote a command's output. */
static void fail_run(struct slot_ctx *v, const char *why)
{
    bool is_restore = v->run->step >= STEP_FETCH;

    if (v->run->step == STEP_VERIFY) {
        add_journal_entry(v, "backup-unverified", "`kith backups` shows the reason");
        v->status.verify_error = make_status_text(v, why);
    }
    if (v->run->step == STEP_VERIFY || v->run->step == STEP_REKEY) {
        finish_run(v, BACKUP_OUTCOME_FAILED, why);
        return;
    }
    effect_log(v->t->out, LOG_WARN_, "the %s of " BYTES_FMT "/" BYTES_FMT " has failed: %s",
               is_restore ? "restore" : "backup", BYTES_ARG(v->service->row.name),
               BYTES_ARG(v->scope->slot_name), why);
    if (is_restore || !v->status.failures)
        add_journal_entry(v, is_restore ? "restore-failed" : "backup-failed",
                          is_restore ? "`kith backups -o wide` shows the reason"
                                     : "`kith backups` shows the reason");
    if (!is_restore) {
        v->status.failures += v->status.failures < UINT32_MAX;
        v->status.failed_ms = v->now_ms;
        v->status.failed_version = v->service->row.spec;
        v->status.message = make_status_text(v, why);
    }
    finish_run(v, BACKUP_OUTCOME_FAILED, why);
}

/* ---- tasks ---- */

static struct backup_order make_order(const struct slot_ctx *v, enum backup_task task)
{
    struct backup_order order = {.task = task,
                                 .workspace = bytes_str(v->run->workspace),
                                 .slot = v->scope->slot_name,
                                 .parts = v->scope->parts,
                                 .parts_n = v->scope->parts_n,
                                 .request = v->status.request,
                                 .has_written = v->has_repository};

    order.postgres = timed_restore_describe(&v->c->catalog, v->service, &v->status, v->mem);
    backup_takeover_set_realm(&order, &v->c->catalog, v->service, v->mem);
    return order;
}

/* If `error` is set, the order is incomplete, and the run fails instead. */
static void send_order(struct slot_ctx *v, enum step step, const struct backup_order *order,
                       const char *error)
{
    v->run->step = step;
    buf_reset(&v->run->error);
    if (error) {
        fail_run(v, error);
    } else {
        v->run->task_id = ++v->c->last_transfer_id;
        backup_order_send(v->t, order, v->run->task_id);
    }
    backup_order_wipe(order);
}

static struct backup_result decode_result(const struct slot_ctx *v, const struct buf *encoded)
{
    struct backup_result result;
    struct wire_error err;

    if (backup_result_decode(&result, buf_bytes(encoded), v->mem, &err) != 0)
        return (struct backup_result){0};
    return result;
}

/* A nonzero hash of the inputs that must not change during a run: the parts (volumes and directories) and, for a
 * backup, the repository. */
static uint64_t hash_inputs(const struct slot_ctx *v)
{
    struct backup_order order = {.parts = v->scope->parts, .parts_n = v->scope->parts_n};
    struct buf encoded = {0};

    if (v->run->step < STEP_FETCH && v->spec->backup)
        order.repository =
            backup_source_of(v->spec->backup, v->service->row.name, v->mem).repository;
    backup_order_encode(&encoded, &order);
    uint64_t hash = hash64(buf_bytes(&encoded)) | 1;

    buf_deinit(&encoded);
    return hash;
}

static void begin_run(struct slot_ctx *v, enum step step, enum backup_activity activity)
{
    if (v->run->task_id) /* a restore does not wait for a backup */
        backup_order_cancel(v->t, bytes_str(v->run->workspace));
    release_lock(v->locals, v->c, v->t, v->run);
    v->run->task_id = 0;
    v->run->step = step;
    v->run->began_us = v->t->now_us;
    v->run->inputs_hash = hash_inputs(v);
    (void)write_status(v, activity);
}

/* ---- maintenance of the repository ---- */

static void start_maintenance(struct slot_ctx *v, enum step step, uint32_t subset)
{
    struct backup_source source = backup_source_of(v->spec->backup, v->service->row.name, v->mem);
    struct backup_order order =
        make_order(v, step == STEP_VERIFY ? BACKUP_TASK_VERIFY : BACKUP_TASK_REKEY);
    const char *error = backup_order_set_source(&order, v->c, v->t, &source, v->mem);

    order.subset = subset;
    begin_run(v, step, BACKUP_ACTIVITY_SAVING);
    send_order(v, step, &order, error);
}

/* Follows a backup, which has shown that the repository is reachable. Only a full read clears an earlier failure. */
static void verify_if_due(struct slot_ctx *v)
{
    struct backup_status_row *status = &v->status;

    if ((!v->is_first_slot && !status->verify_error.len) || v->now_ms < status->verify_due_ms)
        return;
    status->verify_due_ms = v->now_ms + BACKUP_VERIFY_INTERVAL_MS;
    start_maintenance(v, STEP_VERIFY,
                      status->verify_error.len ? 0
                                               : 1 + status->verifications % BACKUP_VERIFY_SUBSETS);
}

static void on_verified(struct slot_ctx *v)
{
    v->status.verified_ms = v->now_ms;
    v->status.verify_error = (struct bytes){0};
    v->status.verifications++;
    finish_run(v, BACKUP_OUTCOME_SUCCEEDED, "the repository is intact");
}

/* ---- a backup ---- */

static struct local_instance *find_healthy_instance(const struct slot_ctx *v)
{
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(v->locals))
    {
        if (ulid_equal(&i->service, &v->service->id) &&
            slot_compare(&i->slot, &v->scope->slot) == 0 && i->phase == PHASE_UP &&
            i->state == INSTANCE_STATE_RUNNING)
            return i;
    }
    return NULL;
}

static bool is_slot_wanted(const struct slot_ctx *v)
{
    return service_wants_slot(&v->c->catalog, v->service, &v->scope->slot);
}

static void start_prepare(struct slot_ctx *v, enum backup_action action, bool force)
{
    const struct backup_spec *backup = v->spec->backup;
    struct backup_source source = backup_source_of(backup, v->service->row.name, v->mem);
    struct backup_order order = make_order(v, BACKUP_TASK_PREPARE);
    const char *error = backup_order_set_source(&order, v->c, v->t, &source, v->mem);
    struct local_instance *i =
        backup->pre_hook.argv_n && is_slot_wanted(v) ? find_healthy_instance(v) : NULL;

    order.may_create = v->is_first_slot && (force || !v->has_repository);
    order.may_differ =
        force || v->status.restored ||
        backup_takeover_was_restored(&v->c->catalog, v->service, v->scope, &v->status, v->mem);
    order.adopt = action == BACKUP_ACTION_ADOPT;
    order.accept = force || action == BACKUP_ACTION_ACCEPT;
    order.pause_ms = backup->pause_ms;
    if (i) {
        struct spec_vars values = launch_get_values(v->c, i);
        /* A hook belongs to its image, and during a rollout the instance may have another. */
        const struct backup_spec *own =
            i->spec->backup && i->spec->backup->pre_hook.argv_n ? i->spec->backup : backup;

        order.pre_hook = launch_resolve_hook(&values, &own->pre_hook, v->mem);
        order.instances = &i->id;
        order.instances_n = 1;
    } else if (backup->pre_hook.argv_n && is_slot_wanted(v)) {
        error = "the command under `before` needs a healthy instance";
    }
    if (!error && wire_check(&hook_spec_struct, &order.pre_hook, &(struct wire_error){0}))
        error = "an argument of the command under `before` is too long";
    begin_run(v, STEP_PREPARE, BACKUP_ACTIVITY_SAVING);
    v->run->paused_ms = 0;
    send_order(v, STEP_PREPARE, &order, error);
}

/* Does nothing while the data lock is taken or a writer is starting or stopping. A later tick retries. */
static void start_capture(struct slot_ctx *v)
{
    struct backup_order order = make_order(v, BACKUP_TASK_CAPTURE);
    struct data_lock lock = make_lock(v, DATA_LOCK_CAPTURE);
    struct ulid *ids = arena_array(v->mem, BACKUP_ORDER_INSTANCES_MAX_ITEMS, sizeof(*ids));
    struct local_instance *i;

    if (v->c->data_lock.mode != DATA_LOCK_NONE)
        return;
    TREE_FOREACH_FROM(i, local_tree, local_instances_first(v->locals))
    {
        if (i->phase == PHASE_IDLE || !volume_mounts_are_locked(v->c, &lock, i))
            continue;
        if (i->phase != PHASE_UP || order.instances_n == BACKUP_ORDER_INSTANCES_MAX_ITEMS)
            return;
        ids[order.instances_n++] = i->id;
    }
    for (uint32_t k = 0; k < order.instances_n; k++)
        health_probes_pause(local_instance_find(v->locals, &ids[k]), /* paused= */ true,
                            v->t->now_us);
    order.instances = ids;
    order.pause_ms = v->spec->backup->pause_ms;
    v->c->data_lock = lock;
    send_order(v, STEP_CAPTURE, &order, /* error= */ NULL);
}

static void start_upload(struct slot_ctx *v)
{
    struct backup_source source = backup_source_of(v->spec->backup, v->service->row.name, v->mem);
    struct backup_order order = make_order(v, BACKUP_TASK_UPLOAD);
    const char *error = backup_order_set_source(&order, v->c, v->t, &source, v->mem);

    if (!error && (v->scope->slot.len == SLOT_NODE_LEN || slot_number(&v->scope->slot) == 0))
        error = backup_order_add_secrets(&order, v->c, v->t, v->spec, v->mem);
    order.at_ms = v->run->captured_ms = v->now_ms;
    v->run->parts_hash = wal_watch_hash_parts(v->scope);
    order.keep = serving_backup_retention(&v->c->catalog, v->service);
    order.plan = decode_result(v, &v->run->prepared).plan;
    order.prune = v->run->prunes_repository =
        v->status.pruned_ms && v->now_ms - BACKUP_PRUNE_INTERVAL_MS >= v->status.pruned_ms;
    send_order(v, STEP_UPLOAD, &order, error);
}

static void on_prepared(struct slot_ctx *v)
{
    buf_reset(&v->run->prepared);
    buf_append(&v->run->prepared, v->run->result.data, v->run->result.len);
    v->run->step = STEP_PREPARED;
    if (v->spec->backup->pause_ms && !decode_result(v, &v->run->prepared).plan.from_pool)
        start_capture(v);
    else
        start_upload(v);
}

static const char *describe_suspension(const struct slot_ctx *v, const struct backup_suspension *s)
{
    return arena_printf(
        v->mem,
        "the data have %s since snapshot " BYTES_FMT
        ", so no backup expires. If that was a mistake, "
        "restore that snapshot. Once the data are right, run `kith backups accept " BYTES_FMT "`",
        s->reverted ? "gone back in time" : "emptied", BYTES_ARG(s->snapshot),
        BYTES_ARG(v->service->row.name));
}

static void on_uploaded(struct slot_ctx *v)
{
    struct backup_result result = decode_result(v, &v->run->result);
    struct backup_status_row *status = &v->status;
    struct data_lock *covered = arena_alloc(v->mem, sizeof(*covered));

    *covered = make_lock(v, DATA_LOCK_NONE);
    if (result.suspension.snapshot.len) {
        const char *text = describe_suspension(v, &result.suspension);

        result.text = make_status_text(v, text);
        if (!status->suspension.snapshot.len)
            add_journal_entry(v, "expiry-suspended", text);
    }
    if (cluster_time_is_future(v->t->state, status->verify_due_ms - BACKUP_VERIFY_INTERVAL_MS))
        status->verify_due_ms = v->now_ms;
    if (!status->verify_due_ms || backup_is_new_repository(v->service, v->spec->backup, status)) {
        status->verify_due_ms = v->now_ms + BACKUP_VERIFY_INTERVAL_MS;
        status->verified_ms = 0;
        status->verify_error = (struct bytes){0};
    }
    status->suspension = result.suspension;
    if (status->failures)
        add_journal_entry(v, "backup-recovered", "a backup has succeeded again");
    if (!status->pruned_ms || status->pruned_ms > v->now_ms ||
        (v->run->prunes_repository && !result.text.len))
        status->pruned_ms = v->now_ms;
    if (!result.text.len)
        result.text = decode_result(v, &v->run->prepared).text;
    status->saved_ms = v->run->captured_ms;
    status->snapshot = result.snapshot;
    status->repository =
        hash64(backup_source_of(v->spec->backup, v->service->row.name, v->mem).repository);
    status->paused_ms = v->run->paused_ms;
    status->volumes = covered->volumes;
    status->volumes_n = covered->volumes_n;
    status->failures = 0;
    status->message = result.text;
    status->restored = false;
    status->wal = result.wal;
    status->wal.parts = result.wal.mark.time_ms ? v->run->parts_hash : 0;
    finish_run(v, BACKUP_OUTCOME_SUCCEEDED,
               arena_printf(v->mem, "saved as snapshot " BYTES_FMT "%s" BYTES_FMT,
                            BYTES_ARG(result.snapshot), result.text.len ? "; " : "",
                            BYTES_ARG(result.text)));
    verify_if_due(v);
}

static bool precedes_upgrade(const struct slot_ctx *v)
{
    const struct local_instance *i = spec_syncs_postgres(v->spec) ? find_healthy_instance(v) : NULL;

    return i && preflight_wants_backup(i, &v->status);
}

static bool is_backup_due(const struct slot_ctx *v)
{
    const struct backup_spec *backup = v->spec->backup;
    unsigned running = 0;

    if (!backup || v->scope->moving || v->c->leaving || v->c->halting ||
        stack_holds_cover(v->t->state, v->spec) || (!v->is_first_slot && !v->has_repository) ||
        (v->now_ms < backup_next_ms(v->service, backup, &v->status, v->now_ms) &&
         !backup_takeover_is_due(&v->c->catalog, v->service, &v->status, v->now_ms) &&
         !precedes_upgrade(v)) ||
        restore_holds_cover(v->t->state, v->spec, &v->scope->slot))
        return false;
    /* A host that has just restarted may not know yet that its data was replaced. */
    if (v->status.saved_ms && v->t->now_us < v->c->started_us + STARTUP_GRACE)
        return false;
    /* A `before` hook needs a healthy instance. The first backup also waits for one, because a database that is
     * still initialising has no data worth saving. */
    if ((backup->pre_hook.argv_n || !v->status.saved_ms) && is_slot_wanted(v) &&
        !find_healthy_instance(v))
        return false;
    for (const struct backup_run *run = v->runs->first; run; run = run->next)
        running += run->step != STEP_IDLE && v->t->now_us - run->began_us < BACKUP_RUN_SLOW;
    return running < BACKUP_RUNS_CONCURRENT || precedes_upgrade(v);
}

/* ---- a restore ---- */

static bool is_drill(const struct service_spec *spec)
{
    return restore_drill_origin(spec).len || (!spec->backup && rehearsal_name_matches(spec->name));
}

/* A stopped service takes any backup, so that it can be converted or get its image. So does a slot that awaits a
 * recovery, which has no data to lose. */
static bool must_open_backup(const struct slot_ctx *v)
{
    return is_drill(v->spec) ||
           (is_slot_wanted(v) && !restore_holds_cover(v->t->state, v->spec, &v->scope->slot));
}

static void start_fetch(struct slot_ctx *v, const struct backup_request_row *request)
{
    struct backup_order order = make_order(v, BACKUP_TASK_FETCH);
    const char *error = backup_order_set_source(&order, v->c, v->t, &request->source, v->mem);

    if (!error)
        error = timed_restore_complete_fetch(&order, v->c, v->t, v->service, request, v->mem);
    if (must_open_backup(v))
        order.probe = preflight_encode_restore_probe(v->c, v->t, v->service, v->spec, v->mem);
    order.snapshot = request->snapshot;
    order.at_ms = request->at_ms;
    order.discard = is_drill(v->spec);
    send_order(v, STEP_FETCH, &order, error);
}

static void fetch_unless_waiting(struct slot_ctx *v)
{
    struct backup_request_row request;
    struct wire_error err;

    if (backup_request_row_decode(&request, buf_bytes(&v->run->prepared), v->mem, &err) != 0)
        fail_run(v, "its request is invalid");
    else if (!timed_restore_must_wait(&v->c->catalog, v->t, &request, v->mem))
        start_fetch(v, &request);
}

static void start_restore(struct slot_ctx *v, const struct backup_request_row *request)
{
    begin_run(v, STEP_AWAIT_SOURCE, BACKUP_ACTIVITY_FETCHING);
    v->run->requester = request->node;
    v->run->requester_seen_us = v->t->now_us;
    buf_reset(&v->run->error);
    buf_reset(&v->run->prepared);
    backup_request_row_encode(&v->run->prepared, request);
    fetch_unless_waiting(v);
}

/* Cancels the restore if the requesting host is unreachable for too long. The operator has then seen the restore
 * fail, and the service may be in use again. */
static void cancel_if_requester_lost(struct slot_ctx *v)
{
    struct backup_run *run = v->run;

    if (v->t->now_us - run->requester_seen_us > BACKUP_CLIENT_TIMEOUT) {
        backup_order_cancel(v->t, bytes_str(run->workspace));
        run->task_id = 0;
        v->status.interrupted = true;
        fail_run(v, "it was cancelled because a host was unreachable; the data are unchanged");
    } else if (node_is_alive(&v->c->catalog, &run->requester)) {
        run->requester_seen_us = v->t->now_us;
    }
}

/* The result is written now, so that a restarted daemon can report it. */
static void on_fetched(struct slot_ctx *v)
{
    struct backup_result result = decode_result(v, &v->run->result);
    struct buf text = {0};

    timed_restore_print_result(&text, &result);
    v->status.result = make_status_text(v, buf_cstr(&text));
    buf_deinit(&text);
    if (result.wal.windows_n) {
        v->status.wal.windows = result.wal.windows;
        v->status.wal.windows_n = result.wal.windows_n;
    }
    v->run->step = STEP_FETCHED;
    if (!write_status(v, BACKUP_ACTIVITY_REPLACING))
        fail_run(v, "this host cannot write to the registry; the data are unchanged");
}

/* Until a volume is open, its link may point to the data from before a failover. */
static bool are_volumes_open(const struct slot_ctx *v)
{
    for (uint32_t k = 0; k < v->scope->parts_n; k++) {
        const struct volume *volume = volumes_get(&v->c->catalog.volumes, &v->scope->parts[k].id);

        if (volume && !fencing_is_pool_open(v->c, volume))
            return false;
    }
    return true;
}

static void start_replace(struct slot_ctx *v)
{
    struct backup_order order = make_order(v, BACKUP_TASK_REPLACE);
    struct local_instance *i;

    if (v->c->data_lock.mode == DATA_LOCK_NONE) {
        v->c->data_lock = make_lock(v, DATA_LOCK_REPLACE);
        v->c->dirty = true;
    }
    if (!has_lock(v->c, v->run) || !are_volumes_open(v))
        return;
    TREE_FOREACH_FROM(i, local_tree, local_instances_first(v->locals))
    {
        if (i->phase != PHASE_IDLE && volume_mounts_are_locked(v->c, &v->c->data_lock, i))
            return;
    }
    order.discard = is_drill(v->spec);
    send_order(v, STEP_REPLACE, &order, /* error= */ NULL);
}

/* An instance that has never started reports the restored directory, which binds its slot to this host. */
static void bind_restored_directory(const struct slot_ctx *v)
{
    const struct backup_part *part = &v->scope->parts[0];
    struct local_instance *i =
        part->directory.len ? local_instance_find(v->locals, &part->id) : NULL;

    if (!i || !ulid_is_zero(&i->data_lineage))
        return;
    i->data_lineage = part->id;
    local_instance_publish(v->c, v->t, i);
}

/* A volume that has replaced a lost one has another id, but the same backups. */
static void cover_replacements(struct slot_ctx *v)
{
    const struct volumes *all = &v->c->catalog.volumes;
    struct ulid *ids = arena_array(v->mem, v->status.volumes_n + 1, sizeof(*ids));

    for (uint32_t k = 0; k < v->status.volumes_n; k++) {
        const struct volume *saved = volumes_get(all, &v->status.volumes[k]);
        const struct volume *current =
            saved ? volumes_find(all, inventory_original_name(saved)) : NULL;

        ids[k] = current ? current->id : v->status.volumes[k];
    }
    v->status.volumes = ids;
}

static void on_replaced(struct slot_ctx *v)
{
    const char *what = arena_str(v->mem, v->status.result);

    bind_restored_directory(v);
    cover_replacements(v);
    add_journal_entry(v, "restored", what);
    v->status.restored = true;
    if (v->status.wal.state != WAL_STATE_UNKNOWN)
        v->status.wal.state = WAL_STATE_BROKEN;
    v->status.failed_version = (struct ulid){0}; /* a backup that was refused is due again */
    if (v->status.failures)
        v->status.message = bytes_str("the data were restored; a new backup follows");
    finish_run(v, BACKUP_OUTCOME_SUCCEEDED,
               arena_printf(v->mem, "%s; the former data are in " BYTES_FMT " on " BYTES_FMT, what,
                            BYTES_ARG(decode_result(v, &v->run->result).text),
                            BYTES_ARG(node_name(&v->c->catalog, &v->c->self))));
}

/* ---- one slot ---- */

static void resume_after_restart(struct slot_ctx *v)
{
    if (v->status.activity == BACKUP_ACTIVITY_REPLACING) {
        v->run->step = STEP_FETCHED;
        v->run->inputs_hash = 0;
    } else {
        v->status.interrupted |= v->status.outcome == BACKUP_OUTCOME_PENDING;
        finish_run(v, BACKUP_OUTCOME_FAILED,
                   "kithd was restarted meanwhile; the data are unchanged");
    }
}

static void start_request(struct slot_ctx *v, const struct backup_request_row *request)
{
    v->status.request = request->id;
    v->status.outcome = BACKUP_OUTCOME_PENDING;
    v->status.result = (struct bytes){0};
    v->status.interrupted = false;
    for (uint32_t k = 0; request->action == BACKUP_ACTION_ACCEPT && k < v->scope->parts_n; k++)
        stored_rows_accept_emptied(v->c, v->t, ulid_bytes(&v->scope->parts[k].id));
    if (request->restore)
        start_restore(v, request);
    else if (!v->spec->backup)
        finish_run(v, BACKUP_OUTCOME_SUCCEEDED, "the present data are accepted");
    else if (request->action == BACKUP_ACTION_VERIFY)
        start_maintenance(v, STEP_VERIFY, /* subset= */ 0);
    else if (request->action == BACKUP_ACTION_REKEY)
        start_maintenance(v, STEP_REKEY, /* subset= */ 0);
    else if (restore_holds_cover(v->t->state, v->spec, &v->scope->slot))
        finish_run(v, BACKUP_OUTCOME_FAILED,
                   "it waits for `kith restore --lost` or `kith instance skip-restore`");
    else if (replicas_awaits_data(&v->c->catalog, v->service))
        finish_run(v, BACKUP_OUTCOME_FAILED,
                   "its realm is not active in this cluster: see `kith realm ls`");
    else
        start_prepare(v, request->action, request->force);
}

/* A request waits while a pool is being opened, but not once that has failed. */
static void refuse_if_pool_failed(struct slot_ctx *v, const struct backup_request_row *request)
{
    for (uint32_t k = 0; k < v->scope->parts_n; k++) {
        const struct volume *volume = volumes_get(&v->c->catalog.volumes, &v->scope->parts[k].id);

        if (!volume || fencing_is_pool_open(v->c, volume))
            continue;
        struct bytes error = copy_row_of(v->t->state, &v->c->self, &volume->pool.set, v->mem).error;

        if (!error.len)
            continue;
        v->status.request = request->id;
        v->status.interrupted = false;
        v->status.outcome = BACKUP_OUTCOME_PENDING;
        finish_run(v, BACKUP_OUTCOME_FAILED,
                   arena_printf(v->mem,
                                "its host cannot open the pool: " BYTES_FMT
                                ". If the pool is lost, run `kith restore " BYTES_FMT " --lost`%s",
                                BYTES_ARG(error), BYTES_ARG(v->service->row.name),
                                volume->pool.standbys_n
                                    ? ", or `kith volume promote` if a copy is left"
                                    : ""));
        return;
    }
}

/* Moves on to the next step. Called when no task is running. */
static void advance_run(struct slot_ctx *v)
{
    struct backup_run *run = v->run;
    bool captured = run->step == STEP_UPLOAD || run->step == STEP_REPLACE;

    if (run->error.len) {
        fail_run(v, buf_cstr(&run->error));
    } else if (run->step == STEP_VERIFY) {
        on_verified(v);
    } else if (run->step == STEP_REKEY) {
        finish_run(v, BACKUP_OUTCOME_SUCCEEDED, "the repository has the new password");
    } else if (run->step != STEP_REPLACE && run->inputs_hash &&
               (run->inputs_hash != hash_inputs(v) || (v->scope->moving && !captured))) {
        fail_run(v, "the service's storage has changed or moved meanwhile");
    } else if (run->step == STEP_CAPTURE) {
        run->paused_ms = decode_result(v, &v->run->result).paused_ms;
        release_lock(v->locals, v->c, v->t, run);
        start_upload(v);
    } else if (run->step == STEP_UPLOAD) {
        on_uploaded(v);
    } else if (run->step == STEP_REPLACE) {
        on_replaced(v);
    } else if (run->step == STEP_AWAIT_SOURCE) {
        fetch_unless_waiting(v);
    } else if (run->step == STEP_FETCH) {
        on_fetched(v);
    } else if (run->step != STEP_FETCHED) {
        on_prepared(v);
    }
    if (run->step == STEP_FETCHED)
        start_replace(v);
}

static struct backup_run *get_or_add_run(struct slot_ctx *v)
{
    struct backup_run *run = v->runs->first;

    while (run && !(ulid_equal(&run->service, &v->service->id) &&
                    slot_compare(&run->slot, &v->scope->slot) == 0))
        run = run->next;
    if (!run) {
        run = mem_alloc(sizeof(*run));
        *run = (struct backup_run){
            .next = v->runs->first, .service = v->service->id, .slot = v->scope->slot};
        const char *name = arena_printf(v->mem, "%s." BYTES_FMT, ulid_text(&run->service).s,
                                        BYTES_ARG(v->scope->slot_name));

        memcpy(run->workspace, name, strlen(name));
        v->runs->first = run;
    }
    run->seen_this_tick = true;
    return run;
}

/* Without the lease, a standby may have taken over, and a backup of these data would pass for the newest. */
static bool has_lease(const struct slot_ctx *v)
{
    if (replicas_awaits_data(&v->c->catalog, v->service))
        return false;
    for (uint32_t k = 0; k < v->scope->parts_n; k++) {
        const struct volume *volume = volumes_get(&v->c->catalog.volumes, &v->scope->parts[k].id);

        if (volume && volume->pool.fencing == VOLUME_FENCING_ON)
            return v->t->boot_us < v->c->pool_access.lease_until_us;
    }
    return true;
}

/* A busy status of another host is left to reconcile_slot(), which tells by `node` that the service has moved. */
static void watch_wal(struct slot_ctx *v)
{
    struct watched_slot slot = {v->service, v->scope, &v->status};

    if (wal_watch_update(&v->runs->watches, v->locals, v->c, v->t, &slot) &&
        (v->status.activity == BACKUP_ACTIVITY_IDLE || ulid_equal(&v->status.node, &v->c->self)))
        (void)write_status(v, v->status.activity);
}

static void reconcile_slot(struct slot_ctx *v)
{
    struct backup_request_row request;

    v->status = backup_status_of(v->t->state, &v->service->id, &v->scope->slot, v->mem);
    if (v->spec->backup) {
        v->run = get_or_add_run(v);
        reclaim_status(v);
    }
    watch_wal(v);
    bool busy = v->status.activity != BACKUP_ACTIVITY_IDLE;
    bool requested =
        backup_find_request(&request, v->t, &v->service->id, &v->scope->slot, &v->status, v->mem) &&
        (request.restore || request.action == BACKUP_ACTION_ACCEPT || v->spec->backup);

    if (!v->spec->backup && !busy && !requested)
        return;
    v->run = get_or_add_run(v);
    if (v->run->step == STEP_IDLE && busy && ulid_equal(&v->status.node, &v->c->self))
        resume_after_restart(v);
    else if (v->run->step == STEP_IDLE && busy)
        finish_run(v, BACKUP_OUTCOME_FAILED, "the service has moved to another host meanwhile");
    if (v->run->step == STEP_FETCH || v->run->step == STEP_AWAIT_SOURCE)
        cancel_if_requester_lost(v);
    if (v->run->step != STEP_IDLE && !v->run->task_id)
        advance_run(v);
    if (requested && v->run->step == STEP_IDLE)
        refuse_if_pool_failed(v, &request);
    /* With a clock that is ahead the status cannot be written, so whatever starts would be repeated. */
    if (!are_volumes_open(v) || state_is_clock_ahead(v->t->state))
        return;
    if (requested && v->run->step < STEP_FETCH)
        start_request(v, &request);
    else if (v->run->step == STEP_IDLE && has_lease(v) && is_backup_due(v))
        start_prepare(v, BACKUP_ACTION_SAVE, /* force= */ false);
}

/* ---- all slots ---- */

static bool has_repository(const struct slot_ctx *v, const struct backup_scope *scopes, uint32_t n)
{
    for (uint32_t k = 0; v->spec->backup && k < n; k++) {
        struct backup_status_row status =
            backup_status_of(v->t->state, &v->service->id, &scopes[k].slot, v->mem);

        if (!backup_is_new_repository(v->service, v->spec->backup, &status))
            return true;
    }
    return false;
}

static void reconcile_service(struct slot_ctx v, const struct service *s)
{
    const struct backup_scope *scopes;
    struct arena mem = {0};

    if (!s || !service_exists(&v.c->catalog, s))
        return;
    v.service = s;
    v.mem = &mem;
    v.spec = serving_spec(&v.c->catalog, s);
    for (uint32_t k = 0, n = backup_list_scopes(&scopes, &v.c->catalog, s, &mem); k < n; k++) {
        if (!ulid_equal(&scopes[k].node, &v.c->self))
            continue;
        v.scope = &scopes[k];
        v.is_first_slot = k == 0;
        v.has_repository = has_repository(&v, scopes, n);
        reconcile_slot(&v);
    }
    arena_deinit(&mem);
}

/* A service without backups can be the target of a restore. */
static void reconcile_restore_targets(const struct slot_ctx *v)
{
    struct buf ids = {0};
    struct ulid id;

    for (struct row row = {0}; state_walk(v->t->state, TABLE_ID_BACKUP, &row);)
        buf_append(&ids, row.key.data + 1, sizeof(id.b));
    for (size_t at = 0; at < ids.len; at += sizeof(id.b)) {
        if (at && memcmp(ids.data + at, id.b, sizeof(id.b)) == 0)
            continue;
        memcpy(id.b, ids.data + at, sizeof(id.b));
        const struct service *s = catalog_get(&v->c->catalog, &id);

        if (s && !s->has_backup)
            reconcile_service(*v, s);
    }
    buf_deinit(&ids);
}

static void drop_stale_runs(struct backup_runs *runs, struct local_instances *locals,
                            struct context *c, struct turn *t)
{
    for (struct backup_run **at = &runs->first; *at;) {
        struct backup_run *run = *at;

        if (run->seen_this_tick || (run->step == STEP_REPLACE && run->task_id)) {
            run->seen_this_tick = false;
            at = &run->next;
            continue;
        }
        if (run->task_id)
            backup_order_cancel(t, bytes_str(run->workspace));
        release_lock(locals, c, t, run);
        free_run(at);
        runs->needs_sweep = true;
    }
}

/* Deletes the working directories that belong to no run. */
static void sweep_workspaces(struct backup_runs *runs, struct context *c, struct turn *t)
{
    struct backup_order order = {.task = BACKUP_TASK_SWEEP,
                                 .workspace = bytes_str(SWEEP_WORKSPACE)};
    struct arena mem = {0};
    uint32_t n = 0;

    for (const struct backup_run *run = runs->first; run; run = run->next)
        n++;
    struct bytes *names = arena_array(&mem, n, sizeof(*names));

    for (const struct backup_run *run = runs->first; run; run = run->next)
        names[order.wanted_n++] = bytes_str(run->workspace);
    order.wanted = names;
    if (n <= BACKUP_ORDER_WANTED_MAX_ITEMS)
        backup_order_send(t, &order, ++c->last_transfer_id);
    runs->needs_sweep = false;
    arena_deinit(&mem);
}

static bool has_rows(const struct turn *t)
{
    return state_walk(t->state, TABLE_ID_BACKUP, &(struct row){0});
}

void backup_runs_tick(struct backup_runs *runs, struct local_instances *locals, struct context *c,
                      struct turn *t)
{
    struct slot_ctx v = {.runs = runs,
                         .locals = locals,
                         .c = c,
                         .t = t,
                         .now_ms = cluster_time_now(t->state) / KITH_MS};
    const struct service *s;

    runs->tick_due = false;
    if (!c->catalog.with_backup_n && !runs->first && !runs->watches.first && !has_rows(t))
        return;
    SERVICES_FOREACH(s, &c->catalog)
    {
        if (s->has_backup)
            reconcile_service(v, s);
    }
    reconcile_restore_targets(&v);
    drop_stale_runs(runs, locals, c, t);
    wal_watch_end_tick(&runs->watches, t);
    if (runs->needs_sweep)
        sweep_workspaces(runs, c, t);
}

void backup_runs_start(struct backup_runs *runs, struct local_instances *locals, struct context *c,
                       struct turn *t)
{
    runs->needs_sweep = has_rows(t);
    backup_runs_tick(runs, locals, c, t);
}

void backup_runs_reconcile(struct backup_runs *runs, struct local_instances *locals,
                           struct context *c, struct turn *t)
{
    if (runs->tick_due || c->data_lock.mode == DATA_LOCK_REPLACE)
        backup_runs_tick(runs, locals, c, t);
}

bool backup_runs_on_result(struct backup_runs *runs, const struct event_data_moved *e)
{
    struct backup_run *run = runs->first;

    while (run && (!run->task_id || run->task_id != e->number))
        run = run->next;
    if (!run)
        return wal_watch_on_result(&runs->watches, e);
    run->task_id = 0;
    buf_append(&run->error, e->why.data, e->why.len);
    buf_reset(&run->result);
    buf_append(&run->result, e->result.data, e->result.len);
    runs->tick_due = true;
    return true;
}
