#ifndef KITH_RUNTIME_LINEAGE_H
#define KITH_RUNTIME_LINEAGE_H
/*
 * Identifies the data in DATA/data/SERVICE/SLOT, the directory of a slot (one replica position of a service) or of a
 * named volume. A lineage is the id that a data set gets when it starts empty, and keeps when it moves between hosts
 * (core/control/placement/slot_data.h). The stamp, the file .SLOT.lineage next to the directory, has up to four lines:
 *
 *     LINEAGE                  all that release 0.3.0 reads and writes
 *     directory PARENT FILES   fingerprints of two inodes, which bind the stamp to one directory
 *     pool TARGET              the path must be this link into the pool
 *     copied                   nothing has used the data since the last pass of a move sent or received them
 *
 * The binding holds only below the same parent, so DATA can be copied to another disk. A link into the pool needs none,
 * because its target is recorded. Anything else in its place would get writes that no snapshot covers.
 *
 * `copied` proves that the directory is an ancestor of the data on the slot's next host. Without it, the directory may
 * have writes that exist nowhere else, so a move neither overwrites nor deletes it.
 *
 * A directory that is replaced is renamed to SLOT.old-ID. The rename comes before the stamp is written, so an
 * interrupted replacement is repeated, and no directory is ever mistaken for another.
 */
#include "core/wire/gen/inventory.h"
#include "lib/base/buf.h"
#include "lib/base/ulid.h"

#define LINEAGE_RETAINED ".old-"
/* Ends the hidden name of a directory that is being deleted, so that its remains do not pass for retained data. */
#define LINEAGE_DELETED ".deleted"

/* Whether `dir` holds the lineage `data`. It changes nothing. */
enum data_fault lineage_check(const char *dir, const struct ulid *data);
/* The same, but returns false with the reason appended to *why. */
bool lineage_verify(const char *dir, const struct ulid *data, struct buf *why);

/* Whether the stamp records a link into the pool, and `dir` is not that link. The reason is appended to *why. */
bool lineage_is_unlinked(const char *dir, const struct ulid *data, struct buf *why);

/* Whether a mount hides `dir` (workload/runtime/data_disk.h), with the reason in *why. Whatever is at its path must
 * then be left alone. Blobs are exempt, because their contents never change. */
bool lineage_is_hidden(const char *dir, struct buf *why);
/* Returns false if a mount hides the data, or their disk is not mounted. */
bool lineage_check_disk(const char *dir, struct buf *why);

struct lineage_want {
    struct ulid instance; /* the instance that is about to start */
    struct ulid data;     /* the required lineage; zero: any; the instance's own id: start empty */
    bool stateful;        /* if the lineage is missing, fail instead of starting empty */
    /* the instance has already created its lineage, so the data must be here */
    bool already_created;
    bool start_empty; /* start empty, with `data` as the new lineage */
};

struct lineage_found {
    struct ulid data;      /* the directory's lineage from now on */
    struct ulid retained;  /* the lineage that was renamed to SLOT.old-LINEAGE, or zero */
    enum data_fault fault; /* with LINEAGE_ABSENT */
};

enum { LINEAGE_ABSENT = 1, LINEAGE_IO_ERROR };

/* Prepares `dir` before an instance starts. Returns 0, LINEAGE_ABSENT if the required data is not on this host, or
 * LINEAGE_IO_ERROR if a write failed or the wrong disk is mounted. The reason is appended to *why. */
int lineage_prepare(const char *dir, const struct lineage_want *want, struct lineage_found *ret,
                    struct buf *why);

/* Creates DATA/data and DATA/data/SERVICE as kith-run does, whatever the umask is. */
void lineage_make_parents(const char *dir);

/* Removes the stamp after the data has left `dir`. Otherwise an instance would mistake an empty directory for
 * that data. */
void lineage_forget(const char *dir);

/* Assigns this lineage to the current contents of `dir`, which is created if necessary. Returns 0, or
 * LINEAGE_IO_ERROR with the reason in *why. */
int lineage_adopt(const char *dir, const struct ulid *data, struct buf *why);

/* Renames `from`, which has the lineage `data`, to its sibling `dir`, and retains the previous contents. Returns
 * 0, or nonzero with the reason in *why. */
int lineage_install(const char *from, const char *dir, const struct ulid *data,
                    struct lineage_found *ret, struct buf *why);

/* Binds the stamps that release 0.3.0 has left in the state directory `data`, whose services may keep running. Also
 * records which disk has the data. */
void lineage_bind_all(const char *data);

/* Creates `dir` if release 0.3.0 has stamped it, but had no use for it. A start would do the same. */
void lineage_create_unused(const char *dir);

/* Records that another host has the same contents. After a failure the directory is retained instead of deleted. */
void lineage_mark_copied(const char *dir, const struct ulid *data);

/* Call before `dir` is exchanged for another directory of the same lineage. The next start binds the stamp again. */
void lineage_unbind(const char *dir, const struct ulid *data);

/* If `dir` holds an older copy of the lineage `data`, renames it to `to`, the target of an upcoming transfer. Only
 * the differences then have to be transferred. With `needs_proof`, the copy must be a proven ancestor. */
void lineage_reuse(const char *dir, const char *to, const struct ulid *data, bool needs_proof);

/* Prepares the removal of a lineage, and appends the path to delete to *out, which need not exist. With `needs_proof`,
 * only a proven ancestor is deleted, and any other copy is retained. Other data are never deleted. */
void lineage_retire(struct buf *out, const char *dir, const struct ulid *data, bool needs_proof);

#endif
