#include "sim/check.h"

#include "core/control/kv/paxos/acceptor.h"
#include "core/gossip/membership/rejoin.h"
#include "core/state/members.h"
#include "core/state/merge.h"
#include "core/state/state.h"
#include "lib/base/hlc.h"
#include "lib/base/mem.h"
#include "lib/base/tree.h"
#include "sim/sim_view.h"
#include "sim/site.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* Rows that a host sent before dropping its data may still arrive for this long. */
#define IN_FLIGHT_GRACE (5 * KITH_SEC)

/* One version of one row, as its origin first wrote it. */
struct row_version {
    TREE_ENTRY(row_version) by_version;
    struct bytes key; /* storage key, owned */
    struct version version;
    struct ulid origin;
    struct bytes record; /* owned */
    uint64_t token;      /* the origin's batch; 0 once that is on disk */
    bool undecided;      /* only a Paxos proposal so far; it may never become a row */
    bool future;         /* stamped so far in the future that other hosts reject it */
    /* When its origin dropped its data, so that it may be lost; otherwise 0. */
    kith_time dropped_us;
    bool replicated;          /* has reached another host */
    struct row_version *next; /* in the origin's list of writes that are not on disk yet */
};

/* ---- health ---- */

/* When a host last saw each service healthy. An instance that starts on that host may rely on this for a while. */

/* Allows for the port reservation and the disk write between the decision to start an instance and its start. A full
 * or slow disk can delay the start indefinitely, so the time is then measured at the beginning of that wait. */
#define HEALTHY_WINDOW (10 * KITH_SEC)

struct healthy_entry {
    struct ulid service;
    kith_time at_us; /* when it was last seen healthy */
    bool current;
};

struct healthy_log { /* zero-initialize before use */
    struct healthy_entry *items;
    size_t count;
};

static struct healthy_entry *find_or_add_healthy(struct healthy_log *history,
                                                 const struct ulid *service)
{
    for (size_t i = 0; i < history->count; i++) {
        if (ulid_equal(&history->items[i].service, service))
            return &history->items[i];
    }
    history->items = mem_grow(history->items, history->count + 1, sizeof(*history->items));
    history->items[history->count] = (struct healthy_entry){.service = *service};
    return &history->items[history->count++];
}

/* A service that was healthy at the previous call counts as healthy until now. */
static void update_healthy_log(struct healthy_log *history, const struct ulid *node,
                               const struct state *state, const struct members *members,
                               kith_time now_us)
{
    struct arena mem = {0};
    struct ulid *list;
    size_t n = sim_view_list_healthy(state, members, node, &list, &mem);
    for (size_t i = 0; i < history->count; i++) {
        if (history->items[i].current)
            history->items[i].at_us = now_us;
        history->items[i].current = false;
    }
    for (size_t i = 0; i < n; i++) {
        struct healthy_entry *h = find_or_add_healthy(history, &list[i]);
        h->at_us = now_us;
        h->current = true;
    }
    arena_deinit(&mem);
}

/* Returns whether the service was healthy at any time since `at_us` - HEALTHY_WINDOW. */
static bool was_recently_healthy(const struct healthy_log *history, const struct ulid *service,
                                 kith_time at_us)
{
    for (size_t i = 0; i < history->count; i++) {
        if (ulid_equal(&history->items[i].service, service))
            return at_us - history->items[i].at_us <= HEALTHY_WINDOW;
    }
    return false;
}

/* ---- checks ---- */

static int version_compare(const struct version *a, const struct version *b)
{
    if (a->major != b->major)
        return a->major < b->major ? -1 : 1;
    if (a->minor != b->minor)
        return a->minor < b->minor ? -1 : 1;
    return 0;
}

static int compare_row_versions(const struct row_version *a, const struct row_version *b)
{
    int c = bytes_compare(a->key, b->key);
    if (c == 0)
        c = version_compare(&a->version, &b->version);
    if (c == 0)
        c = ulid_compare(&a->origin, &b->origin);
    return c;
}
TREE_DEFINE(seen_tree, row_version, by_version, compare_row_versions)

struct host_record {
    struct ulid node;
    struct healthy_log healthy;
    struct row_version *pending, **end; /* writes that are not on disk yet, oldest first */
    kith_time pending_us;               /* since when that list has been non-empty */
};

