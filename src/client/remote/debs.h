#ifndef KITH_REMOTE_DEBS_H
#define KITH_REMOTE_DEBS_H
/*
 * Finds the Debian package to install on a host, in the paths that the user names. The default is this machine's
 * installed package if this program is part of it, and otherwise the directory `packages` next to this program, where
 * scripts/package writes. The working directory is never searched: its files would run as root on the hosts.
 */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

struct deb {
    const char *path; /* NULL: the installed package, until debs_ensure_file() has packed it */
    const char *architecture, *version, *build;
};

struct debs {
    struct deb *items;
    size_t n;
};

/* Each path is a file or a directory. Returns false, with the reason in *why, if one has no usable package. */
bool debs_find(struct debs *ret, const char *const *paths, uint32_t paths_n, struct arena *mem,
               struct buf *why);

/* Returns the highest version for the architecture, or NULL. */
struct deb *debs_pick_newest(const struct debs *all, const char *architecture);

/* Ensures that d->path is set, by repacking the installed package in the directory `scratch` if needed. Returns
 * false with the reason in *why. */
bool debs_ensure_file(struct deb *d, const char *scratch, struct arena *mem, struct buf *why);

#endif
