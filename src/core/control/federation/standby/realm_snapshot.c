#include "core/control/federation/standby/realm_snapshot.h"

#include "core/auth/access_text.h"
#include "core/control/catalog/backup_rows.h"
#include "core/control/catalog/patterns.h"
#include "core/control/catalog/service_data.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/spec_items.h"
#include "core/control/common/context.h"
#include "core/control/federation/egress_audit.h"
#include "core/control/federation/egress_policy.h"
#include "core/control/federation/residency.h"
#include "core/control/federation/standby/realm_stacks.h"
#include "core/state/hash.h"
#include "lib/base/mem.h"

#include <stdlib.h>
#include <string.h>

/* In write order: a service's row comes after the rows that it depends on. Stacks and services determine which
 * secrets and certificates belong to the realm. */
static const enum table_id tables[] = {TABLE_ID_KEY,    TABLE_ID_ROLE,       TABLE_ID_STACK,
                                       TABLE_ID_SPEC,   TABLE_ID_VERSION,    TABLE_ID_COUNT,
                                       TABLE_ID_NAME,   TABLE_ID_SERVICE,    TABLE_ID_RELEASE,
                                       TABLE_ID_SECRET, TABLE_ID_CERTIFICATE};
#define REALM_TABLES_N (sizeof(tables) / sizeof(tables[0]))

static size_t table_rank(enum table_id table)
{
    size_t i = 0;

    while (i < REALM_TABLES_N && tables[i] != table)
        i++;
    return i;
}

void realm_snapshot_deinit(struct realm_snapshot *s)
{
    mem_free(s->items);
    *s = (struct realm_snapshot){0};
}

/* ---- collecting the local rows ---- */

uint64_t realm_item_id(enum table_id table, struct bytes key)
{
    uint8_t number = (uint8_t)table;

    return hash64_pair(bytes_of(&number, 1), key);
}

static unsigned bucket_of(uint64_t id)
{
    return (unsigned)(id >> 56);
}

static void add_row(struct realm_snapshot *s, const struct row *row)
{
    MEM_RESERVE_ONE(s->items, s->count, s->capacity);
    struct realm_item *copy = &s->items[s->count++];

    *copy = (struct realm_item){.table = row->table,
                                .key = row->key,
                                .value = row->value,
                                .id = realm_item_id(row->table, row->key),
                                .stamp = row->table == TABLE_ID_SPEC ? row->version.minor : 0};
    copy->hash = copy->id ^ realm_stacks_hash_value(row);
    s->bucket_digests[bucket_of(copy->id)] ^= copy->hash;
    s->digest ^= copy->hash;
}

static void add_rows(struct realm_snapshot *s, const struct turn *t, enum table_id table,
                     struct bytes prefix)
{
    for (const struct row *row = state_first(t->state, table, prefix); row;
         row = state_next(t->state, row, prefix))
        add_row(s, row);
}

static void add_service(struct realm_snapshot *ret, const struct turn *t, const struct service *s)
{
    const struct row *name = state_get(t->state, TABLE_ID_NAME, s->row.name);

    add_rows(ret, t, TABLE_ID_SERVICE, ulid_bytes(&s->id));
    add_rows(ret, t, TABLE_ID_SPEC, ulid_bytes(&s->id));
    add_rows(ret, t, TABLE_ID_VERSION, ulid_bytes(&s->id));
    add_rows(ret, t, TABLE_ID_COUNT, ulid_bytes(&s->id));
    if (name)
        add_row(ret, name);
}

static int compare_ids(const void *a, const void *b)
{
    const struct realm_item *x = a, *y = b;

    return (x->id > y->id) - (x->id < y->id);
}

/* A key that matches two prefixes was added twice. */
static void sort_and_deduplicate(struct realm_snapshot *s)
{
    uint32_t n = 0;

    if (s->count > 1)
        qsort(s->items, s->count, sizeof(*s->items), compare_ids);
    for (uint32_t i = 0; i < s->count; i++) {
        if (n && s->items[n - 1].id == s->items[i].id) {
            s->bucket_digests[bucket_of(s->items[i].id)] ^= s->items[i].hash;
            s->digest ^= s->items[i].hash;
        } else {
            s->items[n++] = s->items[i];
        }
    }
    s->count = n;
}

/* One pass over the rows of a realm. */
struct realm_scan {
    struct realm_snapshot *snapshot;
    const struct context *context;
    const struct turn *turn;
    const struct bridge *bridge;
    struct residency_row rules;
    bool audit; /* record withheld items in the audit log */
};

