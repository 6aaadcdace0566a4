#ifndef KITH_RUNTIME_DATA_DISK_H
#define KITH_RUNTIME_DATA_DISK_H
/*
 * Remembers that DATA/data is a file system of its own. Data that were created while it is not mounted would be hidden
 * by the next mount, and their service would continue on the older data of the disk.
 */
#include "lib/base/buf.h"

/* Creates the file DATA/data.mounted if DATA/data is a mount point. Only an operator removes it. */
void data_disk_record(const char *data);
/* `root` is DATA/data. Returns false if its recorded disk is not mounted. `why`, unless NULL, gets the reason. */
bool data_disk_check(const char *root, struct buf *why);

#endif
