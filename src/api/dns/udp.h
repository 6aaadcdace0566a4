#ifndef KITH_DNS_UDP_H
#define KITH_DNS_UDP_H
/*
 * DNS over UDP. Queries are received and answered in batches, since one system call for each would cost more than
 * everything else. An answer is sent from the address that was queried, also on wildcard sockets.
 */
#include "api/dns/dns_context.h"
#include "api/dns/forward.h"
#include "lib/base/buf.h"

#define UDP_BATCH     64   /* datagrams per system call */
#define UDP_ROUNDS    8    /* batches before yielding to other sockets */
#define UDP_QUERY_MAX 2048 /* longer queries are truncated, and fail to parse */

struct udp;

/* NULL: see *why */
struct udp *udp_open(const char *address, struct dns_context *ctx, struct buf *why);
void udp_close(struct udp *u); /* accepts NULL */
int udp_fd(const struct udp *u);

/* Between responder_begin() and responder_end(). */
void udp_run(struct udp *u);

/* Sends the response to a forwarded query, on the socket that received it. */
void udp_send(const struct forward_client *client, struct bytes message);

#endif
