#include "daemon/transfer/image_tasks.h"

#include "core/wire/gen/image.h"
#include "daemon/transfer/layer_uploads.h"
#include "lib/os/disk_usage.h"
#include "workload/runtime/images.h"
#include "workload/runtime/rundir.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* ---- the catalog ---- */

static void encode_inventory(struct buf *out, const char *store, struct arena *mem)
{
    uint32_t n;
    const struct bytes *references = images_list_references(store, &n, mem);
    struct image_row *rows = arena_array(mem, n, sizeof(*rows));
    struct image_inventory inventory = {
        .images = rows, .disk_pressure = disk_is_under_pressure(disk_measure(store))};
    struct image image;

    for (uint32_t i = 0; i < n && inventory.images_n < IMAGE_INVENTORY_IMAGES_MAX_ITEMS; i++) {
        if (references[i].len > IMAGE_ROW_REFERENCE_MAX ||
            !images_find(&image, store, references[i], mem))
            continue;
        rows[inventory.images_n++] = (struct image_row){
            references[i], image.config.volumes, image.config.volumes_n, images_bytes(&image)};
        close(image.lock_fd);
    }
    image_inventory_encode(out, &inventory);
}

/* The catalog is not synced, because that would stall this thread's streams. The daemon rewrites it at every start. */
static void store_catalog(const char *store, struct bytes encoded, struct buf *result,
                          struct buf *why)
{
    struct arena mem = {0};

    if (!bytes_equal(rundir_read(store, IMAGES_CATALOG, &mem), encoded) &&
        rundir_write(store, IMAGES_CATALOG, encoded, /* sync= */ false) != 0 && !why->len)
        buf_printf(why, "cannot write %s/" IMAGES_CATALOG ": %s", store, strerror(errno));
    encode_inventory(result, store, &mem);
    arena_deinit(&mem);
}

/* ---- kith-image ---- */

static void start_kith_image(struct image_tasks *tasks, const struct effect_images *e)
{
    const struct image_relay_config *c = tasks->config;
    struct arena mem = {0};
    struct helper_plan plan = {.request_id = e->number,
                               .argv = {c->kith_image, "resolve", c->store},
                               .order = e->order,
                               .too_large_error =
                                   "the descriptions of the images are too large: split the stack"};

    if (e->task == IMAGES_TASK_COPY) {
        plan.argv[1] = "copy";
        plan.argv[3] = arena_str(&mem, e->order);
        plan.argv[4] = c->image_bytes;
    }
    if (e->task == IMAGES_TASK_PRUNE) {
        plan.argv[1] = "sweep";
        plan.argv[3] = "0";
    }
    if (e->task == IMAGES_TASK_RECLAIM)
        plan.argv[1] = "reclaim";
    if (e->task == IMAGES_TASK_PUSH) {
        plan.argv[1] = "accept";
        plan.argv[3] = c->image_bytes;
    }
    helper_tasks_start(tasks->helpers, &plan);
    arena_deinit(&mem);
}

void image_tasks_on_effect(struct image_tasks *tasks, const struct effect_images *e)
{
    struct buf why = {0}, result = {0};

    (void)image_relay_listen(tasks->relay, &e->cluster, &why);
    if (e->task == IMAGES_TASK_CATALOG)
        store_catalog(tasks->config->store, e->order, &result, &why);
    else if (e->task == IMAGES_TASK_LAYER && !why.len)
        layer_uploads_write(tasks->config->store, strtoull(tasks->config->image_bytes, NULL, 10),
                            e->order, &result, &why);
    else if (!why.len)
        start_kith_image(tasks, e);
    if (e->task == IMAGES_TASK_CATALOG || e->task == IMAGES_TASK_LAYER || why.len)
        tasks->helpers->done(tasks->helpers->arg,
                             &(struct event_data_moved){.number = e->number,
                                                        .why = buf_bytes(&why),
                                                        .result = buf_bytes(&result)});
    buf_deinit(&why);
    buf_deinit(&result);
}
