#ifndef KITH_GOSSIP_ROSTER_H
#define KITH_GOSSIP_ROSTER_H
/*
 * Maps hosts to small indexes, to keep load reports short. All peers that know the same members sort them in the same
 * order, so a host can be identified by its index instead of its hash. A digest shows whether two peers have the same
 * order.
 *
 * The previous order is kept, so frames that were sent while a member joined or left can still be decoded.
 */
#include "core/state/members.h"

struct roster_order {
    uint32_t *keys; /* host hashes from loads_host_key(), ascending; may contain duplicates */
    size_t n;
    uint32_t digest; /* 0 while there is no member */
};

struct roster {
    struct roster_order current, previous;
    bool stale;
};

void roster_init(struct roster *r); /* the first host_map_refresh() fills the map */
void roster_deinit(struct roster *r);

/* Marks the map as stale. Only members that are added to or removed from the member list affect the order. */
void roster_invalidate(struct roster *r);
/* Rebuilds the order if the map is stale. */
void roster_refresh(struct roster *r, const struct members *members);

/* The current or previous order with this digest, or NULL. */
const struct roster_order *roster_find(const struct roster *r, uint32_t digest);
/* The index of a host, or order->n if it is absent. */
size_t roster_index(const struct roster_order *order, uint32_t key);

#endif
