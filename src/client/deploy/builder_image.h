#ifndef KITH_DEPLOY_BUILDER_IMAGE_H
#define KITH_DEPLOY_BUILDER_IMAGE_H
/*
 * Runs a newer buildah than the host's, from an image that has it on its PATH. The host's buildah pulls that image
 * into its store, as it does a base image.
 *
 * The program is a child of the sandbox's worker with another root directory, and not a container. So it has the
 * worker's namespaces, cgroup and priority. It sees the directory of the builds, and the host's settings for names,
 * registries and certificates.
 */
#include "client/deploy/build_sandbox.h"
#include "workload/image/image_builder.h"

#define BUILDER_IMAGE_DEFAULT "quay.io/buildah/stable:v1.43"
#define BUILDER_IMAGE_NONE    "none"

/* Pulls the image unless the host has it, and probes its buildah. The sandbox must have acquired the builder, and
 * releasing it ends the result's use. On failure, w->why has the reason. */
bool builder_image_open(struct image_builder *ret, struct image_work *w,
                        const struct build_sandbox *s, const char *image);

#endif
