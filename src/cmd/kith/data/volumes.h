#ifndef KITH_CMD_KITH_VOLUMES_H
#define KITH_CMD_KITH_VOLUMES_H
/* The subcommands for named volumes. */
#include "client/admin/volume_changes.h"
#include "cmd/kith/kith.h"

int kith_volumes(struct kith *k);
int kith_volume_create(struct kith *k);
int kith_volume_import(struct kith *k);
int kith_volume_move(struct kith *k);
int kith_volume_promote(struct kith *k);
int kith_volume_verify(struct kith *k);
int kith_volume_rm(struct kith *k);
int kith_volume_snapshot(struct kith *k);
int kith_volume_snapshots(struct kith *k);
int kith_volume_restore(struct kith *k);
int kith_volume_adopt(struct kith *k);
int kith_volume_ack(struct kith *k);
int kith_volume_thaw(struct kith *k);
int kith_volume_retained(struct kith *k);
int kith_volume_export(struct kith *k);
int kith_volume_discard(struct kith *k);

#endif