/* Returns whether the item may be replicated, and otherwise records it as withheld. `rule` is the residency rule
 * that forbids replication, or empty. */
static bool admit_item(const struct realm_scan *scan, const char *kind, struct bytes name,
                       struct bytes rule)
{
    if (!rule.len)
        return true;
    scan->snapshot->has_withheld = true;
    scan->snapshot->withheld_digest += hash64_pair(name, rule);
    if (scan->audit)
        egress_audit_record(
            scan->context, scan->turn, scan->bridge,
            (struct transfer_log_item){.kind = kind, .name = name, .rule = rule, .withheld = true});
    return false;
}

/* The data travel separately (realm_objects.h), but the copy is incomplete without them. */
static void scan_data(const struct realm_scan *scan, const struct realm_row *realm,
                      const struct service_spec *spec, struct arena *mem)
{
    struct spec_items list = spec_items_list(spec, mem);

    for (const struct spec_item *item = list.items; item < list.items + list.count; item++) {
        bool is_data = item->kind == SPEC_ITEM_VOLUME ||
                       (item->kind == SPEC_ITEM_SLOT_DATA && service_data_has_directory(spec));

        scan->snapshot->has_unsupported |=
            realm->remote_outdated && (is_data || item->kind == SPEC_ITEM_FILES);
        if (item->kind == SPEC_ITEM_VOLUME)
            (void)admit_item(scan, "volume", item->id,
                             egress_find_volume_rule(item->id, spec->stack.name, spec->name,
                                                     scan->bridge, &scan->rules));
    }
}

static void add_stack_row(void *snapshot, const struct row *row)
{
    add_row(snapshot, row);
}

/* An outdated cluster can still order its own certificates. */
static void omit_stack_row(void *snapshot, const struct row *row)
{
    ((struct realm_snapshot *)snapshot)->has_unsupported |= row->table == TABLE_ID_STACK;
}

/* Releases keep the versions of removed services, for a rollback. A takeover does not need them. */
static void scan_removed_services(const struct realm_scan *scan, const struct realm_row *realm,
                                  struct arena *mem)
{
    const struct state *state = scan->turn->state;
    struct spec_row found;
    struct wire_error err;

    for (struct row row = {0}; state_walk(state, TABLE_ID_SPEC, &row);) {
        if (!state_get(state, TABLE_ID_SERVICE, bytes_of(row.key.data, sizeof(struct ulid))) &&
            !spec_row_decode(&found, row.value, mem, &err) &&
            realm_has_service(realm, found.spec.name) &&
            realm_has_stack(realm, found.spec.stack.name) &&
            !egress_find_service_rule(found.spec.name, &found.spec, scan->bridge, &scan->rules).len)
            add_row(scan->snapshot, &row);
    }
}

static void scan_realm(struct realm_scan *scan, const struct realm_row *realm)
{
    const struct catalog *catalog = &scan->context->catalog;
    const struct state *state = scan->turn->state;
    struct arena mem = {0};
    struct service *s;

    residency_read(scan->turn, &scan->rules, &mem);
    SERVICES_FOREACH(s, catalog)
    {
        if (s->has_row && realm_has_service(realm, s->row.name) && !service_is_alias(catalog, s) &&
            admit_item(scan, "service", s->row.name,
                       egress_find_service_rule(s->row.name, target_spec(catalog, s), scan->bridge,
                                                &scan->rules)))
            add_service(scan->snapshot, scan->turn, s);
        if (s->replicated && service_has_spec(s) && realm_has_service(realm, s->row.name))
            scan_data(scan, realm, target_spec(catalog, s), &mem);
    }
    if (realm->interval_ms && !realm->remote_outdated)
        scan_removed_services(scan, realm, &mem);
    if (realm->interval_ms)
        realm_stacks_walk(scan->context, scan->turn, realm, scan->bridge, &scan->rules,
                          realm->remote_outdated ? omit_stack_row : add_stack_row, scan->snapshot);
    for (uint32_t i = 0; i < realm->keys_n; i++) {
        for (const struct row *row = state_first(state, TABLE_ID_KEY, realm->keys[i]); row;
             row = state_next(state, row, realm->keys[i])) {
            if (admit_item(scan, "key", row->key,
                           egress_find_key_rule(row->key, scan->bridge, &scan->rules)))
                add_row(scan->snapshot, row);
        }
    }
    for (struct row row = {0}; realm->roles_n && state_walk(state, TABLE_ID_ROLE, &row);) {
        if (realm_has_role(realm, row.key))
            add_row(scan->snapshot, &row);
    }
    for (uint32_t i = 0; i < realm->queues_n; i++) /* queues are replicated by replication.h */
        (void)admit_item(scan, "queue", realm->queues[i],
                         egress_find_bus_rule(realm->queues[i], scan->bridge, &scan->rules));
    arena_deinit(&mem);
}

