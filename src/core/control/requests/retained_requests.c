#include "core/control/requests/retained_requests.h"

#include "core/control/catalog/incidents.h"
#include "core/control/catalog/inventory_rows.h"
#include "core/control/catalog/replicas.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/tied_volumes.h"
#include "core/control/catalog/transition.h"
#include "core/control/common/reply.h"
#include "core/control/host/data_dirs.h"
#include "core/control/host/fencing.h"
#include "core/control/placement/slot_data.h"
#include "core/control/services/references.h"
#include "core/control/stacks/stack_rows.h"
#include "core/control/storage/forced_thaw.h"
#include "core/wire/task_flags.h"
#include "core/wire/text.h"

#define ACTION_TIMEOUT (60 * KITH_MIN)

/* ---- names and owners ---- */

static struct retained_info describe_origin(const struct catalog *c, const struct data_ref *origin,
                                            struct arena *mem)
{
    const struct volume *v = replicas_get_volume(c, &origin->id, mem);

    if (v && !origin->directory.len)
        return (struct retained_info){
            .name = inventory_original_name(v), .stack = v->stack, .owner = v->service};
    const struct service *s =
        origin->directory.len
            ? references_data_owner(c, volume_directory_service(origin->directory))
            : NULL;
    const struct service_spec *spec = s ? target_spec(c, s) : NULL;

    if (!spec)
        return (struct retained_info){.name = origin->directory};
    struct bytes name =
        inventory_directory_name(s->row.name, volume_directory_slot(origin->directory), mem);

    return (struct retained_info){.name = wire_text_clip(name, RETAINED_INFO_NAME_MAX),
                                  .stack = arena_bytes(mem, spec->stack.name),
                                  .owner = s->row.name};
}

static const struct retained_item *find_item(const struct catalog *c, const struct ulid *id,
                                             struct arena *mem)
{
    const struct retained_item *items;

    for (uint32_t k = 0, n = inventory_list_retained(&items, c, mem); k < n; k++) {
        if (ulid_equal(&items[k].data.id, id))
            return &items[k];
    }
    return NULL;
}

/* The current data of a volume or slot. */
struct target {
    struct data_ref ref; /* a zero id: there are none */
    struct ulid node;
    const struct volume *volume;
    const struct placement *placement; /* only without a volume */
};

static struct target find_target(const struct catalog *c, struct bytes name, struct arena *mem)
{
    const struct volume *v = volumes_find(&c->volumes, name);
    const struct service *s =
        !v && volume_is_directory(name) ? catalog_find(c, volume_directory_service(name)) : NULL;
    const struct service_spec *spec = s ? target_spec(c, s) : NULL;
    const struct placement *p =
        spec ? slot_data_find_placement(s, volume_directory_slot(name)) : NULL;

    if (p)
        v = slot_data_find_volume(c, p);
    if (v)
        return (struct target){
            .ref = {.id = v->id,
                    .directory = volume_is_directory(v->name) ? v->name : (struct bytes){0}},
            .node = v->home,
            .volume = v};
    if (!p)
        return (struct target){0};
    struct bytes directory =
        inventory_directory_name(spec_data_dir(spec), volume_directory_slot(name), mem);
    struct data_location data = slot_data_locate(c, p);

    return (struct target){
        .ref = {.id = data.lineage, .directory = directory}, .node = data.node, .placement = p};
}

struct retained_info retained_requests_describe(const struct catalog *c, const struct ulid *id,
                                                struct arena *mem)
{
    const struct retained_item *item = find_item(c, id, mem);

    return item ? describe_origin(c, &item->data.origin, mem) : (struct retained_info){0};
}

/* ---- listing ---- */

static void send_list(const struct catalog *c, struct turn *t, const struct incoming *in,
                      struct bytes stack, struct arena *mem)
{
    const struct retained_item *items;
    uint32_t n = inventory_list_retained(&items, c, mem);
    struct retained_info *infos = arena_array(mem, n + 1, sizeof(*infos));
    struct retained_list list = {.retained = infos};
    struct stack_row row;
    bool has_row = stack.len && stack_row_get(t->state, STACK_ITSELF, stack, &row, mem);
    struct buf out = {0};

