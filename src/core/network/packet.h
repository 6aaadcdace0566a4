#ifndef KITH_NETWORK_PACKET_H
#define KITH_NETWORK_PACKET_H
/* IPv4 packets for a raw socket, which fills in the checksum of the IP header. Numbers are in host byte order. */
#include "core/wire/gen/network.h"
#include "lib/base/buf.h"

/* Reads the destination. Returns false unless the bytes are one whole, unfragmented TCP or UDP packet. */
bool packet_read_destination(struct host_port *ret, struct bytes packet);

/* Appends a copy of such a packet that can be sent again. It may be fragmented, and has a complete checksum, which
 * packets from local senders lack. */
void packet_write_copy(struct buf *out, struct bytes packet);

/* Appends a SYN-ACK. The receiver responds with an ACK if it has such a connection (RFC 9293, 3.10.7.4), and the reset
 * for that ACK has the sequence number that it expects. Unlike other segments outside the window, a SYN-ACK passes the
 * connection tracking of Linux routers. */
void packet_write_challenge(struct buf *out, struct host_port from, struct host_port to);

#endif
