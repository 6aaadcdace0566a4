#ifndef KITH_IMAGE_IMAGE_REWRITE_H
#define KITH_IMAGE_IMAGE_REWRITE_H
/*
 * Rewrites the steps of a Dockerfile that a builder reads differently from BuildKit, where other steps have BuildKit's
 * result. All other text is kept. image_gaps.h finds the remaining differences.
 */
#include "formats/compose/dockerfile.h"
#include "workload/image/image_builder.h"
#include "workload/image/image_context.h"

/* Earlier versions discard what a RUN writes below a volume. */
#define IMAGE_REWRITE_VOLUME_FIXED BUILDAH_VERSION(1, 37)
/* Earlier versions match the patterns of --exclude from the root of the context, instead of from each source. */
#define IMAGE_REWRITE_EXCLUDE_FIXED BUILDAH_VERSION(1, 44)

/* Returns NULL if nothing needs to change. `context` is NULL for a remote one. */
const char *image_rewrite(const struct dockerfile *file, const struct image_builder *builder,
                          const struct image_context *context, struct arena *mem);

/* Whether the step's --exclude flags, if any, can be rewritten or need not be. */
bool image_rewrite_handles_excludes(const struct dockerfile_step *step, struct arena *mem);

/* buildah creates a WORKDIR only in the next step that has files, and for that step's owner. Returns whether that may
 * differ from creating it at once. `has_user`: the step's user may not be root. */
bool image_rewrite_workdir_differs(const struct dockerfile_step *workdir, bool has_user,
                                   struct arena *mem);
/* Whether such directories are created at once. Only a USER of the file counts for that, and none of a base image. */
bool image_rewrite_handles_workdirs(const struct dockerfile *file,
                                    const struct image_builder *builder, struct arena *mem);

#endif
