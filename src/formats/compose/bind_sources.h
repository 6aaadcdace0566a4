#ifndef KITH_COMPOSE_BIND_SOURCES_H
#define KITH_COMPOSE_BIND_SOURCES_H
/*
 * Decides which volume holds the local source of a bind mount. A path that nothing writes to has none, and is shipped.
 * For any other path, the first of these applies:
 *
 *   1. the volume that the same mount of the deployed service uses
 *   2. the innermost volume around the path that a deployed service mounts
 *   3. the innermost one that exists
 *   4. a new volume for the outermost writable directory
 *
 * So a path stays in its volume when a mount of its parent is added or removed.
 */
#include "formats/compose/translation.h"

struct bind_volume {
    const char *name; /* NULL: the path is shipped */
    const char *root; /* the local path that the volume stands for */
    const char *subpath;
};

/* Fills t->directories, t->volumes and t->volume_users, before the first translate_mounts(). */
void bind_sources_collect(struct translation *t);

/* `deployed` is the mount that this one replaces, or NULL. */
struct bind_volume bind_sources_resolve(const struct translation *t, const struct tree *source,
                                        const struct mount_spec *deployed);

/* Returns a map of the sources below `source` that may have volumes of their own, by their relative paths. */
const struct tree *bind_sources_below(struct translation *t, const struct tree *source);

enum compose_file_type bind_sources_type(const struct translation *t, const char *path);

/* Converts a path into part of a volume's name, with dots for slashes. Existing data is found by this name, so the
 * mapping must never change. */
const char *bind_sources_name(struct arena *mem, const char *path);

#endif
