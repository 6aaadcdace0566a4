#ifndef KITH_CONTROL_WAL_WATCH_H
#define KITH_CONTROL_WAL_WATCH_H
/*
 * Runs the task `watch` of kith-backup beside each PostgreSQL with `data.sync` on this host. The task keeps the WAL
 * since the last backup in the volume, and returns if it finds a gap or has nearly reached its limit. That goes into
 * the slot's status, where it makes a backup due (catalog/backup_rows.h). A gap also ends the window.
 *
 * The restore of a snapshot or of retained data counts as a gap. Such data may still continue the last backup, so the
 * status also gets the time, from which the next backup tells which commits are missing. A change of the service's
 * volumes counts as a gap too.
 *
 * The task starts again with each start of the server, because the data may have another history by then, and with each
 * backup. For a service that has lost its `backup`, it only lets the volume drop the WAL.
 */
#include "core/control/common/context.h"
#include "core/control/placement/backup_scope.h"

#define WAL_WATCH_RETRY (10 * KITH_SEC)

struct local_instances;
struct wal_watch;

struct wal_watches { /* valid when zeroed */
    struct wal_watch *first;
};

struct watched_slot {
    const struct service *service;
    const struct backup_scope *scope;
    struct backup_status_row *status;
};

void wal_watch_deinit(struct wal_watches *all);
/* For wal_status.parts. */
uint64_t wal_watch_hash_parts(const struct backup_scope *scope);
/* Call once a tick for each local slot. Returns true if it has changed the status, which the caller then writes. */
bool wal_watch_update(struct wal_watches *all, struct local_instances *locals, struct context *c,
                      struct turn *t, const struct watched_slot *slot);
/* Call after those. Ends the tasks whose servers no longer run. */
void wal_watch_end_tick(struct wal_watches *all, struct turn *t);
/* Returns false if the event is not for this module. */
bool wal_watch_on_result(struct wal_watches *all, const struct event_data_moved *e);

#endif
