#ifndef KITH_GOSSIP_ROSTER_H
#define KITH_GOSSIP_ROSTER_H
/*
 * Orders the members in the same way on all peers that know the same members, so that a host can be identified by its
 * index instead of its hash. A digest shows whether two peers have the same order.
 *
 * The previous order is kept, so frames that were sent while a member joined or left can still be decoded.
 */
#include "core/state/members.h"

struct roster_order {
    uint32_t *keys; /* the hosts' parts of loads_host_key(), rising; two hosts may have one */
    size_t n;
    uint32_t digest; /* 0 while there is no member */
};

struct roster {
    struct roster_order now, before;
    bool stale;
};

void roster_init(struct roster *r); /* to be filled by the first roster_look() */
void roster_deinit(struct roster *r);

/* Some member came, or was forgotten; what else happens to one changes nothing. */
void roster_changed(struct roster *r);
/* Looks at the members, if they changed. */
void roster_look(struct roster *r, const struct members *members);

/* The order with this digest; NULL: neither the present one nor the one before. */
const struct roster_order *roster_find(const struct roster *r, uint32_t digest);
/* The place of a host; order->n: it has none. */
size_t roster_place(const struct roster_order *order, uint32_t key);

#endif
