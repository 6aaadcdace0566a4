#ifndef KITH_BACKUP_RESTIC_H
#define KITH_BACKUP_RESTIC_H
/*
 * A job's repository, through restic 0.14 or later. The password and an SSH key are files in this process's memory.
 *
 * A snapshot of data has the host name `slot-SLOT` and a tag PART=ID for each of its directories. A snapshot of secrets
 * has the host name `secrets`. Tags of the form KEY:VALUE are labels (backup_history.h), which version 0.3.0 ignores.
 */
#include "lib/base/backup_target.h"
#include "workload/storage/backup_job.h"
#include "workload/storage/subprocess.h"

#define RESTIC_SLOT_PREFIX  "slot-"
#define RESTIC_SECRETS      "secrets"
#define RESTIC_SECRETS_FILE "secrets.json"
/* The label of secrets that has the serial of their backup. Version 0.4.0 would take `serial` for a sign of data. */
#define RESTIC_SECRETS_SERIAL "backup"
#define RESTIC_SHORT_ID       8
#define RESTIC_QUICK_US       (90 * KITH_SEC) /* timeout for commands that transfer little data */

struct restic {
    struct backup_job *job;
    enum backup_target_kind kind;
    const char *repository;
    const char *sftp_option; /* NULL: none */
    char **env;
    const char *password_file;
    const char *next_password_file; /* during a rotation; otherwise NULL */
};

bool restic_open(struct restic *ret, struct backup_job *job);

/* `call->argv` has restic's arguments, without the program's name. Retries with backoff while the repository is
 * locked. If the password is wrong, it changes to the next one, also for later calls. */
bool restic_run(struct restic *r, struct subprocess *call);

struct restic_snapshot {
    const char *id, *host;
    int64_t time_ms;
    const struct backup_part *parts; /* from its tags; `directory` is not set */
    uint32_t parts_n;
    const char *const *tags; /* ends with NULL */
};

struct restic_snapshots {
    const struct restic_snapshot *items; /* oldest first */
    size_t count;
    const char *const *unreadable; /* the short ids of the snapshots that restic has skipped */
    size_t unreadable_n;
    bool absent; /* after a failure: restic has found no repository, or has not reached it */
};

bool restic_list(struct restic *r, struct restic_snapshots *ret);
/* Fails if a snapshot is unreadable. It may be the newest, so whatever depends on that one must call this first. */
bool restic_check_complete(struct backup_job *job, const struct restic_snapshots *all);
/* The same for the files in the repository, even if this host's cache has intact ones. */
bool restic_check_snapshot_files(struct restic *r);

/* Returns the snapshot with this host name that was made last, even if a clock was wrong, or NULL. With a nonzero
 * `until_ms`, it returns the one with the latest date up to then. */
const struct restic_snapshot *restic_find_newest(const struct restic_snapshots *all,
                                                 const char *host, int64_t until_ms);
/* Finds one of the snapshot's parts (directories) by name. Returns NULL if there is none. */
const struct backup_part *restic_find_part(const struct restic_snapshot *s, struct bytes name);
/* Returns the value of a label, which is empty if the snapshot lacks it. */
struct bytes restic_find_label(const struct restic_snapshot *s, const char *key);
/* The host name of the job's slot. */
const char *restic_host(struct backup_job *job);

#endif
