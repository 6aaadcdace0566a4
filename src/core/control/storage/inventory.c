#include "core/control/storage/inventory.h"

#include "core/control/catalog/copy_rows.h"
#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/replicas.h"
#include "core/control/host/data_dirs.h"
#include "core/control/host/data_faults.h"
#include "core/control/host/fencing.h"
#include "core/control/host/volume_mounts.h"
#include "core/control/placement/slot_data.h"
#include "core/control/storage/backup_orders.h"
#include "core/state/hash.h"
#include "core/state/restore.h"
#include "core/wire/task_flags.h"

#include <string.h>

#define WORKSPACE "inventory"
#define LIST_MAX  INVENTORY_ORDER_EXPECTED_MAX_ITEMS

/* What the cluster state says about this host's disk. */
struct survey {
    const struct context *c;
    const struct turn *turn;
    const struct state *state;
    struct inventory known;
    struct buf expected, superseded, sets, purged; /* the arrays of an inventory_order */
    uint64_t hash; /* of what else may have changed the disk; 0: the host has no data */
    struct arena mem;
};

void inventory_deinit(struct inventory_tasks *tasks)
{
    buf_deinit(&tasks->restore);
    volume_export_deinit(&tasks->volume_export);
}

/* ---- the order ---- */

static void add_ref(struct buf *list, const struct ulid *id, struct bytes directory)
{
    struct data_ref ref = {.id = *id, .directory = directory};

    if (list->len < LIST_MAX * sizeof(ref))
        buf_append(list, &ref, sizeof(ref));
}

/* A volume that is being created or moved, or whose pool is being opened, is not in its place yet. */
static bool is_expected(struct survey *s, const struct volume *v)
{
    if (v->state != VOLUME_STATE_READY)
        return inventory_find_fault(s->state, &v->home, &v->id) != DATA_FAULT_NONE;
    return fencing_is_pool_open(s->c, v) ||
           (!copy_status_find_best(&s->c->catalog, s->turn, v, &(struct ulid){0}) &&
            copy_row_of(s->state, &v->home, &v->pool.set, &s->mem).error.len);
}

static void survey_volumes(struct survey *s)
{
    const struct volumes *all = &s->c->catalog.volumes;

    for (uint32_t k = 0; k < all->count; k++) {
        const struct volume *v = &all->items[k];
        struct bytes directory = volume_is_directory(v->name) ? v->name : (struct bytes){0};

        if (ulid_equal(&v->home, &s->c->self) || ulid_equal(&v->previous, &s->c->self) ||
            volume_has_leftover_on(v, &s->c->self))
            s->hash += hash64(ulid_bytes(&v->id));
        if (!ulid_equal(&v->home, &s->c->self) || v->state == VOLUME_STATE_REMOVING)
            continue;
        if (is_expected(s, v))
            add_ref(&s->expected, &v->id, directory);
        if (inventory_original_name(v).len < v->name.len)
            add_ref(&s->superseded, &v->id, directory);
    }
}

/* Whether other data are in the slot's directory on this host, or on their way there. */
static bool has_successor(struct survey *s, const struct data_row *retained)
{
    struct bytes self = ulid_bytes(&s->c->self);

    for (const struct row *row = state_first(s->state, TABLE_ID_DATA, self); row;
         row = state_next(s->state, row, self)) {
        struct data_row data;
        struct wire_error err;

        if (data_row_decode(&data, row->value, &s->mem, &err) == 0 && !data.retained &&
            bytes_equal(data.service, retained->service) && bytes_equal(data.slot, retained->slot))
            return true;
    }
    return false;
}

