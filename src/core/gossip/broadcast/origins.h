#ifndef KITH_GOSSIP_ORIGINS_H
#define KITH_GOSSIP_ORIGINS_H
/*
 * Records which broadcasts of each origin have arrived (broadcast.h), so that each is merged and forwarded once.
 *
 * A number also counts as seen if it is 64 or more below the highest, or belongs to an earlier incarnation. Beyond
 * ORIGINS_MAX origins, the one that has been silent longest is evicted. A replay of its broadcasts would then change
 * nothing, but be relayed once more.
 */
#include "core/wire/gen/overlay.h"
#include "lib/base/tree.h"

#define ORIGINS_MAX 512

struct origin;
TREE_HEAD(origin_tree, origin);

struct origins { /* a zeroed one is empty */
    struct origin_tree tree;
    uint32_t n;
    struct origin *quietest, *latest; /* who spoke last the longest ago, and just now */
};

void origins_deinit(struct origins *s); /* it is empty then, and can be used again */

bool origins_seen(const struct origins *s, const struct cast_id *id);
/* It was not seen, and follows the first number that arrived from its origin. An earlier one is no gap, because it may
 * be older than this peer. It is not seen either, because the first one may have overtaken it. */
bool origins_is_gap(const struct origins *s, const struct cast_id *id);
void origins_mark(struct origins *s, const struct cast_id *id);

#endif
