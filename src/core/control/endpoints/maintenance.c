#include "core/control/endpoints/maintenance.h"

#include "core/control/common/context.h"
#include "core/control/endpoints/endpoint_set.h"
#include "core/control/endpoints/registrar.h"
#include "core/wire/shown.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"

#include <string.h>

struct maintenance_entry {
    TREE_ENTRY(maintenance_entry) by_key;
    struct ulid node, id;         /* A zero id stands for the whole host. */
    struct bytes service, reason; /* owned */
};

static inline int compare_entries(const struct maintenance_entry *a,
                                  const struct maintenance_entry *b)
{
    int order = ulid_compare(&a->node, &b->node);

    return order ? order : ulid_compare(&a->id, &b->id);
}

TREE_FUNCTIONS(maintenance_tree, maintenance_entry, by_key, compare_entries)

static struct bytes copy_bytes(struct bytes b)
{
    return b.len ? bytes_of(mem_copy(b.data, b.len), b.len) : (struct bytes){0};
}

static void free_entry(struct maintenance_entry *entry)
{
    mem_free((void *)(uintptr_t)entry->service.data);
    mem_free((void *)(uintptr_t)entry->reason.data);
    mem_free(entry);
}

void maintenance_deinit(struct maintenance *m)
{
    struct maintenance_entry *entry, *next;

    TREE_FOREACH_SAFE(entry, maintenance_tree, &m->entries, next)
    {
        TREE_REMOVE(maintenance_tree, &m->entries, entry);
        free_entry(entry);
    }
}

static struct maintenance_entry *find_entry(const struct endpoint_set *ep, const struct ulid *node,
                                            const struct ulid *id)
{
    struct maintenance_entry key = {.node = *node, .id = *id};

    return TREE_FIND(maintenance_tree,
                     (struct maintenance_tree *)(uintptr_t)&ep->maintenance.entries, &key);
}

/* ---- rows ---- */

/* Schedules the affected services for publication. An entry for a whole host may affect any service. */
static void republish_affected(struct endpoint_set *ep, struct context *c,
                               const struct maintenance_entry *entry)
{
    const struct content *n;

    if (!ulid_is_zero(&entry->id)) {
        lookup_changes_add_name(&ep->discovery.changes, entry->service);
        return;
    }
    NAMES_FOREACH(n, &c->catalog)
    lookup_changes_add_name(&ep->discovery.changes, content_key(n));
    registrations_republish_node(ep, c, &entry->node);
    lookup_changes_add_member(&ep->discovery.changes, &entry->node);
}

static void remove_entry(struct endpoint_set *ep, struct context *c,
                         struct maintenance_entry *entry)
{
    republish_affected(ep, c, entry);
    ep->maintenance.local_n -= ulid_equal(&entry->node, &c->self);
    TREE_REMOVE(maintenance_tree, &ep->maintenance.entries, entry);
    free_entry(entry);
}

static void add_entry(struct endpoint_set *ep, struct context *c, const struct ulid *node,
                      const struct ulid *id, const struct maintenance_row *row)
{
    struct maintenance_entry *entry = mem_alloc(sizeof(*entry));

    *entry = (struct maintenance_entry){.node = *node,
                                        .id = *id,
                                        .service = copy_bytes(row->service),
                                        .reason = copy_bytes(row->reason)};
    TREE_INSERT(maintenance_tree, &ep->maintenance.entries, entry);
    ep->maintenance.local_n += ulid_equal(node, &c->self);
    republish_affected(ep, c, entry);
}

void maintenance_on_row(struct endpoint_set *ep, struct context *c, const struct row *row)
{
    struct arena mem = {0};
    struct maintenance_row value;
    struct wire_error err;
    struct ulid node, id;

    if (!instance_key_parse(row->key, &node, &id))
        return;
    struct maintenance_entry *existing = find_entry(ep, &node, &id);

    if (existing)
        remove_entry(ep, c, existing);
    if (!(row->flags & ROW_TOMBSTONE) &&
        maintenance_row_decode(&value, row->value, &mem, &err) == 0)
        add_entry(ep, c, &node, &id, &value);
    c->dirty = true;
    arena_deinit(&mem);
}

