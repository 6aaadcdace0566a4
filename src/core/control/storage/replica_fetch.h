#ifndef KITH_CONTROL_REPLICA_FETCH_H
#define KITH_CONTROL_REPLICA_FETCH_H
/*
 * Keeps the replicas of a standby cluster up to date (catalog/replicas.h), and fetches the images that a takeover
 * needs.
 *
 * Every host computes which one holds a set: a live host that is not drained and may run the set's services,
 * preferably one that has a replica already. Other hosts delete theirs once the holder's is as new and verified.
 * A holder whose disk keeps damaging its replica gives way to any host that can fetch one.
 */
#include "core/control/storage/volume_ctx.h"

/* A holder that is down is replaced after this time, because its successor needs a full transfer. */
#define REPLICA_HOLDER_WAIT (1 * KITH_MIN)
/* A set that the manifest omits is deleted after this time. A gateway may learn of a set later than another. */
#define REPLICA_UNLISTED_WAIT (10 * KITH_SEC)

void replica_fetch_reconcile(struct volume_ctx *w);

#endif
