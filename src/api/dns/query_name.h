#ifndef KITH_DNS_QUERY_NAME_H
#define KITH_DNS_QUERY_NAME_H
/*
 * Parses a queried name. Pure.
 *
 *     DOMAIN                             SOA and NS of the zone
 *     NAME.service.DOMAIN                the endpoints of a service
 *     TAG.NAME.service.DOMAIN            those of them that have the tag
 *     _NAME._TAG.service.DOMAIN          the same as RFC 2782 writes it; TAG may also be the name of a port, and _tcp
 *                                        and _udp stand for any
 *     NAME.mesh.DOMAIN                   the address at which this host reaches a service through the mesh
 *     NAME.node.DOMAIN                   a member, whose name may have dots in it
 *     HEX.addr.DOMAIN                    the address that is written so: what SRV records point to, because it is valid
 *                                        whatever becomes of the endpoint
 *     NAME.service.CLUSTER.DOMAIN        the endpoints of a service of another cluster; CLUSTER may have .dc or .peer
 *                                        behind it, as Consul's clients write it
 *     ns.DOMAIN                          this host
 *     4.3.2.1.in-addr.arpa, ....ip6.arpa the member at that address
 *
 * DOMAIN is one of up to QUERY_NAME_DOMAINS_MAX; the datacenter's name may stand before it, as Consul's clients write
 * it. Names between these exist (RFC 8020), since resolvers ask for them on their way (RFC 9156).
 */
#include "api/dns/question.h"

#include <netinet/in.h>

#define QUERY_NAME_DOMAINS_MAX 2

struct domain { /* as in messages, in lower case */
    uint8_t name[DNS_NAME_MAX];
    uint8_t len;
    const char *datacenter; /* borrowed; NULL: none */
};

/* Writes the labels of "a.b" in wire format, without the root. `out` has room for len + 1 bytes, which is what it
 * returns. 0: a label is empty or too long. */
size_t name_put_labels(uint8_t *out, const char *text, size_t len);
/* A whole name, with or without its final dot. Returns its length. 0: it is no name, or the root. */
size_t name_from_text(uint8_t out[DNS_NAME_MAX], const char *text);

/* "kith" or "svc.example.com.", in whatever case. Not 0: it is no name, or leaves no room below it. */
int domain_read(struct domain *ret, const char *text);

enum query_name_kind {
    QUERY_NAME_ELSEWHERE, /* in none of the domains */
    QUERY_NAME_NOTHING,   /* in one of them, and there can be no such name */
    QUERY_NAME_ZONE,
    QUERY_NAME_DIRECTORY, /* a name that others are below: there is nothing at it */
    QUERY_NAME_SERVER,
    QUERY_NAME_SERVICE,
    QUERY_NAME_QUERY, /* a prepared one */
    QUERY_NAME_MESH,  /* a service by its own address on this host */
    QUERY_NAME_CLUSTER, /* another cluster: there is nothing at it, but if it is joined, names are below it */
    QUERY_NAME_NODE,
    QUERY_NAME_ADDRESS,
    QUERY_NAME_REVERSE,
    QUERY_NAME_NETWORK, /* addresses that begin so */
};

struct query_name_text { /* a label, borrowed from the question */
    const char *text;
    size_t len;
};

struct query_name {
    enum query_name_kind kind;
    unsigned domain;   /* which of them; for QUERY_NAME_REVERSE the first */
    uint8_t domain_at; /* where it begins in the name; of an address: where its network does */
    struct query_name_text
        /* of the service, member or query; of the latter two with their lengths where dots are (query_name_dotted()) */
        name;
    struct query_name_text tag;     /* len 0: none */
    struct query_name_text cluster; /* whose service; len 0: this one's */
    bool tag_or_port;               /* the tag may be the name of the port */
    int family;                     /* of the address: AF_INET or AF_INET6 */
    struct in6_addr addr;           /* its first 4 bytes for AF_INET */
    unsigned bits;                  /* of it, for QUERY_NAME_NETWORK */
};

/* A member's or query's name with its dots. 0: it is longer than `room`. */
size_t query_name_dotted(char *ret, size_t room, struct query_name_text name);

struct query_name query_name_of(const struct question *q, const struct domain *domains,
                                unsigned domains_n);

#endif