/* ---- queries ---- */

const struct bytes *maintenance_find_reason(const struct endpoint_set *ep, const struct ulid *node,
                                            const struct ulid *id)
{
    static const struct ulid whole_host = {0};

    if (TREE_EMPTY(&ep->maintenance.entries))
        return NULL;
    const struct maintenance_entry *entry = find_entry(ep, node, id);

    if (!entry)
        entry = find_entry(ep, node, &whole_host);
    return entry ? &entry->reason : NULL;
}

static struct bytes output_of(struct bytes reason, struct arena *mem)
{
    return bytes_str(
        arena_printf(mem, "maintenance%s" BYTES_FMT, reason.len ? ": " : "", BYTES_ARG(reason)));
}

/* Prepends a maintenance check, as Consul does. `registration` is empty if the whole host is in maintenance. */
static void add_check(const struct endpoint_check **list, uint32_t *n, struct bytes registration,
                      struct bytes reason, struct arena *mem)
{
    struct endpoint_check *checks = arena_array(mem, *n + 1, sizeof(*checks));

    checks[0] = (struct endpoint_check){
        .id = bytes_str(registration.len ? arena_printf(mem, "_service_maintenance:" BYTES_FMT,
                                                        BYTES_ARG(registration))
                                         : NODE_MAINTENANCE_CHECK),
        .name = bytes_str(registration.len ? "Service Maintenance Mode" : "Node Maintenance Mode"),
        .health = ENDPOINT_HEALTH_CRITICAL,
        .notes = reason,
        .output = output_of(reason, mem),
    };
    for (uint32_t i = 0; i < *n; i++)
        checks[i + 1] = (*list)[i];
    *list = checks;
    ++*n;
}

void maintenance_apply_member(const struct endpoint_set *ep, struct lookup_member *m,
                              struct arena *mem)
{
    const struct bytes *reason = maintenance_find_reason(ep, &m->id, &(struct ulid){{0}});

    if (reason)
        add_check(&m->checks, &m->checks_n, (struct bytes){0}, *reason, mem);
}

void maintenance_apply(const struct endpoint_set *ep, struct lookup_endpoint *e, struct arena *mem)
{
    const struct bytes *reason = maintenance_find_reason(ep, &e->node, &e->instance);

    if (!reason)
        return;
    e->health = ENDPOINT_HEALTH_CRITICAL;
    e->health_from_host = false;
    e->output = output_of(*reason, mem);
    if (e->registration.len)
        add_check(&e->checks, &e->checks_n,
                  find_entry(ep, &e->node, &e->instance) ? e->registration : (struct bytes){0},
                  *reason, mem);
}

/* ---- this host's entries ---- */

static int delete_entry_row(struct endpoint_set *ep, struct context *c, struct turn *t,
                            const struct ulid *id)
{
    struct buf key = registrations_key(c, id);
    struct row tombstone = {
        .table = TABLE_ID_MAINTENANCE, .key = buf_bytes(&key), .flags = ROW_TOMBSTONE};
    int result = 0;

    if (find_entry(ep, &c->self, id))
        result = state_delete(t->state, TABLE_ID_MAINTENANCE, buf_bytes(&key), /* major= */ 0);
    if (result == 0)
        maintenance_on_row(ep, c, &tombstone);
    buf_deinit(&key);
    return result;
}

static int put_entry_row(struct endpoint_set *ep, struct context *c, struct turn *t,
                         const struct ulid *id, const struct maintenance_row *row)
{
    struct buf key = registrations_key(c, id), value = {0};

    maintenance_row_encode(&value, row);
    int result = state_put(t->state, TABLE_ID_MAINTENANCE, buf_bytes(&key), buf_bytes(&value),
                           /* major= */ 0, /* expires_ms= */ 0);

    if (result == 0)
        maintenance_on_row(ep, c, state_get(t->state, TABLE_ID_MAINTENANCE, buf_bytes(&key)));
    buf_deinit(&key);
    buf_deinit(&value);
    return result;
}

