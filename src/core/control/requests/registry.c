/*
 * `kith cluster state`: how many rows each table has on this host, and which are stale (commands/stale_rows.h). `kith
 * debug refs`: where services are named, and what these names resolve to (services/references.h).
 */
#include "core/control/commands/command_history.h"
#include "core/control/commands/stale_rows.h"
#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/control/services/references.h"
#include "core/state/merge.h"
#include "core/wire/gen/batch.h"
#include "core/wire/gen/request_handlers.h"
#include "core/wire/text.h"

#define TABLE_ID_LIMIT  64u /* upper bound of table ids */
#define SUGGESTIONS_MAX 64u /* spelling suggestions per response; each scans all services */

/* ---- tables ---- */

static void count_stale(void *counts, const struct stale_row *entry)
{
    ((uint64_t *)counts)[entry->row->table]++;
}

static struct bytes table_name(enum table_id table, struct arena *mem)
{
    const char *name = table_id_name(table);

    return bytes_str(name && name[0] != '?' ? name : arena_printf(mem, "table %u", table));
}

static void send_tables(const struct context *c, struct turn *t, const struct incoming *in,
                        struct arena *mem)
{
    struct table_info *tables = arena_array(mem, TABLE_ID_LIMIT + 1, sizeof(*tables));
    uint64_t stale[TABLE_ID_LIMIT] = {0};
    struct buf out = {0};
    uint32_t n = 0;

    stale_rows_walk(c, t, count_stale, stale);
    for (uint32_t k = 1; k < TABLE_ID_LIMIT && !table_is_invalid((enum table_id)k); k++) {
        struct table_info entry = {.table = table_name((enum table_id)k, mem), .stale = stale[k]};
        struct row row = {0};

        for (; state_walk(t->state, (enum table_id)k, &row); entry.rows++)
            entry.bytes += row.record.len;
        if (entry.rows)
            tables[n++] = entry;
    }
    tables[n++] = (struct table_info){.table = bytes_str("(deleted)"),
                                      .rows = state_tombstone_count(t->state)};
    registry_encode(&out, &(struct registry){.tables = tables, .tables_n = n});
    reply_send(t, in, WIRE_REGISTRY, &out);
    buf_deinit(&out);
}

/* ---- stale rows ---- */

struct stale_listing {
    struct stale_info items[STALE_LIST_STALE_MAX_ITEMS];
    uint32_t count;
    struct arena *mem;
};

/* Rows with the same table, subject and remedy share one entry. */
static void list_stale(void *arg, const struct stale_row *entry)
{
    struct stale_listing *l = arg;
    struct bytes table = table_name(entry->row->table, l->mem);
    struct bytes remedy = bytes_str(entry->remedy ? entry->remedy : "kith cluster state collect");

    for (uint32_t k = l->count; k-- > 0 && bytes_equal(l->items[k].table, table);) {
        if (bytes_equal(l->items[k].subject, entry->subject) &&
            bytes_equal(l->items[k].remedy, remedy)) {
            l->items[k].rows++;
            return;
        }
    }
    if (l->count < STALE_LIST_STALE_MAX_ITEMS)
        l->items[l->count++] = (struct stale_info){
            .table = table,
            .subject = wire_text_sanitize(l->mem, entry->subject, STALE_INFO_SUBJECT_MAX),
            .rows = 1,
            .why = bytes_str(entry->why),
            .remedy = arena_bytes(l->mem, remedy)};
}

static void send_stale_rows(const struct context *c, struct turn *t, const struct incoming *in,
                            struct arena *mem)
{
    struct stale_listing *l = arena_alloc(mem, sizeof(*l));
    struct buf out = {0};

    l->mem = mem;
    stale_rows_walk(c, t, list_stale, l);
    stale_list_encode(&out, &(struct stale_list){.stale = l->items, .stale_n = l->count});
    reply_send(t, in, WIRE_STALE_LIST, &out);
    buf_deinit(&out);
}

