#ifndef KITH_RUNNER_POSTGRES_SWITCH_H
#define KITH_RUNNER_POSTGRES_SWITCH_H
/*
 * Replaces a PostgreSQL data directory by another one, and retains it. Both are in the same mount, so they move,
 * fail over and are backed up together:
 *
 *     kith-upgrade/new/        the directory that an upgrade is loading
 *     kith-upgrade/MAJOR-N/    a retained one. N counts the switches
 *     kith-upgrade/retaining   a postgres_switch_record: the present files are being moved away
 *     kith-upgrade/installing  the same: the next ones are being moved in
 *
 * A data directory is often the root of its mount, so no single rename can replace it. Instead, a switch is decided
 * once its record is on disk, and postgres_switch_open() completes it after a crash. Only PostgreSQL's own files and
 * its configuration move.
 *
 * The container controls all of these files, so no link is followed. The functions return false with errno.
 */
#include "core/wire/gen/run.h"

#include <sys/types.h>

#define POSTGRES_SWITCH_DIRECTORY "kith-upgrade"
#define POSTGRES_SWITCH_NEW       "new"

struct postgres_switch {
    int root;          /* the mount; set by the caller */
    struct arena *mem; /* likewise */
    int work;          /* the locked directory; -1: there is none */
};

/* Waits for the lock, completes an interrupted switch, and removes an incomplete upgrade. Close it also after a
 * failure. */
bool postgres_switch_open(struct postgres_switch *s);
/* Removes an incomplete upgrade. */
void postgres_switch_close(struct postgres_switch *s);
/* Creates the directory with this owner, unless it exists. */
bool postgres_switch_create(struct postgres_switch *s, uid_t uid, gid_t gid);

/* Retains the data directory `from`, which is of that major version, and moves `incoming` to `to`. */
bool postgres_switch_run(const struct postgres_switch *s, const char *from, const char *major,
                         const char *incoming, const char *to);

/* Returns the name of the newest retained directory of that major version in the mount, or NULL. */
const char *postgres_switch_find_retained(int root, const char *major, struct arena *mem);

#endif