    for (uint32_t k = 0; k < n && list.retained_n < RETAINED_LIST_RETAINED_MAX_ITEMS; k++) {
        const struct retained_data *data = &items[k].data;
        struct retained_info info = describe_origin(c, &data->origin, mem);

        /* After `kith down`, only the name of a directory tells its stack. */
        if (has_row &&
            stack_has_data_name(&row.id, volume_directory_service(data->origin.directory)))
            info.stack = stack;
        info.id = data->id;
        info.host = node_name(c, &items[k].node);
        info.reason = data->reason;
        info.time_ms = data->time_ms;
        info.path = data->path;
        if (!stack.len || bytes_equal(info.stack, stack))
            infos[list.retained_n++] = info;
    }
    retained_list_encode(&out, &list);
    reply_send(t, in, WIRE_RETAINED_LIST, &out);
    buf_deinit(&out);
}

void retained_requests_list(const struct context *c, struct turn *t, const struct incoming *in)
{
    struct get_retained request;
    struct arena mem = {0};
    struct wire_error err;

    if (get_retained_decode(&request, in->payload, &mem, &err) != 0)
        reply_malformed(t, in, &err);
    else
        send_list(&c->catalog, t, in, request.stack, &mem);
    arena_deinit(&mem);
}

/* ---- actions ---- */

struct action {
    struct manage_data request;
    struct target target;      /* adopt, restore */
    struct retained_item item; /* for an adoption, only the target's host */
    struct arena mem;
};

static bool exports_volume(const struct manage_data *r)
{
    return r->action == DATA_ACTION_EXPORT && ulid_is_zero(&r->retained);
}

struct retained_info retained_requests_describe_volume(const struct catalog *c, struct bytes name,
                                                       struct arena *mem)
{
    struct target target = find_target(c, name, mem);

    return ulid_is_zero(&target.ref.id) ? (struct retained_info){0}
                                        : describe_origin(c, &target.ref, mem);
}

/* Returns what was not found, or NULL. */
static const char *resolve_action(struct action *a, const struct catalog *c)
{
    const struct manage_data *r = &a->request;
    const struct retained_item *item = find_item(c, &r->retained, &a->mem);

    if (r->action == DATA_ACTION_ADOPT || r->action == DATA_ACTION_RESTORE || exports_volume(r)) {
        a->target = find_target(c, r->name, &a->mem);
        if (ulid_is_zero(&a->target.ref.id))
            return arena_printf(&a->mem, "there is no volume or data directory " BYTES_FMT,
                                BYTES_ARG(r->name));
    }
    if (r->action == DATA_ACTION_ADOPT || exports_volume(r))
        a->item.node = a->target.node;
    else if (item)
        a->item = *item;
    else
        return "no host retains data with this id: `kith volume retained` lists them";
    return NULL;
}

/* Locks the target first, and then the volumes that are restored with it. The caller's permission covers one stack. */
static struct data_lock make_lock(struct action *a, const struct catalog *c)
{
    struct data_lock lock = {.mode = DATA_LOCK_REPLACE, .for_retained = true};
    const struct volume *v = a->target.volume;

    if (a->target.placement) {
        lock.has_directory = true;
        lock.service = a->target.placement->service;
        lock.slot = a->target.placement->slot;
    } else {
        lock.volumes[lock.volumes_n++] = a->target.ref.id;
    }
    if (!v || a->request.action != DATA_ACTION_RESTORE || !v->stack.len ||
        !tied_volumes_are_together(c, v, &a->mem))
        return lock;
    for (uint32_t k = 0; k < c->volumes.count && lock.volumes_n < BACKUP_VOLUMES_MAX; k++) {
        const struct volume *tied = &c->volumes.items[k];

        if (tied != v && copy_set_has(v, tied) && bytes_equal(tied->stack, v->stack) &&
            tied_volumes_find_retained(c, &a->item, tied, &a->mem))
            lock.volumes[lock.volumes_n++] = tied->id;
    }
    return lock;
}