struct check {
    bool off;
    uint32_t hosts_n;
    struct host_record *hosts;
    struct seen_tree seen;
    struct ulid *acknowledged;
    size_t acknowledged_n;
    char *violations[CHECK_VIOLATIONS_MAX];
    size_t violations_n;
};

struct check *check_new(uint32_t hosts, bool off)
{
    struct check *c = mem_alloc(sizeof(*c));
    c->off = off;
    c->hosts_n = hosts;
    c->hosts = mem_alloc(hosts * sizeof(*c->hosts));
    for (uint32_t i = 0; i < hosts; i++)
        c->hosts[i].end = &c->hosts[i].pending;
    return c;
}

static void free_row_version(struct check *c, struct row_version *s)
{
    TREE_REMOVE(seen_tree, &c->seen, s);
    mem_free((void *)(uintptr_t)s->key.data);
    mem_free((void *)(uintptr_t)s->record.data);
    mem_free(s);
}

void check_free(struct check *c)
{
    struct row_version *s, *next;
    TREE_FOREACH_SAFE(s, seen_tree, &c->seen, next)
    free_row_version(c, s);
    for (uint32_t i = 0; i < c->hosts_n; i++)
        mem_free(c->hosts[i].healthy.items);
    for (size_t i = 0; i < c->violations_n; i++)
        mem_free(c->violations[i]);
    mem_free(c->acknowledged);
    mem_free(c->hosts);
    mem_free(c);
}

void check_set_node(struct check *c, uint32_t host, const struct ulid *node)
{
    c->hosts[host].node = *node;
}

void check_on_boot(struct check *c, uint32_t host)
{
    c->hosts[host].healthy.count = 0;
}

/* Batches up to `token` are on disk. */
static void mark_stored(struct host_record *h, uint64_t token)
{
    while (h->pending && h->pending->token <= token) {
        struct row_version *s = h->pending;
        h->pending = s->next;
        s->token = 0;
    }
    if (!h->pending)
        h->end = &h->pending;
}

void check_on_crash(struct check *c, uint32_t host, uint64_t kept)
{
    struct host_record *h = &c->hosts[host];
    mark_stored(h, kept);
    while (h->pending) {
        struct row_version *s = h->pending;
        h->pending = s->next;
        free_row_version(c, s);
    }
    h->end = &h->pending;
}

void check_violation(struct check *c, uint32_t host, kith_time now_us, const char *format, ...)
{
    if (c->violations_n == CHECK_VIOLATIONS_MAX)
        return;
    struct buf text = {0};
    char line[512];
    va_list args;
    va_start(args, format);
    vsnprintf(line, sizeof(line), format, args);
    va_end(args);
    buf_printf(&text, "%lld.%06lld host %u: %s", (long long)(now_us / KITH_SEC),
               (long long)(now_us % KITH_SEC), host + 1, line);
    c->violations[c->violations_n++] = mem_str(buf_cstr(&text));
    buf_deinit(&text);
}

size_t check_get_violations(const struct check *c, const char *const **ret)
{
    *ret = (const char *const *)c->violations;
    return c->violations_n;
}

size_t check_acknowledged_count(const struct check *c)
{
    return c->acknowledged_n;
}

static bool is_owned_table(enum table_id table)
{
    return table_rule(table) == RULE_OWN;
}

/* Records are formatted only for violations, because there are thousands of writes. */
static void report_record(struct check *c, uint32_t host, kith_time now_us, const char *what,
                          const struct record *r)
{
    struct buf text = {0};
    record_print(&text, r);
    check_violation(c, host, now_us, "%s: %s", what, buf_cstr(&text));
    buf_deinit(&text);
}

/* Returns whether a newer version of the row is on disk. A row that is superseded while the disk refuses writes is
 * never stored. Frames built in between still carry it, and are sent once the newer row is stored. That is harmless,
 * because the newer row wins everywhere. */
static bool is_outdated(struct check *c, struct row_version *key)
{
    struct row_version *s = TREE_FROM(seen_tree, &c->seen, key);
    for (; s && bytes_equal(s->key, key->key); s = TREE_NEXT(seen_tree, &c->seen, s)) {
        if (s->token == 0 && compare_row_versions(s, key) > 0)
            return true;
    }
    return false;
}

