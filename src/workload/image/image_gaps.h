#ifndef KITH_IMAGE_IMAGE_GAPS_H
#define KITH_IMAGE_IMAGE_GAPS_H
/*
 * Finds what a builder would not build as BuildKit does, even after image_rewrite.h. Only the stages that the target
 * needs count.
 *
 * The versions are from buildah's changelog. test/cluster/stacks/long_dockerfiles.py checks them against the builders
 * that it has.
 */
#include "formats/compose/dockerfile.h"
#include "workload/image/image_builder.h"

/* The newest buildah that is known here. A later one is left to report what it cannot parse. */
#define IMAGE_GAPS_NEWEST BUILDAH_VERSION(1, 43)

struct image_gap {
    unsigned line;
    const char *feature, *remedy;
    unsigned since; /* the first version that has or may have the feature, up to BUILDER_BUILDKIT */
    bool
        is_certain; /* the build fails or differs. Otherwise that depends on what its commands do */
    bool needs_failure; /* at worst the build fails, so it is worth a message only after that */
    struct image_gap *next;
};

/* What is known of a stage's base image. Zero if the builder does not have it. */
struct image_base {
    bool has_volumes;
    bool has_user;               /* other than root */
    struct name_index variables; /* the names in its environment */
};

/* Whether USER with this argument may be someone else than root. */
bool image_gaps_is_user(const char *user);

/* Returns the first use of each feature that the builder lacks, in the order of their lines. `bases` has an entry
 * for each stage. */
const struct image_gap *image_gaps_find(const struct dockerfile *file,
                                        const struct image_builder *builder,
                                        const struct image_base *bases, struct arena *mem);

/* Whether the builder's cache could miss a change, and yield a stale image. */
bool image_gaps_has_unsafe_cache(const struct dockerfile *file, const struct image_builder *builder,
                                 struct arena *mem);

#endif
