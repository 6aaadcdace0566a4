#ifndef KITH_DNS_UDP_H
#define KITH_DNS_UDP_H
/*
 * DNS over UDP. Queries are received and answered in batches, since one system call for each would cost more than
 * everything else. An answer is sent from the address that was queried, also on wildcard sockets.
 */
#include "api/dns/dns_context.h"
#include "api/dns/forward.h"
#include "lib/base/buf.h"

#define UDP_BATCH     64   /* datagrams of one system call */
#define UDP_ROUNDS    8    /* batches before others have their turn */
#define UDP_QUERY_MAX 2048 /* longer ones are cut, and so cannot be read */

struct udp;

struct udp *udp_open(const char *address, struct dns_context *desk,
                     struct buf *why); /* NULL: see *why */
void udp_close(struct udp *u);         /* may be given NULL */
int udp_fd(const struct udp *u);

/* Between responder_begin() and responder_end(). */
void udp_run(struct udp *u);

/* What was sent on has come back; the client is one of any UDP socket here. */
void udp_send(const struct forward_client *client, struct bytes message);

#endif
