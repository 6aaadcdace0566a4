#include "daemon/transfer/stream_actor.h"

#include "core/pki/keys.h"
#include "daemon/actor_message.h"
#include "daemon/transfer/data_sender.h"
#include "daemon/transfer/image_tasks.h"
#include "daemon/transfer/move.h"
#include "daemon/transfer/pool_relay.h"
#include "daemon/transfer/pool_watch.h"
#include "daemon/transfer/uploads.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"

#include <inttypes.h>
#include <string.h>

struct stream_actor {
    const struct stream_actor_config *config;
    void *context;
    struct curve keys;
    struct ulid self, boot;
    zsock_t *pipe;
    struct pollset set;
    struct pollset_item jobs;
    struct data_sender *data_sender;
    struct stream_purpose purposes[3];
    struct stream_set_config stream_set_config;
    struct stream_set *streams;
    struct mover_config mover_config;
    struct mover *mover;
    struct uploads uploads;
    struct image_relay_config image_config;
    struct helper_tasks helpers;
    struct image_tasks images;
    struct pool_relay copies;
    struct pool_watch pool;
    struct arena mem;
};

static void on_moved(void *arg, const struct event_data_moved *e)
{
    struct stream_actor *c = arg;
    struct report *r = report_new(EVENT_DATA_MOVED);

    r->event.data_moved = *e;
    r->event.data_moved.why = arena_bytes(&r->mem, e->why);
    r->event.data_moved.result = arena_bytes(&r->mem, e->result);
    actor_msg_send(c->pipe, r);
}

/* The path of a program that is installed next to kith-run. */
static const char *helper_path(const struct stream_actor *c, const char *name, struct arena *mem)
{
    const char *kith_run = c->config->kith_run, *slash = strrchr(kith_run, '/');

    return arena_printf(mem, "%.*s%s", slash ? (int)(slash + 1 - kith_run) : 0, kith_run, name);
}

static void run_backup(struct stream_actor *c, const struct effect_data_backup *e)
{
    struct helper_plan plan = c->copies.plan;

    plan.number = e->number;
    plan.order = e->order;
    plan.name = e->workspace;
    helper_tasks_cancel(&c->helpers, e->workspace);
    if (e->pool)
        pool_watch_begin(&c->pool, clock_now_us());
    if (e->header.len)
        pool_relay_receive(&c->copies, plan, e);
    else if (e->order.len)
        helper_tasks_start(&c->helpers, &plan);
}

static void on_job(struct stream_actor *c, const struct effect *e)
{
    if (e->kind == EFFECT_STREAM) {
        stream_set_effect(c->streams, &e->stream);
    } else if (e->kind == EFFECT_MOVE_DATA) {
        mover_effect(c->mover, &e->move_data);
    } else if (e->kind == EFFECT_BLOB) {
        struct buf why = {0};

        uploads_write(&c->uploads, c->config->data, &e->blob, &why);
        on_moved(c, &(struct event_data_moved){.number = e->blob.number, .why = buf_bytes(&why)});
        buf_deinit(&why);
    } else if (e->kind == EFFECT_IMAGES) {
        image_tasks_effect(&c->images, &e->images);
    } else if (e->kind == EFFECT_DATA_BACKUP) {
        run_backup(c, &e->data_backup);
    } else if (e->kind == EFFECT_RING) {
        c->keys.ring_public = e->ring.ring_public;
        c->keys.ring_secret = e->ring.ring_secret;
    }
}

static void open_images(struct stream_actor *c)
{
    const struct stream_actor_config *config = c->config;

    c->image_config = (struct image_relay_config){
        .set = &c->set,
        .streams = c->streams,
        .store = arena_printf(&c->mem, "%s/images", config->data),
        .kith_image = helper_path(c, "kith-image", &c->mem),
        .image_bytes = arena_printf(&c->mem, "%" PRIu64, config->image_bytes)};
    c->images = (struct image_tasks){.config = &c->image_config,
                                     .relay = image_relay_new(&c->image_config),
                                     .helpers = &c->helpers};
    c->purposes[1] = (struct stream_purpose){
        .name = IMAGE_RELAY_PURPOSE, .accept = image_relay_accept, .arg = c->images.relay};
}

