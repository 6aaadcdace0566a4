#include "core/control/audit/peer_heads.h"

#include "lib/base/mem.h"

#include <string.h>

#define HEADS_ROW_PREFIX "audit/heads/" /* followed by the node id */

struct peer_log {
    struct ulid node;
    int64_t last_received_ms;
    struct buf encoded_heads; /* struct audit_heads_seen, encoded */
};

void peer_heads_deinit(struct peer_heads *w)
{
    for (size_t i = 0; i < w->count; i++)
        buf_deinit(&w->logs[i].encoded_heads);
    mem_free(w->logs);
}

static struct peer_log *find_log(const struct peer_heads *w, const struct ulid *node)
{
    for (size_t i = 0; i < w->count; i++) {
        if (ulid_equal(&w->logs[i].node, node))
            return &w->logs[i];
    }
    return NULL;
}

static struct peer_log *add_log(struct peer_heads *w, const struct ulid *node)
{
    w->logs = mem_grow(w->logs, w->count + 1, sizeof(*w->logs));
    w->logs[w->count] = (struct peer_log){.node = *node};
    return &w->logs[w->count++];
}

static struct audit_heads_seen decode_heads(const struct peer_log *item, struct arena *mem)
{
    struct audit_heads_seen ret = {0};
    struct wire_error err;

    if (item && item->encoded_heads.len)
        (void)audit_heads_seen_decode(&ret, buf_bytes(&item->encoded_heads), mem, &err);
    return ret;
}

static void store_log(struct turn *t, const struct peer_log *item)
{
    struct buf name = {0};

    buf_printf(&name, HEADS_ROW_PREFIX "%s", ulid_text(&item->node).s);
    state_put_local(t->state, buf_bytes(&name), buf_bytes(&item->encoded_heads));
    buf_deinit(&name);
}

void peer_heads_start(struct peer_heads *w, const struct event_start *start)
{
    const size_t prefix = sizeof(HEADS_ROW_PREFIX) - 1;
    struct arena mem = {0};
    struct ulid node;

    for (size_t i = 0; i < start->local_rows_n; i++) {
        const struct local_row *row = &start->local_rows[i];

        if (!bytes_starts(row->name, bytes_str(HEADS_ROW_PREFIX)) ||
            ulid_parse(&node, bytes_of(row->name.data + prefix, row->name.len - prefix)) != 0)
            continue;
        struct peer_log *item = add_log(w, &node);

        buf_append(&item->encoded_heads, row->value.data, row->value.len);
        struct audit_heads_seen seen = decode_heads(item, &mem);

        item->last_received_ms = seen.heads_n ? seen.heads[seen.heads_n - 1].at_ms : 0;
    }
    arena_deinit(&mem);
}

/* Returns the head whose removal leaves the smallest gap relative to its age. Never the first, the last or a
 * contradicted head. */
static uint32_t pick_head_to_drop(const struct audit_head_seen *heads, uint32_t n)
{
    int64_t min_gap = INT64_MAX;
    uint32_t at = 1;

    for (uint32_t i = 1; i + 1 < n; i++) {
        int64_t age_ms = heads[n - 1].at_ms - heads[i].at_ms;
        int64_t gap = 1024 * (heads[i + 1].at_ms - heads[i - 1].at_ms) /
                      ((age_ms > 0 ? age_ms : 0) + KITH_MIN / KITH_MS);

        if (gap <= min_gap && !heads[i].contradicted) {
            min_gap = gap;
            at = i;
        }
    }
    return at;
}

static void thin_and_store(struct peer_log *item, struct turn *t, struct audit_head_seen *heads,
                           uint32_t n)
{
    struct buf out = {0};

    while (n > PEER_HEADS_MAX) {
        uint32_t at = pick_head_to_drop(heads, n--);

        memmove(heads + at, heads + at + 1, (n - at) * sizeof(*heads));
    }
    audit_heads_seen_encode(&out, &(struct audit_heads_seen){.heads = heads, .heads_n = n});
    buf_deinit(&item->encoded_heads);
    item->encoded_heads = out;
    item->last_received_ms = t->wall_us / KITH_MS;
    store_log(t, item);
}

enum head_relation { HEAD_CONTINUES, HEAD_REPEATS, HEAD_CONTRADICTS };

/* An earlier head that is not newer is only a repeat: a host whose cluster state was restored from a backup
 * publishes an old row again, although its log is intact. */
