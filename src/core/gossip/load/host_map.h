#ifndef KITH_GOSSIP_HOST_MAP_H
#define KITH_GOSSIP_HOST_MAP_H
/*
 * Maps hosts to small indexes, to keep load reports short. All peers that know the same members sort them in the same
 * order, so a host can be identified by its index instead of its hash. A digest shows whether two peers have the same
 * order.
 *
 * The previous order is kept, so frames that were sent while a member joined or left can still be decoded.
 */
#include "core/state/members.h"

struct host_map_order {
    uint32_t *keys; /* host hashes from loads_host_key(), ascending; may contain duplicates */
    size_t n;
    uint32_t digest; /* 0 while there is no member */
};

struct host_map {
    struct host_map_order current, previous;
    bool stale;
};

void host_map_init(struct host_map *r); /* the first host_map_refresh() fills the map */
void host_map_deinit(struct host_map *r);

/* Marks the map as stale. Only members that are added to or removed from the member list affect the order. */
void host_map_invalidate(struct host_map *r);
/* Rebuilds the order if the map is stale. */
void host_map_refresh(struct host_map *r, const struct members *members);

/* The current or previous order with this digest, or NULL. */
const struct host_map_order *host_map_find_order(const struct host_map *r, uint32_t digest);
/* The index of a host, or order->n if it is absent. */
size_t host_map_index(const struct host_map_order *order, uint32_t key);

#endif
