#ifndef KITH_CMD_KITH_SETUP_H
#define KITH_CMD_KITH_SETUP_H
/* `kith setup` sets up this host, or other hosts over ssh. On those hosts it runs `kith remote`. */
#include "cmd/kith/kith.h"

int kith_setup(struct kith *k);
int kith_cluster_restore(struct kith *k);
int kith_remote(struct kith *k);

#endif
