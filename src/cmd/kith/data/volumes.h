#ifndef KITH_CMD_KITH_VOLUMES_H
#define KITH_CMD_KITH_VOLUMES_H
/* The subcommands for named volumes. */
#include "cmd/kith/kith.h"
#include "wire/gen/snapshot.h"
#include "wire/gen/volume.h"

int kith_volumes(struct kith *k);
int kith_volume_create(struct kith *k);
int kith_volume_import(struct kith *k);
int kith_volume_move(struct kith *k);
int kith_volume_promote(struct kith *k);
int kith_volume_rm(struct kith *k);
int kith_volume_snapshot(struct kith *k);
int kith_volume_snapshots(struct kith *k);
int kith_volume_restore(struct kith *k);

/* Creates a volume with the contents of one of the local Docker, and waits until it is ready. `host` may be empty. */
int volume_import_from_docker(struct kith *k, const char *docker_volume, struct bytes name,
                              struct bytes stack, struct bytes host);

/* Waits until it is ready. One that cannot be filled is removed. */
int volume_create(struct kith *k, struct change_volume request);
int volume_remove(struct kith *k, struct bytes name);
/* Waits for the result. *ret has the new snapshot, and is NULL after a removal. */
int volume_snapshot_change(struct kith *k, struct change_volume_snapshot request,
                           const struct volume_snapshot_list **ret);

/* Copies the files of an uploaded blob into a volume, and waits for that. */
int volume_sync(struct kith *k, struct bytes name, struct bytes blob);

#endif
