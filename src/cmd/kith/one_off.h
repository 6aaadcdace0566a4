#ifndef KITH_CMD_KITH_ONE_OFF_H
#define KITH_CMD_KITH_ONE_OFF_H
/* The temporary job behind `kith run SERVICE -- COMMAND`. It has the service's image, environment, networks and named
 * volumes, but none of its names, ports or health checks. */
#include "cmd/kith/kith.h"

/* Creates it from the words of the command line. *ret_name lies in mem. Returns an exit status. */
int one_off_create(struct kith *k, struct arena *mem, struct bytes *ret_name);
/* Removes it with its own data. A failure is reported, and changes no exit status. */
void one_off_remove(struct kith *k, struct bytes name);

#endif
