#include "core/control/catalog/leases.h"

#include "core/state/hash.h"
#include "core/state/state.h"
#include "lib/base/mem.h"

#include <string.h>

#define NAME_ID_PREFIX 0xff /* first byte of an id; no real ULID has such a timestamp */

static void drop_lease(struct leases *l, struct observed_lease *lease)
{
    TREE_REMOVE(lease_tree, &l->tree, lease);
    mem_free(lease);
}

void leases_deinit(struct leases *l)
{
    struct observed_lease *lease, *next;

    TREE_FOREACH_SAFE(lease, lease_tree, &l->tree, next)
    drop_lease(l, lease);
}

static struct observed_lease *find_lease(const struct leases *l, struct observed_lease *key)
{
    return TREE_FIND(lease_tree, (struct lease_tree *)(uintptr_t)&l->tree, key);
}

/* Returns whether the holder is unchanged. */
static bool is_renewed(const struct lease_row *before, const struct lease_row *now)
{
    return !before->ended && !now->ended && ulid_equal(&before->node, &now->node) &&
           ulid_equal(&before->instance, &now->instance) && before->fence == now->fence;
}

bool leases_on_row(struct leases *l, const struct ulid *self, const struct row *row,
                   kith_time now_us)
{
    struct observed_lease decoded = {.first_seen_us = now_us}, *lease;
    bool remote_renewal = false;
    struct arena mem = {0};
    struct wire_error err;
    size_t slot_len = row->key.len - sizeof(decoded.service.b);

    if (row->key.len <= sizeof(decoded.service.b) || slot_len > sizeof(decoded.slot.b))
        return false;
    memcpy(decoded.service.b, row->key.data, sizeof(decoded.service.b));
    memcpy(decoded.slot.b, row->key.data + sizeof(decoded.service.b), slot_len);
    decoded.slot.len = (uint8_t)slot_len;
    lease = find_lease(l, &decoded);
    if ((row->flags & ROW_TOMBSTONE) || lease_row_decode(&decoded.row, row->value, &mem, &err)) {
        if (lease)
            drop_lease(l, lease);
    } else if (!lease) {
        lease = mem_alloc(sizeof(*lease));
        *lease = decoded;
        lease->renewed_us = decoded.row.ended ? 0 : now_us;
        TREE_INSERT(lease_tree, &l->tree, lease);
        leases_expect_expiry(l, lease_expiry_us(lease));
    } else if (lease->row.number != decoded.row.number) {
        remote_renewal =
            is_renewed(&lease->row, &decoded.row) && !ulid_equal(&decoded.row.node, self);
        lease->row = decoded.row;
        lease->first_seen_us = now_us;
        if (!decoded.row.ended)
            lease->renewed_us = now_us;
        leases_expect_expiry(l, lease_expiry_us(lease));
    }
    arena_deinit(&mem);
    return remote_renewal;
}

struct ulid leases_name_id(struct bytes name)
{
    uint64_t halves[2] = {hash64(name), hash64_pair(name, bytes_str("lease"))};
    struct ulid id = {.b = {NAME_ID_PREFIX}};

    for (size_t i = 1; i < sizeof(id.b); i++)
        id.b[i] = (uint8_t)(halves[i / 8] >> (8 * (i % 8)));
    return id;
}

bool leases_is_name_id(const struct ulid *id)
{
    return id->b[0] == NAME_ID_PREFIX;
}

void leases_expect_expiry(struct leases *l, kith_time at_us)
{
    if (at_us && (!l->next_expiry_us || at_us < l->next_expiry_us))
        l->next_expiry_us = at_us;
}

const struct observed_lease *leases_find(const struct leases *l, const struct ulid *service,
                                         const struct slot *slot)
{
    struct observed_lease key = {.service = *service, .slot = *slot};

    return find_lease(l, &key);
}

kith_time lease_expiry_us(const struct observed_lease *lease)
{
    kith_time term_us = lease && !lease->row.ended ? lease->row.ttl_ms * KITH_MS : 0;

    return term_us ? lease->first_seen_us + term_us + term_us / LEASE_DRIFT : 0;
}
