#ifndef KITH_CONTROL_STALE_H
#define KITH_CONTROL_STALE_H
/*
 * Rows that are no longer maintained or used, and `kith registry collect`, which deletes those that no name, command or
 * instance refers to:
 *
 *   versions        except the newest STALE_VERSIONS good ones of each service, which `kith rollback` uses
 *   previous names  that no specification and no retained command uses
 *   remains         names, counts, versions and slots of a service that has no row, after STALE_AFTER
 *
 * A service, its data and keys are never collected. Rows that need a user's decision are listed with the command that
 * removes them: the rows of dead hosts, data without a service, and a service that was created twice or whose removal
 * is stuck.
 */
#include "core/control/commands/draft.h"

#define STALE_VERSIONS 5u
#define STALE_AFTER    (1 * KITH_HOUR) /* until then the rest of a service may be on its way */
#define STALE_REMOVAL  (10 * KITH_MIN)
#define STALE_COLLECTS 4096u /* rows in one command */

struct stale { /* borrowed for the call */
    const struct row *row;
    struct bytes subject;
    const char *why;
    const char *remedy; /* NULL: it can be collected */
};

typedef void stale_fn(void *arg, const struct stale *one);

/* For each, by table and key. It reads all rows of these tables. */
void stale_walk(const struct context *c, const struct turn *t, stale_fn *found, void *arg);

/* Accepts or rejects. */
void stale_collect(struct draft *r);

#endif
