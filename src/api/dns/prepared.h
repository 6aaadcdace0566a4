#ifndef KITH_DNS_PREPARED_H
#define KITH_DNS_PREPARED_H
/*
 * NAME.query.DOMAIN: what a prepared query finds (query/query.h), as addresses and SRV records. Both the query and the
 * services are read out of the lookup file, each time: what it finds hangs on more than one of its rows.
 */
#include "api/dns/zone.h"

/* As zone_look(). `turn`: which record an answer begins with, unless the nearest are first. */
int prepared_look(struct zone_answer *ret, const struct zone_config *config,
                  const struct lookup_map *map, uint16_t type, const struct query_name *asked,
                  uint32_t turn);

#endif