static bool is_being_copied(const struct catalog *c, const struct data_lock *lock)
{
    for (uint32_t k = 0; k < lock->volumes_n; k++) {
        const struct volume *v = volumes_get(&c->volumes, &lock->volumes[k]);

        if (v && (v->state != VOLUME_STATE_READY || v->incoming.len))
            return true;
    }
    return false;
}

static const char *check_restore(struct action *a, const struct catalog *c)
{
    const struct volume *v = a->target.volume;
    const struct placement *p = a->target.placement;
    struct retained_info from = describe_origin(c, &a->item.data.origin, &a->mem);
    struct retained_info to = describe_origin(c, &a->target.ref, &a->mem);
    struct bytes host = node_display_name(c, &a->item.node);
    bool same = bytes_equal(from.name, to.name) && bytes_equal(from.stack, to.stack) &&
                bytes_equal(from.owner, to.owner);

    /* Release 0.3.0 did not record what a restore had replaced. */
    if (!same && !ulid_is_zero(&a->item.data.origin.id))
        return "these are the data of another volume or slot: `kith volume export` and `kith volume import` copy them";
    if (!ulid_equal(&a->target.node, &a->item.node))
        return arena_printf(&a->mem,
                            "these data are on " BYTES_FMT ": first run `kith %s move " BYTES_FMT
                            " " BYTES_FMT " --wait`",
                            BYTES_ARG(host), v ? "volume" : "instance", BYTES_ARG(a->request.name),
                            BYTES_ARG(host));
    struct data_lock lock = make_lock(a, c);

    if (is_being_copied(c, &lock) ||
        (p && !ulid_is_zero(&p->row.move_to) && !ulid_equal(&p->row.move_to, &a->target.node)))
        return "its present data are being moved or copied: wait until that has finished";
    return NULL;
}

/* Returns why the action is refused, or NULL. */
static const char *check_action(struct action *a, const struct context *c)
{
    const struct catalog *catalog = &c->catalog;
    const struct volume *v = volumes_get(&catalog->volumes, &a->item.data.origin.id);
    bool is_volume = v && inventory_is_volume(&catalog->volumes, &a->item.data);

    if (exports_volume(&a->request) && members_feature_level(catalog->members) < FEATURE_UNATTENDED)
        return "some hosts run a version that exports only retained data: upgrade them first";
    if (exports_volume(&a->request))
        return !a->request.offset && a->target.volume &&
                       a->target.volume->state != VOLUME_STATE_READY
                   ? "it is being created, moved or removed: wait until that has finished"
                   : NULL;
    if (a->request.action == DATA_ACTION_ADOPT && a->target.volume &&
        volume_is_pooled(a->target.volume) &&
        (a->target.volume->state == VOLUME_STATE_STOPPED ||
         a->target.volume->state == VOLUME_STATE_SWITCHING))
        return "its data are being moved: wait until that has finished";
    if (a->request.action == DATA_ACTION_ADOPT)
        return data_dirs_are_checked(c) ||
                       inventory_find_fault(catalog->state, &a->target.node, &a->target.ref.id) !=
                           DATA_FAULT_NONE
                   ? NULL
                   : "its host reports no fault of these data";
    if (a->request.action == DATA_ACTION_DISCARD && is_volume)
        return arena_printf(&a->mem,
                            "these data are a volume: `kith volume rm " BYTES_FMT "` deletes it",
                            BYTES_ARG(v->name));
    if (a->request.action == DATA_ACTION_DISCARD && a->item.data.reason == RETAINED_REASON_STANDBY)
        return "this is an older snapshot on a standby, which expires automatically";
    /* Root must not copy a tree that a container can change. */
    const struct service *s;

    SERVICES_FOREACH(s, catalog)
    {
        if (is_volume && service_count_running(catalog, s) &&
            service_mounts_volume(catalog, s, v->name))
            return arena_printf(&a->mem,
                                "a service runs with the volume " BYTES_FMT ": stop it first",
                                BYTES_ARG(v->name));
    }
    return a->request.action == DATA_ACTION_RESTORE ? check_restore(a, catalog) : NULL;
}

