#ifndef KITH_BACKUP_POOL_MIRROR_H
#define KITH_BACKUP_POOL_MIRROR_H
/*
 * A host without btrfs (a plain pool, pool_plain.h) makes its snapshots from a mirror: a crash-consistent copy of the
 * live volumes.
 *
 * The mirror is updated while the services run (local_copy.h). If they have written anything meanwhile, kithd has to
 * repeat its request with the instances to pause (core/control/storage/copy_pause.h), for one more pass.
 *
 * A file that has changed is replaced and never overwritten, so snapshots can have hard links to the mirror's files.
 */
#include "workload/storage/pool.h"

/* Makes `directory`/d a point-in-time copy of `live`. Returning false with p->needs_pause set is not an error. */
bool pool_mirror_update(struct pool *p, const char *live, const char *directory);
/* Returns the time before which the mirror has all changes, or 0. */
int64_t pool_mirror_read_stamp_ms(struct pool *p, const char *live, const char *directory);
/* Whether the mirror still has that stamp, and an update would not change it. */
bool pool_mirror_is_current(struct pool *p, const char *live, const char *directory,
                            int64_t stamp_ms);

#endif