static void survey_directories(struct survey *s)
{
    struct bytes self = ulid_bytes(&s->c->self);

    for (const struct row *row = state_first(s->state, TABLE_ID_DATA, self); row;
         row = state_next(s->state, row, self)) {
        struct data_row data;
        struct wire_error err;
        struct ulid id;

        s->hash += hash64_pair(row->key, row->value);
        memcpy(id.b, row->key.data + self.len, sizeof(id.b));
        if (data_row_decode(&data, row->value, &s->mem, &err) != 0)
            continue;
        struct bytes name = inventory_directory_name(data.service, data.slot, &s->mem);

        if (data.retained && !has_successor(s, &data))
            add_ref(&s->superseded, &id, name);
        else if (slot_data_is_live(&s->c->catalog, &data, &s->c->self, &id) &&
                 !inventory_find_fault(s->state, &s->c->self, &id))
            add_ref(&s->expected, &id, name);
    }
    /* A known fault is checked until it ends, whether or not an instance runs. */
    for (uint32_t k = 0; k < s->known.faults_n; k++) {
        const struct data_ref *ref = &s->known.faults[k];
        struct data_row slot = {.service = volume_directory_service(ref->directory),
                                .slot = volume_directory_slot(ref->directory)};

        if (ref->directory.len && !volumes_get(&s->c->catalog.volumes, &ref->id) &&
            slot_data_is_current(&s->c->catalog, &slot, &s->c->self, &ref->id))
            add_ref(&s->expected, &ref->id, ref->directory);
    }
}

static void survey_sets(struct survey *s)
{
    const struct volumes *all = &s->c->catalog.volumes;
    struct bytes self = ulid_bytes(&s->c->self);

    for (const struct row *row = state_first(s->state, TABLE_ID_COPY, self); row;
         row = state_next(s->state, row, self)) {
        struct retaining_set set = {0};

        memcpy(set.set.b, row->key.data + self.len, sizeof(set.set.b));
        const struct volume *first = copy_set_first(all, &set.set);
        struct copy_row own = copy_row_stored(s->state, &s->c->self, &set.set, &s->mem);

        /* Without the volume table, the current generation would pass for a retained one. A replica has none, and
         * its cluster may never have had a volume. */
        if (!all->sequence && !replicas_is_held(&own))
            continue;
        s->hash += hash64(row->key) + own.retained;
        if (first) {
            set.generation = first->pool.generation;
            set.superseded = first->pool.superseded;
        } else if (own.replica) {
            set.generation = own.replica->generation;
        }
        if (own.retained && s->sets.len < LIST_MAX * sizeof(set))
            buf_append(&s->sets, &set, sizeof(set));
    }
}

static bool is_purged(const struct survey *s, const struct retained_data *data)
{
    const struct volumes *all = &s->c->catalog.volumes;
    const struct volume *v = volumes_get(all, &data->origin.id);

    if (data->reason == RETAINED_REASON_STANDBY || inventory_is_volume(all, data))
        return false;
    return (v && v->state == VOLUME_STATE_REMOVING) || slot_data_is_dropped(s->state, &data->id) ||
           (!v && slot_data_is_dropped(s->state, &data->origin.id));
}

/* The lists of *order are valid until end_survey(). */
static void begin_survey(struct survey *s, const struct context *c, const struct turn *t,
                         struct inventory_order *order)
{
    *s = (struct survey){.c = c, .turn = t, .state = t->state};
    s->known = inventory_of(t->state, &c->self, &s->mem);
    survey_volumes(s);
    survey_directories(s);
    survey_sets(s);
    for (uint32_t k = 0; k < s->known.retained_n; k++) {
        const struct retained_data *data = &s->known.retained[k];

        order->needs_pool |= data->reason == RETAINED_REASON_RESTORE &&
                             bytes_starts(data->path, bytes_str("_pool/"));
        if (is_purged(s, data))
            buf_append(&s->purged, &data->id, sizeof(data->id));
    }
    order->node = c->self;
    order->needs_pool |= s->sets.len > 0;
    order->expected = (const void *)s->expected.data;
    order->expected_n = (uint32_t)(s->expected.len / sizeof(*order->expected));
    order->superseded = (const void *)s->superseded.data;
    order->superseded_n = (uint32_t)(s->superseded.len / sizeof(*order->superseded));
    order->sets = (const void *)s->sets.data;
    order->sets_n = (uint32_t)(s->sets.len / sizeof(*order->sets));
    order->purged = (const void *)s->purged.data;
    order->purged_n = (uint32_t)(s->purged.len / sizeof(*order->purged));
}

static void end_survey(struct survey *s)
{
    buf_deinit(&s->expected);
    buf_deinit(&s->superseded);
    buf_deinit(&s->sets);
    buf_deinit(&s->purged);
    arena_deinit(&s->mem);
}

