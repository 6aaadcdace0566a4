#include "addons/bus/gateway/daemon/gateway_cache.h"

#include "addons/bus/nats/bus_link.h"
#include "addons/bus/rpc/call_cache.h"
#include "core/pki/keys.h"
#include "lib/base/ascii.h"
#include "lib/base/mem.h"

#include <stdio.h>

#define STREAM "KITH-CACHE"
#define PREFIX                                                                                     \
    "$KITH.cache." /* No service can be allowed to publish to a subject that starts with $. */
#define CONFIG                                                                                     \
    "{\"name\": \"" STREAM "\", \"subjects\": [\"" PREFIX "*\"], \"allow_direct\": true, "         \
    "\"max_bytes\": 67108864, \"max_msgs\": 100000, \"max_msgs_per_subject\": 1, "                 \
    "\"max_age\": 86400000000000, \"discard\": \"old\", \"num_replicas\": %d}"

#define LOOKUP_US (500 * KITH_MS)
#define PAUSE_US  (2 * KITH_SEC) /* without lookups, after one got no response */
#define WRITE_US  (10 * KITH_SEC)
#define WRITES_MAX                                                                                 \
    64u /* Further results are not cached, so that the disk never sets the pace of calls. */
#define NO_RESPONDERS 503

struct gateway_cache {
    struct gateway_request create;
    kith_time paused_until_us;
    unsigned writes_n;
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
    if (response)
        g->cache->paused_until_us = 0;
    json_decref(response);
}

static void create_stream(struct gateway *g)
{
    struct gateway_request *r = &g->cache->create;
    struct buf config = {0};

    if (r->token || !gateway_bus_nats(g))
        return;
    buf_printf(&config, CONFIG, nats_server(gateway_bus_nats(g))->clustered ? 3 : 1);
    r->on_reply = on_created;
    (void)gateway_bus_request(
        g, r,
        (struct nats_message){.subject = bytes_str("$JS.API.STREAM.CREATE." STREAM),
                              .payload = buf_bytes(&config)},
        clock_now_us() + WRITE_US);
    buf_deinit(&config);
}

static void on_looked_up(struct gateway *g, void *user, const struct nats_frame *f)
{
    struct cache_lookup *l = user;

    if (!f || nats_frame_status(f) == NO_RESPONDERS) {
        g->cache->paused_until_us = clock_now_us() + PAUSE_US;
        create_stream(g);
    }
    l->on_done(g, l->user, f && !nats_frame_status(f) ? &f->payload : NULL);
}

static void make_key(struct cache_lookup *l, const struct declared_handler *handler,
                     const struct function_input *input)
{
    struct buf text = {0};
    struct key32 digest;

    call_key_print(&text, (struct call_key){&handler->function->spec, input->arguments,
                                            buf_bytes(&input->text)});
    keys_mac(&digest, ulid_bytes(&handler->version->declared.id.spec), "kith cached result",
             buf_bytes(&text));
    buf_reset(&text);
    ascii_print_hex(&text, bytes_of(digest.b, sizeof(digest.b)));
    snprintf(l->key, sizeof(l->key), "%s", buf_cstr(&text));
    buf_deinit(&text);
}

bool gateway_cache_get(struct gateway *g, struct cache_lookup *l,
                       const struct declared_handler *handler, const struct function_input *input)
{
    char subject[128];

    make_key(l, handler, input);
    snprintf(subject, sizeof(subject), "$JS.API.DIRECT.GET." STREAM "." PREFIX "%s", l->key);
    l->request = (struct gateway_request){.on_reply = on_looked_up, .user = l};
    return clock_now_us() >= g->cache->paused_until_us &&
           gateway_bus_request(g, &l->request, (struct nats_message){.subject = bytes_str(subject)},
                               clock_now_us() + LOOKUP_US);
}

static void on_written(struct gateway *g, void *user, const struct nats_frame *f)
{
    (void)f;
    g->cache->writes_n--;
    mem_free(user);
}

void gateway_cache_put(struct gateway *g, const struct cache_lookup *l, struct bytes result)
{
    char subject[128];

    if (g->cache->writes_n == WRITES_MAX)
        return;
    struct gateway_request *r = mem_alloc(sizeof(*r));

    *r = (struct gateway_request){.on_reply = on_written, .user = r};
    snprintf(subject, sizeof(subject), PREFIX "%s", l->key);
    g->cache->writes_n++;
    if (!gateway_bus_request(
            g, r, (struct nats_message){.subject = bytes_str(subject), .payload = result},
            clock_now_us() + WRITE_US))
        on_written(g, r, /* f= */ NULL);
}
