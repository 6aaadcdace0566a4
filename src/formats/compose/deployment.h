#ifndef KITH_COMPOSE_DEPLOYMENT_H
#define KITH_COMPOSE_DEPLOYMENT_H
/*
 * From a translated project to the request that deploys it. `kith deploy` and the HTTP API take the same steps:
 *
 *     compose_translate() without images     finds the errors that need no registry
 *     compose_image_names()                  for the caller to look up among the pushed images
 *     compose_resolve()                      resolves the images, and translates again
 *     compose_deployment()
 */
#include "formats/compose/translate.h"

#define COMPOSE_INSPECT_TIMEOUT_S 60

/* The caller's way to resolve images: `run` is as image_inspect(), which is in a higher layer. */
struct compose_resolver {
    bool (*run)(void *arg, struct image_facts *images, uint32_t count, struct arena *mem,
                struct buf *why);
    void *arg;
    const struct stack_info *deployed; /* NULL: there is no such stack yet */
    /* For each service, the pushed or just built image that has its image's name; without a digest if there is none.
     * NULL: no service has one. */
    const struct image_facts *pushed;
    int64_t now_ms; /* wall clock */
    bool pull;
};

/* The name of each service's image, after a translation without images. */
const struct bytes *compose_image_names(const struct translated *services, struct arena *mem);

/* Sets the images of *options, and replaces *services by a translation with them. A name stands for its pushed image.
 * Any other tag keeps the digest that it has in the deployed stack, as `docker compose up` keeps the image that it has.
 * `pull` and the service's pull_policy can ask the registry instead. False: c->errors says why. */
bool compose_resolve(struct translated *services, struct compose_context *c,
                     const struct compose_project *project, struct translate_options *options,
                     const struct compose_resolver *resolver);

/* The caller adds the origin, `adopt` and `remove_orphans`. It borrows from its arguments. False: it is too large for
 * one request, and c->errors says so. */
bool compose_deployment(struct get_plan *ret, struct compose_context *c,
                        const struct compose_project *project, const struct translated *services,
                        const struct translate_options *options);

#endif
