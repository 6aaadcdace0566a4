#ifndef KITH_DNS_RESPOND_H
#define KITH_DNS_RESPOND_H
/*
 * Turns a query into its answer. It decides what is refused, what is forwarded, and how stale answers are marked.
 *
 * Data is stale if the daemon has not confirmed it for RESPOND_OLD_US, or while this host is partitioned from half of
 * the members or more (dns_nodes.h). It is still served, with a TTL of at most RESPOND_OLD_TTL_S, and for EDNS clients
 * with the extended error 3, "Stale Answer" (RFC 8914).
 *
 * If forwarding is configured, a service whose address is a name is answered with that name's addresses (upstream.h),
 * otherwise with a CNAME.
 *
 * A name outside the domains is refused, unless it can be forwarded and the client requests that (RD). There is no
 * DNSSEC, no zone transfer and no update. This module reads the lookup file, and uses no socket and no clock.
 */
#include "api/dns/answer_cache.h"
#include "client/libkith/held.h"
#include "lib/base/time.h"

#define RESPOND_OLD_US    (2 * KITH_SEC)
#define RESPOND_OLD_TTL_S 1u

enum respond_rcode_slot { RESPOND_RCODES = DNS_RCODES + 1 }; /* the last: all others */

struct respond_counts {
    uint64_t rcodes[RESPOND_RCODES];
    uint64_t truncated, old, cached, made, ignored;
};

struct responder;

struct respond_config { /* borrowed until responder_free() */
    struct zone_config zone;
    const char *lookups; /* folder of the lookup file */
    bool forwards;       /* what is elsewhere can be sent on */
    uint64_t seed;
};

struct responder *responder_new(const struct respond_config *config);
void responder_free(struct responder *r); /* may be given NULL */

/* Around one turn's queries: what the lookup file is, is looked up once. */
void responder_begin(struct responder *r, kith_time now_us);
void responder_end(struct responder *r);

enum respond_verdict {
    RESPOND_NOTHING, /* no answer */
    RESPOND_ANSWER,
    RESPOND_FORWARD, /* to be sent on; responder_fail() answers it if that comes to nothing */
    /* responder_other() is to be asked, and responder_resolved() answers; there is an answer, too, as with
     * RESPOND_ANSWER, in case that it cannot be asked. */
    RESPOND_RESOLVE,
};

/* `out` has DNS_UDP_MAX bytes; for TCP DNS_MESSAGE. The length of the answer in *ret_len. */
enum respond_verdict responder_answer(struct responder *r, const uint8_t *query, size_t size,
                                      bool tcp, uint8_t *out, size_t *ret_len);

/* What is to be asked, of other servers, for the query that was RESPOND_RESOLVE just now. */
struct bytes responder_other(const struct responder *r);
/* The query's answer by what they said; empty: nothing. Its length. */
size_t responder_resolved(struct responder *r, struct bytes query, struct bytes said, bool tcp,
                          uint8_t *out);

/* An answer of no records: TC, so that the client comes by TCP. 0: no answer. */
size_t responder_slip(struct responder *r, const uint8_t *query, size_t size, uint8_t *out);
/* SERVFAIL, to what was to be sent on. 0: no answer. */
size_t responder_fail(struct responder *r, const uint8_t *query, size_t size, uint8_t *out);

const struct respond_counts *responder_counts(const struct responder *r);

#endif
