#include "core/control/common/cordon.h"

#include "core/state/cordon_rows.h"
#include "lib/base/mem.h"

/* ---- drained hosts ---- */

void drains_deinit(struct drains *d)
{
    mem_free(d->items);
}

static uint32_t find_drain(const struct drains *d, const struct ulid *node)
{
    uint32_t k = 0;

    while (k < d->count && !ulid_equal(&d->items[k], node))
        k++;
    return k;
}

bool drains_has(const struct drains *d, const struct ulid *node)
{
    return find_drain(d, node) < d->count;
}

bool drains_set(struct drains *d, const struct ulid *node, bool on)
{
    uint32_t k = find_drain(d, node);

    if ((k < d->count) == on)
        return false;
    if (on) {
        d->items = mem_grow(d->items, d->count + 1, sizeof(*d->items));
        d->items[d->count++] = *node;
    } else {
        d->items[k] = d->items[--d->count];
    }
    return true;
}

struct relocation_row drains_read_row(const struct state *state, const struct ulid *node)
{
    struct arena mem = {0};
    const char *key = arena_printf(&mem, DRAINED_PREFIX "%s", ulid_text(node).s);
    const struct row *row = state_get(state, TABLE_ID_CLUSTER, bytes_str(key));
    struct relocation_row drain;
    struct wire_error err;
    bool found = row && !relocation_row_decode(&drain, row->value, &mem, &err);

    arena_deinit(&mem);
    return found ? drain : (struct relocation_row){0};
}

/* ---- quarantined hosts ---- */

void quarantines_deinit(struct quarantines *q)
{
    mem_free(q->items);
    *q = (struct quarantines){0};
}

void quarantines_on_row(struct quarantines *q, const struct state *state, struct bytes key)
{
    const struct bytes prefix = bytes_str(QUARANTINE_PREFIX);
    struct quarantine entry;
    uint32_t k = 0;

    if (!bytes_starts(key, prefix) ||
        ulid_parse(&entry.node, bytes_of(key.data + prefix.len, key.len - prefix.len)) != 0)
        return;
    entry.until_ms = cordon_read_quarantine(state, key, &entry.lifted);
    while (k < q->count && !ulid_equal(&q->items[k].node, &entry.node))
        k++;
    if (k == q->count) {
        if (!entry.until_ms)
            return;
        q->items = mem_grow(q->items, ++q->count, sizeof(*q->items));
    }
    q->items[k] = entry;
    if (!entry.until_ms)
        q->items[k] = q->items[--q->count];
}

int64_t quarantines_lifted_ms(const struct quarantines *q, const struct ulid *node)
{
    for (uint32_t k = 0; k < q->count; k++) {
        if (ulid_equal(&q->items[k].node, node) && q->items[k].lifted)
            return q->items[k].until_ms;
    }
    return 0;
}

bool quarantines_has(const struct quarantines *q, const struct ulid *node, int64_t now_ms)
{
    for (uint32_t k = 0; k < q->count; k++) {
        if (ulid_equal(&q->items[k].node, node))
            return q->items[k].until_ms > now_ms;
    }
    return false;
}
