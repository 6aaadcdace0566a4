#ifndef KITH_SHELL_STREAMS_STAGING_DIR_H
#define KITH_SHELL_STREAMS_STAGING_DIR_H
/* The data directory of a slot that is being moved to this host (move.h): its staging path and its owner. */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

#include <sys/types.h>

struct operator_dir {    /* texts live in the arena it was made with */
    const char *service; /* DATA/data/SERVICE */
    const char *place;   /* below it: SLOT */
    const char *incoming;
    uid_t uid;
    gid_t gid;
};

/* `user`: name, or empty: the daemon's own. 0, or 1 with the reason in *why. */
int staging_dir_init(struct operator_dir *ret, const char *data, struct bytes service,
                     struct bytes slot, const char *user, struct arena *mem, struct buf *why);

/* Makes `incoming`, if it is not there, and all above it. As above. */
int staging_dir_make(const struct operator_dir *f, struct buf *why);

/* Whether less than one part in `share` of its disk is free, and less than `most` bytes. */
bool staging_dir_is_tight(const struct operator_dir *f, unsigned share, uint64_t most,
                          uint64_t *ret_free);

#endif
