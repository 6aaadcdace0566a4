#ifndef KITH_CONTROL_BACKUP_RUNS_H
#define KITH_CONTROL_BACKUP_RUNS_H
/*
 * Makes and restores the backups of the data on this host. No vote is needed: a slot's data are on one host.
 *
 *     backup    prepare --> capture --> upload     the instances are paused during the capture
 *     restore   fetch --> (stop) --> replace       the instances run until the snapshot is here and verified
 *
 * Each word is a task of kith-backup (proto/backup.toml). A restarted daemon repeats a backup, and reports a fetch as
 * interrupted. It completes a replacement before anything starts on those data.
 */
#include "core/control/common/context.h"

#define BACKUP_RUNS_AT_ONCE 2               /* scheduled ones; requests do not wait, */
#define BACKUP_RUN_SLOW     (10 * KITH_MIN) /* and nothing waits for one that takes longer */
#define BACKUP_PRUNE_MS     (INT64_C(7) * 24 * 3600 * 1000)

struct backup_run;
struct locals;

struct backup_runs {          /* a zeroed one is valid */
    struct backup_run *first; /* one for each slot here that has backups or a restore */
    bool due;                 /* a row has changed, or a task has ended */
    bool unswept;             /* working directories may be left over */
};

void backup_runs_deinit(struct backup_runs *all);

/* Before any instance starts. */
void backup_runs_start(struct backup_runs *all, struct locals *locals, struct context *c,
                       struct turn *t);
/* Once a second. */
void backup_runs_look(struct backup_runs *all, struct locals *locals, struct context *c,
                      struct turn *t);
/* Whenever instances may have changed. */
void backup_runs_settle(struct backup_runs *all, struct locals *locals, struct context *c,
                        struct turn *t);
/* False: it answers something else. */
bool backup_runs_answered(struct backup_runs *all, const struct event_data_moved *e);

#endif
