#ifndef KITH_CONTROL_STORAGE_H
#define KITH_CONTROL_STORAGE_H
/* Named volumes with their standby copies, blobs, images and backups, as control.c calls them.
 * catalog/volumes.h says what a volume is. */
#include "core/control/storage/backup_runs.h"
#include "core/control/storage/blobs.h"
#include "core/control/storage/image_copies.h"
#include "core/control/storage/image_pushes.h"
#include "core/control/storage/image_tags.h"
#include "core/control/storage/snapshot_requests.h"
#include "core/control/storage/volume_requests.h"
#include "core/control/storage/write_lease.h"

struct storage { /* a zeroed one is valid */
    struct backup_runs backups;
    struct blobs blobs;
    struct image_copies images;
    struct image_pushes pushes;
    struct image_tags tags;
    struct snapshot_requests snapshots;
    struct tasks tasks;
    struct volume_requests requests;
    struct volume_proposals proposals;
    struct write_lease lease;
    bool sends_final; /* a shutdown waits for the standbys */
    kith_time at_us;
};

void storage_deinit(struct storage *s);

/* Takes the table of volumes as the state holds it now. */
void storage_load(struct context *c, struct turn *t);
/* Any row has changed. */
void storage_row(struct storage *s, struct context *c, struct turn *t, const struct row *row);

void storage_answered(struct storage *s, struct context *c, struct turn *t,
                      const struct event_data_moved *e);

/* Sets s->at_us. */
void storage_settle(struct storage *s, struct key_store *store, struct place *place,
                    struct locals *locals, struct context *c, struct turn *t);

#endif
