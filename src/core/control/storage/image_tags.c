#include "core/control/storage/image_tags.h"

#include "core/control/common/reply.h"
#include "core/control/secrets/image_logins.h"
#include "core/control/secrets/sealing.h"
#include "core/control/storage/image_catalog.h"
#include "lib/base/mem.h"

struct tag_request {
    struct tag_request *next;
    uint64_t task_id;
    struct waiter client;
};

static void remove_request(struct image_tags *tags, struct tag_request **at)
{
    struct tag_request *r = *at;

    *at = r->next;
    tags->count--;
    mem_free(r);
}

void image_tags_deinit(struct image_tags *tags)
{
    while (tags->requests)
        remove_request(tags, &tags->requests);
}

/* Adds the registry logins with these names, without duplicates. All images of a registry use the same login. */
static void add_logins(struct resolve_order *order, const struct context *c, struct turn *t,
                       const struct bytes *logins, uint32_t logins_n)
{
    struct arena *mem = &t->out->mem;
    struct bytes names[RESOLVE_ORDER_LOGINS_MAX_ITEMS];
    struct bytes *values = arena_array(mem, RESOLVE_ORDER_LOGINS_MAX_ITEMS, sizeof(*values));

    order->logins = values;
    for (uint32_t i = 0; i < logins_n && order->logins_n < RESOLVE_ORDER_LOGINS_MAX_ITEMS; i++) {
        struct bytes name = logins[i];
        uint32_t k = 0;

        while (k < order->logins_n && !bytes_equal(names[k], name))
            k++;
        if (name.len && k == order->logins_n && !sealing_open(&values[k], c, t->state, name, mem))
            names[order->logins_n++] = name;
    }
}

static uint64_t start_task(struct context *c, struct turn *t, const struct resolve_images *request,
                           const struct bytes *logins, uint32_t logins_n)
{
    struct image_host hosts[RESOLVE_ORDER_HOSTS_MAX_ITEMS];
    struct resolve_order order = {.request = *request, .hosts = hosts};
    uint64_t id = ++c->last_transfer_id;
    struct buf encoded = {0};

    order.hosts_n = image_catalog_list_peers(c, hosts, RESOLVE_ORDER_HOSTS_MAX_ITEMS);
    add_logins(&order, c, t, logins, logins_n);
    resolve_order_encode(&encoded, &order);
    effects_add(t->out, &(struct effect){.kind = EFFECT_IMAGES,
                                         .images = {.number = id,
                                                    .task = IMAGES_TASK_RESOLVE,
                                                    .cluster = t->post->cluster,
                                                    .order = buf_bytes(&encoded)}});
    buf_deinit(&encoded);
    return id;
}

uint64_t image_tags_resolve_for(struct context *c, struct turn *t,
                                const struct resolve_images *request,
                                const struct service_spec *specs, uint32_t specs_n)
{
    struct bytes *logins = arena_array(&t->out->mem, specs_n, sizeof(*logins));

    for (uint32_t i = 0; i < specs_n; i++)
        logins[i] = specs[i].container.login;
    return start_task(c, t, request, logins, specs_n);
}

static void start_resolve(struct image_tags *tags, struct context *c, struct turn *t,
                          const struct incoming *in, const struct resolve_images *request)
{
    struct bytes owner = request->service.len ? request->service : request->stack;
    struct bytes *logins = arena_array(&t->out->mem, request->references_n, sizeof(*logins));
    struct tag_request *r = mem_alloc(sizeof(*r));

    for (uint32_t i = 0; i < request->references_n; i++)
        logins[i] = image_logins_choose(t, in, owner, request->references[i], &t->out->mem);
    *r = (struct tag_request){
        tags->requests, start_task(c, t, request, logins, request->references_n), waiter_of(in)};
    tags->requests = r;
    tags->count++;
}

static void send_empty_response(struct turn *t, const struct incoming *in)
{
    struct buf out = {0};

    resolved_images_encode(&out, &(struct resolved_images){0});
    reply_send(t, in, WIRE_RESOLVED_IMAGES, &out);
    buf_deinit(&out);
}

void image_tags_resolve(struct image_tags *tags, struct context *c, struct turn *t,
                        const struct incoming *in)
{
    struct resolve_images request;
    struct arena mem = {0};
    struct wire_error err;

    if (resolve_images_decode(&request, in->payload, &mem, &err) != 0)
        reply_malformed(t, in, &err);
    else if (members_feature_level(c->catalog.members) < FEATURE_IMAGES)
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  "some hosts run a version that cannot pin images: upgrade them first");
    else if (!request.references_n)
        send_empty_response(t, in);
    else if (tags->count >= IMAGE_TAGS_REQUESTS_MAX)
        turn_fail(t, in, FAIL_CODE_BUSY, "this host is resolving too many images: try again");
    else
        start_resolve(tags, c, t, in, &request);
    arena_deinit(&mem);
}

bool image_tags_on_result(struct image_tags *tags, struct turn *t, const struct event_data_moved *e)
{
    struct tag_request **at = &tags->requests;

    while (*at && (*at)->task_id != e->number)
        at = &(*at)->next;
    if (!*at)
        return false;
    if (e->why.len)
        waiter_fail(&(*at)->client, t, FAIL_CODE_NOT_FOUND, e->why);
    else
        waiter_respond(&(*at)->client, t, WIRE_RESOLVED_IMAGES, e->result);
    remove_request(tags, at);
    return true;
}
