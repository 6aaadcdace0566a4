#ifndef KITH_CONTROL_HOSTADDR_H
#define KITH_CONTROL_HOSTADDR_H
/*
 * The addresses of this host, for what runs on it: what services bind, and what others reach them at. That is the same
 * one, unless the host does not have the address that others reach it at, because a router translates it: then services
 * bind what the daemon binds. Both may be others at the next start (rebind.h).
 */
#include "base/bytes.h"
#include "wire/event.h"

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
