#ifndef KITH_DNS_UPSTREAM_H
#define KITH_DNS_UPSTREAM_H
/*
 * Resolves a service address that is a host name through an upstream server. Returning its addresses instead of a CNAME
 * lets the service's name also have SRV records (RFC 1034, 3.6.2). Pure.
 */
#include "api/dns/answers.h"

#define UPSTREAM_QUERY_MAX (DNS_HEADER + DNS_NAME_MAX + 4)

/* Builds a query of q's type for `name`, which is in wire format. Returns its length. The sender fills in the id. */
size_t upstream_build_query(uint8_t out[UPSTREAM_QUERY_MAX], const struct question *q,
                            struct bytes name);

/* Adds the response's addresses of q's type, with TTLs capped at ttl_max_s. Returns false if the response is
 * malformed, truncated or an error other than NXDOMAIN. True with nothing added means that the name has no such
 * address. */
bool upstream_read(struct answers_draft *draft, const struct question *q, struct bytes answer,
                   uint32_t ttl_max_s);

#endif
