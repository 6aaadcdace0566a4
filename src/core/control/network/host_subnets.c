#include "core/control/network/host_subnets.h"

#include "core/network/network_range.h"
#include "core/state/hash.h"

static uint32_t block_index(struct network_range range, uint32_t block)
{
    return (block - range.base) / 256;
}

struct host_subnets host_subnets_read(const struct catalog *c, const struct state *state,
                                      struct network_range range, struct arena *mem)
{
    struct host_subnets all = {arena_array(mem, members_count(c->members), sizeof(*all.items)), 0};
    struct host_subnet **holders =
        arena_array(mem, range_block_count(range), sizeof(struct host_subnet *));

    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m)) {
        struct host_subnet *claim = &all.items[all.count];
        struct wire_error err;
        struct row row;

        if (!m->row || m->forgotten ||
            !state_get_into(state, TABLE_ID_NETWORK, ulid_bytes(&m->id), &row) ||
            network_row_decode(&claim->row, row.value, mem, &err) != 0)
            continue;
        claim->node = m->id;
        all.count++;
        if (!range_equal(claim->row.range, range) || claim->row.block % 256 ||
            !range_is_container(range, claim->row.block + BLOCK_FIRST))
            continue;
        struct host_subnet **holder = &holders[block_index(range, claim->row.block)];

        if (*holder && (*holder)->row.claimed_ms <= claim->row.claimed_ms)
            continue;
        if (*holder)
            (*holder)->valid = false;
        *holder = claim;
        claim->valid = true;
    }
    return all;
}

const struct host_subnet *host_subnets_find(const struct host_subnets *all, const struct ulid *node)
{
    uint32_t from = 0, to = all->count;

    while (from < to) {
        uint32_t middle = from + (to - from) / 2;
        int order = ulid_compare(&all->items[middle].node, node);

        if (order == 0)
            return &all->items[middle];
        if (order < 0)
            from = middle + 1;
        else
            to = middle;
    }
    return NULL;
}

/* Reserves a block by linear probing from the node's hash. Returns its index, or `count` if all are taken. */
static uint32_t reserve_free_block(bool *taken, uint32_t count, const struct ulid *node)
{
    uint32_t first = (uint32_t)(hash64(ulid_bytes(node)) % count);

    for (uint32_t k = 0; k < count; k++) {
        uint32_t number = (first + k) % count;

        if (!taken[number]) {
            taken[number] = true;
            return number;
        }
    }
    return count;
}

static uint32_t pick_block(const struct host_subnets *all, const struct catalog *c,
                           struct network_range range, bool include_absent, struct arena *mem)
{
    uint32_t count = range_block_count(range);
    bool *taken = arena_array(mem, count, sizeof(*taken));

    for (uint32_t k = 0; k < all->count; k++) {
        if (all->items[k].valid)
            taken[block_index(range, all->items[k].row.block)] = true;
    }
    for (const struct member *m = members_first(c->members);
         m && ulid_compare(&m->id, &c->self) < 0; m = members_next(c->members, m)) {
        const struct host_subnet *claim = host_subnets_find(all, &m->id);

        if (m->row && !m->forgotten && !(claim && claim->valid) &&
            (include_absent || m->state == MEMBER_STATE_ALIVE))
            (void)reserve_free_block(taken, count, &m->id);
    }
    uint32_t number = reserve_free_block(taken, count, &c->self);

    return number < count ? range.base + 256 * number : 0;
}

uint32_t host_subnets_pick_block(const struct host_subnets *all, const struct catalog *c,
                                 struct network_range range, struct arena *mem)
{
    uint32_t block = pick_block(all, c, range, /* include_absent= */ true, mem);

    return block ? block : pick_block(all, c, range, /* include_absent= */ false, mem);
}
