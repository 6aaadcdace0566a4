#ifndef KITH_DNS_ANSWERS_H
#define KITH_DNS_ANSWERS_H
/*
 * The answers for one name and type in wire format, and the messages built from them. The records are built once
 * after a change. They are then copied into each message in a different order, as many as fit. Pure.
 *
 * A record's owner is the question's name, so it begins with a pointer to that name and is position-independent. The
 * address of an SRV record's target goes with it as an additional record, whose owner is a pointer to that target.
 *
 * Additional records that do not fit are silently omitted (RFC 2181, 9). If an answer record does not fit, TC is set,
 * so that the client retries over TCP.
 */
#include "api/dns/question.h"
#include "lib/base/bytes.h"

#include <netinet/in.h>

#define ANSWERS_NO_ADDRESS UINT32_MAX

struct answer_record {
    uint32_t at; /* offset in answers.bytes */
    uint16_t len;
    uint16_t target_at; /* offset of the SRV target within the record; 0: none */
    uint32_t address;   /* index of the target's address, or ANSWERS_NO_ADDRESS */
};

struct answer_address {
    uint32_t at;
    uint16_t len;
    uint32_t last_message; /* number of the last message that included it, to avoid duplicates */
};

struct answers { /* a single allocation */
    struct answer_record *records;
    struct answer_address *addresses;
    const uint8_t *bytes;
    uint32_t records_n, addresses_n, bytes_n;
    uint32_t rotation; /* index of the first record of the next message */
    uint32_t messages; /* messages written so far */
    size_t size;       /* of the allocation */
    bool ordered;      /* keep the order instead of rotating */
};

/* ---- building records ---- */

struct answers_draft; /* grows up to the maximum message size */

struct answers_draft *answers_begin(uint32_t ttl_s);
void answers_set_ttl(struct answers_draft *d, uint32_t ttl_s); /* for records added from now on */
/* Packs the records and frees the draft. Free the result with mem_free(). */
struct answers *answers_end(struct answers_draft *d, bool ordered);

/* Each adds one record. They return false for a duplicate address, or if the records would exceed the maximum
 * message size. */
bool answers_add_address(struct answers_draft *d, int family, const void *addr);
/* CNAME, PTR or NS; `name` is in wire format. */
bool answers_add_name(struct answers_draft *d, uint16_t type, struct bytes name);
bool answers_add_soa(struct answers_draft *d, struct bytes server, struct bytes mail,
                     uint32_t serial, uint32_t negative_ttl_s);
/* TXT; strings are truncated to 255 bytes. */
bool answers_add_texts(struct answers_draft *d, const struct bytes *texts, size_t n);
bool answers_add_hinfo(struct answers_draft *d); /* RFC 8482 */
/* `name` is the target, in wire format. With AF_UNSPEC, no additional address record is added. */
bool answers_add_srv(struct answers_draft *d, uint16_t priority, uint16_t weight, uint16_t port,
                     struct bytes name, int family, const void *addr);

/* ---- messages ---- */

struct answer_options {
    enum dns_rcode rcode;
    uint16_t flags;     /* DNS_AA, DNS_TC, DNS_RA: added to the flags copied from the query */
    size_t max_len;     /* at least DNS_UDP_PLAIN */
    int ede;            /* extended error (RFC 8914), for clients with EDNS; -1: none */
    uint32_t ttl_max_s; /* cap for all records */
    const struct answers *authority; /* the zone's SOA for a negative answer, otherwise NULL */
    uint8_t authority_at;            /* offset of the zone's name in the question's name */
};

#define ANSWER_EDE_STALE             3 /* codes of RFC 8914 */
#define ANSWER_EDE_NOT_READY         14
#define ANSWER_EDE_NOT_AUTHORITATIVE 20

/* Writes the response and returns its length. `a` is NULL if there are no records. `out` must hold opts->max_len
 * bytes. */
size_t answers_write(uint8_t *out, const struct question *q, struct answers *a,
                     const struct answer_options *opts);

#endif
