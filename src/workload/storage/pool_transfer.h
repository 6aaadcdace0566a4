#ifndef KITH_BACKUP_POOL_TRANSFER_H
#define KITH_BACKUP_POOL_TRANSFER_H
/*
 * The two ends of a pass, on the standard input and output, which are sockets. The receiver lists its snapshots, one on
 * each line, and then its kind of pool: "btrfs" or "plain". The sender answers with one line:
 *
 *     btrfs      both have btrfs. A send stream of btrfs follows, relative to the newest snapshot that both have
 *     !REASON    it cannot send the snapshot
 *     otherwise  see pool_rsync.h
 *
 * A snapshot gets its name only when it is complete and on disk. An interrupted one starts again.
 */
#include "workload/storage/pool_set.h"

bool pool_transfer_send(struct pool_set *s);
/* Tells the receiver the job's reason, in place of a snapshot. */
void pool_transfer_refuse(struct backup_job *job);
bool pool_transfer_receive(struct pool_set *s);
/* Deletes what an interrupted pass has left. */
bool pool_transfer_discard(struct pool_set *s);

#endif
