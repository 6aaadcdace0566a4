#ifndef KITH_CONTROL_STORAGE_H
#define KITH_CONTROL_STORAGE_H
/* The entry points that control.c calls for named volumes, standby copies, blobs, images and backups. See
 * catalog/volumes.h for the definition of a volume. */
#include "core/control/storage/backup_runs.h"
#include "core/control/storage/blobs.h"
#include "core/control/storage/copy_failover.h"
#include "core/control/storage/disk_watch.h"
#include "core/control/storage/image_copies.h"
#include "core/control/storage/image_pushes.h"
#include "core/control/storage/image_tags.h"
#include "core/control/storage/inventory.h"
#include "core/control/storage/snapshot_requests.h"
#include "core/control/storage/sync_home.h"
#include "core/control/storage/volume_requests.h"
#include "core/control/storage/write_lease.h"

struct storage { /* valid when zeroed */
    struct backup_runs backups;
    struct blobs blobs;
    struct disk_watch disk;
    struct image_copies images;
    struct image_pushes pushes;
    struct image_tags tags;
    struct inventory_tasks inventory;
    struct majority_clock majority;
    struct snapshot_requests snapshots;
    struct sync_homes sync;
    struct tasks tasks;
    struct volume_requests requests;
    struct volume_proposals proposals;
    struct write_lease lease;
    struct buf legacy_services; /* host/legacy_state.h */
    bool delays_shutdown;       /* a shutdown must wait for the final snapshots */
    bool is_outdated; /* rows have changed since the last reconcile step; the caller sets it */
    kith_time deadline_us;
};

void storage_deinit(struct storage *s);

/* Reloads the volume table from the cluster state. */
void storage_load_volumes(struct context *c, struct turn *t);
/* Call for every changed row. */
void storage_on_row(struct storage *s, struct context *c, struct turn *t, const struct row *row);

/* Returns false if the result calls for no reconcile step. */
bool storage_on_result(struct storage *s, struct context *c, struct turn *t,
                       const struct event_data_moved *e);

enum storage_timer { STORAGE_IDLE, STORAGE_LEASE_EXTENDED, STORAGE_DUE };

/* Call when any deadline has passed. The write lease is renewed every second, so this does that without
 * storage_reconcile(), which visits every volume. */
enum storage_timer storage_on_timer(struct storage *s, struct key_store *store,
                                    const struct local_instances *locals, struct context *c,
                                    struct turn *t);
kith_time storage_deadline(const struct storage *s);
/* Reconciles all storage. */
void storage_reconcile(struct storage *s, struct key_store *store, struct scheduler *place,
                       struct local_instances *locals, struct context *c, struct turn *t);

#endif
