#ifndef KITH_OS_OWN_ADDR_H
#define KITH_OS_OWN_ADDR_H
/* Finds the address at which other hosts reach this one. */
#include "lib/base/arena.h"

/* Returns the source address of packets to `seed`, another host as HOST[:PORT], or NULL if it cannot be determined. */
char *own_addr_towards(struct arena *mem, struct bytes seed);

/* Returns the host's only address that is neither loopback nor IPv6 link-local. IPv6 counts only if there is no such
 * IPv4 address. Returns NULL if there are none or several; *ret_all lists them. */
char *own_addr_find_single(struct arena *mem, char **ret_all);

/* True for an IP address that cannot be bound, because no interface has it yet. */
bool own_addr_is_missing(const char *address);
/* The same, and also true for an IPv4 address that can be bound only because of a local route. kithd adds such a route
 * when its address vanishes. */
bool own_addr_is_lost(const char *address);

#endif
