#ifndef KITH_CMD_NATS_ADDRESS_H
#define KITH_CMD_NATS_ADDRESS_H
#include "base/bytes.h"

/* "tls://ADDR:PORT" or "ADDR:PORT", an IPv6 address in brackets: its parts, both in `host`. False: it is none. */
bool nats_address_split(struct bytes server, char *host, size_t size, const char **port);

#endif
