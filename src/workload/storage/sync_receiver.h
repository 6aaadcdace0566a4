#ifndef KITH_BACKUP_SYNC_RECEIVER_H
#define KITH_BACKUP_SYNC_RECEIVER_H
/*
 * Runs pg_receivewal from the service's image on a standby, for one session (sync_received.h). It is detached from
 * kithd, so that commits continue while that restarts, and it ends with its connection.
 *
 * The image is a user's, so its container has no network. Two processes relay between a Unix socket and the database.
 *
 * PostgreSQL sends WAL after its own flush, so waiting for a second one would halve a client's commit rate. The
 * receiver therefore writes through a volatile overlay, on which fsync() returns at once. Its WAL is complete only
 * until the host reboots.
 */
#include "workload/storage/sync_received.h"

/* Starts the receiver, whose processes inherit the session's lock. Returns false with the reason in job->why. */
bool sync_receiver_start(const struct received *r, struct bytes intent);

#endif
