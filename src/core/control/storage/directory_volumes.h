#ifndef KITH_CONTROL_DIRECTORY_VOLUMES_H
#define KITH_CONTROL_DIRECTORY_VOLUMES_H
/*
 * Data directories as volumes. A service that asks for copies or snapshots has one replica, and its data directory is
 * entered in the table of volumes as SERVICE/0. From then on it is converted, copied, moved and promoted as every
 * volume is, and the table overrides what the slot's placement says about the data (placement/hold.h).
 *
 * The directory keeps its path, and the volume's id is the lineage of the data. So entering it changes nothing on the
 * disk, and neither does releasing it once it has left the pool.
 */
#include "core/control/storage/volume_work.h"

/* Enters and releases them, and keeps this host's rows of table data in line with their homes. */
void directory_volumes_settle(struct volume_work *w);

#endif
