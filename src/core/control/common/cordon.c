#include "core/control/common/cordon.h"

#include "core/state/cordon_rows.h"
#include "lib/base/mem.h"

/* ---- drained hosts ---- */

void drains_deinit(struct drains *d)
{
    mem_free(d->items);
}

static uint32_t find(const struct drains *d, const struct ulid *node)
{
    uint32_t k = 0;

    while (k < d->count && !ulid_equal(&d->items[k], node))
        k++;
    return k;
}

bool drains_has(const struct drains *d, const struct ulid *node)
{
    return find(d, node) < d->count;
}

bool drains_set(struct drains *d, const struct ulid *node, bool on)
{
    uint32_t k = find(d, node);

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

void rests_deinit(struct rests *r)
{
    mem_free(r->items);
    *r = (struct rests){0};
}

void rests_row(struct rests *r, const struct state *state, struct bytes key)
{
    const struct bytes prefix = bytes_str(RESTING_PREFIX);
    struct rest one;
    uint32_t k = 0;

    if (!bytes_starts(key, prefix) ||
        ulid_parse(&one.node, bytes_of(key.data + prefix.len, key.len - prefix.len)) != 0)
        return;
    one.until_ms = resting_until(state, key, &one.ended);
    while (k < r->count && !ulid_equal(&r->items[k].node, &one.node))
        k++;
    if (k == r->count) {
        if (!one.until_ms)
            return;
        r->items = mem_grow(r->items, ++r->count, sizeof(*r->items));
    }
    r->items[k] = one;
    if (!one.until_ms)
        r->items[k] = r->items[--r->count];
}

int64_t rests_ended(const struct rests *r, const struct ulid *node)
{
    for (uint32_t k = 0; k < r->count; k++) {
        if (ulid_equal(&r->items[k].node, node) && r->items[k].ended)
            return r->items[k].until_ms;
    }
    return 0;
}

bool rests_has(const struct rests *r, const struct ulid *node, int64_t now_ms)
{
    for (uint32_t k = 0; k < r->count; k++) {
        if (ulid_equal(&r->items[k].node, node))
            return r->items[k].until_ms > now_ms;
    }
    return false;
}
