#ifndef KITH_CONTROL_IMAGE_TAGS_H
#define KITH_CONTROL_IMAGE_TAGS_H
/* Message resolve_images: this host looks up tags for a client, with `kith-image resolve`
 * (workload/image/image_resolve.h). */
#include "core/control/common/reply.h"

#define IMAGE_TAGS_REQUESTS_MAX 16u

struct context;
struct tag_request;

struct image_tags { /* a zeroed one is valid */
    struct tag_request *requests;
    uint32_t count;
};

void image_tags_deinit(struct image_tags *all);

/* Fails with FAIL_CODE_REJECTED while some hosts run a version that knows no digests. */
void image_tags_resolve(struct image_tags *all, struct context *c, struct turn *t,
                        const struct incoming *in);
/* False: it is the answer to something else. */
bool image_tags_answered(struct image_tags *all, struct turn *t, const struct event_data_moved *e);

#endif
