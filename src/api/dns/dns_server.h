#ifndef KITH_DNS_DNS_SERVER_H
#define KITH_DNS_DNS_SERVER_H
/*
 * The program kith-dns, which kithd starts (dns.h). It maps the lookup file like any application, so it does not depend
 * on the daemon. Its answers are as old as that file, and as the names that kithd has sent last. It has one thread,
 * which sleeps while there is no query.
 *
 * After SIGTERM it leaves new queries to the process that shares its sockets. It exits when it has no forwarded query
 * and no connection left, or after DNS_SERVER_DRAIN_US.
 *
 * The parts, bottom up: question (parses a message), query_name (parses a name), answers (records and messages), rate
 * (pure); dns_nodes, zone (the data), answer_cache, respond (from a query to its answer); udp, streams, forward (I/O);
 * and this module, which connects them.
 */
#include "api/dns/forward.h"

#define DNS_SERVER_DRAIN_US (FORWARD_TRIES * FORWARD_TRY_US + 500 * KITH_MS)

/* Expects the descriptors of dns_channel.h and dns_lock.h. Exits with 0, or with 1 if it cannot start. */
[[noreturn]] void dns_server_run(void);

#endif