static void open_pool(struct stream_actor *c)
{
    const struct stream_actor_config *config = c->config;

    c->copies = (struct pool_relay){
        .helpers = &c->helpers,
        .streams = c->streams,
        .plan = {.argv = {helper_path(c, "kith-backup", &c->mem), config->data, config->kith_run},
                 .too_large = "the repository has too much to list: use restic itself"}};
    c->pool =
        (struct pool_watch){.helpers = &c->helpers, .plan = &c->copies.plan, .data = config->data};
    c->purposes[2] = (struct stream_purpose){
        .name = POOL_RELAY_PURPOSE, .accept = pool_relay_accept, .arg = &c->copies};
}

static void init_actor(struct stream_actor *c)
{
    const struct stream_actor_config *config = c->config;

    pollset_init(&c->set);
    pollset_add_pipe(&c->set, &c->jobs, zsock_resolve(c->pipe));
    c->data_sender = data_sender_new(&c->set, config->data);
    c->purposes[0] = (struct stream_purpose){
        .name = DATA_SENDER_PURPOSE, .accept = data_sender_accept, .arg = c->data_sender};
    c->stream_set_config =
        (struct stream_set_config){.set = &c->set,
                                   .self = c->self,
                                   .boot = c->boot,
                                   .keys = &c->keys,
                                   .context = c->context,
                                   .purposes = c->purposes,
                                   .purposes_n = sizeof(c->purposes) / sizeof(*c->purposes),
                                   .rate = config->rate};
    c->streams = stream_set_new(&c->stream_set_config);
    c->mover_config = (struct mover_config){.set = &c->set,
                                            .streams = c->streams,
                                            .data = config->data,
                                            .kith_run = config->kith_run,
                                            .default_user = config->default_user,
                                            .image_bytes = config->image_bytes,
                                            .moved = on_moved,
                                            .arg = c};
    c->mover = mover_new(&c->mover_config);
    c->helpers = (struct helper_tasks){.set = &c->set, .done = on_moved, .arg = c};
    open_images(c);
    open_pool(c);
}

static void deinit_actor(struct stream_actor *c)
{
    uploads_deinit(&c->uploads);
    mover_free(c->mover);
    helper_tasks_deinit(&c->helpers);
    stream_set_free(c->streams);
    image_relay_free(c->images.relay);
    arena_deinit(&c->mem);
    data_sender_free(c->data_sender);
    pollset_remove(&c->jobs);
    pollset_deinit(&c->set);
    keys_wipe(&c->keys, sizeof(c->keys));
}

static void poll_once(struct stream_actor *c, bool *ret_end)
{
    kith_time until_us = kith_time_min(stream_set_deadline(c->streams), mover_deadline(c->mover));

    until_us = kith_time_min(until_us, pool_watch_deadline(&c->pool));
    pollset_wait(&c->set, kith_time_min(until_us, uploads_expire(&c->uploads, clock_now_us())));
    if (pollset_ready(&c->jobs)) {
        for (struct job *j; (j = actor_msg_receive(c->pipe, ret_end));) {
            on_job(c, &j->effects.items[0]);
            job_free(j);
        }
    }
    stream_set_tick(c->streams, clock_now_us());
    mover_tick(c->mover, clock_now_us());
    pool_watch_tick(&c->pool, clock_now_us());
}

static void run_actor(zsock_t *pipe, void *arg)
{
    struct stream_actor *c = arg;
    bool end = false;

    c->pipe = pipe;
    init_actor(c);
    zsock_signal(pipe, 0);
    while (!end)
        poll_once(c, &end);
    deinit_actor(c);
    actor_msg_send_exit(pipe);
    mem_free(c);
}

zactor_t *stream_actor_new(const struct stream_actor_config *config, void *context,
                           const struct curve *keys, const struct ulid *self,
                           const struct ulid *boot)
{
    struct stream_actor *c = mem_alloc(sizeof(*c));

    *c = (struct stream_actor){
        .config = config, .context = context, .keys = *keys, .self = *self, .boot = *boot};
    return zactor_new(run_actor, c);
}
