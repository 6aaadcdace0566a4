#ifndef KITH_DNS_RECORDS_H
#define KITH_DNS_RECORDS_H
/* Names and addresses in the form of the zone's records, shared by zone.h and prepared.h. Pure. */
#include "api/dns/answers.h"
#include "api/dns/query_name.h"

struct records_name { /* wire format */
    uint8_t bytes[DNS_NAME_MAX];
    size_t len;
};

/* Builds TEXT.PARENT.DOMAIN. `text` may have several labels, and `parent` may be NULL. Returns false if the name is
 * too long or invalid. */
bool records_build_name(struct records_name *ret, const struct domain *domain, const char *text,
                        size_t len, const char *parent);
struct bytes records_name_bytes(const struct records_name *n);
/* Parses a dotted name. Returns false for an invalid name or the root. */
bool records_parse_name(struct records_name *ret, const char *text);
/* Parses an IP address. Returns AF_INET, AF_INET6, or AF_UNSPEC for anything else, such as a host name. */
int records_read_address(const char *text, uint8_t ret[sizeof(struct in6_addr)]);

struct records_target { /* of an SRV record */
    const char *addr;
    int family; /* `family` and `literal` come from records_read_address(addr) */
    const uint8_t *literal;
    uint16_t port; /* 0: add no record */
    uint32_t weight, distance_us;
};

/* With `near`, the priority value grows with the distance, so that clients prefer near targets. */
void records_add_srv(struct answers_draft *draft, const struct domain *domain, bool near,
                     const struct records_target *t);

#endif
