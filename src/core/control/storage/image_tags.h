#ifndef KITH_CONTROL_IMAGE_TAGS_H
#define KITH_CONTROL_IMAGE_TAGS_H
/* Handles the request resolve_images: resolves tags to digests for a client, with `kith-image resolve`
 * (workload/image/image_resolve.h). */
#include "core/control/common/reply.h"

#define IMAGE_TAGS_REQUESTS_MAX 16u

struct context;
struct resolve_images;
struct service_spec;
struct tag_request;

struct image_tags { /* valid when zeroed */
    struct tag_request *requests;
    uint32_t count;
};

void image_tags_deinit(struct image_tags *tags);

/* Fails with FAIL_CODE_REJECTED while any host runs a version without support for digests. */
void image_tags_resolve(struct image_tags *tags, struct context *c, struct turn *t,
                        const struct incoming *in);
/* Resolves for this host itself, with the logins of these services. Returns the number that the result will have. */
uint64_t image_tags_resolve_for(struct context *c, struct turn *t,
                                const struct resolve_images *request,
                                const struct service_spec *specs, uint32_t specs_n);
/* Handles a task's result. Returns false if the event is not for this module. */
bool image_tags_on_result(struct image_tags *tags, struct turn *t,
                          const struct event_data_moved *e);

#endif
