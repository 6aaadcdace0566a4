#ifndef KITH_SHELL_LINEAGE_H
#define KITH_SHELL_LINEAGE_H
/*
 * Identifies the data in DATA/data/SERVICE/SLOT, the directory of a slot (one replica position of a service). A lineage
 * is the id that a data set gets when it starts empty, and keeps when it moves between hosts
 * (core/control/placement/slot_data.h). The file .SLOT.lineage next to the directory holds that id.
 *
 * A directory that is replaced is renamed to SLOT.old-LINEAGE. The rename comes before the file is written, so an
 * interrupted replacement is repeated, and no directory is ever mistaken for another.
 */
#include "lib/base/buf.h"
#include "lib/base/ulid.h"

struct lineage_want {
    struct ulid instance; /* the instance that is about to start */
    struct ulid data;     /* the required lineage; zero: any; the instance's own id: start empty */
    bool stateful;        /* if the lineage is missing, fail instead of starting empty */
    /* the instance has already created its lineage, so the data must be here */
    bool already_created;
    bool start_empty; /* start empty, with `data` as the new lineage */
};

struct lineage_found {
    struct ulid data;     /* the directory's lineage from now on */
    struct ulid retained; /* the lineage that was renamed to SLOT.old-LINEAGE, or zero */
};

enum { LINEAGE_ABSENT = 1, LINEAGE_IO_ERROR };

/* Prepares `dir` before an instance starts. Returns 0, LINEAGE_ABSENT if the required data is not on this host, or
 * LINEAGE_IO_ERROR if a write failed. The reason is appended to *why. */
int lineage_prepare(const char *dir, const struct lineage_want *want, struct lineage_found *ret,
                    struct buf *why);

/* Creates DATA/data and DATA/data/SERVICE as kith-run does, whatever the umask is. */
void lineage_make_parents(const char *dir);

/* Removes the lineage file after the data has left `dir`. Otherwise an instance would mistake an empty directory for
 * that data. */
void lineage_forget(const char *dir);

/* Assigns this lineage to the current contents of `dir`. Returns 0, or LINEAGE_IO_ERROR with the reason in *why. */
int lineage_adopt(const char *dir, const struct ulid *data, struct buf *why);

/* Renames the directory `from`, which has the lineage `data`, to `dir`, and retains the previous contents. Returns
 * 0, or nonzero with the reason in *why. */
int lineage_install(const char *from, const char *dir, const struct ulid *data,
                    struct lineage_found *ret, struct buf *why);

/* If `dir` holds an older copy of the lineage `data`, renames it to `to`, the target of an upcoming transfer. Only
 * the differences then have to be transferred. */
void lineage_reuse(const char *dir, const char *to, const struct ulid *data);

/* Prepares the removal of a lineage, and appends the path to delete to *out. If `dir` holds that lineage, it is
 * first renamed to SLOT.old-LINEAGE, so that new data in `dir` is not mistaken for it. */
void lineage_retire(struct buf *out, const char *dir, const struct ulid *data);

#endif
