/* API routes that stream changes, events and pub/sub messages. */
#include "api/http/messages.h"
#include "api/v1/native.h"
#include "api/v1/native_request.h"

/* Reads the position to resume from. Returns 0, TARGET_BAD, or TARGET_ABSENT to use the stream's default start. */
static int read_position(const struct exchange *x, bool events, uint64_t *ret)
{
    struct bytes after = target_get(&x->target, "after");

    if (x->last_event.len) /* a reconnecting EventSource repeats its original URL */
        after = x->last_event;
    if (!after.len)
        return TARGET_ABSENT;
    if (!bytes_equal_str(after, "now"))
        return read_number(after, ret);
    if (events) /* event streams start now by default */
        return TARGET_ABSENT;
    *ret = x->hub->directory.index;
    return 0;
}

void native_changes(struct exchange *x)
{
    bool events = target_flag(&x->target, "events");
    struct bytes names[STREAM_SERVICES_MAX], name;
    uint64_t position;
    unsigned n = 0, at = 0;

    while (target_next_value(&x->target, "service", &at, &name)) {
        if (n == STREAM_SERVICES_MAX) {
            response_error(x, 400, "bad_request",
                           "a stream can follow at most %u services: name none to follow all",
                           STREAM_SERVICES_MAX);
            return;
        }
        names[n++] = name;
    }
    int r = read_position(x, events, &position);

    if (r == TARGET_BAD) {
        response_error(x, 400, "bad_request",
                       "after: expected the position of the last event, or now");
        return;
    }
    if (events && (n || target_has(&x->target, "members"))) {
        response_error(x, 400, "bad_request", "an event stream cannot follow anything else");
        return;
    }
    x->stream = events ? http_stream_new_events(x->hub)
                       : http_stream_new(x->hub, names, n, target_flag(&x->target, "members"));
    if (r == 0)
        http_stream_resume(x->stream, position);
    x->state = EXCHANGE_STREAMING;
}

/* ---- messages ---- */

static void on_subscribed(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct subscribe sent;
    struct wire_error err;

    (void)payload;
    if (kind != WIRE_SUBSCRIBED || subscribe_decode(&sent, buf_bytes(&x->call), &x->mem, &err)) {
        response_error(x, 500, "internal", "cannot parse the daemon's response");
        return;
    }
    x->stream = http_stream_new_topics(x->hub, mailbox_new(x->hub->messages, &sent));
    x->state = EXCHANGE_STREAMING;
}

void native_messages(struct exchange *x)
{
    struct bytes patterns[SUBSCRIBE_PATTERNS_MAX_ITEMS], pattern;
    struct subscribe request = {.subscription = messages_next_number(x->hub->messages),
                                .patterns = patterns};
    unsigned at = 0;

    while (target_next_value(&x->target, "pattern", &at, &pattern)) {
        if (request.patterns_n == SUBSCRIBE_PATTERNS_MAX_ITEMS) {
            response_error(x, 400, "bad_request", "a stream can have at most %u patterns",
                           SUBSCRIBE_PATTERNS_MAX_ITEMS);
            return;
        }
        patterns[request.patterns_n++] = pattern;
    }
    if (request.patterns_n == 0) {
        response_error(x, 400, "bad_request",
                       "pattern: expected the topics to subscribe to, such as deploy.*.web");
    } else if (request.subscription == 0) {
        x->response.retry_after = "5";
        response_error(x, 429, "busy", "too many message streams: try again, or use another host");
    } else {
        native_request(x, WIRE_SUBSCRIBE, &request, on_subscribed);
    }
}
