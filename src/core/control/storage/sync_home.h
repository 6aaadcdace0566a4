#ifndef KITH_CONTROL_SYNC_HOME_H
#define KITH_CONTROL_SYNC_HOME_H
/*
 * The primary's side of synchronous replication for PostgreSQL, on top of the snapshots of copy_home.h.
 *
 * A session is one connection of one pg_receivewal on a standby (sync_standby.h). The gate is the server's setting
 * synchronous_standby_names, which makes commits wait for that receiver. The volume table has the `sync_record`.
 *
 * Invariant: while the record names a standby, each of its snapshots that has the record's id, together with the WAL
 * of that session, contains every acknowledged commit. The home keeps it by the order of these steps:
 *
 * - Admission: check the settings, await the receiver, add the gate, await the barrier, deliver a snapshot that was
 *   taken after that, and then have the voters record the standby.
 * - Going alone, when the session has ended: probe the disks, have the voters record no standby, and then remove the
 *   gate. A home with a failed disk thus leaves the record to the standby.
 * - A start of the server begins with the same two steps (host/sync_start.h).
 * - While no server runs, the record stays. A snapshot of that time needs no WAL, so a standby that has one is
 *   recorded without a session.
 *
 * A record without a standby always has a new id. Once the home sees that id, none of its earlier proposals can take
 * effect, and no standby had been promoted.
 */
#include "core/control/catalog/copy_rows.h"
#include "core/control/storage/volume_ctx.h"

#define SYNC_RETRY     (500 * KITH_MS) /* doubles with each failure */
#define SYNC_RETRY_MAX (30 * KITH_SEC)
/* A session that ends sooner counts as a failure, so that a flapping standby does not stall commits all the time. */
#define SYNC_STABLE (30 * KITH_SEC)

struct sync_home;

struct sync_homes { /* valid when zeroed */
    struct sync_home *first;
};

void sync_homes_deinit(struct sync_homes *all);
/* Call before copy_home_reconcile(). Updates context.pool_access. */
void sync_home_reconcile(struct volume_ctx *w);

/* Sets `session` and `at_rest` of a snapshot that is about to be taken. */
void sync_home_tag_snapshot(struct volume_ctx *w, const struct volume *first,
                            struct copy_snapshot *snapshot);
/* Whether protection waits for a newer snapshot than `last`. */
bool sync_home_awaits_snapshot(struct volume_ctx *w, const struct volume *first,
                               const struct copy_snapshot *last);

#endif
