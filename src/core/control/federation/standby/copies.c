#include "core/control/federation/standby/copies.h"

#include "core/auth/access_text.h"
#include "core/control/catalog/patterns.h"
#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/federation/egress_audit.h"
#include "core/control/federation/may_leave.h"
#include "core/control/federation/residency.h"
#include "core/state/hash.h"
#include "lib/base/mem.h"

#include <stdlib.h>
#include <string.h>

/* In write order: a service's row comes after the rows that it depends on. */
static const enum table_id tables[] = {TABLE_ID_KEY,     TABLE_ID_ROLE,  TABLE_ID_SPEC,
                                       TABLE_ID_VERSION, TABLE_ID_COUNT, TABLE_ID_NAME,
                                       TABLE_ID_SERVICE};
#define TABLES (sizeof(tables) / sizeof(tables[0]))

static size_t rank(enum table_id table)
{
    size_t i = 0;

    while (i < TABLES && tables[i] != table)
        i++;
    return i;
}

void copies_deinit(struct copies *s)
{
    mem_free(s->items);
    *s = (struct copies){0};
}

/* ---- collecting the local rows ---- */

uint64_t copied_name(enum table_id table, struct bytes key)
{
    uint8_t number = (uint8_t)table;

    return hash64_pair(bytes_of(&number, 1), key);
}

static unsigned part_of(uint64_t name)
{
    return (unsigned)(name >> 56);
}

static void add(struct copies *s, const struct row *row)
{
    if (s->count == s->room) {
        s->room = s->room ? 2 * s->room : 64;
        s->items = mem_grow(s->items, s->room, sizeof(*s->items));
    }
    struct copied *one = &s->items[s->count++];

    *one = (struct copied){.table = row->table,
                           .key = row->key,
                           .value = row->value,
                           .name = copied_name(row->table, row->key)};
    one->hash = one->name ^ hash64(row->value);
    s->sums[part_of(one->name)] ^= one->hash;
    s->digest ^= one->hash;
}

static void add_rows(struct copies *s, const struct turn *t, enum table_id table,
                     struct bytes prefix)
{
    for (const struct row *row = state_first(t->state, table, prefix); row;
         row = state_next(t->state, row, prefix))
        add(s, row);
}

static void add_service(struct copies *ret, const struct turn *t, const struct service *s)
{
    const struct row *name = state_get(t->state, TABLE_ID_NAME, s->row.name);

    add_rows(ret, t, TABLE_ID_SERVICE, ulid_bytes(&s->id));
    add_rows(ret, t, TABLE_ID_SPEC, ulid_bytes(&s->id));
    add_rows(ret, t, TABLE_ID_VERSION, ulid_bytes(&s->id));
    add_rows(ret, t, TABLE_ID_COUNT, ulid_bytes(&s->id));
    if (name)
        add(ret, name);
}

static int by_name(const void *a, const void *b)
{
    const struct copied *x = a, *y = b;

    return (x->name > y->name) - (x->name < y->name);
}

/* A key that matches two prefixes was added twice. */
static void settle(struct copies *s)
{
    uint32_t n = 0;

    if (s->count > 1)
        qsort(s->items, s->count, sizeof(*s->items), by_name);
    for (uint32_t i = 0; i < s->count; i++) {
        if (n && s->items[n - 1].name == s->items[i].name) {
            s->sums[part_of(s->items[i].name)] ^= s->items[i].hash;
            s->digest ^= s->items[i].hash;
        } else {
            s->items[n++] = s->items[i];
        }
    }
    s->count = n;
}

/* One pass over the rows of a realm. */
struct survey {
    struct copies *copies;
    const struct context *context;
    const struct turn *turn;
    const struct bridge *with;
    struct residency_row rules;
    bool tells; /* record withheld items in the audit log */
};

/* Returns whether the item may be replicated, and otherwise records it as withheld. `rule` is the residency rule
 * that forbids replication, or empty. */
