#include "addons/bus/gateway/daemon/gateway_cache.h"

#include "addons/bus/gateway/daemon/gateway_handler.h"
#include "addons/bus/nats/bus_link.h"
#include "lib/base/mem.h"

#define WRITE_US (10 * KITH_SEC)
#define WRITES_MAX                                                                                 \
    64u /* Further results are not cached, so that the disk never sets the pace of calls. */
#define NO_RESPONDERS 503

struct gateway_cache {
    struct gateway_request create;
    kith_time paused_until_us;
    unsigned writes_n;
    bool exists;
};

struct gateway_cache *gateway_cache_new(void)
{
    return mem_alloc(sizeof(struct gateway_cache));
}

/* After a failure, the next lookup without a response tries again. */
static void on_created(struct gateway *g, void *user, const struct nats_frame *f)
{
    struct bus_refusal refusal;
    json_t *response = f ? bus_parse_response(f->payload, &refusal) : NULL;

    (void)user;
    g->cache->exists = response != NULL;
    if (response)
        g->cache->paused_until_us = 0;
    json_decref(response);
}

static void create_stream(struct gateway *g)
{
    struct gateway_request *r = &g->cache->create;

    if (r->token || !gateway_bus_nats(g))
        return;
    r->on_reply = on_created;
    (void)gateway_bus_request(g, r, shared_cache_create(gateway_bus_nats(g)),
                              clock_now_us() + WRITE_US);
}

void gateway_cache_reconcile(struct gateway *g, bool is_new_connection)
{
    if (is_new_connection)
        g->cache->exists = false;
    for (const struct endpoint *e = gateway_endpoints(g); e && !g->cache->exists; e = e->next) {
        if (e->handler->spec->pure)
            create_stream(g);
    }
}

static void on_looked_up(struct gateway *g, void *user, const struct nats_frame *f)
{
    struct cache_lookup *l = user;

    if (!f || nats_frame_status(f) == NO_RESPONDERS) {
        g->cache->paused_until_us = clock_now_us() + SHARED_CACHE_PAUSE_US;
        create_stream(g);
    }
    l->on_done(g, l->user, f && !nats_frame_status(f) ? &f->payload : NULL);
}

bool gateway_cache_get(struct gateway *g, struct cache_lookup *l,
                       const struct declared_handler *handler, const struct function_input *input)
{
    shared_cache_locate(
        &l->entry, /* service= */ NULL, ulid_bytes(&handler->version->declared.id.spec),
        (struct call_key){&handler->function->spec, input->arguments, buf_bytes(&input->text)});
    l->request = (struct gateway_request){.on_reply = on_looked_up, .user = l};
    return clock_now_us() >= g->cache->paused_until_us &&
           gateway_bus_request(g, &l->request, shared_cache_lookup(&l->entry),
                               clock_now_us() + SHARED_CACHE_LOOKUP_US);
}

static void on_written(struct gateway *g, void *user, const struct nats_frame *f)
{
    (void)f;
    g->cache->writes_n--;
    mem_free(user);
}

void gateway_cache_put(struct gateway *g, const struct cache_lookup *l, struct bytes result)
{
    if (g->cache->writes_n == WRITES_MAX)
        return;
    struct gateway_request *r = mem_alloc(sizeof(*r));

    *r = (struct gateway_request){.on_reply = on_written, .user = r};
    g->cache->writes_n++;
    if (!gateway_bus_request(g, r, shared_cache_store(&l->entry, result),
                             clock_now_us() + WRITE_US))
        on_written(g, r, /* f= */ NULL);
}
