#ifndef KITH_CMD_KITH_SETUP_H
#define KITH_CMD_KITH_SETUP_H
/* `kith setup`, for this host or for others over ssh, and `kith remote`, which it runs on those. */
#include "cmd/kith/kith.h"

int kith_setup(struct kith *k);
int kith_remote(struct kith *k);

#endif
