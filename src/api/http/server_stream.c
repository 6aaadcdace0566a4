/* Sends a stream as one open-ended response body: as server-sent events (WHATWG HTML, 9.2), or as plain text in the
 * handler's format. */
#include "api/http/http_stream.h"
#include "api/http/server_internal.h"
#include "lib/os/clock.h"

#include <inttypes.h>
#include <string.h>

/* Libmicrohttpd allocates this per stream, but uses it only for HTTP/1.0. */
#define STREAM_BLOCK 512u
/* An idle stream sends a comment this often, so that proxies keep it open. */
#define STREAM_KEEPALIVE_US (15 * KITH_SEC)

static void write_event(struct buf *out, const struct http_stream_message *m)
{
    if (m->position)
        buf_printf(out, "id: %" PRIu64 "\n", m->position);
    buf_printf(out, "event: %s\ndata: ", m->name);
    buf_append(out, m->json.data, m->json.len);
    buf_str(out, "\n\n");
}

/* Returns false if the stream has no message. */
static bool format_next_message(struct server_request *req)
{
    struct http_stream_message m = {0};
    bool produced = http_stream_next(req->x.stream, &m);

    if (produced && req->x.format)
        req->x.format(&req->x, &m, &req->pending);
    else if (produced)
        write_event(&req->pending, &m);
    buf_deinit(&m.json);
    return produced;
}

/* Returns false if there is nothing to send now. */
static bool refill_pending(struct server_request *req)
{
    /* The buffer is freed each time, so that thousands of idle streams do not keep the memory of their largest
     * message. */
    bool produced = true;

    buf_deinit(&req->pending);
    req->pending_at = 0;
    if (server_is_stopping(req))
        http_stream_end(req->x.stream, "this host is stopping: use another host");
    while (produced && !req->pending.len)
        produced = format_next_message(req);
    if (!produced && req->keepalive_due && !req->x.format && !http_stream_has_ended(req->x.stream))
        buf_str(&req->pending, ":\n\n");
    req->keepalive_due = false;
    return req->pending.len > 0;
}

static ssize_t on_read_body(void *cls, uint64_t position, char *out, size_t max)
{
    struct server_request *req = cls;

    (void)position;
    if (req->x.disconnected)
        return MHD_CONTENT_READER_END_OF_STREAM;
    if (req->pending_at == req->pending.len && !refill_pending(req)) {
        if (http_stream_has_ended(req->x.stream))
            return MHD_CONTENT_READER_END_OF_STREAM;
        req->x.deadline_us = clock_now_us() + STREAM_KEEPALIVE_US;
        http_stream_watch(req->x.stream, req);
        server_suspend(req);
        return 0;
    }
    size_t left = req->pending.len - req->pending_at, n = left < max ? left : max;

    memcpy(out, req->pending.data + req->pending_at, n);
    req->pending_at += n;
    req->sent_bytes += n;
    return (ssize_t)n;
}

enum MHD_Result server_start_stream(struct server_request *req)
{
    struct MHD_Response *r = MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, STREAM_BLOCK,
                                                               on_read_body, req, /* free= */ NULL);

    if (!r)
        return MHD_NO;
    req->x.response.status = 200;
    MHD_add_response_header(r, MHD_HTTP_HEADER_CONTENT_TYPE,
                            req->x.format ? "text/plain; charset=utf-8" : "text/event-stream");
    MHD_add_response_header(r, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
    enum MHD_Result result = MHD_queue_response(req->connection, 200, r);

    MHD_destroy_response(r);
    return result;
}
