#ifndef KITH_TRANSFER_MANIFEST_H
#define KITH_TRANSFER_MANIFEST_H
/*
 * Lets a pass of a move read only the files that have changed since the previous pass.
 *
 * rsync skips a file whose size and time are unchanged, but a write through mmap to a page that is already dirty
 * changes neither. So, as in workload/storage/local_copy.h, the source flushes its files before a live pass, which
 * makes the kernel notice the next write. It also sends a manifest, with a NUL-terminated record for each regular file:
 *
 *     INODE:CTIME PATH
 *     - PATH              it has changed so recently that a further write might get the same time
 *
 * The target makes rsync compare the contents of every file whose record was not in the previous manifest.
 */
#include "daemon/transfer/program.h"
#include "lib/base/arena.h"

#define MANIFEST_MAX ((size_t)64 << 20)

/* Whether the file system of `dir` is known to update times as described. tmpfs, for one, does not. */
bool manifest_is_reliable(const char *dir);

/* Sets the arguments of a program that prints the manifest of `dir`. */
void manifest_set_command(struct program_plan *plan, const char *dir, bool flush,
                          struct arena *mem);

/* Changes the modification time of each outdated file below `copy`. Returns false if that has failed. */
bool manifest_outdate_files(const char *copy, struct bytes previous, struct bytes current);

#endif
