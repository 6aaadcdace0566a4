#ifndef KITH_DNS_RECORDS_H
#define KITH_DNS_RECORDS_H
/* Names and addresses in the form of the zone's records, shared by zone.h and prepared.h. Pure. */
#include "api/dns/answers.h"
#include "api/dns/query_name.h"

struct records_name { /* as in messages */
    uint8_t bytes[DNS_NAME_MAX];
    size_t len;
};

/* TEXT.PARENT.DOMAIN, where the text may be several labels. False: too long, or no name. */
bool records_name_in(struct records_name *ret, const struct domain *domain, const char *text,
                     size_t len, const char *parent);
struct bytes records_name_bytes(const struct records_name *n);
/* A name as people write it. False: it is none, or the root. */
bool records_text_name(struct records_name *ret, const char *text);
/* AF_INET, AF_INET6, or AF_UNSPEC: it is a name. */
int records_read_address(const char *text, uint8_t ret[sizeof(struct in6_addr)]);

struct records_target { /* of an SRV record */
    const char *addr;
    int family; /* of that, and what it says, as records_read_address() has it */
    const uint8_t *literal;
    uint16_t port; /* 0: there is no record */
    uint32_t weight, distance_us;
};

/* `near`: its priority grows with the distance. */
void records_add_srv(struct answers_draft *draft, const struct domain *domain, bool near,
                     const struct records_target *t);

#endif
