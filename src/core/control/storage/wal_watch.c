#include "core/control/storage/wal_watch.h"

#include "core/control/catalog/transition.h"
#include "core/control/host/local_instance.h"
#include "core/control/storage/backup_orders.h"
#include "core/state/hash.h"
#include "core/state/journal.h"
#include "lib/base/mem.h"

#include <string.h>

#define WORKSPACE_PREFIX "wal."

struct wal_watch {
    struct wal_watch *next;
    struct ulid service;
    char workspace[sizeof(WORKSPACE_PREFIX) + ULID_TEXT_LEN];
    bool seen_this_tick;
    uint64_t inputs_hash; /* of the last task's order and server */
    uint64_t task_id;     /* 0: none is running */
    enum wal_state found; /* by that task; WAL_STATE_UNKNOWN: nothing yet */
    struct buf error;     /* of that task */
    kith_time retry_us;   /* 0: it has not failed */
};

static void free_watch(struct wal_watch **at)
{
    struct wal_watch *w = *at;

    *at = w->next;
    buf_deinit(&w->error);
    mem_free(w);
}

void wal_watch_deinit(struct wal_watches *all)
{
    while (all->first)
        free_watch(&all->first);
}

static struct wal_watch *get_or_add_watch(struct wal_watches *all, const struct ulid *service)
{
    struct wal_watch *w = all->first;

    while (w && !ulid_equal(&w->service, service))
        w = w->next;
    if (!w) {
        w = mem_alloc(sizeof(*w));
        *w = (struct wal_watch){
            .next = all->first, .service = *service, .workspace = WORKSPACE_PREFIX};
        memcpy(w->workspace + strlen(WORKSPACE_PREFIX), ulid_text(service).s, ULID_TEXT_LEN);
        all->first = w;
    }
    w->seen_this_tick = true;
    return w;
}

/* A server writes WAL even if it is not healthy. */
static const struct local_instance *find_server(struct local_instances *locals,
                                                const struct service *s)
{
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (ulid_equal(&i->service, &s->id) && i->phase == PHASE_UP && spec_syncs_postgres(i->spec))
            return i;
    }
    return NULL;
}

static uint64_t hash_inputs(const struct backup_order *order, const struct local_instance *server)
{
    struct buf encoded = {0};

    backup_order_encode(&encoded, order);
    buf_append(&encoded, &server->started_ms, sizeof(server->started_ms));
    uint64_t hash = hash64(buf_bytes(&encoded));

    buf_deinit(&encoded);
    return hash;
}

static void start_task(struct wal_watch *w, struct context *c, struct turn *t,
                       const struct backup_order *order)
{
    w->task_id = ++c->last_transfer_id;
    w->found = WAL_STATE_UNKNOWN;
    w->retry_us = 0;
    buf_reset(&w->error);
    backup_order_send(t, order, w->task_id);
}

static void schedule_retry(struct wal_watch *w, struct turn *t, const struct service *s)
{
    effect_log(t->out, LOG_WARN_, "cannot keep the WAL of " BYTES_FMT ": %s",
               BYTES_ARG(s->row.name), buf_cstr(&w->error));
    w->retry_us = t->now_us + WAL_WATCH_RETRY;
    buf_reset(&w->error);
}

static bool take_finding(struct wal_watch *w, struct turn *t, const struct watched_slot *slot)
{
    struct wal_status *wal = &slot->status->wal;

    if (w->found == WAL_STATE_UNKNOWN || w->found == wal->state)
        return false;
    wal->state = w->found;
    if (w->found == WAL_STATE_BROKEN && wal->mark.time_ms)
        journal_add(t->journal, t->wall_us / KITH_MS, "wal-gap", slot->service->row.name,
                    "the WAL does not continue the last backup, so a new one is due");
    return true;
}

