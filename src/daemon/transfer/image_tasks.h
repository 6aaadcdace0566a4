#ifndef KITH_DAEMON_IMAGE_TASKS_H
#define KITH_DAEMON_IMAGE_TASKS_H
/* EFFECT_IMAGES: writes the catalog and uploads of the image store (workload/runtime/images.h), and runs kith-image
 * for the other tasks. */
#include "daemon/transfer/helper_tasks.h"
#include "daemon/transfer/image_relay.h"

struct image_tasks { /* the pointers are borrowed */
    const struct image_relay_config *config;
    struct image_relay *relay;
    struct helper_tasks *helpers; /* its done() receives every result */
};

/* `e->order` is the task's input, and `e->number` identifies its result. */
void image_tasks_on_effect(struct image_tasks *tasks, const struct effect_images *e);

#endif
