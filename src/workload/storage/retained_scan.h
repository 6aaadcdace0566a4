#ifndef KITH_BACKUP_RETAINED_SCAN_H
#define KITH_BACKUP_RETAINED_SCAN_H
/*
 * Finds the retained data below DATA/data:
 *
 *     SERVICE/SLOT.old-ID, _volumes/ID.old-ID      set aside by workload/runtime/lineage.h
 *     SERVICE/SLOT, _volumes/ID                    if the order lists it as superseded
 *     _pool/SET/live-GENERATION/ID                 from before a failover
 *     _pool/SET/older-SNAPSHOT/ID                  an older snapshot on a standby
 *     _backups/replaced/NAME/PART, or in _pool     replaced by a restore
 *
 * The path of the last kind does not tell its origin, so the label _retained/NAME.PART has an encoded data_ref. Release
 * 0.3.0 wrote no labels.
 */
#include "workload/storage/backup_job.h"

#define RETAINED_DIRECTORY "_retained"

/* Fills in the retained data of *ret, and completes interrupted deletions. Snapshots on standbys are the first to be
 * omitted if there are too many. */
void retained_scan(struct backup_job *job, struct inventory *ret);

/* The path of a volume or data directory. If its name is invalid, sets the reason and returns NULL. */
const char *retained_locate(struct backup_job *job, const struct data_ref *ref);

/* A failure leaves the data without an origin. */
void retained_write_label(struct backup_job *job, const char *name, const char *part,
                          const struct data_ref *origin);
const char *retained_label_path(struct backup_job *job, const char *name, const char *part);

#endif
