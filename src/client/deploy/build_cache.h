#ifndef KITH_DEPLOY_BUILD_CACHE_H
#define KITH_DEPLOY_BUILD_CACHE_H
/*
 * What builds on a host keep between deploys. The caller holds the builder's lock of build_sandbox.h.
 *
 *     BASE/cache/          the store of the host's buildah
 *     BASE/cache/image/    the store of the builder image, which must not reuse what an older buildah has built
 *     BASE/mounts/STACK/   the stack's `RUN --mount=type=cache`
 */
#include "lib/base/arena.h"

#define BUILD_CACHE_DEFAULT_BYTES (UINT64_C(10) << 30)
#define BUILD_CACHE_STORE         "cache"
#define BUILD_CACHE_IMAGE_STORE   BUILD_CACHE_STORE "/image"

struct build_cache {
    const char *base;
    const char *scratch; /* the builder's TMPDIR, below `base`. It is removed after the deploy */
    struct arena *mem;
};

/* Writes a storage.conf for one of the two stores. Returns 0 or an errno. */
int build_cache_write_storage_conf(const struct build_cache *c, const char *path,
                                   const char *store);

/* Makes buildah find the stack's cache mounts in its TMPDIR. Returns 0 or an errno. */
int build_cache_attach_mounts(const struct build_cache *c, const char *stack);

/* Removes what killed builds have left, and keeps the total within `max_bytes`. Cache mounts get at most half, and
 * those of the stacks that were built longest ago go first. Prints a note on what it removes. */
void build_cache_trim(const struct build_cache *c, uint64_t max_bytes);

/* Does not cross into other file systems. */
void build_cache_remove_tree(const char *path);

#endif