static enum head_relation relate_heads(const struct audit_head *last, const struct ulid *last_boot,
                                       const struct audit_head *next,
                                       const struct audit_head_row *row)
{
    bool is_later = bytes_compare(bytes_str(next->time.s), bytes_str(last->time.s)) > 0;
    bool restarted = !ulid_is_zero(&row->boot) && !ulid_equal(&row->boot, last_boot);

    if (next->chain.number < last->chain.number)
        return is_later ? HEAD_CONTRADICTS : HEAD_REPEATS;
    if (next->chain.number == last->chain.number)
        return keys_equal(&next->chain.hash, &last->chain.hash) ? HEAD_REPEATS : HEAD_CONTRADICTS;
    return restarted && row->resumed_line < last->chain.number ? HEAD_CONTRADICTS : HEAD_CONTINUES;
}

uint64_t peer_heads_record(struct peer_heads *w, struct turn *t, const struct audit_head_row *row,
                           const struct audit_head *head, int64_t from_ms)
{
    struct audit_head_seen heads[AUDIT_HEADS_SEEN_HEADS_MAX_ITEMS + 1];
    struct peer_log *item = find_log(w, &head->node);
    struct arena mem = {0};
    struct audit_heads_seen seen = decode_heads(item, &mem);
    struct audit_head last = {0};
    enum head_relation relation = HEAD_CONTINUES;
    uint32_t n = 0, evidence_n = 0;

    for (; n < seen.heads_n; n++) {
        heads[n] = seen.heads[n];
        heads[n].contradicted = heads[n].contradicted && heads[n].at_ms >= from_ms;
        evidence_n += heads[n].contradicted;
    }
    if (n && audit_head_read(&last, heads[n - 1].signed_head))
        relation = relate_heads(&last, &heads[n - 1].boot, head, row);
    bool is_evidence = n && relation == HEAD_CONTRADICTS && evidence_n < PEER_HEADS_EVIDENCE_MAX;

    if (is_evidence)
        heads[n - 1].contradicted = true;
    heads[n++] = (struct audit_head_seen){
        .signed_head = row->signed_head, .at_ms = t->wall_us / KITH_MS, .boot = row->boot};
    if (relation != HEAD_REPEATS)
        thin_and_store(item ? item : add_log(w, &head->node), t, heads, n);
    arena_deinit(&mem);
    return is_evidence ? last.chain.number : 0;
}

struct audit_heads peer_heads_get(const struct peer_heads *w, const struct ulid *node,
                                  int64_t from_ms, struct arena *mem)
{
    struct audit_heads_seen seen = decode_heads(find_log(w, node), mem);
    struct bytes *notes = arena_array(mem, seen.heads_n, sizeof(*notes));
    struct audit_heads ret = {.signed_heads = notes};

    for (uint32_t i = 0; i < seen.heads_n; i++) {
        if (seen.heads[i].at_ms >= from_ms)
            notes[ret.signed_heads_n++] = seen.heads[i].signed_head;
    }
    return ret;
}

void peer_heads_expire(struct peer_heads *w, struct turn *t, int64_t before_ms)
{
    for (size_t i = w->count; i-- > 0;) {
        struct peer_log *item = &w->logs[i];

        if (item->last_received_ms >= before_ms)
            continue;
        buf_reset(&item->encoded_heads);
        store_log(t, item);
        buf_deinit(&item->encoded_heads);
        *item = w->logs[--w->count];
    }
}

/* ---- broken logs ---- */

/* The clock of the host that found the break may be ahead. */
bool broken_logs_is_recent(const struct audit_break *item, kith_time wall_us)
{
    kith_time age_us = wall_us - item->at_ms * KITH_MS;

    return age_us < BROKEN_LOGS_TTL && age_us > -BROKEN_LOGS_TTL;
}

static void add_break(struct broken_logs *b, const struct audit_break *item)
{
    uint32_t at = 0;

    while (at < b->count && !ulid_equal(&b->items[at].node, &item->node))
        at++;
    if (at == b->count && at < AUDIT_HEAD_ROW_BREAKS_MAX_ITEMS)
        b->items[b->count++] = *item;
    else if (at < b->count && b->items[at].at_ms < item->at_ms)
        b->items[at] = *item;
}

void broken_logs_add(struct broken_logs *b, const struct audit_break *added, uint32_t n,
                     kith_time wall_us)
{
    for (uint32_t i = b->count; i-- > 0;) {
        if (!broken_logs_is_recent(&b->items[i], wall_us))
            b->items[i] = b->items[--b->count];
    }
    for (uint32_t i = 0; i < n; i++) {
        if (broken_logs_is_recent(&added[i], wall_us))
            add_break(b, &added[i]);
    }
}