static bool goes(const struct survey *v, const char *kind, struct bytes name, struct bytes rule)
{
    if (!rule.len)
        return true;
    v->copies->kept = true;
    v->copies->kept_digest += hash64_pair(name, rule);
    if (v->tells)
        egress_audit_tell(
            v->context, v->turn, v->with,
            (struct outflow_item){.kind = kind, .name = name, .rule = rule, .held = true});
    return false;
}

static void survey(struct survey *v, const struct realm_row *of)
{
    const struct catalog *all = &v->context->catalog;
    const struct state *state = v->turn->state;
    const struct bytes none = {0};
    struct arena mem = {0};
    struct service *s;

    residency_read(v->turn, &v->rules, &mem);
    SERVICES_FOREACH(s, all)
    {
        if (s->known && realm_has(of, s->row.name) && !service_is_alias(all, s) &&
            goes(v, "service", s->row.name,
                 may_leave_copy_rule(s->row.name, none, v->with, &v->rules)))
            add_service(v->copies, v->turn, s);
    }
    for (uint32_t i = 0; i < of->keys_n; i++) {
        for (const struct row *row = state_first(state, TABLE_ID_KEY, of->keys[i]); row;
             row = state_next(state, row, of->keys[i])) {
            if (goes(v, "key", row->key, may_leave_copy_rule(none, row->key, v->with, &v->rules)))
                add(v->copies, row);
        }
    }
    for (struct row row = {0}; of->roles_n && state_walk(state, TABLE_ID_ROLE, &row);) {
        if (realm_has_role(of, row.key))
            add(v->copies, &row);
    }
    for (uint32_t i = 0; i < of->queues_n; i++) /* queues are replicated by replication.h */
        (void)goes(v, "queue", of->queues[i],
                   may_leave_messages_rule(of->queues[i], v->with, &v->rules));
    arena_deinit(&mem);
}

void copies_make(struct copies *ret, const struct context *c, const struct turn *t,
                 const struct realm *of, const struct bridge *with)
{
    *ret = (struct copies){.items = ret->items, .room = ret->room};
    survey(&(struct survey){.copies = ret, .context = c, .turn = t, .with = with}, &of->row);
    settle(ret);
}

void copies_tell_kept(const struct context *c, const struct turn *t, const struct realm *of,
                      const struct bridge *with)
{
    struct copies unused = {0};

    survey(
        &(struct survey){.copies = &unused, .context = c, .turn = t, .with = with, .tells = true},
        &of->row);
    copies_deinit(&unused);
}

/* ---- sending ---- */

static int by_table(const void *a, const void *b)
{
    const struct copied *const *x = a, *const *y = b;
    size_t i = rank((*x)->table), k = rank((*y)->table);

    return i == k ? by_name(*x, *y) : i < k ? -1 : 1;
}

/* Adds as many rows as fit into the message, but at least one. */
static void write_items(struct bridge_copy_told *ret, const struct copied **list, uint32_t n,
                        struct arena *mem)
{
    struct copy_item *items = arena_array(mem, n, sizeof(*items));
    size_t bytes = 0;

    if (n > 1)
        qsort(list, n, sizeof(*list), by_table);
    ret->items = items;
    for (uint32_t i = 0; i < n && ret->items_n < BRIDGE_COPY_TOLD_ITEMS_MAX_ITEMS; i++) {
        size_t size = list[i]->key.len + list[i]->value.len;

        if (bytes && bytes + size > COPIES_FRAME)
            break;
        bytes += size;
        items[ret->items_n++] = (struct copy_item){
            .table = (uint8_t)list[i]->table, .key = list[i]->key, .value = list[i]->value};
    }
}