static void add_row_version(struct check *c, uint32_t host, const struct row_version *key,
                            struct bytes record, uint64_t token)
{
    struct host_record *h = &c->hosts[host];
    struct row_version *s = mem_alloc(sizeof(*s));
    *s = *key;
    s->key.data = mem_copy(key->key.data, key->key.len);
    s->record = bytes_of(mem_copy(record.data, record.len), record.len);
    s->token = token;
    TREE_INSERT(seen_tree, &c->seen, s);
    if (token > 0) {
        *h->end = s;
        h->end = &s->next;
    }
}

/* Returns whether an LWW row has a timestamp that other hosts reject as too far ahead. Its writer has a wrong clock,
 * and rewrites the row with an earlier timestamp once the clock is corrected. Correct clocks differ by less than a
 * second. */
static bool has_future_stamp(const struct record *r, kith_time now_us)
{
    return table_rule(r->table) == RULE_STAMP &&
           hlc_wall_us(r->version.minor) - HLC_MAX_AHEAD + KITH_SEC > SITE_WALL_START + now_us;
}

/* Records a row that a host has stored as a Paxos proposal. Its origin stores it first. */
static void add_proposed(struct check *c, uint32_t host, kith_time now_us, struct bytes record,
                         uint64_t token)
{
    struct record r;
    struct wire_error err;
    struct arena mem = {0};
    struct buf name = {0};
    if (record_decode(&r, record, &mem, &err) == 0) {
        state_storage_key(&name, r.table, r.namespace, r.key);
        struct row_version key = {
            .key = buf_bytes(&name), .version = r.version, .origin = r.origin};
        struct row_version *s = TREE_FIND(seen_tree, &c->seen, &key);
        bool own = ulid_equal(&r.origin, &c->hosts[host].node);
        if (s && !own) {
            s->replicated = true; /* a later proposer may complete it from this copy */
        } else if (!s && own) {
            key.future = has_future_stamp(&r, now_us);
            key.undecided = true;
            add_row_version(c, host, &key, record, token);
        }
    }
    buf_deinit(&name);
    arena_deinit(&mem);
}

/* A row is rewritten with an earlier timestamp when most clocks, rightly or not, consider its timestamp to be in the
 * future. If the content is unchanged, the original no longer counts as the newest version. */
static void exempt_restamped(struct check *c, struct bytes storage_key, const struct record *r)
{
    struct row_version key = {
        .key = storage_key, .version = r->based_on, .origin = r->based_on_origin};
    struct row_version *before =
        table_rule(r->table) == RULE_STAMP && version_compare(&r->based_on, &r->version) > 0
            ? TREE_FIND(seen_tree, &c->seen, &key)
            : NULL;
    struct record old;
    struct wire_error err;
    struct arena mem = {0};
    if (before && record_decode(&old, before->record, &mem, &err) == 0 && old.flags == r->flags &&
        bytes_equal(old.value, r->value))
        before->future = true;
    arena_deinit(&mem);
}

static void check_write(struct check *c, uint32_t host, kith_time now_us,
                        const struct store_write *w, uint64_t token)
{
    struct record r;
    struct wire_error err;
    struct arena mem = {0};
    if (record_decode(&r, w->value, &mem, &err) != 0) {
        check_violation(c, host, now_us, "stores what is no record: %s %s", err.field, err.why);
        arena_deinit(&mem);
        return;
    }
    exempt_restamped(c, w->key, &r);
    if (is_owned_table(r.table) && (r.key.len < 16 || memcmp(r.key.data, r.origin.b, 16) != 0))
        report_record(c, host, now_us, "holds a row that its origin does not own", &r);
    struct row_version key = {.key = w->key, .version = r.version, .origin = r.origin};
    struct row_version *s = TREE_FIND(seen_tree, &c->seen, &key);
    bool own = ulid_equal(&r.origin, &c->hosts[host].node);
    if (!s && !own && !is_outdated(c, &key))
        report_record(c, host, now_us, "a row appears that its origin never stored", &r);
    if (!s) {
        key.future = has_future_stamp(&r, now_us);
        add_row_version(c, host, &key, w->value, own ? token : 0);
    }
    if (s)
        s->undecided = false;
    if (s && !bytes_equal(s->record, w->value))
        report_record(c, host, now_us, "two contents under one version", &r);
    if (s && !own && s->token > 0)
        report_record(c, host, now_us, "a row is heard of before its origin's disk has it", &r);
    if (s && !own && s->dropped_us > 0 && now_us - s->dropped_us > IN_FLIGHT_GRACE &&
        !s->replicated)
        report_record(c, host, now_us, "a row comes from a host that has dropped it", &r);
    if (s && !own)
        s->replicated = true;
    arena_deinit(&mem);
}

