#ifndef KITH_RUNTIME_DATA_DISK_H
#define KITH_RUNTIME_DATA_DISK_H
/*
 * Remembers which file system has the data in `root`, which is DATA/data. A mount hides what was created below it, and
 * a service would continue on the older data of the disk. Stamps cannot reveal that, because a copy has them too.
 *
 *     DATA/data.mounted   `root` is a file system of its own. Only an operator removes this file.
 *     DATA/data.local     `root` is a plain directory with data, which a mount would hide.
 */
#include "lib/base/buf.h"

/* Updates those files. Call at startup, periodically, and after a stamp was written or removed. */
void data_disk_record(const char *root);
/* Whether a disk was mounted over the data. `why`, unless NULL, gets the reason and the remedy. */
bool data_disk_hides_data(const char *root, struct buf *why);
/* Returns false in that case too, and if the recorded disk is not mounted. */
bool data_disk_check(const char *root, struct buf *why);

#endif