static bool is_busy(const struct action *a, const struct inventory_tasks *tasks,
                    const struct context *c)
{
    if (exports_volume(&a->request) && !a->request.offset)
        return tasks->volume_export.query ||
               (a->target.volume && !fencing_is_pool_open(c, a->target.volume));
    return a->request.action != DATA_ACTION_EXPORT &&
           (tasks->change || c->data_lock.mode != DATA_LOCK_NONE ||
            (a->target.volume && !fencing_is_pool_open(c, a->target.volume)));
}

static void start_action(struct action *a, struct inventory_tasks *tasks, struct context *c,
                         struct turn *t, uint64_t query)
{
    const struct manage_data *r = &a->request;
    const struct retained_data *data = &a->item.data;
    bool is_volume = !data->origin.directory.len &&
                     (data->reason == RETAINED_REASON_SUPERSEDED ||
                      replicas_get_volume(&c->catalog, &data->origin.id, &t->out->mem));
    struct inventory_order order = {.request =
                                        r->action == DATA_ACTION_EXPORT ? r->id : turn_ulid(t),
                                    .action = r->action,
                                    .retained = r->retained,
                                    .offset = r->offset,
                                    .target = a->target.ref,
                                    .is_volume = is_volume};

    if (exports_volume(r) && !r->offset) {
        struct data_lock lock = make_lock(a, &c->catalog);

        volume_export_begin(&tasks->volume_export, t, &order, &lock, query);
        return;
    }
    /* An adoption may replace the files in the pool. */
    if (r->action == DATA_ACTION_RESTORE ||
        (r->action == DATA_ACTION_ADOPT && a->target.volume && volume_is_pooled(a->target.volume)))
        c->data_lock = make_lock(a, &c->catalog);
    inventory_start_action(tasks, c, t, order, query);
}

static void reply_done(struct turn *t, const struct host_query *query, const char *text)
{
    struct buf out = {0};

    done_encode(&out, &(struct done){.text = bytes_str(text)});
    host_query_reply(t, query, WIRE_DONE, buf_bytes(&out));
    buf_deinit(&out);
}

/* A user who exports, restores or discards lost writes knows of them. */
static void attach_incident(struct host_query *query, struct action *a, const struct catalog *c)
{
    struct incidents all = incidents_list(c, &a->mem);

    for (uint32_t k = 0; !ulid_is_zero(&a->request.retained) && k < all.count; k++) {
        if (!ulid_equal(&all.items[k].retained, &a->request.retained))
            continue;
        query->volume = all.items[k].volume->id;
        query->generation = all.items[k].loss.generation;
    }
}

static void acknowledge_losses(struct action *a, const struct catalog *c, struct turn *t,
                               const struct host_query *query)
{
    struct incidents all = incidents_list(c, &a->mem);
    struct bytes name = a->request.name;
    uint32_t closed = 0, failed = 0;

    for (uint32_t k = 0; k < all.count; k++) {
        const struct incident *incident = &all.items[k];

        if (!bytes_equal(incident->volume->name, name))
            continue;
        failed += incidents_close(t, &incident->volume->id, &incident->loss.generation) != 0;
        closed++;
    }
    if (failed)
        host_query_fail(t, query, FAIL_CODE_NOT_READY,
                        "this host cannot record the change: use another one");
    else if (!closed && !volumes_find(&c->volumes, name))
        host_query_fail(t, query, FAIL_CODE_NOT_FOUND, "there is no volume " BYTES_FMT,
                        BYTES_ARG(name));
    else
        reply_done(t, query,
                   closed ? "its lost writes are acknowledged; any retained data are kept"
                          : "it has no lost writes to acknowledge");
}

