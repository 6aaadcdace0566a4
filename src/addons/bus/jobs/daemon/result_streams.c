#include "addons/bus/jobs/daemon/result_streams.h"

#include "addons/bus/gateway/daemon/gateway_bus.h"
#include "addons/bus/jobs/queue_stream.h"
#include "addons/bus/nats/bus_link.h"
#include "lib/base/mem.h"

#include <stdlib.h>
#include <string.h>

#define CREATE_TIMEOUT (3 * KITH_SEC)
#define RETRY_INTERVAL KITH_SEC
#define MEMORY         (5 * KITH_MIN) /* after which an owner's stream is checked again */

struct owner_stream {
    char *owner;
    bool exists;
    struct bus_refusal refusal; /* The code is 0 unless the last attempt was refused. */
    kith_time requested_us;
    struct gateway_request create;
    struct gateway_timer expiry;
    struct owner_stream *next;
};

static struct owner_stream *known;

static void forget_owner(struct gateway *g, void *user)
{
    struct owner_stream *s = user, **link = &known;

    while (*link != s)
        link = &(*link)->next;
    *link = s->next;
    gateway_bus_cancel(g, &s->create);
    mem_free(s->owner);
    mem_free(s);
}

static void on_created(struct gateway *g, void *user, const struct nats_frame *f)
{
    struct owner_stream *s = user;
    struct bus_refusal refusal = {0};

    (void)g;
    if (!f || nats_frame_status(f))
        return;
    json_t *info = bus_parse_response(f->payload, &refusal);

    /* An administrator may have changed its limits. */
    s->exists = info || strstr(refusal.text, "already in use");
    if (s->exists || refusal.code == BUS_UNAVAILABLE)
        refusal.code = 0;
    else if (!s->refusal.code)
        kith_progress("cannot create the stream for the results of %s: %s", s->owner, refusal.text);
    s->refusal = refusal;
    json_decref(info);
}

static struct owner_stream *find_or_add_owner(struct gateway *g, struct bytes owner)
{
    struct owner_stream *s = known;

    while (s && !bytes_equal_str(owner, s->owner))
        s = s->next;
    if (s)
        return s;
    s = mem_alloc(sizeof(*s));
    *s = (struct owner_stream){
        .owner = bytes_to_str(owner), .create = {.on_reply = on_created, .user = s}, .next = known};
    gateway_timer_set(g, &s->expiry, clock_now_us() + MEMORY, forget_owner, s);
    return known = s;
}

static void request_creation(struct gateway *g, struct owner_stream *s)
{
    struct nats *n = gateway_bus_nats(g);
    struct bytes owner = bytes_str(s->owner);
    struct arena mem = {0};

    if (!n || s->create.token ||
        (s->requested_us && clock_now_us() < s->requested_us + RETRY_INTERVAL))
        return;
    json_t *config = queue_stream_results_config(owner, nats_server(n)->clustered ? 3 : 1);
    char *text = json_dumps(config, JSON_COMPACT);
    const char *subject =
        arena_printf(&mem, "$JS.API.STREAM.CREATE.%s", queue_stream_results_name(owner, &mem));

    s->requested_us = clock_now_us();
    (void)gateway_bus_request(
        g, &s->create,
        (struct nats_message){.subject = bytes_str(subject), .payload = bytes_str(text)},
        s->requested_us + CREATE_TIMEOUT);
    free(text);
    json_decref(config);
    arena_deinit(&mem);
}

bool result_streams_ensure(struct gateway *g, struct bytes owner, const char **ret_refusal)
{
    struct owner_stream *s = find_or_add_owner(g, owner);

    if (!s->exists)
        request_creation(g, s);
    *ret_refusal = s->refusal.code && !s->create.token ? s->refusal.text : NULL;
    return s->exists;
}

void result_streams_recreate(struct gateway *g, struct bytes owner)
{
    request_creation(g, find_or_add_owner(g, owner));
}
