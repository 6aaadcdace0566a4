#ifndef KITH_CONTROL_SYNC_STANDBY_H
#define KITH_CONTROL_SYNC_STANDBY_H
/*
 * The replica's side of synchronous replication (sync_home.h). A standby runs a receiver for each session that the
 * home offers it, and keeps that WAL for as long as the offer or the record names the session. Its row has the session,
 * and says when the receiver has exited.
 */
#include "core/control/storage/volume_ctx.h"

/* For a set of which this host is a standby. With `may_be_promoted`, its present session stays. */
void sync_standby_reconcile(struct volume_ctx *w, const struct volume *first, bool may_be_promoted);

/* Call before a promotion, until it returns true. If the record names this host, the receiver is killed, and its WAL
 * is checked and synced. */
bool sync_standby_seal(struct volume_ctx *w, const struct volume *first);

#endif
