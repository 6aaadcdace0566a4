#ifndef KITH_DNS_QUERY_NAME_H
#define KITH_DNS_QUERY_NAME_H
/*
 * Parses a queried name. Pure.
 *
 *     DOMAIN                       SOA and NS of the zone
 *     NAME.service.DOMAIN          the endpoints of a service
 *     TAG.NAME.service.DOMAIN      its endpoints that have the tag
 *     _NAME._TAG.service.DOMAIN    the same in RFC 2782 form; TAG may also be a port name,
 *                                  and _tcp and _udp match everything
 *     NAME.query.DOMAIN            a prepared query
 *     NAME.mesh.DOMAIN             the service's mesh address on this host
 *     NAME.node.DOMAIN             a member, whose name may contain dots
 *     HEX.addr.DOMAIN              the address encoded in HEX. SRV records point here, because
 *                                  the name stays valid whatever happens to the endpoint
 *     NAME.service.CLUSTER.DOMAIN  a service of a remote cluster; as in Consul, .dc or .peer
 *                                  may follow CLUSTER
 *     ns.DOMAIN                    this host
 *     *.in-addr.arpa, *.ip6.arpa   the member at that address
 *
 * DOMAIN is one of up to QUERY_NAME_DOMAINS_MAX. As in Consul, the datacenter's name may precede it. Intermediate names
 * exist as empty non-terminals (RFC 8020), because resolvers with QNAME minimisation query them (RFC 9156).
 */
#include "api/dns/question.h"

#include <netinet/in.h>

#define QUERY_NAME_DOMAINS_MAX 2

struct domain { /* wire format, lower case */
    uint8_t name[DNS_NAME_MAX];
    uint8_t len;
    const char *datacenter; /* borrowed; NULL: none */
};

/* Writes the labels of "a.b" in wire format, without the root. `out` must hold len + 1 bytes. Returns len + 1, or 0
 * if a label is empty or too long. */
size_t name_put_labels(uint8_t *out, const char *text, size_t len);
/* Converts a name, with or without its final dot, to wire format. Returns the length, or 0 for an invalid name or
 * the root. */
size_t name_from_text(uint8_t out[DNS_NAME_MAX], const char *text);

/* Parses "kith" or "svc.example.com.", ignoring case. Returns 1 if the name is invalid, or too long to have service
 * names below it. */
int domain_read(struct domain *ret, const char *text);

enum query_name_kind {
    QUERY_NAME_EXTERNAL, /* in none of the domains */
    QUERY_NAME_INVALID,  /* in one of the domains, but matches no pattern */
    QUERY_NAME_ZONE,
    QUERY_NAME_DIRECTORY, /* an empty non-terminal, such as service.DOMAIN */
    QUERY_NAME_SERVER,
    QUERY_NAME_SERVICE,
    QUERY_NAME_QUERY,   /* a prepared query */
    QUERY_NAME_MESH,    /* a service's mesh address on this host */
    QUERY_NAME_CLUSTER, /* a remote cluster; an empty non-terminal if the cluster is known */
    QUERY_NAME_NODE,
    QUERY_NAME_ADDRESS,
    QUERY_NAME_REVERSE,
    QUERY_NAME_NETWORK, /* a partial reverse name: an address prefix */
};

struct query_name_text { /* a label, borrowed from the question */
    const char *text;
    size_t len;
};

struct query_name {
    enum query_name_kind kind;
    unsigned domain;   /* index of the domain; 0 for reverse names */
    uint8_t domain_at; /* offset of the domain in the name; for a reverse name, of its network */
    struct query_name_text
        /* service, member or query. The last two may span several labels: see query_name_dotted(). */
        name;
    struct query_name_text tag;     /* len 0: none */
    struct query_name_text cluster; /* len 0: the local cluster */
    bool tag_or_port;               /* the tag may be the name of the port */
    int family;                     /* of the address: AF_INET or AF_INET6 */
    struct in6_addr addr;           /* its first 4 bytes for AF_INET */
    unsigned bits;                  /* prefix length, for QUERY_NAME_NETWORK */
};

/* Copies a member's or query's name, replacing the label lengths by dots. Returns its length, or 0 if it exceeds
 * `capacity`. */
size_t query_name_dotted(char *ret, size_t capacity, struct query_name_text name);

struct query_name query_name_parse(const struct question *q, const struct domain *domains,
                                   unsigned domains_n);

#endif