static const struct instance *find_instance(const struct context *c, const struct ulid *id)
{
    return catalog_instance(&c->catalog, &c->self, id);
}

void maintenance_reconcile(struct endpoint_set *ep, struct context *c, struct turn *t)
{
    struct maintenance_entry key = {.node = c->self}, *entry, *next;

    if (!ep->maintenance.local_n)
        return;
    for (entry = TREE_FROM(maintenance_tree, &ep->maintenance.entries, &key);
         entry && ulid_equal(&entry->node, &c->self); entry = next) {
        next = TREE_NEXT(maintenance_tree, &ep->maintenance.marks, entry);
        if (!ulid_is_zero(&entry->id) && !registrations_find(ep, c, &entry->id) &&
            !find_instance(c, &entry->id)) {
            struct ulid id = entry->id;

            (void)delete_entry_row(ep, c, t, &id); /* A failed write is retried later. */
        }
    }
}

/* ---- requests ---- */

/* Resolves `name` to a local registration or instance; an empty name is the host. Returns 0, or 1 if not found. */
static int find_target(const struct endpoint_set *ep, const struct context *c, struct bytes name,
                       struct ulid *ret_id, struct maintenance_row *row)
{
    *ret_id = (struct ulid){0};
    if (!name.len)
        return 0;
    struct ulid id = registrar_id_of_name(name);
    const struct registration *r = registrations_find(ep, c, &id);
    struct ulid parsed_id;

    if (r) {
        *ret_id = id;
        row->service = registration_service(r);
        return 0;
    }
    const struct instance *i =
        ulid_parse(&parsed_id, name) == 0 ? find_instance(c, &parsed_id) : NULL;

    if (!i)
        return 1;
    *ret_id = *instance_id(i);
    row->service = i->service->row.name;
    return 0;
}

static void send_response(struct endpoint_set *ep, struct context *c, struct turn *t,
                          const struct incoming *in, const struct set_maintenance *request,
                          const struct ulid *id)
{
    struct buf key = registrations_key(c, id), out = {0};
    struct confirm_rows rows = {0};

    /* `lookup_seq` lets the client wait until local lookups show the change. */
    registered_encode(&out,
                      &(struct registered){.instance = *id,
                                           .name = request->name,
                                           .lookup_seq = discovery_barrier(&ep->discovery, in)});
    if (request->ack.kind != ACK_KIND_LOCAL)
        confirm_add_row(&rows, t, TABLE_ID_MAINTENANCE, buf_bytes(&key));
    confirm_respond(c, t, in, &request->ack, &rows, WIRE_REGISTERED, buf_bytes(&out));
    confirm_rows_deinit(&rows);
    buf_deinit(&key);
    buf_deinit(&out);
}

static void set_maintenance(struct endpoint_set *ep, struct context *c, struct turn *t,
                            const struct incoming *in, const struct set_maintenance *request)
{
    struct maintenance_row row = {.reason = request->reason};
    struct ulid id;

    if (find_target(ep, c, request->name, &id, &row))
        turn_fail(t, in, FAIL_CODE_NOT_FOUND,
                  "nothing named " BYTES_FMT
                  " is registered here: use the host that it was registered with",
                  BYTES_ARG(request->name));
    else if (request->enable && ep->maintenance.local_n >= MAINTENANCE_MAX &&
             !find_entry(ep, &c->self, &id))
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  "this host has reached its limit of maintenance entries");
    else if (request->enable ? put_entry_row(ep, c, t, &id, &row) : delete_entry_row(ep, c, t, &id))
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host cannot store the change now");
    else
        send_response(ep, c, t, in, request, &id);
}

void handle_set_maintenance(struct endpoint_set *ep, struct context *c, struct turn *t,
                            const struct incoming *in)
{
    struct arena mem = {0};
    struct set_maintenance request;
    struct wire_error err;

    if (set_maintenance_decode(&request, in->payload, &mem, &err))
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    else if (ulid_is_zero(&t->post->cluster))
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host has not joined a cluster yet");
    else
        set_maintenance(ep, c, t, in, &request);
    arena_deinit(&mem);
}
