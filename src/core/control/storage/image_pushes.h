#ifndef KITH_CONTROL_IMAGE_PUSHES_H
#define KITH_CONTROL_IMAGE_PUSHES_H
/*
 * Receives container images directly from a client, without a registry (proto/push.toml). The client sends:
 *
 * - push_image: the host responds with the layers that it lacks.
 * - put_layer, for each chunk of those layers.
 * - push_image again: the host verifies and unpacks the layers, and updates the tag (pushed_tags.h).
 * - get_pushed, repeatedly, until a second host has the image (image_copies.h).
 */
#include "core/control/common/reply.h"

#define IMAGE_PUSHES_COPIES       2u
#define IMAGE_PUSHES_REQUESTS_MAX 16u /* max requests waiting for the disk */

struct context;
struct push_request;

struct image_pushes { /* valid when zeroed */
    struct push_request *requests;
    uint32_t count;
};

void image_pushes_deinit(struct image_pushes *pushes);

void image_pushes_receive(struct image_pushes *pushes, struct context *c, struct turn *t,
                          const struct incoming *in);
/* Handles a task's result. Returns false if the event is not for this module. */
bool image_pushes_on_result(struct image_pushes *pushes, struct context *c, struct turn *t,
                            const struct event_data_moved *e);

#endif
