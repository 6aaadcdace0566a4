#ifndef KITH_REMOTE_DEBS_H
#define KITH_REMOTE_DEBS_H
/*
 * Finds the Debian package to install on a host. The places are those that the user names. Without any, they are the
 * directory `packages` beside this program, where scripts/package writes, and then this machine's installed package,
 * if this program is a part of it. The working directory is never searched: its files would run as root on the hosts.
 */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

struct deb {
    const char *path; /* NULL: the installed package, until debs_file() has packed it */
    const char *architecture, *version, *build;
};

struct debs {
    struct deb *items;
    size_t n;
};

/* A place is a file or a directory. False: one of them has no usable package, and *why says so. */
bool debs_find(struct debs *ret, const char *const *places, uint32_t places_n, struct arena *mem,
               struct buf *why);

/* The highest version, or NULL. */
struct deb *debs_for(const struct debs *all, const char *architecture);

/* Makes sure that d->path is set, using the directory `scratch`. False: *why says what failed. */
bool debs_file(struct deb *d, const char *scratch, struct arena *mem, struct buf *why);

#endif
