#ifndef KITH_CMD_KITH_VOLUMES_H
#define KITH_CMD_KITH_VOLUMES_H
/* The subcommands for named volumes. */
#include "cmd/kith/kith.h"

int kith_volumes(struct kith *k);
int kith_volume_create(struct kith *k);
int kith_volume_import(struct kith *k);
int kith_volume_move(struct kith *k);
int kith_volume_rm(struct kith *k);

#endif