void realm_snapshot_collect(struct realm_snapshot *ret, const struct context *c,
                            const struct turn *t, const struct realm *realm,
                            const struct bridge *bridge)
{
    *ret = (struct realm_snapshot){.items = ret->items, .capacity = ret->capacity};
    scan_realm(&(struct realm_scan){.snapshot = ret, .context = c, .turn = t, .bridge = bridge},
               &realm->row);
    sort_and_deduplicate(ret);
}

void realm_snapshot_audit(const struct context *c, const struct turn *t, const struct realm *realm,
                          const struct bridge *bridge)
{
    struct realm_snapshot unused = {0};

    scan_realm(
        &(struct realm_scan){
            .snapshot = &unused, .context = c, .turn = t, .bridge = bridge, .audit = true},
        &realm->row);
    realm_snapshot_deinit(&unused);
}

/* ---- sending ---- */

static int compare_write_order(const void *a, const void *b)
{
    const struct realm_item *const *x = a, *const *y = b;
    size_t i = table_rank((*x)->table), k = table_rank((*y)->table);

    return i == k ? compare_ids(*x, *y) : i < k ? -1 : 1;
}

/* Adds as many rows as fit into the message, but at least one. */
static void write_items(struct bridge_copy_response *ret, const struct realm_item **list,
                        uint32_t n, struct arena *mem)
{
    struct copy_item *items = arena_array(mem, n, sizeof(*items));
    size_t bytes = 0;

    if (n > 1)
        qsort(list, n, sizeof(*list), compare_write_order);
    ret->items = items;
    for (uint32_t i = 0; i < n && ret->items_n < BRIDGE_COPY_RESPONSE_ITEMS_MAX_ITEMS; i++) {
        size_t size = list[i]->key.len + list[i]->value.len;

        if (bytes && bytes + size > REALM_SNAPSHOT_FRAME_MAX)
            break;
        bytes += size;
        items[ret->items_n++] = (struct copy_item){.table = (uint8_t)list[i]->table,
                                                   .key = list[i]->key,
                                                   .value = list[i]->value,
                                                   .stamp = list[i]->stamp};
    }
}

