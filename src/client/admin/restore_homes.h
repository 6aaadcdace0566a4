#ifndef KITH_ADMIN_RESTORE_HOMES_H
#define KITH_ADMIN_RESTORE_HOMES_H
/*
 * Finds the volumes that have failed over or moved since a state backup, so that a restore continues with
 * their newest data (state_restore.h).
 *
 * Each change of a pooled volume's home starts a generation, whose id has its time. The volume's path there links
 * to it, so the pool need not be mounted. A survey lists the generations that began after the backup:
 *
 *     home SET GENERATION HOST
 *
 * The surveys of several hosts can be concatenated. Other lines are ignored, because a login shell may print some.
 */
#include "core/control/catalog/volumes.h"
#include "core/wire/gen/batch.h"

struct restore_homes {
    const char *dir;           /* this host's data directory */
    struct decision_row table; /* the backup's volumes */
    int64_t table_ms;          /* the hybrid clock's time of their last change */
    struct arena *mem;
};

/* Finds the generation that the volume's path links to. Returns false if that path is no link into the pool. */
bool restore_homes_read_link(const struct restore_homes *h, const struct volume *v,
                             struct ulid *ret);

/* Appends the survey of this disk. A zero *host is first set to an id that depends only on the disk, unless there is
 * nothing to append. */
void restore_homes_survey(struct buf *out, const struct restore_homes *h, struct ulid *host);

/* Gives each volume of h->table the home with its latest generation. The previous home becomes a standby, and so
 * retains its data as after a failover. */
void restore_homes_apply(struct restore_homes *h, struct bytes surveys);

#endif
