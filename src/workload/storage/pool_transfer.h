#ifndef KITH_BACKUP_POOL_TRANSFER_H
#define KITH_BACKUP_POOL_TRANSFER_H
/*
 * Both ends of a snapshot transfer, on standard input and output, which are sockets. The receiver lists its snapshots,
 * one per line, and then its kind of pool: "btrfs" or "plain". The sender responds with one line:
 *
 *     btrfs      both use btrfs. A send stream follows, relative to the newest common snapshot
 *     !REASON    the snapshot cannot be sent
 *     otherwise  see pool_rsync.h
 *
 * A snapshot gets its name only when it is complete and on disk. An interrupted transfer starts over.
 *
 * A saved snapshot (pool_snapshots.h) is received by the home, whose passes must continue. So that transfer has its own
 * directory, and holds the lock of SET/snap instead of the set's until it is complete.
 */
#include "workload/storage/pool_set.h"

bool pool_transfer_send(struct pool_set *s);
/* Sends the job's error to the receiver, instead of a snapshot. */
void pool_transfer_refuse(struct backup_job *job);
bool pool_transfer_receive(struct pool_set *s);
/* Deletes the remains of an interrupted transfer. */
bool pool_transfer_discard(struct pool_set *s);

#endif
