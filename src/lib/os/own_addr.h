#ifndef KITH_OS_OWN_ADDR_H
#define KITH_OS_OWN_ADDR_H
/* Finds the address at which other hosts reach this one. */
#include "lib/base/arena.h"

/* The one that packets to this seed (HOST[:PORT]) leave by. NULL: it cannot be known. */
char *own_addr_towards(struct arena *mem, struct bytes seed);

/* The only one that is neither loopback nor link-local. NULL: there is none, or several, which *ret_all then lists. */
char *own_addr_only(struct arena *mem, char **ret_all);

#endif
