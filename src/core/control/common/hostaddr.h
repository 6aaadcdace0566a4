#ifndef KITH_CONTROL_HOSTADDR_H
#define KITH_CONTROL_HOSTADDR_H
/*
 * This host's addresses for its services: the bind address, and the advertised address at which other hosts reach them.
 * The two are the same unless the host is behind NAT, where no interface has the advertised address; then services bind
 * the address that the daemon binds. Both may change at the next start (rebind.h).
 */
#include "core/wire/event.h"
#include "lib/base/bytes.h"

struct hostaddr {
    char *advertised; /* The address that other hosts use. */
    char *bind; /* The address that services bind, and the value of ${addr}. May be a wildcard. */
    char *name; /* The host name; may be empty. */
    struct bytes *interfaces;
    uint32_t interfaces_n;
};

void hostaddr_init(struct hostaddr *h, const struct event_start *start);
void hostaddr_deinit(struct hostaddr *h);

/* Whether this host has the address. Loopback addresses always count, although `interfaces` omits them. */
bool hostaddr_has(const struct hostaddr *h, struct bytes address);
/* Returns the address for connecting to local services: `bind`, or the loopback address if that is a wildcard. */
struct bytes hostaddr_local(const struct hostaddr *h);

#endif
