#include "core/state/merge.h"

#include "core/state/hash.h"

#include <assert.h>
#include <string.h>

#define NODE_BYTES 16u
#define SEEN_MAX   8u /* as in proto/state.toml: rows have one or two writers, seldom more */

static bool keeps_conflicts(const struct row *row)
{
    /* The table's other rows track rollout progress, and are written by hosts, not users. */
    if (row->table == TABLE_ID_FLAG && !bytes_starts(row->key, bytes_str("flag/")))
        return false;
    return table_schema(row->table)->conflicts != CONFLICTS_DROPPED;
}

bool row_is_tombstone(const struct row *row)
{
    return (row->flags & ROW_TOMBSTONE) != 0;
}

/* ---- validation ---- */

/* A value whose type this release does not know only has to be well-formed MessagePack. */
static bool is_valid_value(enum table_id table, struct bytes key, struct bytes value,
                           struct arena *mem)
{
    const struct wire_struct *type = table_value(table);
    struct wire_error err;
    const char *why;
    size_t len;

    if (table == TABLE_ID_CLUSTER && bytes_equal_str(key, "halt"))
        type = &halt_row_struct;
    if (!type)
        return skim(value, &len, &why) == 0 && len == value.len;
    return wire_decode_lenient(arena_alloc(mem, type->size), type, value, mem, &err) == 0;
}

static bool is_valid_version(enum table_rule rule, struct version v)
{
    if (v.major > STATE_MAJOR_MAX || v.minor == 0)
        return false;
    return v.major == 0 || rule != RULE_STAMP;
}

static bool is_valid_record(const struct record *r, const struct ulid *cluster, struct arena *mem)
{
    if (table_is_invalid(r->table))
        return false;

    const struct table_schema *schema = table_schema(r->table);
    bool tombstone = (r->flags & ROW_TOMBSTONE) != 0;

    if (!ulid_is_zero(&r->cluster) && !ulid_equal(&r->cluster, cluster))
        return false;
    if (r->namespace.len == 0 || r->key.len < schema->key_min || r->key.len > schema->key_max)
        return false;
    if (ulid_is_zero(&r->origin) || !is_valid_version(schema->rule, r->version) ||
        r->expires_ms < 0)
        return false;
    return tombstone ? r->value.len == 0 : is_valid_value(r->table, r->key, r->value, mem);
}

int row_read(struct row *ret, struct bytes record, const struct ulid *cluster, struct arena *mem)
{
    struct record r;
    struct wire_error err;

    if (record_decode(&r, record, mem, &err) != 0 || !is_valid_record(&r, cluster, mem))
        return STATE_BAD;
    if (table_rule(r.table) == RULE_OWN && memcmp(r.key.data, r.origin.b, NODE_BYTES) != 0)
        return STATE_NOT_OWNER;
    *ret = (struct row){
        .table = r.table,
        .ns = r.namespace,
        .key = r.key,
        .value = r.value,
        .version = r.version,
        .origin = r.origin,
        .flags = r.flags,
        .expires_ms = r.expires_ms,
        .hash = hash64(record),
        .record = record,
    };
    return 0;
}

/* ---- ordering ---- */

