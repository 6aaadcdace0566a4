#ifndef KITH_RUNNER_ARP_H
#define KITH_RUNNER_ARP_H
/* The probe and the announcement of RFC 5227, on an Ethernet link that is given by its index. Both return 0 or an
 * errno. */
#include <stdint.h>

#define ARP_MAC_TEXT sizeof("00:00:00:00:00:00")

/* EADDRINUSE: another machine has the address, and `ret_owner` is its hardware address. Takes up to 300 ms. */
int arp_probe(unsigned link, const uint8_t address[4], char ret_owner[ARP_MAC_TEXT]);

/* Makes neighbours and switches send to this host from now on. */
int arp_announce(unsigned link, const uint8_t address[4]);

#endif