/* Returns 0 if there is nothing to scan. */
static uint64_t hash_inputs(const struct survey *s, const struct inventory_order *order)
{
    struct buf encoded = {0};

    if (!s->hash && !order->expected_n && !s->known.faults_n && !s->known.retained_n)
        return 0;
    inventory_order_encode(&encoded, order);
    uint64_t hash = hash64(buf_bytes(&encoded)) + s->hash;

    buf_deinit(&encoded);
    return hash;
}

/* A restore covers all volumes that it has locked. The first is its target. */
static void list_tied_volumes(struct pool_order *ret, const struct context *c, struct arena *mem)
{
    const struct data_lock *lock = &c->data_lock;
    struct pool_directory *dirs = arena_array(mem, lock->volumes_n, sizeof(*dirs));

    ret->volumes = lock->volumes + 1;
    ret->volumes_n = lock->volumes_n - 1;
    ret->directories = dirs;
    for (uint32_t k = 0; k < ret->volumes_n; k++) {
        const struct volume *v = volumes_get(&c->catalog.volumes, &ret->volumes[k]);

        if (v && volume_is_directory(v->name))
            dirs[ret->directories_n++] = (struct pool_directory){v->id, v->name};
    }
}

/* A task replaces the one with the same workspace. Exports have none, and run alongside. */
static void send_order(const struct context *c, struct turn *t, const struct inventory_order *order,
                       uint64_t number)
{
    const struct volume *v = volumes_get(&c->catalog.volumes, &order->target.id);
    struct pool_order pool = {0};

    if (v)
        pool = (struct pool_order){.set = v->pool.set, .generation = v->pool.generation};
    if (order->action == DATA_ACTION_RESTORE && c->data_lock.volumes_n > 1)
        list_tied_volumes(&pool, c, &t->out->mem);
    backup_order_send(
        t,
        &(struct backup_order){
            .task = BACKUP_TASK_INVENTORY,
            .workspace = bytes_str((number & TASK_FLAG(INVENTORY_EXPORT)) ? "" : WORKSPACE),
            .pool = pool,
            .inventory = order},
        number);
}

/* ---- scans ---- */

/* Nothing waits for a volume that `--empty` has replaced. */
static bool has_urgent_fault(const struct survey *s)
{
    for (uint32_t k = 0; k < s->known.faults_n; k++) {
        const struct volume *v = volumes_get(&s->c->catalog.volumes, &s->known.faults[k].id);

        if (!v || inventory_original_name(v).len == v->name.len)
            return true;
    }
    return false;
}

void inventory_tick(struct inventory_tasks *tasks, struct context *c, struct turn *t)
{
    struct inventory_order order = {0};
    struct survey s;

    if (tasks->change || c->data_lock.mode == DATA_LOCK_REPLACE || c->leaving)
        return;
    begin_survey(&s, c, t, &order);
    uint64_t hash = hash_inputs(&s, &order);
    kith_time due_us =
        tasks->scanned_us + (has_urgent_fault(&s) ? INVENTORY_FAULT_INTERVAL : INVENTORY_INTERVAL);

    if (!tasks->is_scanning &&
        (hash != tasks->inputs_hash || (tasks->scanned_us && t->now_us >= due_us))) {
        tasks->inputs_hash = hash;
        tasks->is_scanning = true;
        send_order(c, t, &order, TASK_FLAG(INVENTORY_SCAN) | ++tasks->scans);
    }
    end_survey(&s);
}

/* Ignores the scan in progress, and makes the next one due. */
static void outdate_scan(struct inventory_tasks *tasks)
{
    tasks->is_scanning = false;
    tasks->inputs_hash = 0;
    tasks->scans++;
}

/* ---- actions ---- */

static void send_action(const struct context *c, struct turn *t, struct inventory_order order,
                        uint64_t number)
{
    struct survey s;

    begin_survey(&s, c, t, &order);
    send_order(c, t, &order, number);
    end_survey(&s);
}

void inventory_start_action(struct inventory_tasks *tasks, struct context *c, struct turn *t,
                            struct inventory_order order, uint64_t query)
{
    if (order.action == DATA_ACTION_EXPORT) {
        send_action(c, t, order, TASK_FLAG(INVENTORY_EXPORT) | query);
        return;
    }
    outdate_scan(tasks);
    tasks->change = TASK_FLAG(INVENTORY_CHANGE) | query;
    if (c->data_lock.for_retained)
        inventory_order_encode(&tasks->restore, &order);
    else
        send_action(c, t, order, tasks->change);
    c->dirty = true;
}