static void thaw_volume(struct action *a, struct host_queries *queries, struct context *c,
                        struct turn *t, const struct incoming *in, struct host_query *query)
{
    const struct volume *v = volumes_find(&c->catalog.volumes, a->request.name);

    query->timeout_us = HOST_QUERY_TIMEOUT;
    if (!v) {
        host_query_fail(t, query, FAIL_CODE_NOT_FOUND, "there is no volume " BYTES_FMT,
                        BYTES_ARG(a->request.name));
    } else if (!node_is_alive(&c->catalog, &v->home)) {
        host_query_fail(t, query, FAIL_CODE_REJECTED,
                        "it is on " BYTES_FMT ", which is down: see `kith volume promote --help`",
                        BYTES_ARG(node_display_name(&c->catalog, &v->home)));
    } else if (host_query_route_host(queries, c, t, in, query, &v->home, WIRE_MANAGE_DATA)) {
        const char *why = forced_thaw_begin(c, t, v, &a->request, &a->mem);

        if (why)
            host_query_fail(t, query, FAIL_CODE_REJECTED, "%s", why);
        else
            reply_done(t, query, "its services run without a lease until a majority is back");
    }
}

void retained_requests_manage(struct inventory_tasks *tasks, struct host_queries *queries,
                              struct context *c, struct turn *t, const struct incoming *in,
                              bool forwarded)
{
    struct host_query query = host_query_begin(queries, in, forwarded);
    struct action a = {0};
    struct wire_error err;
    const char *why;

    query.timeout_us = ACTION_TIMEOUT;
    if (manage_data_decode(&a.request, in->payload, &a.mem, &err) != 0) {
        host_query_fail(t, &query, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    } else if (a.request.action == DATA_ACTION_ACKNOWLEDGE) {
        acknowledge_losses(&a, &c->catalog, t, &query);
    } else if (a.request.action == DATA_ACTION_THAW) {
        thaw_volume(&a, queries, c, t, in, &query);
    } else if ((why = resolve_action(&a, &c->catalog)) != NULL) {
        host_query_fail(t, &query, FAIL_CODE_NOT_FOUND, "%s", why);
    } else if ((why = check_action(&a, c)) != NULL) {
        host_query_fail(t, &query, FAIL_CODE_REJECTED, "%s", why);
    } else if (host_query_route_host(queries, c, t, in, &query, &a.item.node, WIRE_MANAGE_DATA)) {
        attach_incident(&query, &a, &c->catalog);
        if (a.request.action == DATA_ACTION_RESTORE)
            query.retained = a.request.retained;
        if (is_busy(&a, tasks, c))
            host_query_fail(t, &query, FAIL_CODE_BUSY,
                            "its host is saving, restoring or opening data: try again");
        else if (host_query_register(queries, c, t, &query))
            start_action(&a, tasks, c, t, query.id);
    }
    arena_deinit(&a.mem);
}

/* ---- results ---- */

static bool is_locked(const struct data_lock *lock, const struct volume *v)
{
    for (uint32_t k = 0; k < lock->volumes_n; k++) {
        if (ulid_equal(&lock->volumes[k], &v->id))
            return true;
    }
    return false;
}

static void close_incident(const struct catalog *c, struct turn *t, const struct ulid *retained,
                           struct arena *mem)
{
    struct incidents all = incidents_list(c, mem);

    for (uint32_t k = 0; k < all.count; k++) {
        if (ulid_equal(&all.items[k].retained, retained))
            (void)incidents_close(t, &all.items[k].volume->id, &all.items[k].loss.generation);
    }
}

static void describe_unrestored(struct buf *out, const struct volume *v,
                                const struct retained_item *item)
{
    buf_printf(out, "%s" BYTES_FMT,
               out->len ? ", " : "tied volumes keep their present data: ", BYTES_ARG(v->name));
    if (item)
        buf_printf(out, " (`kith volume revert " BYTES_FMT " %s` restores the same instant)",
                   BYTES_ARG(v->name), ulid_text(&item->data.id).s);
    else
        buf_str(out, " (no data of that instant are retained)");
}

/* Reports what has become of each volume that is tied to the target. */
static void finish_restore(const struct context *c, struct turn *t, const struct host_query *query)
{
    const struct catalog *catalog = &c->catalog;
    const struct volume *v = volumes_get(&catalog->volumes, &c->data_lock.volumes[0]);
    struct buf text = {0}, warning = {0}, out = {0};
    struct arena mem = {0};
    const struct retained_item *source = find_item(catalog, &query->retained, &mem);
    struct volume_group group =
        v && source ? volumes_group(catalog, v->name, &mem) : (struct volume_group){0};

    for (uint32_t k = 0; k < group.names_n; k++) {
        const struct volume *tied = volumes_find(&catalog->volumes, group.names[k]);

        if (!tied || tied == v)
            continue;
        const struct retained_item *item = tied_volumes_find_retained(catalog, source, tied, &mem);

        if (!item || !is_locked(&c->data_lock, tied)) {
            describe_unrestored(&warning, tied, item);
            continue;
        }
        close_incident(catalog, t, &item->data.id, &mem);
        buf_printf(&text, "%s" BYTES_FMT,
                   text.len ? ", " : "tied volumes are restored to the same instant: ",
                   BYTES_ARG(tied->name));
    }
    if (!text.len)
        buf_str(&text, "done");
    done_encode(&out,
                &(struct done){.text = wire_text_clip(buf_bytes(&text), DONE_TEXT_MAX),
                               .warning = wire_text_clip(buf_bytes(&warning), DONE_WARNING_MAX)});
    host_query_reply(t, query, WIRE_DONE, buf_bytes(&out));
    buf_deinit(&out);
    buf_deinit(&warning);
    buf_deinit(&text);
    arena_deinit(&mem);
}

static bool is_last_part(struct bytes encoded, struct arena *mem)
{
    struct archive_part part;
    struct wire_error err;

    return archive_part_decode(&part, encoded, mem, &err) == 0 && !part.data.len;
}

bool retained_requests_on_result(struct host_queries *queries, const struct context *c,
                                 struct turn *t, const struct event_data_moved *e)
{
    const uint64_t flags = TASK_FLAG(INVENTORY_CHANGE) | TASK_FLAG(INVENTORY_EXPORT);
    struct host_query query;

    if (!(e->number & flags) || !host_query_take(queries, e->number & ~flags, &query))
        return (e->number & (flags | TASK_FLAG(INVENTORY_SCAN))) != 0;
    bool is_export = (e->number & TASK_FLAG(INVENTORY_EXPORT)) != 0;

    if (!e->why.len && !ulid_is_zero(&query.volume) &&
        (!is_export || is_last_part(e->result, &t->out->mem)))
        (void)incidents_close(t, &query.volume, &query.generation);
    if (e->why.len)
        host_query_fail(t, &query, FAIL_CODE_REJECTED, BYTES_FMT, BYTES_ARG(e->why));
    else if (is_export)
        host_query_reply(t, &query, WIRE_ARCHIVE_PART, e->result);
    else if (!ulid_is_zero(&query.retained))
        finish_restore(c, t, &query);
    else
        reply_done(t, &query, "done");
    return true;
}

void retained_requests_on_export_step(struct inventory_tasks *tasks, struct host_queries *queries,
                                      struct local_instances *locals, struct context *c,
                                      struct turn *t, const struct event_data_moved *e)
{
    struct bytes why = volume_export_on_result(&tasks->volume_export, locals, c, t, e);
    struct host_query query;

    if (why.len && host_query_take(queries, e->number & ~TASK_FLAG(EXPORT_STEP), &query))
        host_query_fail(t, &query, FAIL_CODE_REJECTED, BYTES_FMT, BYTES_ARG(why));
}
