#ifndef KITH_IMAGE_IMAGE_RECIPE_H
#define KITH_IMAGE_IMAGE_RECIPE_H
/*
 * A build with its Dockerfile and its context. Dockerfiles are written for BuildKit, so another builder gets a
 * rewritten one, a filtered copy of the context or no cache, where that gives the same image. A function that returns
 * false leaves the reason in w->why.
 */
#include "workload/image/image_context.h"
#include "workload/image/image_gaps.h"
#include "workload/image/image_local.h"

struct image_recipe {
    const struct compose_build *build;
    const char *platform;
    const char *file_name;         /* for messages */
    const struct dockerfile *file; /* NULL: it is not on this machine, as in a remote context */
    struct image_context context;  /* has no directory if it is remote */
    struct image_base *bases;      /* for each stage */
};

/* Reads nothing for BuildKit. */
bool image_recipe_read(struct image_recipe *ret, struct image_work *w,
                       const struct image_builder *builder, const struct compose_build *build,
                       const char *platform);

/* Only base images that the builder has are inspected, so there may be more gaps after a first build. */
const struct image_gap *image_recipe_find_gaps(struct image_recipe *r, struct image_work *w,
                                               const struct image_builder *builder);

/* Whether image_recipe_build() uses no cached layers, because they could be stale. */
bool image_recipe_skips_cache(const struct image_recipe *r, struct image_work *w,
                              const struct image_builder *builder);

/* As image_local_build(). */
bool image_recipe_build(struct image_local *ret, struct image_work *w,
                        const struct image_builder *builder, const struct image_recipe *r);

#endif