static uint32_t first_from(const struct copies *s, uint64_t name)
{
    uint32_t low = 0, high = s->count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (s->items[middle].name < name)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static uint32_t end_of(const struct copies *s, unsigned part)
{
    return part + 1 < COPIES_PARTS ? first_from(s, (uint64_t)(part + 1) << 56) : s->count;
}

/* Lists the ids and hashes of all rows in the parts that differ, for as many whole parts as fit. */
static void write_parts(const struct copies *s, const bool *differs, struct bridge_copy_told *ret,
                        struct arena *mem)
{
    uint8_t *parts = arena_array(mem, COPIES_PARTS, sizeof(*parts));
    uint64_t *names = arena_array(mem, BRIDGE_COPY_TOLD_NAMES_MAX_ITEMS, sizeof(*names));
    uint64_t *hashes = arena_array(mem, BRIDGE_COPY_TOLD_HASHES_MAX_ITEMS, sizeof(*hashes));

    ret->parts = parts;
    ret->names = names;
    ret->hashes = hashes;
    for (unsigned part = 0; part < COPIES_PARTS; part++) {
        uint32_t from = first_from(s, (uint64_t)part << 56), to = end_of(s, part);

        if (!differs[part])
            continue;
        if (ret->names_n + (to - from) > BRIDGE_COPY_TOLD_NAMES_MAX_ITEMS)
            return;
        parts[ret->parts_n++] = (uint8_t)part;
        for (uint32_t i = from; i < to; i++) {
            names[ret->names_n++] = s->items[i].name;
            hashes[ret->hashes_n++] = s->items[i].hash;
        }
    }
}

void copies_answer(const struct copies *s, const struct bridge_copy_ask *ask,
                   struct bridge_copy_told *ret, struct arena *mem)
{
    const struct copied **list = arena_array(mem, ask->want_n, sizeof(*list));
    bool differs[COPIES_PARTS] = {false};
    uint32_t n = 0;

    for (uint32_t i = 0; i < ask->want_n; i++) {
        uint32_t at = first_from(s, ask->want[i]);

        if (at < s->count && s->items[at].name == ask->want[i])
            list[n++] = &s->items[at];
    }
    write_items(ret, list, n, mem);
    for (unsigned part = 0; part < COPIES_PARTS && ask->sums_n == COPIES_PARTS; part++)
        differs[part] = ask->sums[part] != s->sums[part];
    if (ask->sums_n == COPIES_PARTS)
        write_parts(s, differs, ret, mem);
}

bool copies_news(const struct copies *before, const struct copies *now,
                 struct bridge_copy_told *ret, struct arena *mem)
{
    const struct copied **list = arena_array(mem, now->count, sizeof(*list));
    bool differs[COPIES_PARTS] = {false}, gone = false;
    uint32_t i = 0, n = 0;

    for (uint32_t k = 0; k < now->count; k++) {
        for (; i < before->count && before->items[i].name < now->items[k].name; i++)
            gone = differs[part_of(before->items[i].name)] = true;
        bool same = i < before->count && before->items[i].name == now->items[k].name;

        if (!same || before->items[i].hash != now->items[k].hash)
            list[n++] = &now->items[k];
        i += same;
    }
    for (; i < before->count; i++)
        gone = differs[part_of(before->items[i].name)] = true;
    write_items(ret, list, n, mem);
    if (gone)
        write_parts(now, differs, ret, mem);
    return n || gone;
}

/* ---- receiving ---- */

static bool is_of_service(const struct context *c, const struct realm *of, const struct ulid *id)
{
    const struct service *s = catalog_get(&c->catalog, id);

    return !s || !s->known || realm_has(&of->row, s->row.name);
}

/* The other cluster must not be able to write rows outside the realm. */
static bool belongs(const struct context *c, const struct realm *of, const struct copy_item *item,
                    struct arena *mem)
{
    enum table_id table = (enum table_id)item->table;
    struct service_row service;
    struct name_row name;
    struct role_row role;
    struct wire_error err;
    struct ulid id;

    if (table == TABLE_ID_KEY)
        return prefixes_match(of->row.keys, of->row.keys_n, item->key);
    if (table == TABLE_ID_ROLE)
        return realm_has_role(&of->row, item->key) && !access_check_role_name(item->key) &&
               !role_row_decode(&role, item->value, mem, &err) && bytes_equal(role.name, item->key);
    if (table == TABLE_ID_NAME)
        return realm_has(&of->row, item->key) && !name_row_decode(&name, item->value, mem, &err) &&
               is_of_service(c, of, &name.service);
    if (rank(table) == TABLES || item->key.len < sizeof(id.b))
        return false;
    memcpy(id.b, item->key.data, sizeof(id.b));
    if (!is_of_service(c, of, &id))
        return false;
    if (table != TABLE_ID_SERVICE)
        return true;
    return !service_row_decode(&service, item->value, mem, &err) &&
           realm_has(&of->row, service.name);
}

/* Whether the local row differs and was written after as_of_ms, too late to reach the other cluster. */
static bool is_unheard(const struct turn *t, const struct realm *of, enum table_id table,
                       struct bytes key, struct bytes value)
{
    const struct row *held = state_get(t->state, table, key);

    return of->row.as_of_ms && held && !bytes_equal(held->value, value) &&
           (table == TABLE_ID_KEY || table == TABLE_ID_COUNT || table == TABLE_ID_SERVICE) &&
           hlc_wall_us(held->version.minor) / KITH_MS > of->row.as_of_ms;
}

static void write(struct context *c, struct turn *t, const struct realm *of, enum table_id table,
                  struct bytes key, struct bytes value)
{
    /* A spec that was deleted here and is copied again needs a higher major version. */
    uint64_t major = table == TABLE_ID_SPEC && state_is_deleted(t->state, table, key)
                         ? state_major(t->state, table, key) + 1
                         : 0;

    if (table == TABLE_ID_ROLE) /* a role's major version counts its removals */
        major = state_major(t->state, table, key) + !value.len;
    if (is_unheard(t, of, table, key, value))
        (void)context_replace(c, t, table, key, value);
    else if (value.len)
        (void)context_put(c, t, table, key, value, major);
    else
        (void)context_delete(c, t, table, key, table == TABLE_ID_ROLE ? major : 0);
}

static bool is_listed(const uint64_t *names, uint32_t n, uint64_t name)
{
    uint32_t low = 0, high = n;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (names[middle] < name)
            low = middle + 1;
        else
            high = middle;
    }
    return low < n && names[low] == name;
}

