#ifndef KITH_DNS_NODES_H
#define KITH_DNS_NODES_H
/*
 * The members of the cluster from the lookup file, by name and by address. The file has no index of addresses, so this
 * one is rebuilt on a query if the file has changed and NODES_FRESH_US, or ten times the duration of a rebuild, have
 * passed. Single-threaded.
 */
#include "core/wire/effect.h"
#include "daemon/store/lookup_map.h"
#include "lib/base/arena.h"
#include "lib/base/time.h"

#include <netinet/in.h>

#define NODES_FRESH_US KITH_SEC

struct dns_nodes;

struct dns_nodes *dns_nodes_new(void);
void dns_nodes_free(struct dns_nodes *m); /* may be given NULL */

/* Looks at the file when it is time. The map is open. */
void dns_nodes_refresh(struct dns_nodes *m, const struct lookup_map *map, kith_time now_us);

/* Those of this name or address, but for whoever left, and for the dead where one lives: names and addresses are given
 * again. Fills up to `max`; borrowed until the next refresh. */
size_t dns_nodes_named(const struct dns_nodes *m, struct bytes name,
                       const struct lookup_member **ret, size_t max);
/* Members have names that end with a dot and this one: it exists, and nothing is at it (RFC 8020). */
bool dns_nodes_below(const struct dns_nodes *m, struct bytes name);
size_t dns_nodes_at(const struct dns_nodes *m, int family, const struct in6_addr *addr,
                    const struct lookup_member **ret, size_t max);

/* There is a member whose address begins with so many bits. */
bool dns_nodes_within(const struct dns_nodes *m, int family, const struct in6_addr *addr,
                      unsigned bits);

/* Of the members that have not left, half or more are not alive: this side is cut off from them, or they ended
 * together. */
bool dns_nodes_cut_off(const struct dns_nodes *m);

#endif
