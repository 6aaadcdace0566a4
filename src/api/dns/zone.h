#ifndef KITH_DNS_ZONE_H
#define KITH_DNS_ZONE_H
/*
 * The records for a name, read from the lookup file (daemon/store/lookup_map.h) like any other reader does, so that the
 * peer thread is not involved and nothing is stored twice. Pure, except for reading that memory.
 *
 *     A, AAAA    of a service: the addresses of its healthy endpoints, each once. An address that is a name: CNAME,
 *                where there is no other
 *                through the mesh (NAME.mesh.DOMAIN): the service's own address on this host, SRV with its port
 *     SRV        a record for each port of a healthy endpoint; the target is HEX.addr.DOMAIN (query_name.h)
 *     TXT        of a service: a record for each endpoint, with instance=, node=, addr=, port=, port_name=, tag=; of a
 *                member: id=, name=, state=, and its tags as K=V
 *     PTR        of an address: the members there
 *     SOA, NS    of the zone; its server is ns.DOMAIN, this peer; the serial is the lookup file's index
 *     ANY        HINFO "RFC8482", whatever there is
 *
 * A known service without healthy endpoints has no records. An unknown service, and a tag that no endpoint has, do not
 * exist.
 */
#include "api/dns/answers.h"
#include "api/dns/dns_nodes.h"
#include "api/dns/query_name.h"

#define ZONE_LOOKED_AT                                                                             \
    4096 /* endpoints of one service: no message holds more; which ones changes from time to time */

struct zone_config { /* borrowed as long as the zone */
    struct domain domains[QUERY_NAME_DOMAINS_MAX];
    unsigned domains_n;
    uint32_t ttl_s, negative_ttl_s;
    bool near;  /* nearest first, and in every answer so */
    int family; /* of this peer's own address; AF_UNSPEC: not known */
    uint8_t addr[sizeof(struct in6_addr)];
};

enum zone_result {
    ZONE_ABSENT = 1, /* there is no such name */
    ZONE_UNREADABLE, /* the file is damaged */
};

struct zone_answer {
    struct answers
        *answers;         /* the caller's, to be freed by mem_free(); NULL: nothing of this type */
    bool part;            /* not all there is: another part next time */
    const uint64_t *word; /* the answer holds while this is `value`; NULL: for this time */
    uint64_t value;
    uint8_t alias[DNS_NAME_MAX]; /* the name in a CNAME that is the answer, as in messages */
    size_t alias_len;            /* 0: it is none */
};

/* The records of the question's type at what it asks for. 0, or an enum zone_result; *ret in any case. `turn` says
 * which part of very many. The map is open. */
int zone_look(struct zone_answer *ret, const struct zone_config *config,
              const struct lookup_map *map, const struct dns_nodes *nodes, const struct question *q,
              const struct query_name *asked, uint32_t turn);

/* The SOA for negative answers of a domain: its TTL is that of the answer. */
struct answers *zone_soa(const struct zone_config *config, unsigned domain, uint32_t serial);

#endif
