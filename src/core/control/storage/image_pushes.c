#include "core/control/storage/image_pushes.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/image_rows.h"
#include "core/control/common/reply.h"
#include "core/control/storage/image_catalog.h"
#include "core/control/storage/pushed_tags.h"
#include "core/wire/gen/push.h"
#include "lib/base/mem.h"
#include "lib/base/volume_names.h"

struct push_request {
    struct push_request *next;
    uint64_t task_id;
    enum images_task task;
    struct waiter client;
};

/* Context for handling one request. The handle_*() functions return false if it cannot be decoded. */
struct push_context {
    struct image_pushes *pushes;
    struct context *c;
    struct turn *t;
    const struct incoming *in;
    struct wire_error err;
    struct arena mem;
};

static void remove_request(struct image_pushes *pushes, struct push_request **at)
{
    struct push_request *r = *at;

    *at = r->next;
    pushes->count--;
    mem_free(r);
}

void image_pushes_deinit(struct image_pushes *pushes)
{
    while (pushes->requests)
        remove_request(pushes, &pushes->requests);
}

/* ---- get_pushed ---- */

static uint32_t count_copies(struct push_context *ctx, struct bytes pinned)
{
    const struct members *members = ctx->c->catalog.members;
    uint32_t copies = 0;

    for (const struct member *m = members_first(members); m; m = members_next(members, m))
        copies += node_is_alive(&ctx->c->catalog, &m->id) &&
                  image_rows_has(ctx->t->state, &m->id, pinned);
    return copies;
}

/* Reports the CPU architectures of the live hosts, and how many copies the client should wait for. */
static void describe_hosts(struct push_context *ctx, struct pushed_images *ret)
{
    const struct members *members = ctx->c->catalog.members;
    const struct member *self = members_get(members, &ctx->c->self);
    struct bytes *others =
        arena_array(&ctx->mem, PUSHED_IMAGES_OTHER_ARCHITECTURES_MAX_ITEMS, sizeof(*others));

    if (self && self->row)
        ret->architecture = self->row->architecture;
    ret->other_architectures = others;
    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        uint32_t i = 0;

        if (!m->row || !node_is_alive(&ctx->c->catalog, &m->id))
            continue;
        if (!m->row->architecture.len || bytes_equal(m->row->architecture, ret->architecture)) {
            ret->copies_wanted += ret->copies_wanted < IMAGE_PUSHES_COPIES;
            continue;
        }
        while (i < ret->other_architectures_n && !bytes_equal(others[i], m->row->architecture))
            i++;
        if (i == ret->other_architectures_n && i < PUSHED_IMAGES_OTHER_ARCHITECTURES_MAX_ITEMS)
            others[ret->other_architectures_n++] = m->row->architecture;
    }
}

static bool handle_get_pushed(struct push_context *ctx)
{
    struct get_pushed request;
    struct buf out = {0};

    if (get_pushed_decode(&request, ctx->in->payload, &ctx->mem, &ctx->err) != 0)
        return false;
    struct image_owner owner = image_reference_owner_for(request.stack, request.service);
    struct pushed_image *images = arena_array(&ctx->mem, request.names_n + 1, sizeof(*images));
    struct pushed_images response = {.images = images, .images_n = request.names_n};

    for (uint32_t i = 0; i < request.names_n; i++) {
        if (pushed_tags_find(ctx->t->state, owner, request.names[i], &images[i].metadata,
                             &ctx->mem))
            images[i].copies =
                count_copies(ctx, pushed_tags_pinned_ref(&images[i].metadata, &ctx->mem));
    }
    describe_hosts(ctx, &response);
    pushed_images_encode(&out, &response);
    reply_send(ctx->t, ctx->in, WIRE_PUSHED_IMAGES, &out);
    buf_deinit(&out);
    return true;
}

/* ---- changes ---- */

/* Returns false after sending an error response. */
static bool admit_request(struct push_context *ctx, struct bytes reference)
{
    if (!reference.len || !bytes_equal(reference, image_reference_for_push((struct image_owner){0},
                                                                           reference, &ctx->mem)))
        turn_fail(ctx->t, ctx->in, FAIL_CODE_BAD_REQUEST,
                  "the reference of a pushed image is pushed:OWNER/NAME:TAG");
    else if (members_feature_level(ctx->c->catalog.members) < FEATURE_IMAGES)
        turn_fail(ctx->t, ctx->in, FAIL_CODE_REJECTED,
                  "some hosts run a version without pushed images: upgrade them first");
    else if (ctx->pushes->count >= IMAGE_PUSHES_REQUESTS_MAX)
        turn_fail(ctx->t, ctx->in, FAIL_CODE_BUSY,
                  "this host is receiving too many images: try again");
    else
        return true;
    return false;
}

