#include "daemon/net/dial.h"
#include "lib/base/mem.h"
#include <assert.h>
#include <string.h>

#define EVENTS                                                                                     \
    (ZMQ_EVENT_CONNECTED | ZMQ_EVENT_HANDSHAKE_SUCCEEDED | ZMQ_EVENT_DISCONNECTED |                \
     ZMQ_EVENT_CLOSED | ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL |                                     \
     ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL | ZMQ_EVENT_HANDSHAKE_FAILED_AUTH)

void dial_init(struct dial *d, const struct dial_config *c, struct bytes uri, struct bytes id)
{
    assert(id.len <= sizeof d->id);
    *d = (struct dial){.ctx = c->ctx, .set = c->set, .type = c->type, .id_len = id.len};
    d->uri = bytes_to_str(uri);
    d->on_readable = c->on_readable;
    d->on_event = c->on_event;
    d->arg = c->arg;
    if (id.len > 0)
        memcpy(d->id, id.data, id.len);
    d->websocket = strncmp(d->uri, "ws://", 5) == 0;
    d->backoff_us = DIAL_BACKOFF_US;
}

void dial_deinit(struct dial *d)
{
    dial_close(d);
    mem_free(d->uri);
    d->uri = NULL;
}

void dial_close(struct dial *d)
{
    pollset_remove(&d->item);
    pollset_remove(&d->monitor_item);
    if (d->socket != NULL)
        zmq_socket_monitor(d->socket, /* endpoint= */ NULL, 0);
    sockets_close(&d->monitor);
    sockets_close(&d->socket);
    d->up = d->ws_ready = false;
    d->retry_at_us = 0;
    d->budget = 0;
}

int dial_open(struct dial *d, const struct curve *keys, kith_time now_us)
{
    if (d->socket != NULL || now_us < d->retry_at_us)
        return 0;
    if (!keys->insecure && key32_is_zero(&keys->ring_public))
        return 0;
    int type = d->type == ZMQ_SUB && d->websocket ? ZMQ_XSUB : d->type;
    d->socket = sockets_new_client(d->ctx, type, keys, bytes_of(d->id, d->id_len));
    d->monitor = sockets_new_monitor(d->ctx, d->socket, EVENTS);
    pollset_add(d->set, &d->item, d->socket, d->on_readable, d->arg);
    pollset_add(d->set, &d->monitor_item, d->monitor, d->on_event, d->arg);
    if (strchr(d->uri, '[') != NULL)
        sockets_set(d->socket, ZMQ_IPV6, 1);
    if (type == ZMQ_SUB)
        zmq_setsockopt(d->socket, ZMQ_SUBSCRIBE, "", 0);
    d->retry_at_us = KITH_NEVER;
    if (zmq_connect(d->socket, d->uri) == 0)
        return 0;
    dial_close(d);
    d->retry_at_us = now_us + DIAL_BACKOFF_MAX_US;
    return 1;
}

static void retry_later(struct dial *d, kith_time now_us)
{
    dial_close(d);
    d->retry_at_us = now_us + d->backoff_us;
    d->backoff_us = kith_time_min(2 * d->backoff_us, DIAL_BACKOFF_MAX_US);
}

static void handle_connected(struct dial *d)
{
    static const char all[] = {1}; /* a subscription with an empty prefix */
    d->up = true;
    d->down_reported = false;
    d->backoff_us = DIAL_BACKOFF_US;
    if (d->type == ZMQ_SUB && d->websocket)
        zmq_send(d->socket, all, sizeof all, ZMQ_DONTWAIT);
}

enum dial_event dial_next_event(struct dial *d, kith_time now_us, const char **ret_why)
{
    struct sockets_event e;
    while (d->monitor != NULL && sockets_monitor_read(d->monitor, &e)) {
        if (e.event == ZMQ_EVENT_CONNECTED) {
            if (d->websocket)
                sockets_keep_alive((int)e.value);
            continue;
        }
        bool greeting = e.event == ZMQ_EVENT_HANDSHAKE_SUCCEEDED && d->websocket && !d->ws_ready;
        d->ws_ready = e.event == ZMQ_EVENT_HANDSHAKE_SUCCEEDED && d->websocket;
        if (greeting)
            continue;
        if (e.event == ZMQ_EVENT_HANDSHAKE_SUCCEEDED) {
            handle_connected(d);
            return DIAL_UP;
        }
        if (e.event == ZMQ_EVENT_DISCONNECTED || e.event == ZMQ_EVENT_CLOSED) {
            /* CLOSED means a failed connection attempt. The disconnect after a failed handshake is not reported as
             * DIAL_DOWN. */
            bool went_down = d->up || (e.event == ZMQ_EVENT_CLOSED && !d->down_reported);
            d->up = false;
            d->down_reported = d->down_reported || went_down;
            if (!went_down)
                continue;
            return DIAL_DOWN;
        }
        *ret_why = sockets_describe_failure(&e);
        if (e.event != ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL)
            retry_later(d, now_us);
        return DIAL_FAILED;
    }
    return DIAL_NOTHING;
}
