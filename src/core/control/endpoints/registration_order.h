#ifndef KITH_CONTROL_REGISTRATION_ORDER_H
#define KITH_CONTROL_REGISTRATION_ORDER_H
/*
 * The two sort orders of registrations: by node, and by service. Both compare a number first, so that most comparisons
 * read no row.
 */
#include "core/control/endpoints/registration.h"

/* What the lists are searched by. */
struct registration_wanted {
    uint64_t order; /* first: the number that a list goes by before it compares */
    struct bytes service, key;
};

extern const struct sorted_list_rule registrations_by_key, registrations_by_service;

/* The first 32 bits are the node's. */
uint64_t registration_order_of_key(struct bytes key);
uint32_t registration_hash(struct bytes service);
uint64_t registration_order_of_hash(uint32_t hash);

#endif
