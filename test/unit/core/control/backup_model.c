#include "backup_model.h"

#include "core/control/secrets/sealing.h"

#include "test.h"

#define TASKS_MAX 8               /* on one host */
#define TASK_STEP (200 * KITH_MS) /* before a task's work, and between that and its result */

struct backup_call {
    uint64_t serial; /* 0: unused */
    uint64_t number, boots;
    struct backup_order order;
};

struct backup_host {
    struct backup_call calls[TASKS_MAX];
    struct ulid fetched, replaced; /* requests */
};

struct backup_model {
    struct backup_settings settings;
    struct backup_host hosts[WORLD_NODES_MAX];
    uint64_t last_serial;
    uint32_t snapshots, restores;
    struct restore_window window; /* the newest one */
};

static struct backup_model *model_of(struct world *w)
{
    return *pool_disks_backup_model(w);
}

struct backup_settings *backup_model_settings(struct world *w)
{
    return &model_of(w)->settings;
}

uint32_t backup_model_count_restores(struct world *w)
{
    return model_of(w)->restores;
}

/* Secrets are sealed to the admitted hosts. */
static void admit_hosts(const struct world *w, struct turn *t)
{
    for (unsigned k = 0; k < w->nodes_n; k++) {
        const struct key32 *key = &w->nodes[k].control->context.host_key_pair.public_key;
        struct buf value = {0};

        admission_row_encode(
            &value, &(struct admission_row){.id = w->nodes[k].id, .kind = PRINCIPAL_KIND_NODE});
        assert_int_equal(state_put(t->state, TABLE_ID_ADMISSION, bytes_of(key->b, sizeof(key->b)),
                                   buf_bytes(&value), 0, 0),
                         0);
        buf_deinit(&value);
    }
}

/* The world takes no samples, which drive the schedule in a daemon. */
static void tick(struct node *n, uint64_t unused)
{
    if (n->up) {
        struct control *c = n->control;
        struct turn t = world_begin(n);

        backup_runs_tick(&c->storage.backups, &c->local_instances, &c->context, &t);
        world_finish(n, &t);
    }
    world_timer(n, KITH_SEC, tick, unused);
}

void backup_model_enable(struct world *w, struct service_spec *spec, kith_time every_us)
{
    struct backup_spec *backup = arena_alloc(&w->kept, sizeof(*backup));

    *backup = (struct backup_spec){.destination = bytes_str("/backups"),
                                   .interval_ms = (uint32_t)(every_us / KITH_MS),
                                   .pause_ms = 30000,
                                   .password = bytes_str(BACKUP_PASSWORD_SECRET)};
    spec->backup = backup;
    if (model_of(w))
        return;
    struct key32 key = {{1}};
    struct secret_row row = {
        .value = sealed_value_make(backup->password, bytes_str("secret"), &key, &w->kept)};
    struct turn t = world_begin(w->nodes);

    *pool_disks_backup_model(w) = arena_alloc(&w->kept, sizeof(struct backup_model));
    admit_hosts(w, &t);
    assert_int_equal(sealing_put(&w->nodes->control->context, &t, backup->password, row, &key), 0);
    world_finish(w->nodes, &t);
    for (unsigned k = 0; k < w->nodes_n; k++)
        world_timer(&w->nodes[k], KITH_SEC, tick, 0);
}

bool backup_model_request_backup(struct world *w, unsigned node, const char *service)
{
    return world_question(w, node, WIRE_START_BACKUP,
                          &(struct start_backup){.service = bytes_str(service)}) != NULL;
}

bool backup_model_request_restore(struct world *w, unsigned node, const char *service)
{
    return world_question(w, node, WIRE_RESTORE_BACKUP,
                          &(struct restore_backup){.service = bytes_str(service)}) != NULL;
}

static const char *read_parts(struct node *n, const struct backup_order *order)
{
    for (uint32_t k = 0; k < order->parts_n; k++) {
        if (!pool_disks_has_volume(n, &order->parts[k].id))
            return "the data are missing";
        if (order->task == BACKUP_TASK_CAPTURE &&
            pool_disks_is_written(n, &order->parts[k].id, order->instances, order->instances_n))
            world_say(n->world, "WRONG a writer is not paused for a backup@%s", n->name);
    }
    return NULL;
}

static void replace_parts(struct node *n, struct backup_host *host,
                          const struct backup_order *order)
{
    if (!ulid_equal(&host->fetched, &order->request))
        world_say(n->world, "WRONG data are replaced without a download@%s", n->name);
    if (ulid_equal(&host->replaced, &order->request))
        return;
    host->replaced = order->request;
    model_of(n->world)->restores++;
    for (uint32_t k = 0; k < order->parts_n; k++) {
        if (pool_disks_is_written(n, &order->parts[k].id, /* paused= */ NULL, 0))
            world_say(n->world, "WRONG a backup is restored into a volume in use@%s", n->name);
        pool_disks_replace(n, &order->parts[k].id, order->parts[k].directory.len > 0);
    }
}