bool check_is_state_reset(const struct effects *effects)
{
    for (size_t i = 0; i < effects->count; i++) {
        const struct effect *e = &effects->items[i];
        for (uint32_t k = 0; e->kind == EFFECT_STORE && k < e->store.writes_n; k++) {
            if (e->store.writes[k].local && bytes_equal_str(e->store.writes[k].key, REJOIN_LOCAL))
                return true;
        }
    }
    return false;
}

/* The host's earlier writes may have reached other hosts, or may exist only in its export. */
void check_on_data_dropped(struct check *c, uint32_t host, kith_time now_us, bool gone)
{
    struct row_version *s;
    TREE_FOREACH (s, seen_tree, &c->seen)
        if (s->dropped_us == 0 && ulid_equal(&s->origin, &c->hosts[host].node)) {
            s->dropped_us = now_us;
            s->replicated = s->replicated || gone;
        }
}

/* Returns whether a newer tombstone for the key is on its origin's disk. */
static bool is_deleted(struct check *c, struct bytes storage_key, const struct record *row)
{
    struct row_version key = {.key = storage_key, .version = row->version};
    struct row_version *s = TREE_FROM(seen_tree, &c->seen, &key);
    bool deleted = false;
    for (; s && !deleted && bytes_equal(s->key, storage_key);
         s = TREE_NEXT(seen_tree, &c->seen, s)) {
        struct record r;
        struct wire_error err;
        struct arena mem = {0};
        deleted = s->token == 0 && record_decode(&r, s->record, &mem, &err) == 0 &&
                  (r.flags & ROW_TOMBSTONE) && version_compare(&r.version, &row->version) > 0;
        arena_deinit(&mem);
    }
    return deleted;
}

static void check_removed(struct check *c, uint32_t host, kith_time now_us, const struct disk *disk,
                          const struct state *state, struct bytes storage_key)
{
    /* other hosts may have newer versions */
    struct bytes stored = disk_get_latest(disk, storage_key);
    struct record r;
    struct wire_error err;
    struct arena mem = {0};
    /* A tombstone is removed once all hosts have it. If that happens too early, check_newest() finds the resurrected
     * row. A disk that refused the tombstone may see only its removal. */
    if (stored.len > 0 && record_decode(&r, stored, &mem, &err) == 0 && r.expires_ms == 0 &&
        !(r.flags & ROW_TOMBSTONE) &&
        !(is_owned_table(r.table) && sim_view_is_forgotten(state, r.key, r.version.major)) &&
        !is_deleted(c, storage_key, &r))
        report_record(c, host, now_us, "a row is removed without a tombstone", &r);
    arena_deinit(&mem);
}

/* Returns whether this write can change which services are healthy. */
static bool affects_health(const struct store_write *w)
{
    return w->key.data[0] == TABLE_ID_INSTANCE || w->key.data[0] == TABLE_ID_MEMBER ||
           w->key.data[0] == TABLE_ID_VERDICT;
}

static void check_start(struct check *c, uint32_t host, kith_time now_us, kith_time decided_us,
                        const struct effect_start *start, const struct state *state)
{
    struct ulid needs[64];
    size_t n = sim_view_list_needs(state, &c->hosts[host].node, &start->instance, needs, 64);
    for (size_t i = 0; i < n; i++) {
        if (!was_recently_healthy(&c->hosts[host].healthy, &needs[i], decided_us))
            check_violation(c, host, now_us, "%.*s starts before what it needs is healthy",
                            (int)start->service.len, (const char *)start->service.data);
    }
}

/* Records a stored Paxos proposal. A later proposer may complete it, and other hosts then hold its records as rows
 * of the first proposer (src/core/control/kv/paxos/acceptor.h). */
static void check_proposal(struct check *c, uint32_t host, kith_time now_us,
                           const struct store_write *w, uint64_t token)
{
    struct acceptor_row accepted;
    struct arena mem = {0};
    struct wire_error err;
    if (acceptor_row_decode(&accepted, w->value, &mem, &err) != 0)
        check_violation(c, host, now_us, "keeps what is no held_row: %s %s", err.field, err.why);
    else
        for (uint32_t i = 0; i < accepted.records_n; i++)
            add_proposed(c, host, now_us, accepted.records[i], token);
    arena_deinit(&mem);
}