void handle_get_registry(struct control *control, struct turn *t, const struct incoming *in)
{
    const struct context *c = &control->context;
    struct get_registry request;
    struct arena mem = {0};
    struct wire_error err;

    if (get_registry_decode(&request, in->payload, &mem, &err))
        reply_malformed(t, in, &err);
    else if (request.stale)
        send_stale_rows(c, t, in, &mem);
    else
        send_tables(c, t, in, &mem);
    arena_deinit(&mem);
}

/* ---- references ---- */

struct refs_query {
    const struct catalog *catalog;
    struct bytes name;             /* the requested name; empty for all */
    const struct service *service; /* the service that `name` resolves to, or NULL */
    struct ref_info *items;
    uint32_t count, missing;
    struct arena *mem;
};

static void add_ref(struct refs_query *r, const struct service *from, const struct reference *ref)
{
    const struct service *to = catalog_find(r->catalog, ref->name);
    bool matches = !r->name.len || bytes_equal(ref->name, r->name) ||
                   (r->service && (from == r->service || to == r->service));

    if (!matches || (!to && ref->may_be_tag) || r->count == REFS_REFS_MAX_ITEMS)
        return;
    struct ref_info *entry = &r->items[r->count++];

    *entry = (struct ref_info){
        .from = from->row.name, .key = bytes_str(ref->field_name), .name = ref->name};
    if (to) {
        entry->state =
            bytes_equal(to->row.name, ref->name) ? REF_STATE_RESOLVED : REF_STATE_RENAMED;
        entry->id = to->id;
        entry->to = to->row.name;
        return;
    }
    entry->state = REF_STATE_MISSING;
    if (r->missing++ < SUGGESTIONS_MAX)
        entry->suggestion = references_suggest_name(r->catalog, ref->name, r->mem);
}

static void add_refs(struct refs_query *r, const struct service *s)
{
    const struct service_spec *spec = target_spec(r->catalog, s);
    struct reference ref;

    if (!bytes_equal(spec->name, s->row.name))
        add_ref(r, s, &(struct reference){.field_name = "service", .name = spec->name});
    /* In a stack, the name of the data is not that of a service. */
    if (spec->dir_name.len && !spec->stack.name.len && !bytes_equal(spec->dir_name, s->row.name))
        add_ref(r, s, &(struct reference){.field_name = "data", .name = spec->dir_name});
    for (uint32_t at = 0; references_next(spec, &at, &ref);)
        add_ref(r, s, &ref);
}

static void send_refs(struct refs_query *r, struct turn *t, const struct incoming *in)
{
    const struct content *n;
    struct buf out = {0};

    r->items = arena_array(r->mem, REFS_REFS_MAX_ITEMS, sizeof(*r->items));
    NAMES_FOREACH(n, r->catalog)
    {
        const struct service *s = catalog_find_current(r->catalog, content_key(n));

        if (s && service_has_spec(s))
            add_refs(r, s);
    }
    if (r->name.len && !r->service && !r->count) {
        turn_fail(t, in, FAIL_CODE_NOT_FOUND,
                  "there is no service " BYTES_FMT ", and nothing refers to one",
                  BYTES_ARG(r->name));
        return;
    }
    refs_encode(&out, &(struct refs){.refs = r->items, .refs_n = r->count});
    reply_send(t, in, WIRE_REFS, &out);
    buf_deinit(&out);
}

void handle_get_refs(struct control *control, struct turn *t, const struct incoming *in)
{
    const struct context *c = &control->context;
    struct get_refs request;
    struct arena mem = {0};
    struct wire_error err;

    if (get_refs_decode(&request, in->payload, &mem, &err))
        reply_malformed(t, in, &err);
    else
        send_refs(&(struct refs_query){.catalog = &c->catalog,
                                       .name = request.service,
                                       .service = catalog_resolve(&c->catalog, request.service),
                                       .mem = &mem},
                  t, in);
    arena_deinit(&mem);
}
