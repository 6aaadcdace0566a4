#ifndef KITH_CMD_KITH_HALT_H
#define KITH_CMD_KITH_HALT_H
/* `kith stop --all`. */
#include "cmd/kith/cli_request.h"

/* Stops every service and, without --keep-daemons, every daemon, and waits for that. Returns an exit status. */
int halt_all(struct kith *k);

#endif
