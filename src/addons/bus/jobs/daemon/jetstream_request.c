#include "addons/bus/jobs/daemon/jetstream_request.h"

#define ATTEMPT_TIMEOUT (3 * KITH_SEC)
#define PAUSE           (250 * KITH_MS)

static void send_attempt(struct gateway *g, void *user);

static void retry_or_give_up(struct gateway *g, void *user)
{
    static const struct jetstream_response late = {
        .refusal = {.code = BUS_UNAVAILABLE,
                    .text = "the message bus does not respond: see `kith why kith-nats`"}};
    struct jetstream_request *r = user;

    if (clock_now_us() < r->deadline_us)
        gateway_timer_set(g, &r->pause, clock_now_us() + PAUSE, send_attempt, r);
    else
        r->on_done(g, r->user, &late);
}

static void on_reply(struct gateway *g, void *user, const struct nats_frame *f)
{
    struct jetstream_request *r = user;
    struct jetstream_response response = {.refusal.code = BUS_UNAVAILABLE};
    json_t *body =
        f && !nats_frame_status(f) ? bus_parse_response(f->payload, &response.refusal) : NULL;

    response.frame = body ? f : NULL;
    response.body = body;
    if (r->on_silence && (!f || nats_frame_status(f)))
        r->on_silence(g, r->user);
    if (body || response.refusal.code != BUS_UNAVAILABLE)
        r->on_done(g, r->user, &response);
    else
        retry_or_give_up(g, r);
    json_decref(body);
}

static void send_attempt(struct gateway *g, void *user)
{
    struct jetstream_request *r = user;

    if (!gateway_bus_request(g, &r->attempt, r->message, clock_now_us() + ATTEMPT_TIMEOUT))
        gateway_timer_set(g, &r->pause, clock_now_us(), retry_or_give_up, r);
}

void jetstream_request_send(struct gateway *g, struct jetstream_request *r, struct nats_message m,
                            void (*on_done)(struct gateway *g, void *user,
                                            const struct jetstream_response *r),
                            void *user)
{
    *r = (struct jetstream_request){.message = m,
                                    .on_done = on_done,
                                    .user = user,
                                    .deadline_us = clock_now_us() + JETSTREAM_TIMEOUT,
                                    .attempt = {.on_reply = on_reply, .user = r}};
    send_attempt(g, r);
}
