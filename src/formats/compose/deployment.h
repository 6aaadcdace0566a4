#ifndef KITH_COMPOSE_DEPLOYMENT_H
#define KITH_COMPOSE_DEPLOYMENT_H
/*
 * From a translated project to the request that deploys it. `kith deploy` and the HTTP API take the same steps:
 *
 *     compose_translate() without images     finds the errors that need no registry
 *     compose_image_names()                  for the caller to look up among the pushed images
 *     compose_resolve()                      resolves the images, and translates again
 *     compose_build_request()
 */
#include "formats/compose/translate.h"

#define COMPOSE_INSPECT_TIMEOUT_S 60
/* Begins the name of a pushed image that stands in for a registry's, until that is pulled. */
#define COMPOSE_IMPORTED_IMAGE "from-docker/"

/* The caller's image resolver. `run` has the contract of image_inspect(), which is in a higher layer. */
struct compose_resolver {
    bool (*run)(void *arg, struct image_metadata *images, uint32_t count, struct arena *mem,
                struct buf *why);
    void *arg;
    const struct stack_info *deployed; /* NULL: there is no such stack yet */
    /* For each service, the pushed or just built image with the name that the service uses. The digest is empty if
     * there is no such image. NULL if no service has one. */
    const struct image_metadata *pushed;
    /* The images that Docker has run the project with. They win over all others. */
    const struct image_metadata *imported;
    uint32_t imported_n;
    int64_t now_ms; /* wall clock */
    bool pull;
    bool
        is_replay; /* deployed digests win over pushed images and pull_policy; only `pull` replaces them */
};

/* The name of each service's image, after a translation without images. */
const struct bytes *compose_image_names(const struct translated *services, struct arena *mem);

/* Whether the service with this full name depends on its deployed version: it has mounts, it is replayed, or the
 * stack has functions or queues. */
bool compose_needs_deployed(const struct translated *services, struct bytes name);

/*
 * Sets the images of *options, and replaces *services by a translation that uses them. A name resolves to the pushed
 * image of that name, if any. Any other tag keeps its digest from the deployed stack, just as `docker compose up`
 * keeps its local image. `pull` and the service's pull_policy can force a registry query instead. Returns false with
 * the reasons in c->errors.
 */
bool compose_resolve(struct translated *services, struct compose_context *c,
                     const struct compose_project *project, struct translate_options *options,
                     const struct compose_resolver *resolver);

/* Builds the request, which borrows from the arguments. The caller adds the origin, `adopt` and `remove_orphans`.
 * Returns false, with an error in c->errors, if the project is too large for one request, or if it breaks the
 * callers of a function or queue. */
bool compose_build_request(struct get_plan *ret, struct compose_context *c,
                           const struct compose_project *project, const struct translated *services,
                           const struct translate_options *options);

bool compose_request_fits(const struct get_plan *request);

/* Adds the constraints that the response to place_by_paths asks for. */
void compose_pin_services(struct translated *services, const struct path_hosts *choice,
                          struct arena *mem);

#endif
