#ifndef KITH_DNS_DNS_H
#define KITH_DNS_DNS_H
/*
 * The DNS thread. It maps the lookup file like any application, so it never depends on the peer thread. Its answers are
 * as old as that file.
 *
 * The parts, bottom up: question (parses a message), query_name (parses a name), answers (records and messages), rate
 * (pure); dns_nodes, zone (the data), answer_cache, respond (from a query to its answer); udp, streams, forward (I/O);
 * and this module, which connects them.
 */
#include "api/dns/dns_context.h"
#include "api/dns/forward.h"
#include "core/wire/gen/network.h"
#include "lib/base/buf.h"

struct dns_config {               /* borrowed until dns_stop() */
    const char *const *addresses; /* ADDR:PORT, each for UDP and TCP */
    size_t addresses_n;           /* DNS_CONTEXT_ADDRESSES_MAX at most */
    const char *const *forwards;  /* servers, ADDR:PORT */
    size_t forwards_n;            /* 0: recursion is refused; FORWARD_SERVERS_MAX at most */
    uint32_t rate;                /* responses per second to one network; 0: no limit */
    bool limit_local;             /* apply the limit to local clients too */
    bool for_containers; /* see containers.h; without `forwards` it uses the host's resolvers */
    struct respond_config respond; /* `forwards` and `seed` are filled in here */
};

struct dns;

/* Opens the sockets; queries are served after dns_start(). Returns NULL with the reason in *why. */
struct dns *dns_open(struct dns_config *config, struct buf *why);
void dns_start(struct dns *d);
void dns_stop(struct dns *d); /* accepts NULL */

/* Replaces the names that containers resolve. Requires for_containers. Thread-safe. */
void dns_set_plan(struct dns *d, const struct network_plan *plan);

/* Returns the number of queries received so far. Thread-safe. */
uint64_t dns_query_count(struct dns *d);

/* Appends the DNS part of /metrics. `arg` is the struct dns. Any thread may call it between dns_open() and
 * dns_stop(). */
void dns_write_metrics(void *arg, struct buf *out);

#endif
