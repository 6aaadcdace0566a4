#ifndef KITH_SHELL_STREAMS_STAGING_DIR_H
#define KITH_SHELL_STREAMS_STAGING_DIR_H
/* The paths and the owner of a data directory that is being moved to this host (move.h). The data is staged in
 * `incoming`, and then renamed to `target`. A slot is one replica position of a service. */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

#include <sys/types.h>

struct staging_dir {     /* the strings are in the arena passed to staging_dir_init() */
    const char *service; /* DATA/data/SERVICE */
    const char *target;  /* the final path: DATA/data/SERVICE/SLOT */
    const char *incoming;
    uid_t uid;
    gid_t gid;
};

/* `user` is a name, or empty for the daemon's user. Returns 0, or 1 with the reason in *why. */
int staging_dir_init(struct staging_dir *ret, const char *data, struct bytes service,
                     struct bytes slot, const char *user, struct arena *mem, struct buf *why);

/* Creates `incoming` and its two parents if needed, and sets its owner. Returns 0, or 1 with the reason in *why. */
int staging_dir_make(const struct staging_dir *dir, struct buf *why);

#endif
