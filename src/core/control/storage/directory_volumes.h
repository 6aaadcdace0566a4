#ifndef KITH_CONTROL_DIRECTORY_VOLUMES_H
#define KITH_CONTROL_DIRECTORY_VOLUMES_H
/*
 * Manages data directories as volumes. A service that requests copies or snapshots has one replica, and its data
 * directory is registered in the volume table as SERVICE/0. It is then converted, copied, moved and promoted like any
 * volume, and the table overrides the data location in the slot's placement (placement/slot_data.h).
 *
 * The directory keeps its path, and the volume's id is the data's existing id (its lineage). So registering it changes
 * nothing on disk, and neither does releasing it once it has left the storage pool.
 */
#include "core/control/storage/volume_ctx.h"

/* Registers and releases directories, and keeps this host's rows in table `data` consistent with the volumes' homes. */
void directory_volumes_reconcile(struct volume_ctx *w);

#endif