void check_step(struct check *c, uint32_t host, kith_time now_us, const struct effects *effects,
                const struct state *state, const struct members *members, const struct disk *disk)
{
    bool health_changed = false, starts = false;
    if (c->off)
        return;
    bool starts_empty = check_is_state_reset(effects);
    if (starts_empty)
        check_on_data_dropped(c, host, now_us, /* gone= */ false);
    struct host_record *record = &c->hosts[host];
    /* This step's effects may have been waiting for a full disk since this time. */
    kith_time decided_us = record->pending ? record->pending_us : now_us;
    mark_stored(record, disk_durable_token(disk));
    bool idle = !record->pending;
    for (size_t i = 0; i < effects->count; i++) {
        const struct effect *e = &effects->items[i];
        starts = starts || e->kind == EFFECT_START;
        if (e->wait > disk_durable_token(disk))
            check_violation(c, host, now_us,
                            "an effect of kind %d leaves before batch %llu is on disk",
                            (int)e->kind, (unsigned long long)e->wait);
        for (uint32_t k = 0; e->kind == EFFECT_STORE && k < e->store.writes_n; k++) {
            const struct store_write *w = &e->store.writes[k];
            if (w->local) {
                if (w->value.len > 0 && bytes_equal_str(w->key, ACCEPTOR_LOCAL))
                    check_proposal(c, host, now_us, w, e->store.token);
                continue;
            }
            health_changed = health_changed || affects_health(w);
            if (w->value.len > 0)
                check_write(c, host, now_us, w, e->store.token);
            else if (!starts_empty)
                check_removed(c, host, now_us, disk, state, w->key);
        }
    }
    if (idle)
        record->pending_us = now_us;
    if (health_changed || starts)
        update_healthy_log(&record->healthy, &record->node, state, members, now_us);
    for (size_t i = 0; starts && i < effects->count; i++) {
        if (effects->items[i].kind == EFFECT_START)
            check_start(c, host, now_us, decided_us, &effects->items[i].start, state);
    }
}

void check_acknowledged(struct check *c, uint32_t host, kith_time now_us,
                        const struct ulid *command, const struct disk *disk)
{
    struct buf key = {0};
    state_storage_key(&key, TABLE_ID_COMMAND, bytes_str(STATE_NAMESPACE), ulid_bytes(command));
    if (!disk_has(disk, buf_bytes(&key)))
        check_violation(c, host, now_us, "command %s is acknowledged before it is on disk",
                        ulid_text(command).s);
    buf_deinit(&key);
    c->acknowledged = mem_grow(c->acknowledged, c->acknowledged_n + 1, sizeof(*c->acknowledged));
    c->acknowledged[c->acknowledged_n++] = *command;
}

static void check_newest(struct check *c, uint32_t host, kith_time now_us,
                         const struct state *state, const struct row_version *s)
{
    struct record r;
    struct wire_error err;
    struct arena mem = {0};
    if (record_decode(&r, s->record, &mem, &err) == 0 && r.table != TABLE_ID_NAME &&
        r.expires_ms == 0) {
        const struct row *row = state_get(state, r.table, r.key);
        if ((r.flags & ROW_TOMBSTONE) && row)
            report_record(c, host, now_us, "a deleted row is back", &r);
        else if (!(r.flags & ROW_TOMBSTONE) && !row)
            report_record(c, host, now_us, "a row is lost", &r);
        else if (row && version_compare(&row->version, &r.version) < 0)
            report_record(c, host, now_us, "a row is older than one that was on disk", &r);
    }
    arena_deinit(&mem);
}

void check_final(struct check *c, uint32_t host, kith_time now_us, const struct state *state)
{
    if (c->off)
        return;
    for (size_t i = 0; i < c->acknowledged_n; i++) {
        if (!state_get(state, TABLE_ID_COMMAND, ulid_bytes(&c->acknowledged[i])))
            check_violation(c, host, now_us, "command %s was acknowledged and is lost",
                            ulid_text(&c->acknowledged[i]).s);
    }
    struct row_version *s, *last = NULL;
    TREE_FOREACH (s, seen_tree, &c->seen) {
        if (last && !bytes_equal(last->key, s->key)) {
            check_newest(c, host, now_us, state, last);
            last = NULL;
        }
        last = s->future || s->dropped_us > 0 || s->undecided ? last : s;
    }
    if (last)
        check_newest(c, host, now_us, state, last);
}
