#ifndef KITH_STORE_BACKUP_H
#define KITH_STORE_BACKUP_H
/*
 * Reads what store_copy() wrote: the replicated records of a registry at one moment. The file also has the local
 * records (the node's own names and numbers), but they are not read: it is a backup of the registry, not of the host.
 */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

/* Copies every record into `mem`. Returns 0, or an enum store_problem (store.h) with the reason appended to *why.
 * The file is opened read-only, so it may belong to any user. */
int backup_read(const char *path, struct arena *mem, const struct bytes **ret_records,
                size_t *ret_records_n, struct buf *why);

#endif
