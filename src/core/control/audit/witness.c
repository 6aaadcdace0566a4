#include "core/control/audit/witness.h"

#include "lib/base/mem.h"

#include <string.h>

#define LOCAL "audit/heads/" /* followed by the node id */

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

static struct witnessed *find(const struct witness *w, const struct ulid *node)
{
    for (size_t i = 0; i < w->count; i++) {
        if (ulid_equal(&w->items[i].node, node))
            return &w->items[i];
    }
    return NULL;
}

static struct witnessed *add(struct witness *w, const struct ulid *node)
{
    w->items = mem_grow(w->items, w->count + 1, sizeof(*w->items));
    w->items[w->count] = (struct witnessed){.node = *node};
    return &w->items[w->count++];
}

static struct audit_heads_seen seen_of(const struct witnessed *one, struct arena *mem)
{
    struct audit_heads_seen ret = {0};
    struct wire_error err;

    if (one && one->seen.len)
        (void)audit_heads_seen_decode(&ret, buf_bytes(&one->seen), mem, &err);
    return ret;
}

static void store(struct turn *t, const struct witnessed *one)
{
    struct buf name = {0};

    buf_printf(&name, LOCAL "%s", ulid_text(&one->node).s);
    state_put_local(t->state, buf_bytes(&name), buf_bytes(&one->seen));
    buf_deinit(&name);
}

void witness_start(struct witness *w, const struct event_start *start)
{
    const size_t prefix = sizeof(LOCAL) - 1;
    struct arena mem = {0};
    struct ulid node;

    for (size_t i = 0; i < start->locals_n; i++) {
        const struct local_row *row = &start->locals[i];

        if (!bytes_starts(row->name, bytes_str(LOCAL)) ||
            ulid_parse(&node, bytes_of(row->name.data + prefix, row->name.len - prefix)) != 0)
            continue;
        struct witnessed *one = add(w, &node);

        buf_append(&one->seen, row->value.data, row->value.len);
        struct audit_heads_seen seen = seen_of(one, &mem);

        one->last_ms = seen.heads_n ? seen.heads[seen.heads_n - 1].at_ms : 0;
    }
    arena_deinit(&mem);
}

/* Returns the head whose removal leaves the smallest gap relative to its age. Never the first, the last or a
 * contradicted head. */
static uint32_t least_missed(const struct audit_head_seen *heads, uint32_t n)
{
    int64_t least = INT64_MAX;
    uint32_t at = 1;

    for (uint32_t i = 1; i + 1 < n; i++) {
        int64_t age_ms = heads[n - 1].at_ms - heads[i].at_ms;
        int64_t gap = 1024 * (heads[i + 1].at_ms - heads[i - 1].at_ms) /
                      ((age_ms > 0 ? age_ms : 0) + KITH_MIN / KITH_MS);

        if (gap <= least && !heads[i].contradicted) {
            least = gap;
            at = i;
        }
    }
    return at;
}

static void keep(struct witnessed *one, struct turn *t, struct audit_head_seen *heads, uint32_t n)
{
    struct buf out = {0};

    while (n > WITNESS_HEADS) {
        uint32_t at = least_missed(heads, n--);

        memmove(heads + at, heads + at + 1, (n - at) * sizeof(*heads));
    }
    audit_heads_seen_encode(&out, &(struct audit_heads_seen){.heads = heads, .heads_n = n});
    buf_deinit(&one->seen);
    one->seen = out;
    one->last_ms = t->wall_us / KITH_MS;
    store(t, one);
}

enum sequel { SEQUEL_GOES_ON, SEQUEL_REPEATS, SEQUEL_CONTRADICTS };

/* An earlier head that is not newer is only a repeat: a host whose cluster state was restored from a backup
 * publishes an old row again, although its log is intact. */
static enum sequel sequel_of(const struct audit_head *last, const struct ulid *last_boot,
                             const struct audit_head *next, const struct audit_head_row *row)
{
    bool is_later = bytes_compare(bytes_str(next->time.s), bytes_str(last->time.s)) > 0;
    bool restarted = !ulid_is_zero(&row->boot) && !ulid_equal(&row->boot, last_boot);

    if (next->of.number < last->of.number)
        return is_later ? SEQUEL_CONTRADICTS : SEQUEL_REPEATS;
    if (next->of.number == last->of.number)
        return keys_equal(&next->of.hash, &last->of.hash) ? SEQUEL_REPEATS : SEQUEL_CONTRADICTS;
    return restarted && row->resumed < last->of.number ? SEQUEL_CONTRADICTS : SEQUEL_GOES_ON;
}

uint64_t witness_take(struct witness *w, struct turn *t, const struct audit_head_row *row,
                      const struct audit_head *head, int64_t from_ms)
{
    struct audit_head_seen heads[AUDIT_HEADS_SEEN_HEADS_MAX_ITEMS + 1];
    struct witnessed *one = find(w, &head->node);
    struct arena mem = {0};
    struct audit_heads_seen seen = seen_of(one, &mem);
    struct audit_head last = {0};
    enum sequel sequel = SEQUEL_GOES_ON;
    uint32_t n = 0, proofs = 0;

    for (; n < seen.heads_n; n++) {
        heads[n] = seen.heads[n];
        heads[n].contradicted = heads[n].contradicted && heads[n].at_ms >= from_ms;
        proofs += heads[n].contradicted;
    }
    if (n && audit_head_read(&last, heads[n - 1].note))
        sequel = sequel_of(&last, &heads[n - 1].boot, head, row);
    bool proves = n && sequel == SEQUEL_CONTRADICTS && proofs < WITNESS_PROOFS;

    if (proves)
        heads[n - 1].contradicted = true;
    heads[n++] = (struct audit_head_seen){
        .note = row->note, .at_ms = t->wall_us / KITH_MS, .boot = row->boot};
    if (sequel != SEQUEL_REPEATS)
        keep(one ? one : add(w, &head->node), t, heads, n);
    arena_deinit(&mem);
    return proves ? last.of.number : 0;
}

struct audit_heads witness_heads(const struct witness *w, const struct ulid *node, int64_t from_ms,
                                 struct arena *mem)
{
    struct audit_heads_seen seen = seen_of(find(w, node), mem);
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
        struct witnessed *one = &w->items[i];

        if (one->last_ms >= before_ms)
            continue;
        buf_reset(&one->seen);
        store(t, one);
        buf_deinit(&one->seen);
        *one = w->items[--w->count];
    }
}

/* ---- recent breaks ---- */

/* The clock of the host that found the break may be ahead. */
bool breaks_is_recent(const struct audit_break *one, kith_time wall_us)
{
    kith_time age_us = wall_us - one->at_ms * KITH_MS;

    return age_us < BREAKS_KEPT && age_us > -BREAKS_KEPT;
}

static void add_one(struct breaks *b, const struct audit_break *one)
{
    uint32_t at = 0;

    while (at < b->count && !ulid_equal(&b->items[at].node, &one->node))
        at++;
    if (at == b->count && at < AUDIT_HEAD_ROW_BREAKS_MAX_ITEMS)
        b->items[b->count++] = *one;
    else if (at < b->count && b->items[at].at_ms < one->at_ms)
        b->items[at] = *one;
}

void breaks_add(struct breaks *b, const struct audit_break *more, uint32_t n, kith_time wall_us)
{
    for (uint32_t i = b->count; i-- > 0;) {
        if (!breaks_is_recent(&b->items[i], wall_us))
            b->items[i] = b->items[--b->count];
    }
    for (uint32_t i = 0; i < n; i++) {
        if (breaks_is_recent(&more[i], wall_us))
            add_one(b, &more[i]);
    }
}
