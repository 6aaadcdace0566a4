#ifndef KITH_DNS_PREPARED_H
#define KITH_DNS_PREPARED_H
/*
 * NAME.query.DOMAIN: the result of a prepared query (api/query/query.h), as addresses and SRV records. The query and
 * the services are read from the lookup file each time, because the result depends on several rows.
 */
#include "api/dns/zone.h"

/* Like zone_lookup(). `rotation` selects the first record, unless the records are sorted by distance. */
int prepared_lookup(struct zone_answer *ret, const struct zone_config *config,
                    const struct lookup_map *map, uint16_t type, const struct query_name *qname,
                    uint32_t rotation);

#endif
