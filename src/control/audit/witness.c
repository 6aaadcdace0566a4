#include "control/audit/witness.h"

#include "base/mem.h"
#include "trust/audit_head.h"

#include <string.h>

#define LOCAL "audit/heads/" /* and the node */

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

/* The one without which the gap is smallest for its age; never the first or the last. */
static uint32_t least_missed(const struct audit_head_row *heads, uint32_t n)
{
    int64_t least = INT64_MAX;
    uint32_t at = 1;

    for (uint32_t i = 1; i + 1 < n; i++) {
        int64_t age_ms = heads[n - 1].at_ms - heads[i].at_ms;
        int64_t gap = 1024 * (heads[i + 1].at_ms - heads[i - 1].at_ms) /
                      ((age_ms > 0 ? age_ms : 0) + KITH_MIN / KITH_MS);

        if (gap <= least) {
            least = gap;
            at = i;
        }
    }
    return at;
}

static void keep(struct witnessed *one, struct turn *t, struct bytes note)
{
    struct audit_head_row heads[AUDIT_HEADS_SEEN_HEADS_MAX_ITEMS + 1];
    struct arena mem = {0};
    struct audit_heads_seen seen = seen_of(one, &mem);
    struct buf out = {0};
    uint32_t n = 0;

    for (uint32_t i = 0; i < seen.heads_n; i++)
        heads[n++] = seen.heads[i];
    one->last_ms = t->wall_us / KITH_MS;
    if (!n || !bytes_equal(heads[n - 1].note, note))
        heads[n++] = (struct audit_head_row){note, one->last_ms};
    while (n > WITNESS_HEADS) {
        uint32_t at = least_missed(heads, n--);

        memmove(heads + at, heads + at + 1, (n - at) * sizeof(*heads));
    }
    audit_heads_seen_encode(&out, &(struct audit_heads_seen){.heads = heads, .heads_n = n});
    buf_deinit(&one->seen);
    one->seen = out;
    store(t, one);
    arena_deinit(&mem);
}

void witness_take(struct witness *w, struct turn *t, const struct row *row)
{
    struct audit_head_row says;
    struct audit_head head;
    struct wire_error err;

    if (!row->value.len || audit_head_row_decode(&says, row->value, /* mem= */ NULL, &err) != 0 ||
        !audit_head_read(&head, says.note) || !bytes_equal(ulid_bytes(&head.node), row->key))
        return;
    struct witnessed *one = find(w, &head.node);

    keep(one ? one : add(w, &head.node), t, says.note);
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
