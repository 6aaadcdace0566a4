#ifndef KITH_DAEMON_RAW_PACKETS_H
#define KITH_DAEMON_RAW_PACKETS_H
/* Sends the packets of core/network/packet.h. They pass the nftables table like those of a local program. */
#include "lib/base/bytes.h"

/* `packets` are concatenated. Delivery is not guaranteed. */
void raw_packets_send(struct bytes packets);

#endif