/* The message lists its parts completely, so a local row of these parts that is not listed was deleted. */
static void drop_others(const struct copies *s, struct context *c, struct turn *t,
                        const struct realm *of, const struct bridge_copy_told *told,
                        struct arena *mem)
{
    for (uint32_t p = 0; p < told->parts_n; p++) {
        uint32_t to = end_of(s, told->parts[p]);

        for (uint32_t i = first_from(s, (uint64_t)told->parts[p] << 56); i < to; i++) {
            if (!is_listed(told->names, told->names_n, s->items[i].name))
                write(c, t, of, s->items[i].table, arena_bytes(mem, s->items[i].key),
                      (struct bytes){0});
        }
    }
}

uint32_t copies_take(struct copies *s, struct context *c, struct turn *t, const struct realm *of,
                     const struct bridge_copy_told *told, uint64_t **ret_want, struct arena *mem)
{
    uint32_t n = 0;

    *ret_want = arena_array(mem, BRIDGE_COPY_ASK_WANT_MAX_ITEMS, sizeof(**ret_want));
    for (uint32_t i = 0; i < told->items_n; i++) {
        const struct copy_item *item = &told->items[i];

        if (item->value.len && belongs(c, of, item, mem))
            write(c, t, of, (enum table_id)item->table, item->key, item->value);
    }
    for (uint32_t i = 0; i < told->names_n && i < told->hashes_n; i++) {
        uint32_t at = first_from(s, told->names[i]);
        bool same = at < s->count && s->items[at].name == told->names[i] &&
                    s->items[at].hash == told->hashes[i];

        if (!same && n < BRIDGE_COPY_ASK_WANT_MAX_ITEMS)
            (*ret_want)[n++] = told->names[i];
    }
    drop_others(s, c, t, of, told, mem);
    return n;
}
