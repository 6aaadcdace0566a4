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

/* ---- quarantined hosts ---- */

void quarantines_deinit(struct quarantines *r)
{
    mem_free(r->items);
    *r = (struct quarantines){0};
}

void quarantines_on_row(struct quarantines *r, const struct state *state, struct bytes key)
{
    const struct bytes prefix = bytes_str(QUARANTINE_PREFIX);
    struct quarantine entry;
    uint32_t k = 0;

    if (!bytes_starts(key, prefix) ||
        ulid_parse(&entry.node, bytes_of(key.data + prefix.len, key.len - prefix.len)) != 0)
        return;
    entry.until_ms = cordon_read_quarantine(state, key, &entry.lifted);
    while (k < r->count && !ulid_equal(&r->items[k].node, &entry.node))
        k++;
    if (k == r->count) {
        if (!entry.until_ms)
            return;
        r->items = mem_grow(r->items, ++r->count, sizeof(*r->items));
    }
    r->items[k] = entry;
    if (!entry.until_ms)
        r->items[k] = r->items[--r->count];
}

int64_t quarantines_lifted_ms(const struct quarantines *r, const struct ulid *node)
{
    for (uint32_t k = 0; k < r->count; k++) {
        if (ulid_equal(&r->items[k].node, node) && r->items[k].lifted)
            return r->items[k].until_ms;
    }
    return 0;
}

bool quarantines_has(const struct quarantines *r, const struct ulid *node, int64_t now_ms)
{
    for (uint32_t k = 0; k < r->count; k++) {
        if (ulid_equal(&r->items[k].node, node))
            return r->items[k].until_ms > now_ms;
    }
    return false;
}
