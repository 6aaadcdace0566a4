#ifndef KITH_CMD_KITH_LOGS_H
#define KITH_CMD_KITH_LOGS_H
#include "cmd/kith/kith.h"

/* Adds what a program printed to k->out: a terminal gets harmless text, a file or pipe the bytes as they are. */
void logs_put(struct kith *k, struct bytes data);

#endif
