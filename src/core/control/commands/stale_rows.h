#ifndef KITH_CONTROL_STALE_ROWS_H
#define KITH_CONTROL_STALE_ROWS_H
/*
 * Rows that are no longer maintained or used, and `kith cluster state collect`, which deletes those that no name,
 * command or instance refers to:
 *
 *   versions        except the protected ones (stacks/stack_contents.h), which `kith service rollback` uses
 *   previous names  that no specification and no retained command uses
 *   remains         names, counts, versions and slots of a service that has no row, after STALE_MIN_AGE
 *
 * A command also trims the versions of its services, so that the state stops growing if nobody collects.
 *
 * A service, its data and keys are never collected. Rows that need a user's decision are listed with the command that
 * removes them: the rows of dead hosts, data without a service, and a service that was created twice or whose removal
 * is stuck.
 */
#include "core/control/commands/cmd_txn.h"

/* Until then, the other rows of a service may still be in transit. */
#define STALE_MIN_AGE         (1 * KITH_HOUR)
#define STALE_REMOVAL_TIMEOUT (10 * KITH_MIN)
#define STALE_COLLECT_MAX     4096u /* Rows deleted by one command. */

struct stale_row { /* Valid only during the callback. */
    const struct row *row;
    struct bytes subject;
    const char *why;
    const char *remedy; /* The command that removes the row; NULL if stale_rows_collect() does. */
};

typedef void stale_row_fn(void *arg, const struct stale_row *item);

/* Calls `found` for each stale row, by table and key. Scans the tables in full. */
void stale_rows_walk(const struct context *c, const struct turn *t, stale_row_fn *found, void *arg);

/* Deletes the collectable rows, and sends the response. Requires a majority. */
void stale_rows_collect(struct cmd_txn *cmd);

/* Deletes the surplus versions (stacks/stack_contents.h) of the command's services, if this host has a majority. */
void stale_rows_trim_versions(struct cmd_txn *cmd);

#endif
