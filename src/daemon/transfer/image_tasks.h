#ifndef KITH_DAEMON_IMAGE_TASKS_H
#define KITH_DAEMON_IMAGE_TASKS_H
/* EFFECT_IMAGES: writes the catalog and uploads of the image store (runtime/images.h), and runs kith-image for the
 * other tasks. */
#include "daemon/transfer/image_relay.h"
#include "wire/event.h"

LIST_HEAD(image_task_list, image_task);

struct image_tasks { /* the caller fills in all but `running`; what it points to is borrowed */
    const struct image_relay_config *config;
    struct image_relay *relay;
    void (*done)(void *arg, const struct event_data_moved *e);
    void *arg;
    struct image_task_list running;
};

void image_tasks_effect(struct image_tasks *all, const struct effect_images *e);

/* Kills those that run. They are not answered. */
void image_tasks_deinit(struct image_tasks *all);

#endif
