#ifndef KITH_CMD_BUS_GROWING_H
#define KITH_CMD_BUS_GROWING_H
/*
 * While the message bus grows its streams are in files, and servers say that there are none. A key of the cluster tells
 * that from a name that never was there. It is for better messages only: who cannot write or read it goes on without.
 */
#include "cmd/kith.h"

void bus_growing_mark(struct kith *k, bool grows);
/* True: it does, and it has been said that `name` is away for now. */
bool bus_growing_told(struct kith *k, struct bytes name);

#endif
