#include "core/control/audit/witness.h"

#include "lib/base/mem.h"

#include <string.h>

#define HEADS_ROW_PREFIX "audit/heads/" /* followed by the node id */

struct witnessed {
    struct ulid node;
    int64_t last_ms;
    struct buf seen; /* struct audit_heads_seen, encoded */
};

void witness_deinit(struct witness *w)
{
    for (size_t i = 0; i < w->count; i++)
        buf_deinit(&w->items[i].seen);
    mem_free(w->items);
}

static struct witnessed *find_log(const struct witness *w, const struct ulid *node)
{
    for (size_t i = 0; i < w->count; i++) {
        if (ulid_equal(&w->items[i].node, node))
            return &w->items[i];
    }
    return NULL;
}

static struct witnessed *add_log(struct witness *w, const struct ulid *node)
{
    w->items = mem_grow(w->items, w->count + 1, sizeof(*w->items));
    w->items[w->count] = (struct witnessed){.node = *node};
    return &w->items[w->count++];
}

static struct audit_heads_seen decode_heads(const struct witnessed *item, struct arena *mem)
{
    struct audit_heads_seen ret = {0};
    struct wire_error err;

    if (item && item->seen.len)
        (void)audit_heads_seen_decode(&ret, buf_bytes(&item->seen), mem, &err);
    return ret;
}

static void store_log(struct turn *t, const struct witnessed *item)
{
    struct buf name = {0};

    buf_printf(&name, HEADS_ROW_PREFIX "%s", ulid_text(&item->node).s);
    state_put_local(t->state, buf_bytes(&name), buf_bytes(&item->seen));
    buf_deinit(&name);
}

void witness_start(struct witness *w, const struct event_start *start)
{
    const size_t prefix = sizeof(HEADS_ROW_PREFIX) - 1;
    struct arena mem = {0};
    struct ulid node;

    for (size_t i = 0; i < start->locals_n; i++) {
        const struct local_row *row = &start->locals[i];

        if (!bytes_starts(row->name, bytes_str(HEADS_ROW_PREFIX)) ||
            ulid_parse(&node, bytes_of(row->name.data + prefix, row->name.len - prefix)) != 0)
            continue;
        struct witnessed *item = add_log(w, &node);

        buf_append(&item->seen, row->value.data, row->value.len);
        struct audit_heads_seen seen = decode_heads(item, &mem);

        item->last_ms = seen.heads_n ? seen.heads[seen.heads_n - 1].at_ms : 0;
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

static void thin_and_store(struct witnessed *item, struct turn *t, struct audit_head_seen *heads,
                           uint32_t n)
{
    struct buf out = {0};

    while (n > WITNESS_HEADS) {
        uint32_t at = pick_head_to_drop(heads, n--);

        memmove(heads + at, heads + at + 1, (n - at) * sizeof(*heads));
    }
    audit_heads_seen_encode(&out, &(struct audit_heads_seen){.heads = heads, .heads_n = n});
    buf_deinit(&item->seen);
    item->seen = out;
    item->last_ms = t->wall_us / KITH_MS;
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
    return restarted && row->resumed < last->chain.number ? HEAD_CONTRADICTS : HEAD_CONTINUES;
}

uint64_t witness_record(struct witness *w, struct turn *t, const struct audit_head_row *row,
                        const struct audit_head *head, int64_t from_ms)
{
    struct audit_head_seen heads[AUDIT_HEADS_SEEN_HEADS_MAX_ITEMS + 1];
    struct witnessed *item = find_log(w, &head->node);
    struct arena mem = {0};
    struct audit_heads_seen seen = decode_heads(item, &mem);
    struct audit_head last = {0};
    enum head_relation relation = HEAD_CONTINUES;
    uint32_t n = 0, proofs = 0;

    for (; n < seen.heads_n; n++) {
        heads[n] = seen.heads[n];
        heads[n].contradicted = heads[n].contradicted && heads[n].at_ms >= from_ms;
        proofs += heads[n].contradicted;
    }
    if (n && audit_head_read(&last, heads[n - 1].note))
        relation = relate_heads(&last, &heads[n - 1].boot, head, row);
    bool is_proof = n && relation == HEAD_CONTRADICTS && proofs < WITNESS_PROOFS;

    if (is_proof)
        heads[n - 1].contradicted = true;
    heads[n++] = (struct audit_head_seen){
        .note = row->note, .at_ms = t->wall_us / KITH_MS, .boot = row->boot};
    if (relation != HEAD_REPEATS)
        thin_and_store(item ? item : add_log(w, &head->node), t, heads, n);
    arena_deinit(&mem);
    return is_proof ? last.chain.number : 0;
}

struct audit_heads witness_get_heads(const struct witness *w, const struct ulid *node,
                                     int64_t from_ms, struct arena *mem)
{
    struct audit_heads_seen seen = decode_heads(find_log(w, node), mem);
    struct bytes *notes = arena_array(mem, seen.heads_n, sizeof(*notes));
    struct audit_heads ret = {.notes = notes};

    for (uint32_t i = 0; i < seen.heads_n; i++) {
        if (seen.heads[i].at_ms >= from_ms)
            notes[ret.notes_n++] = seen.heads[i].note;
    }
    return ret;
}

void witness_forget(struct witness *w, struct turn *t, int64_t before_ms)
{
    for (size_t i = w->count; i-- > 0;) {
        struct witnessed *item = &w->items[i];

        if (item->last_ms >= before_ms)
            continue;
        buf_reset(&item->seen);
        store_log(t, item);
        buf_deinit(&item->seen);
        *item = w->items[--w->count];
    }
}

/* ---- broken logs ---- */

/* The clock of the host that found the break may be ahead. */
bool breaks_is_recent(const struct audit_break *item, kith_time wall_us)
{
    kith_time age_us = wall_us - item->at_ms * KITH_MS;

    return age_us < BREAKS_TTL && age_us > -BREAKS_TTL;
}

static void add_break(struct breaks *b, const struct audit_break *item)
{
    uint32_t at = 0;

    while (at < b->count && !ulid_equal(&b->items[at].node, &item->node))
        at++;
    if (at == b->count && at < AUDIT_HEAD_ROW_BREAKS_MAX_ITEMS)
        b->items[b->count++] = *item;
    else if (at < b->count && b->items[at].at_ms < item->at_ms)
        b->items[at] = *item;
}

void breaks_add(struct breaks *b, const struct audit_break *added, uint32_t n, kith_time wall_us)
{
    for (uint32_t i = b->count; i-- > 0;) {
        if (!breaks_is_recent(&b->items[i], wall_us))
            b->items[i] = b->items[--b->count];
    }
    for (uint32_t i = 0; i < n; i++) {
        if (breaks_is_recent(&added[i], wall_us))
            add_break(b, &added[i]);
    }
}
