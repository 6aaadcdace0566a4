#ifndef KITH_BACKUP_POOL_READERS_H
#define KITH_BACKUP_POOL_READERS_H
/*
 * Keeps other readers away from a snapshot that btrfs is sending.
 *
 * A send drops what it has read from the page cache. On Linux 7.3, another reader of that file can get zeros meanwhile,
 * without an error. A second send then produces a corrupt copy whose checksums match. The likely cause is that a
 * large folio is zeroed when it cannot be split, so this applies from 6.17, where btrfs can first have those.
 */
#include "workload/storage/pool.h"

enum pool_reader { POOL_READER_FILES, POOL_READER_SEND };

/* Whether a kernel with this release needs the exclusion. */
bool pool_readers_conflict(const char *release);
/* Call before copying from a snapshot. The turn lasts until this process exits. It fails instead of waiting for long,
 * so that a slow receiver cannot hold up the others, whose next attempt gets a newer snapshot. */
bool pool_readers_await_turn(struct pool *p, const char *snapshot, enum pool_reader reader);

#endif
