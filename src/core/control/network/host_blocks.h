#ifndef KITH_CONTROL_NETWORK_HOST_BLOCKS_H
#define KITH_CONTROL_NETWORK_HOST_BLOCKS_H
/*
 * Which host has which block of the range. A host claims its block in its own row, without a majority.
 *
 * The first private service makes all hosts claim at once. So a host deals blocks by hash to all members without one,
 * in the order of their ids, and takes its own: hosts with the same member list never collide. After a partition two
 * hosts may have claimed one block. The older claim counts, and the other host takes a new block.
 */
#include "core/control/catalog/catalog.h"
#include "core/wire/gen/network.h"

struct host_claim {
    struct ulid node;
    struct network_row row;
    bool valid; /* its block is in the range, and no older claim has it */
};

struct host_claims { /* of all members that have a row, in the order of their ids */
    struct host_claim *items;
    uint32_t count;
};

struct host_claims host_claims_read(const struct catalog *c, const struct state *state,
                                    struct network_range range, struct arena *mem);
/* NULL: it has no row. */
const struct host_claim *host_claims_find(const struct host_claims *all, const struct ulid *node);
/* The block that this host should claim; 0: none is free. */
uint32_t host_claims_deal(const struct host_claims *all, const struct catalog *c,
                          struct network_range range, struct arena *mem);

#endif
