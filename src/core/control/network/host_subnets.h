#ifndef KITH_CONTROL_HOST_SUBNETS_H
#define KITH_CONTROL_HOST_SUBNETS_H
/*
 * Assigns each host a block, a /24 subnet of the private range, for its containers, like a node's pod CIDR in
 * Kubernetes. A host claims its block by writing it into its own row, without a quorum.
 *
 * The first private service makes all hosts claim concurrently. So each host computes a hash-based assignment for the
 * members without a block, in id order, and claims its own: hosts with the same member list never collide. After a
 * partition two hosts may have claimed one block. The older claim wins, and the other host picks a new block.
 */
#include "core/control/catalog/catalog.h"
#include "core/wire/gen/network.h"

struct host_subnet {
    struct ulid node;
    struct network_row row;
    bool valid; /* its block is in the range, and no older claim has it */
};

struct host_subnets { /* one per member with a network row, sorted by id */
    struct host_subnet *items;
    uint32_t count;
};

struct host_subnets host_subnets_read(const struct catalog *c, const struct state *state,
                                      struct network_range range, struct arena *mem);
/* Returns NULL if the node has no network row. */
const struct host_subnet *host_subnets_find(const struct host_subnets *all,
                                            const struct ulid *node);
/* Returns the block that this host should claim, or 0 if none is free. */
uint32_t host_subnets_pick_block(const struct host_subnets *all, const struct catalog *c,
                                 struct network_range range, struct arena *mem);

#endif