static int compare_u64(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static int compare_versions(struct version a, struct version b)
{
    int c = compare_u64(a.major, b.major);

    return c != 0 ? c : compare_u64(a.minor, b.minor);
}

static int compare_deleted(const struct row *a, const struct row *b)
{
    return (int)row_is_tombstone(a) - (int)row_is_tombstone(b);
}

/* Compares the versions, then the tie-breakers. This is a total order. */
static int compare_writes(const struct row *a, const struct row *b)
{
    int c = compare_versions(a->version, b->version);

    if (c == 0)
        c = ulid_compare(&a->origin, &b->origin);
    if (c == 0)
        c = compare_u64(a->hash, b->hash);
    return c != 0 ? c : bytes_compare(a->record, b->record);
}

static int compare_immutable(const struct row *a, const struct row *b)
{
    int c = compare_u64(a->version.major, b->version.major);

    if (c == 0)
        c = compare_deleted(a, b);
    return c != 0 ? c : -compare_writes(a, b);
}

static struct ulid name_service(const struct row *row, struct arena *mem)
{
    struct name_row name;
    struct wire_error err;
    int r = name_row_decode(&name, row->value, mem, &err);

    assert(r == 0); /* checked by row_read() */
    return name.service;
}

static int compare_names(const struct row *a, const struct row *b, struct arena *mem)
{
    int c = compare_u64(a->version.major, b->version.major);

    if (c == 0)
        c = compare_deleted(a, b);
    if (c == 0 && !row_is_tombstone(a)) {
        struct ulid sa = name_service(a, mem), sb = name_service(b, mem);
        c = -ulid_compare(&sa, &sb);
    }
    return c != 0 ? c : compare_writes(a, b);
}

int row_compare(const struct row *a, const struct row *b, struct arena *mem)
{
    switch (table_rule(a->table)) {
    case RULE_IMMUTABLE:
        return compare_immutable(a, b);
    case RULE_NAME:
        return compare_names(a, b, mem);
    default:
        return compare_writes(a, b);
    }
}

bool row_same_content(const struct row *a, const struct row *b)
{
    return row_is_tombstone(a) == row_is_tombstone(b) && bytes_equal(a->value, b->value);
}

/* ---- conflict detection ---- */

static struct record decode_valid_record(const struct row *row, struct arena *mem)
{
    struct record r;
    struct wire_error err;
    int res = record_decode(&r, row->record, mem, &err);

    assert(res == 0); /* checked by row_read() */
    return r;
}

/* Whether the winner's writer had seen the loser. A writer has seen its own earlier writes, and those of other
 * writers up to the versions in `seen`, a bounded version vector. */
static bool had_seen(const struct row *winner, const struct row *loser, struct arena *mem)
{
    if (winner->flags & ROW_UNSEEN)
        return false;
    if (ulid_equal(&winner->origin, &loser->origin))
        return true;

    struct record r = decode_valid_record(winner, mem);
    for (uint32_t i = 0; i < r.seen_n; i++) {
        if (ulid_equal(&r.seen[i].origin, &loser->origin))
            return compare_versions(r.seen[i].version, loser->version) >= 0;
    }
    return false;
}

/* Peers re-encrypt a secret under the same major version, which identifies when its value was set. Losing such a
 * write loses no data if the winner has that value or had seen it. */
static bool is_redundant_reseal(const struct row *winner, const struct row *loser,
                                struct arena *mem)
{
    uint64_t value_major = loser->version.major;

    if (loser->table != TABLE_ID_SECRET ||
        decode_valid_record(loser, mem).based_on.major != value_major)
        return false;
    struct record r = decode_valid_record(winner, mem);
    bool known = winner->version.major == value_major || r.based_on.major >= value_major;

    for (uint32_t i = 0; i < r.seen_n; i++)
        known = known || r.seen[i].version.major >= value_major;
    return known;
}

/* If a new member contacts several hosts concurrently, each admits it. The rows then differ only in author and time. */
static bool is_same_admission(const struct row *a, const struct row *b, struct arena *mem)
{
    struct admission_row x, y;
    struct wire_error err;

    return a->table == TABLE_ID_ADMISSION && admission_row_decode(&x, a->value, mem, &err) == 0 &&
           admission_row_decode(&y, b->value, mem, &err) == 0 && x.revoked == y.revoked &&
           x.certificate.len && bytes_equal(x.certificate, y.certificate);
}

bool row_is_conflict(const struct row *winner, const struct row *loser, struct arena *mem)
{
    if (!keeps_conflicts(winner) || row_same_content(winner, loser) ||
        is_redundant_reseal(winner, loser, mem) || is_same_admission(winner, loser, mem))
        return false;
    return !had_seen(winner, loser, mem);
}

/* Inserts in version order, newest first, so that a full list drops the oldest. Returns the new length. */
static uint32_t seen_insert(struct seen_version *list, uint32_t n, struct seen_version item)
{
    uint32_t at = 0;

    while (at < n && compare_versions(list[at].version, item.version) > 0)
        at++;
    if (at == SEEN_MAX)
        return n;
    if (n == SEEN_MAX)
        n--;
    memmove(&list[at + 1], &list[at], (n - at) * sizeof(list[0]));
    list[at] = item;
    return n + 1;
}

void row_set_ancestry(struct record *record, const struct row *current, struct arena *mem)
{
    if (!current)
        return;
    record->based_on = current->version;
    record->based_on_origin = current->origin;
    if (!keeps_conflicts(current))
        return;

    struct record before = decode_valid_record(current, mem);
    struct seen_version *seen = arena_array(mem, SEEN_MAX, sizeof(*seen));
    uint32_t n = 0;

    if (!ulid_equal(&current->origin, &record->origin))
        n = seen_insert(seen, n, (struct seen_version){current->origin, current->version});
    for (uint32_t i = 0; i < before.seen_n; i++) {
        const struct ulid *origin = &before.seen[i].origin;
        if (!ulid_equal(origin, &record->origin) && !ulid_equal(origin, &current->origin))
            n = seen_insert(seen, n, before.seen[i]);
    }
    record->seen = seen;
    record->seen_n = n;
}
