#include "core/control/catalog/leases.h"

#include "core/state/hash.h"
#include "core/state/state.h"
#include "lib/base/mem.h"

#include <string.h>

#define NAME_ID_MARK 0xff /* first byte of an id; no real ULID has such a timestamp */

static void drop(struct leases *l, struct lease_known *one)
{
    TREE_REMOVE(lease_tree, &l->tree, one);
    mem_free(one);
}

void leases_deinit(struct leases *l)
{
    struct lease_known *one, *next;

    TREE_FOREACH_SAFE(one, lease_tree, &l->tree, next)
    drop(l, one);
}

static struct lease_known *find(const struct leases *l, struct lease_known *key)
{
    return TREE_FIND(lease_tree, (struct lease_tree *)(uintptr_t)&l->tree, key);
}

/* Returns whether the holder is unchanged. */
static bool is_renewed(const struct lease_row *before, const struct lease_row *now)
{
    return !before->ended && !now->ended && ulid_equal(&before->node, &now->node) &&
           ulid_equal(&before->instance, &now->instance) && before->fence == now->fence;
}

bool leases_row(struct leases *l, const struct ulid *self, const struct row *row, kith_time now_us)
{
    struct lease_known says = {.since_us = now_us}, *one;
    bool elsewhere = false;
    struct arena mem = {0};
    struct wire_error err;
    size_t slot_len = row->key.len - sizeof(says.service.b);

    if (row->key.len <= sizeof(says.service.b) || slot_len > sizeof(says.slot.b))
        return false;
    memcpy(says.service.b, row->key.data, sizeof(says.service.b));
    memcpy(says.slot.b, row->key.data + sizeof(says.service.b), slot_len);
    says.slot.len = (uint8_t)slot_len;
    one = find(l, &says);
    if ((row->flags & ROW_TOMBSTONE) || lease_row_decode(&says.row, row->value, &mem, &err)) {
        if (one)
            drop(l, one);
    } else if (!one) {
        one = mem_alloc(sizeof(*one));
        *one = says;
        TREE_INSERT(lease_tree, &l->tree, one);
        leases_expect_expiry(l, lease_over_us(one));
    } else if (one->row.number != says.row.number) {
        elsewhere = is_renewed(&one->row, &says.row) && !ulid_equal(&says.row.node, self);
        one->row = says.row;
        one->since_us = now_us;
        leases_expect_expiry(l, lease_over_us(one));
    }
    arena_deinit(&mem);
    return elsewhere;
}

struct ulid leases_name_id(struct bytes name)
{
    uint64_t halves[2] = {hash64(name), hash64_pair(name, bytes_str("lease"))};
    struct ulid id = {.b = {NAME_ID_MARK}};

    for (size_t i = 1; i < sizeof(id.b); i++)
        id.b[i] = (uint8_t)(halves[i / 8] >> (8 * (i % 8)));
    return id;
}

bool leases_is_name_id(const struct ulid *id)
{
    return id->b[0] == NAME_ID_MARK;
}

void leases_expect_expiry(struct leases *l, kith_time at_us)
{
    if (at_us && (!l->expiry_us || at_us < l->expiry_us))
        l->expiry_us = at_us;
}

const struct lease_known *leases_find(const struct leases *l, const struct ulid *service,
                                      const struct slot *slot)
{
    struct lease_known key = {.service = *service, .slot = *slot};

    return find(l, &key);
}

kith_time lease_over_us(const struct lease_known *lease)
{
    kith_time lasts_us = lease && !lease->row.ended ? lease->row.lasts_ms * KITH_MS : 0;

    return lasts_us ? lease->since_us + lasts_us + lasts_us / LEASE_DRIFT : 0;
}