void inventory_reconcile(struct inventory_tasks *tasks, const struct local_instances *locals,
                         struct context *c, struct turn *t)
{
    struct inventory_order order;
    struct local_instance *i;
    struct wire_error err;

    if (c->data_lock.mode == DATA_LOCK_REPLACE)
        outdate_scan(tasks);
    if (!tasks->restore.len)
        return;
    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (i->phase != PHASE_IDLE && volume_mounts_are_locked(c, &c->data_lock, i))
            return;
    }
    if (inventory_order_decode(&order, buf_bytes(&tasks->restore), &t->out->mem, &err) == 0)
        send_action(c, t, order, tasks->change);
    buf_reset(&tasks->restore);
}

/* Removes discarded directories from `kith instance data` too. */
static void delete_data_rows(struct context *c, struct turn *t, const struct inventory *found,
                             struct arena *mem)
{
    struct inventory before = inventory_of(t->state, &c->self, mem);

    for (uint32_t k = 0; k < before.retained_n; k++) {
        const struct ulid *lineage = &before.retained[k].origin.id;
        bool remains = false;
        struct data_row row;

        for (uint32_t n = 0; n < found->retained_n; n++)
            remains |= ulid_equal(&found->retained[n].origin.id, lineage);
        if (!remains && data_dirs_read(c, t, lineage, &row, mem) && row.retained)
            data_dirs_delete_row(c, t, lineage);
    }
}

/* A failover leaves no trace in the directory that it supersedes, but begins a generation. So does a later move,
 * which is why a published time and order stay. A restored cluster has lost those, and keeps the last write. */
static void date_failovers(const struct context *c, const struct turn *t, struct inventory *found,
                           struct arena *mem)
{
    struct inventory before = inventory_of(t->state, &c->self, mem);
    struct retained_data *items = arena_array(mem, found->retained_n + 1, sizeof(*items));

    for (uint32_t k = 0; k < found->retained_n; k++) {
        const struct volume *v = volumes_get(&c->catalog.volumes, &found->retained[k].origin.id);

        items[k] = found->retained[k];
        if (items[k].reason != RETAINED_REASON_FAILOVER)
            continue;
        if (v && ulid_ms(&v->pool.generation) > items[k].time_ms &&
            ulid_ms(&v->pool.generation) > restore_get_time_ms(t->state))
            items[k].time_ms = ulid_ms(&v->pool.generation);
        for (uint32_t n = 0; n < before.retained_n; n++) {
            if (!ulid_equal(&before.retained[n].id, &items[k].id))
                continue;
            items[k].time_ms = before.retained[n].time_ms;
            items[k].is_newer |= before.retained[n].is_newer;
        }
    }
    found->retained = items;
}

void inventory_on_result(struct inventory_tasks *tasks, struct local_instances *locals,
                         struct context *c, struct turn *t, const struct event_data_moved *e)
{
    bool is_change = tasks->change && e->number == tasks->change;
    struct arena mem = {0};
    struct inventory found;
    struct wire_error err;

    if (!is_change && e->number != (TASK_FLAG(INVENTORY_SCAN) | tasks->scans))
        return;
    if (is_change && c->data_lock.for_retained)
        volume_mounts_unlock(locals, c, t);
    tasks->change = 0;
    tasks->is_scanning = false;
    tasks->scanned_us = t->now_us;
    if (!e->why.len && inventory_decode(&found, e->result, &mem, &err) == 0) {
        bool lacked_disk = inventory_lacks_disk(&c->catalog, &c->self);

        if (is_change)
            delete_data_rows(c, t, &found, &mem);
        date_failovers(c, t, &found, &mem);
        data_faults_publish(c, t, &found);
        if (lacked_disk)
            data_dirs_on_disk_returned(locals, c, t);
    } else if (!is_change) {
        effect_log(t->out, LOG_WARN_, "cannot scan the data of this host: " BYTES_FMT,
                   BYTES_ARG(e->why));
        found = inventory_of(t->state, &c->self, &mem);
        found.faults_n = 0; /* each start checks its data again */
        data_faults_publish(c, t, &found);
    }
    arena_deinit(&mem);
}
