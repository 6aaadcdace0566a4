/* Sends a stream as one open-ended response body: as server-sent events (WHATWG HTML, 9.2), or as plain text in the
 * handler's format. */
#include "api/http/http_stream.h"
#include "api/http/server_internal.h"
#include "lib/os/clock.h"

#include <inttypes.h>
#include <string.h>

/* Libmicrohttpd allocates this per stream, but uses it only for HTTP/1.0. */
#define STREAM_BLOCK 512u
#define STREAM_QUIET_US                                                                            \
    (15 * KITH_SEC) /* An idle stream sends a comment this often, so that proxies keep it open. */

static void write_event(struct buf *out, const struct http_stream_message *m)
{
    if (m->position)
        buf_printf(out, "id: %" PRIu64 "\n", m->position);
    buf_printf(out, "event: %s\ndata: ", m->name);
    buf_append(out, m->json.data, m->json.len);
    buf_str(out, "\n\n");
}

/* Returns false if the stream has no message. */
static bool tell_next(struct visit *v)
{
    struct http_stream_message m = {0};
    bool some = http_stream_next(v->x.stream, &m);

    if (some && v->x.tells)
        v->x.tells(&v->x, &m, &v->pending);
    else if (some)
        write_event(&v->pending, &m);
    buf_deinit(&m.json);
    return some;
}

/* Returns false if there is nothing to send now. */
static bool fill(struct visit *v)
{
    /* The buffer is freed each time, so that thousands of idle streams do not keep the memory of their largest
     * message. */
    bool some = true;

    buf_deinit(&v->pending);
    v->pending_at = 0;
    if (server_is_ending(v))
        http_stream_end(v->x.stream, "this host is stopping: use another host");
    while (some && !v->pending.len)
        some = tell_next(v);
    if (!some && v->quiet && !v->x.tells && !http_stream_has_ended(v->x.stream))
        buf_str(&v->pending, ":\n\n");
    v->quiet = false;
    return v->pending.len > 0;
}

static ssize_t more(void *cls, uint64_t position, char *room, size_t max)
{
    struct visit *v = cls;

    (void)position;
    if (v->x.gone)
        return MHD_CONTENT_READER_END_OF_STREAM;
    if (v->pending_at == v->pending.len && !fill(v)) {
        if (http_stream_has_ended(v->x.stream))
            return MHD_CONTENT_READER_END_OF_STREAM;
        v->x.until_us = clock_now_us() + STREAM_QUIET_US;
        http_stream_sleep(v->x.stream, v);
        server_suspend(v);
        return 0;
    }
    size_t left = v->pending.len - v->pending_at, n = left < max ? left : max;

    memcpy(room, v->pending.data + v->pending_at, n);
    v->pending_at += n;
    v->sent += n;
    return (ssize_t)n;
}

enum MHD_Result server_stream(struct visit *v)
{
    struct MHD_Response *r = MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, STREAM_BLOCK, more,
                                                               v, /* free= */ NULL);

    if (!r)
        return MHD_NO;
    v->x.answer.status = 200;
    MHD_add_response_header(r, MHD_HTTP_HEADER_CONTENT_TYPE,
                            v->x.tells ? "text/plain; charset=utf-8" : "text/event-stream");
    MHD_add_response_header(r, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
    enum MHD_Result result = MHD_queue_response(v->connection, 200, r);

    MHD_destroy_response(r);
    return result;
}
