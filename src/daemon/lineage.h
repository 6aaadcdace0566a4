#ifndef KITH_SHELL_LINEAGE_H
#define KITH_SHELL_LINEAGE_H
/*
 * Identifies the data in a slot's directory, DATA/data/SERVICE/SLOT. The file .SLOT.lineage next to it holds the
 * lineage (core/control/placement/hold.h). A directory that is replaced is renamed to SLOT.old-LINEAGE. The rename
 * comes before the file is written, so an interrupted replacement is repeated, and no directory is ever mistaken for
 * another.
 */
#include "lib/base/buf.h"
#include "lib/base/ulid.h"

struct lineage_want {
    struct ulid instance; /* that is to start */
    struct ulid data; /* zero: whatever is there. The instance's own id: nothing, it begins again */
    bool state;       /* it is not to start with any others; else it may, with nothing */
    bool began;       /* they did begin with it, and are to be here */
    bool anew;        /* it begins again, and what it gets is called `data` */
};

struct lineage_found {
    struct ulid data;  /* what the folder has now, if there is one already */
    struct ulid aside; /* what was there and is kept aside; zero: nothing */
};

enum { LINEAGE_ABSENT = 1, LINEAGE_HOST };

/* Before an instance starts in `dir`. 0, or with the reason in *why LINEAGE_ABSENT: the data that it is to have are not
 * here, or LINEAGE_HOST: this host cannot write. */
int lineage_begin(const char *dir, const struct lineage_want *want, struct lineage_found *ret,
                  struct buf *why);

/* Creates DATA/data and DATA/data/SERVICE as kith-run does, whatever the umask is. */
void lineage_make_above(const char *dir);

/* The data have left `dir`. Otherwise an instance would take an empty directory for them. */
void lineage_forget(const char *dir);

/* Whatever is in `dir` has this lineage from now on. 0, or LINEAGE_HOST with the reason in *why. */
int lineage_adopt(const char *dir, const struct ulid *data, struct buf *why);

/* The folder at `from`, which has `data`, becomes `dir`. 0, or not, with the reason in *why. */
int lineage_settle(const char *from, const char *dir, const struct ulid *data,
                   struct lineage_found *ret, struct buf *why);

/* An older copy of the same data in `dir` becomes `to`, where they are about to be brought: then only what differs
 * comes. */
void lineage_reuse(const char *dir, const char *to, const struct ulid *data);

/* Where data of a lineage are, if they are here, before they are removed: aside. `dir` is no longer theirs then, so
 * what begins there next is not taken for them. */
void lineage_retire(struct buf *out, const char *dir, const struct ulid *data);

#endif
