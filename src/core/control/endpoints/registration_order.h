#ifndef KITH_CONTROL_REGISTRATION_ORDER_H
#define KITH_CONTROL_REGISTRATION_ORDER_H
/*
 * The two sort orders of registrations: by node, and by service. Both compare a number first, so that most comparisons
 * read no row.
 */
#include "core/control/endpoints/registration.h"

/* A search key for either list. */
struct registration_search {
    /* Must be the first member: the list compares this number before calling `compare`. */
    uint64_t order;
    struct bytes service, key;
};

extern const struct sorted_list_ops registrations_by_key, registrations_by_service;

/* The upper 32 bits depend only on the node. */
uint64_t registration_order_of_key(struct bytes key);
uint32_t registration_hash(struct bytes service);
uint64_t registration_order_of_hash(uint32_t hash);

#endif
