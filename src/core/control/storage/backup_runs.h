#ifndef KITH_CONTROL_BACKUP_RUNS_H
#define KITH_CONTROL_BACKUP_RUNS_H
/*
 * Makes and restores the backups of the data on this host. A run is the state machine for one slot (replica) of a
 * service. No consensus is needed, because a slot's data is on one host.
 *
 * - Backup: prepare, capture, upload. The instances are paused during the capture, which data in a btrfs pool skip.
 *   Once a day, a verification of the repository follows.
 * - Restore: fetch, replace. The instances are stopped only after the snapshot is fetched and verified. The
 *   fetch also replays a database's WAL (timed_restore.h).
 *
 * Each step is a task of the helper program kith-backup (proto/backup.toml). A restarted daemon repeats a backup, and
 * reports a fetch as interrupted. It completes a replacement before any instance starts on that data.
 */
#include "core/control/common/context.h"
#include "core/control/storage/wal_watch.h"

#define BACKUP_RUNS_CONCURRENT 2 /* limits scheduled backups, but not requested ones */
/* A run that takes longer no longer counts toward the limit. */
#define BACKUP_RUN_SLOW           (10 * KITH_MIN)
#define BACKUP_PRUNE_INTERVAL_MS  (INT64_C(7) * 24 * 3600 * 1000)
#define BACKUP_VERIFY_INTERVAL_MS (INT64_C(24) * 3600 * 1000)

struct backup_run;
struct local_instances;

struct backup_runs { /* valid when zeroed */
    /* List with an entry for each local slot that has backups or a restore. */
    struct backup_run *first;
    struct wal_watches watches;
    bool tick_due;    /* a row has changed, or a task has finished */
    bool needs_sweep; /* working directories may be left over */
};

void backup_runs_deinit(struct backup_runs *runs);

/* Call before any instance starts. */
void backup_runs_start(struct backup_runs *runs, struct local_instances *locals, struct context *c,
                       struct turn *t);
/* Call once a second. */
void backup_runs_tick(struct backup_runs *runs, struct local_instances *locals, struct context *c,
                      struct turn *t);
/* Call whenever instances may have changed. */
void backup_runs_reconcile(struct backup_runs *runs, struct local_instances *locals,
                           struct context *c, struct turn *t);
/* Records a task's result. Returns false if the event is not for this module. */
bool backup_runs_on_result(struct backup_runs *runs, const struct event_data_moved *e);

#endif