/* The lock of a restore from a backup has neither of these marks. */
static bool is_being_replaced(const struct context *c, const struct backup_scope *scope)
{
    const struct data_lock *lock = &c->data_lock;
    bool found = false;

    for (uint32_t k = 0; lock->mode == DATA_LOCK_REPLACE && k < scope->parts_n; k++) {
        const struct volume *v = volumes_get(&c->catalog.volumes, &scope->parts[k].id);

        found |= v && volume_is_pooled(v) && ulid_equal(&v->pool.set, &lock->copy_set);
        for (uint32_t j = 0; lock->for_retained && j < lock->volumes_n; j++)
            found |= ulid_equal(&lock->volumes[j], &scope->parts[k].id);
    }
    return found;
}

static bool note_replacement(const struct context *c, const struct turn *t,
                             const struct watched_slot *slot)
{
    struct wal_status *wal = &slot->status->wal;

    if (!wal->mark.time_ms || wal->replaced_ms || !is_being_replaced(c, slot->scope))
        return false;
    wal->state = WAL_STATE_BROKEN;
    wal->replaced_ms = t->wall_us / KITH_MS;
    return true;
}

uint64_t wal_watch_hash_parts(const struct backup_scope *scope)
{
    uint64_t hash = 1;

    for (uint32_t k = 0; k < scope->parts_n; k++)
        hash += hash64(scope->parts[k].name);
    return hash;
}

/* A backup restores only into a service with the same parts. */
static bool note_parts(const struct watched_slot *slot)
{
    struct wal_status *wal = &slot->status->wal;
    uint64_t parts = wal_watch_hash_parts(slot->scope);

    if (!wal->mark.time_ms || wal->parts == parts)
        return false;
    wal->state = WAL_STATE_BROKEN;
    wal->windows_n = 0;
    wal->parts = parts;
    return true;
}

bool wal_watch_update(struct wal_watches *all, struct local_instances *locals, struct context *c,
                      struct turn *t, const struct watched_slot *slot)
{
    const struct service_spec *spec = serving_spec(&c->catalog, slot->service);
    const struct local_instance *server =
        spec_syncs_postgres(spec) ? find_server(locals, slot->service) : NULL;
    bool has_changed = spec->backup && note_replacement(c, t, slot);

    if (!server)
        return has_changed;
    has_changed |= spec->backup && note_parts(slot);
    struct wal_watch *w = get_or_add_watch(all, &slot->service->id);
    /* The first backup is due anyway, and the task must keep the WAL while that runs. */
    enum wal_state state = slot->status->saved_ms ? slot->status->wal.state : WAL_STATE_BROKEN;
    struct postgres_backup database = {.is_own = spec->backup != NULL,
                                       .status = {.state = state, .mark = slot->status->wal.mark}};
    struct backup_order order = {.task = BACKUP_TASK_WATCH,
                                 .workspace = bytes_str(w->workspace),
                                 .slot = slot->scope->slot_name,
                                 .parts = slot->scope->parts,
                                 .parts_n = slot->scope->parts_n,
                                 .postgres = &database};
    uint64_t hash = hash_inputs(&order, server);

    if (w->error.len)
        schedule_retry(w, t, slot->service);
    if (hash != w->inputs_hash || (w->retry_us && t->now_us >= w->retry_us))
        start_task(w, c, t, &order);
    w->inputs_hash = hash;
    return has_changed || (spec->backup && take_finding(w, t, slot));
}

void wal_watch_end_tick(struct wal_watches *all, struct turn *t)
{
    for (struct wal_watch **at = &all->first; *at;) {
        struct wal_watch *w = *at;

        if (w->seen_this_tick) {
            w->seen_this_tick = false;
            at = &w->next;
            continue;
        }
        if (w->task_id)
            backup_order_cancel(t, bytes_str(w->workspace));
        free_watch(at);
    }
}

bool wal_watch_on_result(struct wal_watches *all, const struct event_data_moved *e)
{
    struct wal_watch *w = all->first;
    struct backup_result result;
    struct arena mem = {0};
    struct wire_error err;

    while (w && (!w->task_id || w->task_id != e->number))
        w = w->next;
    if (!w)
        return false;
    w->task_id = 0;
    buf_append(&w->error, e->why.data, e->why.len);
    if (!e->why.len && backup_result_decode(&result, e->result, &mem, &err) == 0)
        w->found = result.wal.state;
    arena_deinit(&mem);
    return true;
}