static struct wal_status extend_chain(struct backup_model *m, const struct backup_order *order)
{
    if (!m->window.from_ms || order->postgres->restored || order->postgres->status.replaced_ms ||
        m->settings.wal == WAL_STATE_BROKEN)
        m->window.from_ms = order->at_ms;
    m->window.until_ms = order->at_ms;
    m->settings.wal = WAL_STATE_UNKNOWN;
    return (struct wal_status){.state = WAL_STATE_CONTINUOUS,
                               .mark.time_ms = order->at_ms,
                               .windows = &m->window,
                               .windows_n = m->window.from_ms < m->window.until_ms};
}

static bool keeps_watching(const struct backup_model *m, const struct backup_order *order)
{
    return order->task == BACKUP_TASK_WATCH && order->postgres->is_own &&
           order->postgres->status.state && !(m->settings.failing & 1u << order->task) &&
           (!m->settings.wal || m->settings.wal == order->postgres->status.state);
}

/* Returns why the task has failed, or NULL. */
static const char *run_order(struct node *n, const struct backup_order *order,
                             struct backup_result *ret)
{
    struct backup_model *m = model_of(n->world);

    if (m->settings.failing & 1u << order->task)
        return "input/output error";
    switch (order->task) {
    case BACKUP_TASK_PREPARE:
        m->settings.emptied &= !order->accept;
        ret->plan.from_pool = m->settings.from_pool;
        ret->plan.suspension.snapshot = bytes_str(m->settings.emptied ? "1" : "");
        return read_parts(n, order);
    case BACKUP_TASK_CAPTURE:
        return read_parts(n, order);
    case BACKUP_TASK_UPLOAD:
        ret->snapshot = bytes_str(arena_printf(&n->world->kept, "%u", ++m->snapshots));
        ret->suspension = order->plan.suspension;
        if (order->postgres)
            ret->wal = extend_chain(m, order);
        return NULL;
    case BACKUP_TASK_WATCH:
        ret->wal.state = order->postgres->status.state ? m->settings.wal : WAL_STATE_BROKEN;
        return NULL;
    case BACKUP_TASK_FETCH:
        m->hosts[n->index].fetched = order->request;
        if (order->postgres && order->postgres->replay.len) {
            ret->replayed_ms = order->at_ms;
            world_say(n->world, "replay@%s", n->name);
        }
        return m->snapshots ? NULL : "there is no backup of this slot";
    case BACKUP_TASK_REPLACE:
        replace_parts(n, &m->hosts[n->index], order);
        return NULL;
    default:
        return NULL;
    }
}

static void finish_call(struct node *n, uint64_t serial)
{
    for (unsigned k = 0; k < TASKS_MAX; k++) {
        struct backup_call *call = &model_of(n->world)->hosts[n->index].calls[k];

        if (call->serial != serial || !n->up || call->boots != n->boots)
            continue;
        if (keeps_watching(model_of(n->world), &call->order)) {
            world_timer(n, KITH_SEC, finish_call, serial);
            continue;
        }
        struct pending p = {.kind = PENDING_EVENT, .event.kind = EVENT_DATA_MOVED};
        struct backup_result result = {0};
        const char *why = run_order(n, &call->order, &result);
        struct snapshot_info only = {.id = bytes_str("1"), .slot = bytes_str("0")};
        struct buf encoded = {0};

        if (call->order.task == BACKUP_TASK_LIST)
            snapshot_list_encode(&encoded,
                                 &(struct snapshot_list){&only, model_of(n->world)->snapshots > 0});
        else
            backup_result_encode(&encoded, &result);
        p.event.data_moved =
            (struct event_data_moved){.number = call->number,
                                      .why = bytes_str(why ? why : ""),
                                      .result = arena_bytes(&n->world->kept, buf_bytes(&encoded))};
        world_say(n->world, "backup %s%s@%s", backup_task_name(call->order.task),
                  why ? " failed" : "", n->name);
        world_later(n->world, n->index, TASK_STEP, p);
        buf_deinit(&encoded);
        call->serial = 0;
    }
}

void backup_model_task(struct node *n, const struct effect_data_backup *e)
{
    struct backup_model *m = model_of(n->world);
    struct arena *mem = &n->world->kept;
    unsigned unused = TASKS_MAX;
    struct wire_error err;

    if (!m)
        return;
    struct backup_call *calls = m->hosts[n->index].calls;

    for (unsigned k = 0; k < TASKS_MAX; k++) {
        if (calls[k].boots != n->boots || bytes_equal(calls[k].order.workspace, e->workspace))
            calls[k].serial = 0;
        if (!calls[k].serial)
            unused = k;
    }
    if (!e->order.len)
        return;
    assert_true(unused < TASKS_MAX);
    calls[unused] =
        (struct backup_call){.serial = ++m->last_serial, .number = e->number, .boots = n->boots};
    assert_int_equal(
        backup_order_decode(&calls[unused].order, arena_bytes(mem, e->order), mem, &err), 0);
    if (calls[unused].order.task == BACKUP_TASK_WATCH)
        world_say(n->world, "%s WAL@%s", calls[unused].order.postgres->is_own ? "keep" : "drop",
                  n->name);
    world_timer(n, TASK_STEP, finish_call, m->last_serial);
}
