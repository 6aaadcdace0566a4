#ifndef KITH_RUNTIME_POSTGRES_LOCATE_H
#define KITH_RUNTIME_POSTGRES_LOCATE_H
/* Finds the data directory of a container that runs an image like Docker's official `postgres`. */
#include "core/wire/gen/run.h"
#include "lib/base/arena.h"

/* The sources of the container's variables. `secrets` may be NULL. */
struct postgres_container {
    const struct run_intent *intent;
    const struct run_secrets *secrets;
    const struct image_config *image;
};

struct postgres_location {
    struct bytes path;              /* PGDATA; empty: it is not set */
    const struct mount_spec *mount; /* the innermost one that contains it; NULL: none */
    struct bytes below;             /* its path relative to the source of that mount */
};

/* Returns the value that the container gets; empty if it has none. */
struct bytes postgres_find_variable(const struct postgres_container *c, const char *name,
                                    struct arena *mem);
struct postgres_location postgres_locate(const struct postgres_container *c, struct arena *mem);

#endif
