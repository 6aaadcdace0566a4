#ifndef KITH_CONTROL_HOSTADDR_H
#define KITH_CONTROL_HOSTADDR_H
/*
 * This host's addresses for its services: the one that they bind, and the one at which other hosts reach them. The two
 * are the same unless the host is behind NAT and does not have the latter; then services bind the address that the
 * daemon binds. Both may change at the next start (rebind.h).
 */
#include "core/wire/event.h"
#include "lib/base/bytes.h"

struct hostaddr {
    char *reach; /* others are told so */
    char *bind;  /* ${addr}; may be a wildcard */
    char *name;  /* of the machine; may be empty */
    struct bytes *interfaces;
    uint32_t interfaces_n;
};

void hostaddr_start(struct hostaddr *h, const struct event_start *start);
void hostaddr_deinit(struct hostaddr *h);

/* This host has that address. What the loopback has is not listed, and is always there. */
bool hostaddr_has(const struct hostaddr *h, struct bytes address);
/* Where this host itself reaches what binds `bind`: a wildcard is nothing to connect to. */
struct bytes hostaddr_here(const struct hostaddr *h);

#endif