static void start_task(struct push_context *ctx, enum images_task task, struct bytes order)
{
    struct push_request *r = mem_alloc(sizeof(*r));

    *r = (struct push_request){ctx->pushes->requests, ++ctx->c->last_transfer_id, task,
                               waiter_of(ctx->in)};
    ctx->pushes->requests = r;
    ctx->pushes->count++;
    effects_add(ctx->t->out, &(struct effect){.kind = EFFECT_IMAGES,
                                              .images = {.number = r->task_id,
                                                         .task = task,
                                                         .cluster = ctx->t->post->cluster,
                                                         .order = order}});
}

static bool handle_push_image(struct push_context *ctx)
{
    struct push_order order = {0};
    struct buf encoded = {0};

    if (push_image_decode(&order.request, ctx->in->payload, &ctx->mem, &ctx->err) != 0)
        return false;
    if (!admit_request(ctx, order.request.reference))
        return true;
    if (!order.request.layers_n) /* the first request of a push */
        image_catalog_collect_tags(ctx->c, ctx->t, order.request.reference);
    if (!pushed_tags_can_put(ctx->t->state, order.request.reference)) {
        turn_fail(
            ctx->t, ctx->in, FAIL_CODE_REJECTED,
            "an owner has at most %u pushed tags: remove some with `kith images push --untag`",
            PUSHED_TAGS_MAX);
        return true;
    }
    struct bytes previous =
        pushed_tags_find_previous(ctx->t->state, order.request.reference, &ctx->mem);

    if (previous.len && !image_rows_has(ctx->t->state, &ctx->c->self, previous) &&
        count_copies(ctx, previous))
        order.previous = previous;
    push_order_encode(&encoded, &order);
    start_task(ctx, IMAGES_TASK_PUSH, buf_bytes(&encoded));
    buf_deinit(&encoded);
    return true;
}

static bool handle_put_layer(struct push_context *ctx)
{
    struct put_layer part;

    if (put_layer_decode(&part, ctx->in->payload, &ctx->mem, &ctx->err) != 0)
        return false;
    if (!blob_digest_is_valid(part.blob) || part.offset > part.size ||
        part.data.len > part.size - part.offset)
        turn_fail(ctx->t, ctx->in, FAIL_CODE_BAD_REQUEST,
                  "a part of a layer needs a SHA-256 and data within the stated size");
    else if (admit_request(ctx, part.reference))
        start_task(ctx, IMAGES_TASK_LAYER, ctx->in->payload);
    return true;
}

static bool handle_untag(struct push_context *ctx)
{
    struct untag_image request;
    struct waiter client = waiter_of(ctx->in);

    if (untag_image_decode(&request, ctx->in->payload, &ctx->mem, &ctx->err) != 0)
        return false;
    if (!admit_request(ctx, request.reference))
        return true;
    if (pushed_tags_delete(ctx->c, ctx->t, request.reference))
        waiter_respond_done(&client, ctx->t, (struct bytes){0});
    else
        turn_fail(ctx->t, ctx->in, FAIL_CODE_REJECTED, "there is no tag " BYTES_FMT,
                  BYTES_ARG(request.reference));
    return true;
}

void image_pushes_receive(struct image_pushes *pushes, struct context *c, struct turn *t,
                          const struct incoming *in)
{
    struct push_context ctx = {.pushes = pushes, .c = c, .t = t, .in = in};
    uint32_t kind = in->envelope->kind;
    bool decoded = kind == WIRE_GET_PUSHED   ? handle_get_pushed(&ctx)
                   : kind == WIRE_PUSH_IMAGE ? handle_push_image(&ctx)
                   : kind == WIRE_PUT_LAYER  ? handle_put_layer(&ctx)
                                             : handle_untag(&ctx);

    if (!decoded)
        reply_malformed(t, in, &ctx.err);
    arena_deinit(&ctx.mem);
}

static void finish_push(const struct push_request *r, struct context *c, struct turn *t,
                        struct bytes encoded)
{
    struct arena mem = {0};
    struct push_result result;
    struct wire_error err;

    if (push_result_decode(&result, encoded, &mem, &err) == 0 && result.metadata)
        pushed_tags_put(c, t, result.metadata);
    waiter_respond_stored(&r->client, t, WIRE_PUSH_RESULT, encoded);
    arena_deinit(&mem);
}

bool image_pushes_on_result(struct image_pushes *pushes, struct context *c, struct turn *t,
                            const struct event_data_moved *e)
{
    struct push_request **at = &pushes->requests;

    while (*at && (*at)->task_id != e->number)
        at = &(*at)->next;
    if (!*at)
        return false;
    if (e->why.len)
        waiter_fail(&(*at)->client, t, FAIL_CODE_REJECTED, e->why);
    else if ((*at)->task == IMAGES_TASK_LAYER)
        waiter_respond(&(*at)->client, t, WIRE_LAYER_RECEIVED, e->result);
    else
        finish_push(*at, c, t, e->result);
    remove_request(pushes, at);
    return true;
}
