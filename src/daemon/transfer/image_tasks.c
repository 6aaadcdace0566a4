#include "daemon/transfer/image_tasks.h"

#include "base/mem.h"
#include "daemon/transfer/layer_uploads.h"
#include "daemon/transfer/program.h"
#include "os/file.h"
#include "runtime/images.h"
#include "runtime/rundir.h"
#include "wire/frame.h"
#include "wire/gen/image.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define RESULT_MAX (FRAME_MAX_BYTES - 4096)

struct image_task {
    LIST_ENTRY(image_task) others;
    struct image_tasks *all;
    uint64_t number;
    struct program program;
    int file; /* in memory: the order, which kith-image replaces with its result */
};

/* ---- the catalog ---- */

static void list_present(struct buf *out, const char *store, struct arena *mem)
{
    uint32_t n;
    const struct bytes *references = images_references(store, &n, mem);
    struct image_row *rows = arena_array(mem, n, sizeof(*rows));
    struct image_inventory inventory = {.images = rows};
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

/* It is not synced, which would stall this thread's streams: a daemon that starts writes it again. */
static void store_catalog(const char *store, struct bytes encoded, struct buf *result,
                          struct buf *why)
{
    struct arena mem = {0};

    if (!bytes_equal(rundir_read(store, IMAGES_CATALOG, &mem), encoded) &&
        rundir_write(store, IMAGES_CATALOG, encoded, /* sync= */ false) != 0 && !why->len)
        buf_printf(why, "cannot write %s/" IMAGES_CATALOG ": %s", store, strerror(errno));
    list_present(result, store, &mem);
    arena_deinit(&mem);
}

/* ---- kith-image ---- */

static void drop(struct image_task *task)
{
    program_stop(&task->program);
    if (task->file >= 0)
        close(task->file);
    LIST_REMOVE(task, others);
    mem_free(task);
}

static void on_ended(void *arg, int status, const char *why)
{
    struct image_task *task = arg;
    struct event_data_moved e = {.number = task->number};
    struct arena mem = {0};
    struct buf result = {0};

    if (status != 0)
        e.why = bytes_str(program_words(&task->program, why));
    else if (file_read(&result, arena_printf(&mem, "/proc/self/fd/%d", task->file), RESULT_MAX))
        e.why = bytes_str("the descriptions of the images are too large: split the stack");
    else
        e.result = buf_bytes(&result);
    task->all->done(task->all->arg, &e);
    drop(task);
    buf_deinit(&result);
    arena_deinit(&mem);
}

static void start(struct image_tasks *all, const struct effect_images *e, struct buf *why)
{
    const struct image_relay_config *c = all->config;
    struct image_task *task = mem_alloc(sizeof(*task));
    struct arena mem = {0};
    struct program_plan plan = {
        .argv = {c->kith_image, "resolve", c->store}, .ended = on_ended, .arg = task};

    if (e->task == IMAGES_TASK_COPY) {
        plan.argv[1] = "copy";
        plan.argv[3] = arena_str(&mem, e->order);
        plan.argv[4] = c->image_bytes;
    }
    if (e->task == IMAGES_TASK_PRUNE) {
        plan.argv[1] = "sweep";
        plan.argv[3] = "0";
    }
    if (e->task == IMAGES_TASK_PUSH) {
        plan.argv[1] = "accept";
        plan.argv[3] = c->image_bytes;
    }
    task->all = all;
    task->number = e->number;
    task->file = plan.hand_fd = memfd_create("images", MFD_CLOEXEC);
    LIST_INSERT_HEAD(&all->running, task, others);
    if (task->file < 0 || write(task->file, e->order.data, e->order.len) != (ssize_t)e->order.len)
        buf_printf(why, "cannot run kith-image: %s", strerror(errno));
    if (why->len || program_start(&task->program, c->set, &plan, why) != 0)
        drop(task);
    arena_deinit(&mem);
}

void image_tasks_effect(struct image_tasks *all, const struct effect_images *e)
{
    struct buf why = {0}, result = {0};

    (void)image_relay_listen(all->relay, &e->cluster, &why);
    if (e->task == IMAGES_TASK_CATALOG)
        store_catalog(all->config->store, e->order, &result, &why);
    else if (e->task == IMAGES_TASK_LAYER && !why.len)
        layer_uploads_write(all->config->store, strtoull(all->config->image_bytes, NULL, 10),
                            e->order, &result, &why);
    else if (!why.len)
        start(all, e, &why);
    if (e->task == IMAGES_TASK_CATALOG || e->task == IMAGES_TASK_LAYER || why.len)
        all->done(all->arg, &(struct event_data_moved){.number = e->number,
                                                       .why = buf_bytes(&why),
                                                       .result = buf_bytes(&result)});
    buf_deinit(&why);
    buf_deinit(&result);
}

void image_tasks_deinit(struct image_tasks *all)
{
    struct image_task *task, *next;

    LIST_FOREACH_SAFE(task, &all->running, others, next)
    drop(task);
}