static uint32_t lower_bound(const struct realm_snapshot *s, uint64_t id)
{
    uint32_t low = 0, high = s->count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (s->items[middle].id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static uint32_t bucket_end(const struct realm_snapshot *s, unsigned bucket)
{
    return bucket + 1 < REALM_SNAPSHOT_BUCKETS ? lower_bound(s, (uint64_t)(bucket + 1) << 56)
                                               : s->count;
}

/* Lists the ids and hashes of all rows in the buckets that differ, for as many whole buckets as fit. */
static void list_differing_buckets(const struct realm_snapshot *s, const bool *differs,
                                   struct bridge_copy_response *ret, struct arena *mem)
{
    uint8_t *buckets = arena_array(mem, REALM_SNAPSHOT_BUCKETS, sizeof(*buckets));
    uint64_t *ids = arena_array(mem, BRIDGE_COPY_RESPONSE_KEY_HASHES_MAX_ITEMS, sizeof(*ids));
    uint64_t *hashes = arena_array(mem, BRIDGE_COPY_RESPONSE_HASHES_MAX_ITEMS, sizeof(*hashes));

    ret->buckets = buckets;
    ret->key_hashes = ids;
    ret->hashes = hashes;
    for (unsigned bucket = 0; bucket < REALM_SNAPSHOT_BUCKETS; bucket++) {
        uint32_t from = lower_bound(s, (uint64_t)bucket << 56), to = bucket_end(s, bucket);

        if (!differs[bucket])
            continue;
        if (ret->key_hashes_n + (to - from) > BRIDGE_COPY_RESPONSE_KEY_HASHES_MAX_ITEMS)
            return;
        buckets[ret->buckets_n++] = (uint8_t)bucket;
        for (uint32_t i = from; i < to; i++) {
            ids[ret->key_hashes_n++] = s->items[i].id;
            hashes[ret->hashes_n++] = s->items[i].hash;
        }
    }
}

void realm_snapshot_respond(const struct realm_snapshot *s,
                            const struct bridge_copy_request *request,
                            struct bridge_copy_response *ret, struct arena *mem)
{
    const struct realm_item **list = arena_array(mem, request->want_n, sizeof(*list));
    bool differs[REALM_SNAPSHOT_BUCKETS] = {false};
    uint32_t n = 0;

    for (uint32_t i = 0; i < request->want_n; i++) {
        uint32_t at = lower_bound(s, request->want[i]);

        if (at < s->count && s->items[at].id == request->want[i])
            list[n++] = &s->items[at];
    }
    write_items(ret, list, n, mem);
    for (unsigned bucket = 0;
         bucket < REALM_SNAPSHOT_BUCKETS && request->digests_n == REALM_SNAPSHOT_BUCKETS; bucket++)
        differs[bucket] = request->digests[bucket] != s->bucket_digests[bucket];
    if (request->digests_n == REALM_SNAPSHOT_BUCKETS)
        list_differing_buckets(s, differs, ret, mem);
}

bool realm_snapshot_diff(const struct realm_snapshot *before, const struct realm_snapshot *now,
                         struct bridge_copy_response *ret, struct arena *mem)
{
    const struct realm_item **list = arena_array(mem, now->count, sizeof(*list));
    bool differs[REALM_SNAPSHOT_BUCKETS] = {false}, any_deleted = false;
    uint32_t i = 0, n = 0;

    for (uint32_t k = 0; k < now->count; k++) {
        for (; i < before->count && before->items[i].id < now->items[k].id; i++)
            any_deleted = differs[bucket_of(before->items[i].id)] = true;
        bool same = i < before->count && before->items[i].id == now->items[k].id;

        if (!same || before->items[i].hash != now->items[k].hash)
            list[n++] = &now->items[k];
        i += same;
    }
    for (; i < before->count; i++)
        any_deleted = differs[bucket_of(before->items[i].id)] = true;
    write_items(ret, list, n, mem);
    if (any_deleted)
        list_differing_buckets(now, differs, ret, mem);
    return n || any_deleted;
}

/* ---- receiving ---- */

static bool may_write_service(const struct context *c, const struct realm *realm,
                              const struct ulid *id)
{
    const struct service *s = catalog_get(&c->catalog, id);

    return !s || !s->has_row || realm_has_service(&realm->row, s->row.name);
}

/* The other cluster must not be able to write rows outside the realm. */
static bool belongs_to_realm(const struct context *c, const struct realm *realm,
                             const struct copy_item *item, struct arena *mem)
{
    enum table_id table = (enum table_id)item->table;
    struct service_row service;
    struct name_row name;
    struct role_row role;
    struct wire_error err;
    struct ulid id;

    if (table == TABLE_ID_KEY)
        return prefixes_match(realm->row.keys, realm->row.keys_n, item->key);
    if (table == TABLE_ID_ROLE)
        return realm_has_role(&realm->row, item->key) && !access_check_role_name(item->key) &&
               !role_row_decode(&role, item->value, mem, &err) && bytes_equal(role.name, item->key);
    if (table == TABLE_ID_NAME)
        return realm_has_service(&realm->row, item->key) &&
               !name_row_decode(&name, item->value, mem, &err) &&
               may_write_service(c, realm, &name.service);
    if (table_rank(table) == REALM_TABLES_N || item->key.len < sizeof(id.b))
        return false;
    memcpy(id.b, item->key.data, sizeof(id.b));
    if (!may_write_service(c, realm, &id))
        return false;
    if (table != TABLE_ID_SERVICE)
        return true;
    return !service_row_decode(&service, item->value, mem, &err) &&
           realm_has_service(&realm->row, service.name);
}

/* Whether the local row differs and was written after cutoff_ms, too late to reach the other cluster. */
static bool is_unreplicated_write(const struct turn *t, const struct realm *realm,
                                  enum table_id table, struct bytes key, struct bytes value)
{
    const struct row *local = state_get(t->state, table, key);

    return realm->row.cutoff_ms && local && !bytes_equal(local->value, value) &&
           (table == TABLE_ID_KEY || table == TABLE_ID_COUNT || table == TABLE_ID_SERVICE) &&
           hlc_wall_us(local->version.minor) / KITH_MS > realm->row.cutoff_ms;
}

/* A version that was deleted here and is copied again needs a higher major version. */
static void write_spec(struct context *c, struct turn *t, const struct copy_item *item)
{
    struct version version = {.minor = item->stamp};

    if (state_is_deleted(t->state, TABLE_ID_SPEC, item->key))
        version.major = state_major(t->state, TABLE_ID_SPEC, item->key) + 1;
    if (state_put_copy(t->state, TABLE_ID_SPEC, item->key, item->value, version) == 0)
        context_on_row(c, t, state_get(t->state, TABLE_ID_SPEC, item->key));
}

static void write_row(struct context *c, struct turn *t, const struct realm *realm,
                      enum table_id table, struct bytes key, struct bytes value)
{
    const struct row *claim = table == TABLE_ID_NAME ? state_get(t->state, table, key) : NULL;
    uint64_t major = 0;

    if (claim && value.len && !bytes_equal(claim->value, value)) /* the older claim would win */
        (void)context_delete(c, t, table, key, /* major= */ 0);
    if (table == TABLE_ID_ROLE) /* a role's major version counts its removals */
        major = state_major(t->state, table, key) + !value.len;
    if (is_unreplicated_write(t, realm, table, key, value))
        (void)context_replace(c, t, table, key, value);
    else if (value.len)
        (void)context_put(c, t, table, key, value, major);
    else
        (void)context_delete(c, t, table, key, table == TABLE_ID_ROLE ? major : 0);
}

static bool is_listed(const uint64_t *ids, uint32_t n, uint64_t id)
{
    uint32_t low = 0, high = n;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (ids[middle] < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low < n && ids[low] == id;
}

/* The message lists whole buckets, so a local row that is missing from its bucket's list was deleted. */
static void delete_unlisted(const struct realm_snapshot *s, struct context *c, struct turn *t,
                            const struct realm *realm, const struct bridge_copy_response *msg,
                            struct arena *mem)
{
    for (uint32_t p = 0; p < msg->buckets_n; p++) {
        uint32_t to = bucket_end(s, msg->buckets[p]);

        for (uint32_t i = lower_bound(s, (uint64_t)msg->buckets[p] << 56); i < to; i++) {
            const struct realm_item *item = &s->items[i];

            if (is_listed(msg->key_hashes, msg->key_hashes_n, item->id))
                continue;
            if (realm_stacks_has_table(item->table))
                realm_stacks_delete(c, t, item->table, arena_bytes(mem, item->key));
            else
                write_row(c, t, realm, item->table, arena_bytes(mem, item->key), (struct bytes){0});
        }
    }
}

/* A service whose name has passed to another is in no snapshot, so no list of rows would delete it. */
static void delete_aliases(struct context *c, struct turn *t, const struct realm *realm,
                           struct arena *mem)
{
    struct ulid *ids = arena_array(mem, c->catalog.with_row_n, sizeof(*ids));
    const struct service *s;
    uint32_t n = 0;

    SERVICES_FOREACH(s, &c->catalog)
    {
        if (s->has_row && realm_has_service(&realm->row, s->row.name) &&
            service_is_alias(&c->catalog, s))
            ids[n++] = s->id;
    }
    for (uint32_t i = 0; i < n; i++)
        write_row(c, t, realm, TABLE_ID_SERVICE, ulid_bytes(&ids[i]), (struct bytes){0});
}

uint32_t realm_snapshot_apply(struct realm_snapshot *s, struct context *c, struct turn *t,
                              const struct realm *realm, const struct bridge_copy_response *msg,
                              uint64_t **ret_missing, struct arena *mem)
{
    uint32_t n = 0;

    *ret_missing = arena_array(mem, BRIDGE_COPY_REQUEST_WANT_MAX_ITEMS, sizeof(**ret_missing));
    for (uint32_t i = 0; i < msg->items_n; i++) {
        const struct copy_item *item = &msg->items[i];

        if (realm_stacks_has_table((enum table_id)item->table))
            realm_stacks_import(c, t, &realm->row, item, mem);
        else if (!item->value.len || !belongs_to_realm(c, realm, item, mem))
            continue;
        else if (item->table == TABLE_ID_SPEC)
            write_spec(c, t, item);
        else
            write_row(c, t, realm, (enum table_id)item->table, item->key, item->value);
    }
    for (uint32_t i = 0; i < msg->key_hashes_n && i < msg->hashes_n; i++) {
        uint32_t at = lower_bound(s, msg->key_hashes[i]);
        bool same = at < s->count && s->items[at].id == msg->key_hashes[i] &&
                    s->items[at].hash == msg->hashes[i];

        if (!same && n < BRIDGE_COPY_REQUEST_WANT_MAX_ITEMS)
            (*ret_missing)[n++] = msg->key_hashes[i];
    }
    delete_unlisted(s, c, t, realm, msg, mem);
    delete_aliases(c, t, realm, mem);
    return n;
}
