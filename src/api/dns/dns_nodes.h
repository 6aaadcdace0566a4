#ifndef KITH_DNS_NODES_H
#define KITH_DNS_NODES_H
/*
 * An index of the cluster's members by name and by address, built from the daemon's memory-mapped lookup file, which
 * has no index of addresses. It is rebuilt on a query if the file has changed, at most once per NODES_FRESH_US or per
 * ten times the duration of a rebuild, whichever is longer. Single-threaded.
 */
#include "core/wire/effect.h"
#include "daemon/store/lookup_map.h"
#include "lib/base/arena.h"
#include "lib/base/time.h"

#include <netinet/in.h>

#define NODES_FRESH_US KITH_SEC

struct dns_nodes;

struct dns_nodes *dns_nodes_new(void);
void dns_nodes_free(struct dns_nodes *nodes); /* accepts NULL */

/* Rebuilds the index if that is due. `map` must be open. */
void dns_nodes_refresh(struct dns_nodes *nodes, const struct lookup_map *map, kith_time now_us);

/* Finds up to `max` members by name (dns_nodes_find_by_addr(): by address). Names and addresses get reused, so
 * members that left are omitted, and so are dead ones if a live one matches. Results are borrowed until the next
 * refresh. */
size_t dns_nodes_find_by_name(const struct dns_nodes *nodes, struct bytes name,
                              const struct lookup_member **ret, size_t max);
/* True if a member's name ends in ".NAME", which makes NAME an empty non-terminal (RFC 8020). */
bool dns_nodes_has_suffix(const struct dns_nodes *nodes, struct bytes name);
size_t dns_nodes_find_by_addr(const struct dns_nodes *nodes, int family,
                              const struct in6_addr *addr, const struct lookup_member **ret,
                              size_t max);

/* True if a member's address has the prefix addr/bits. */
bool dns_nodes_has_network(const struct dns_nodes *nodes, int family, const struct in6_addr *addr,
                           unsigned bits);

/* True if at least half of the members that have not left are dead, through a partition or a mass failure. */
bool dns_nodes_is_partitioned(const struct dns_nodes *nodes);

#endif
