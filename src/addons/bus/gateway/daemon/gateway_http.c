#include "addons/bus/gateway/daemon/gateway_http.h"

#include "addons/bus/gateway/daemon/gateway_feed.h"
#include "addons/bus/gateway/daemon/gateway_routes.h"
#include "addons/bus/rpc/function_payload.h"
#include "lib/base/ascii.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"

#include <bsd/sys/queue.h>
#include <microhttpd.h>
#include <netinet/in.h>
#include <strings.h>
#include <sys/epoll.h>

#define CONNECTIONS_MAX        16384u
#define SOURCE_CONNECTIONS_MAX 1024u
#define SOURCE_BYTES_MAX       (64u << 20) /* of the large bodies from one address */
#define LARGE_BODY             16384u
#define STACK_REQUESTS_MAX     512u
#define IDLE_S                 120u
#define ACCEPT_MAX             64
#define IDENTIFY_US            (10 * KITH_SEC) /* for a daemon that restarts */
/* Most clients read no response before they have sent their body, so a refused body is discarded up to this size. */
#define DISCARD_MAX (16u << 20)

enum phase { READING, IDENTIFYING, ROUTED, ANSWERED };

struct request {
    struct http_exchange x; /* must be first */
    struct MHD_Connection *connection;
    enum phase phase;
    uint32_t source;
    kith_time read_us; /* when it was complete */
    struct buf body;
    uint64_t received;
    enum gateway_error refusal;  /* of the body */
    struct directory *directory; /* a reference, for x.caller */
    bool is_suspended;
    unsigned status;
    struct MHD_Response *response;
    LIST_ENTRY(request) link;
};

struct gateway_http {
    struct MHD_Daemon *daemon;
    LIST_HEAD(request_list, request) requests;
    bool has_work;
    kith_time due_us;
};

static struct bytes find_value(const struct http_exchange *x, enum MHD_ValueKind kind,
                               const char *name)
{
    const char *value =
        MHD_lookup_connection_value(((const struct request *)x)->connection, kind, name);

    return bytes_str(value ? value : "");
}

struct bytes gateway_http_header(const struct http_exchange *x, const char *name)
{
    return find_value(x, MHD_HEADER_KIND, name);
}

struct bytes gateway_http_query(const struct http_exchange *x, const char *name)
{
    return find_value(x, MHD_GET_ARGUMENT_KIND, name);
}

/* ---- responses ---- */

void gateway_http_respond(struct gateway *g, struct http_exchange *x,
                          const struct http_reply *reply)
{
    struct request *r = (struct request *)x;
    char *type = bytes_to_str(reply->type.len ? reply->type : bytes_str(FUNCTION_JSON_TYPE));

    r->phase = ANSWERED;
    r->status = reply->status;
    r->response = MHD_create_response_from_buffer(
        reply->body.len, (void *)(uintptr_t)reply->body.data, MHD_RESPMEM_MUST_COPY);
    MHD_add_response_header(r->response, MHD_HTTP_HEADER_CONTENT_TYPE, type);
    for (size_t i = 0; i < sizeof(reply->headers) / sizeof(*reply->headers); i++) {
        if (reply->headers[i].value)
            MHD_add_response_header(r->response, reply->headers[i].name, reply->headers[i].value);
    }
    if (g->stopping)
        MHD_add_response_header(r->response, MHD_HTTP_HEADER_CONNECTION, "close");
    if (r->is_suspended) {
        MHD_resume_connection(r->connection);
        g->http->has_work = true;
    }
    r->is_suspended = false;
    mem_free(type);
}

void gateway_http_fail(struct gateway *g, struct http_exchange *x, enum gateway_error error,
                       const char *why)
{
    struct buf body = {0};

    gateway_error_print(&body, error, why);
    gateway_http_respond(
        g, x,
        &(struct http_reply){.status = gateway_error_status(error), .body = buf_bytes(&body)});
    buf_deinit(&body);
}

/* ---- callers ---- */

static struct bytes read_bearer_token(const struct request *r)
{
    static const char scheme[] = "Bearer ";
    struct bytes value = gateway_http_header(&r->x, MHD_HTTP_HEADER_AUTHORIZATION);
    size_t len = sizeof(scheme) - 1;

    return strncasecmp((const char *)value.data, scheme, len) == 0
               ? bytes_of(value.data + len, value.len - len)
               : (struct bytes){0};
}

static bool is_stack_flooding(const struct gateway_http *h, const struct gateway_instance *caller)
{
    const struct request *r;
    unsigned count = 0;

    LIST_FOREACH(r, &h->requests, link)
    count += r->phase == ROUTED && bytes_equal(r->x.caller->stack, caller->stack);
    return count >= STACK_REQUESTS_MAX;
}

static void route_request(struct gateway *g, struct request *r,
                          const struct gateway_instance *caller)
{
    if (is_stack_flooding(g->http, caller)) {
        gateway_http_fail(g, &r->x, GATEWAY_OVERLOADED,
                          "the caller's stack has too many requests in progress on this host");
        return;
    }
    r->phase = ROUTED;
    r->directory = directory_ref(g->directory);
    r->x.caller = caller;
    gateway_routes_dispatch(g, &r->x);
}

/* The directory may lack a new container, or still have the previous owner of its address. So a caller whose process
 * is not known to be alive waits for a directory that is newer than its request. */
static void identify_caller(struct gateway *g, struct request *r)
{
    const struct gateway_instance *caller =
        directory_find_caller(g->directory, r->source, read_bearer_token(r));
    bool is_current = gateway_feed_current_us(g) >= r->read_us;

    if (caller && (is_current || gateway_feed_is_alive(caller->pid)))
        route_request(g, r, caller);
    else if (is_current)
        gateway_http_fail(g, &r->x, GATEWAY_UNKNOWN_CALLER,
                          "the caller is no service of this host. On the host's network, send "
                          "`Authorization: Bearer ${token}`");
    else if (clock_now_us() > r->read_us + IDENTIFY_US)
        gateway_http_fail(g, &r->x, GATEWAY_NO_BUS,
                          "the caller cannot be identified while this host's kithd is down");
    else
        gateway_feed_refresh(g);
}

void gateway_http_on_poll(struct gateway *g)
{
    struct request *r;

    LIST_FOREACH(r, &g->http->requests, link)
    {
        if (r->phase == IDENTIFYING)
            identify_caller(g, r);
    }
}

/* ---- requests ---- */

static size_t count_buffered(const struct gateway_http *h, uint32_t source)
{
    const struct request *r;
    size_t bytes = 0;

    LIST_FOREACH(r, &h->requests, link)
    bytes += r->source == source ? r->body.len : 0;
    return bytes;
}

static void refuse_body(struct gateway *g, struct request *r)
{
    gateway_http_fail(
        g, &r->x, r->refusal,
        r->refusal == GATEWAY_TOO_LARGE
            ? "the body is larger than 1,000,000 bytes: store the data elsewhere, and send a reference"
            : "the caller has too many large requests in progress");
}

static struct request *begin_request(struct gateway *g, struct MHD_Connection *connection,
                                     const char *path, const char *method)
{
    const struct sockaddr_in *from =
        (const void *)MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)
            ->client_addr;
    struct request *r = mem_alloc(sizeof(*r));
    uint64_t size;

    *r = (struct request){.x = {.method = method, .path = path},
                          .connection = connection,
                          .source = ntohl(from->sin_addr.s_addr)};
    LIST_INSERT_HEAD(&g->http->requests, r, link);
    g->busy_n++;
    if (ascii_read_number(gateway_http_header(&r->x, MHD_HTTP_HEADER_CONTENT_LENGTH), UINT64_MAX,
                          &size) &&
        size > GATEWAY_BODY_MAX) {
        r->refusal = GATEWAY_TOO_LARGE;
        if (size > DISCARD_MAX || gateway_http_header(&r->x, MHD_HTTP_HEADER_EXPECT).len)
            refuse_body(g, r);
    }
    return r;
}

static void read_body(struct gateway *g, struct request *r, const char *data, size_t len)
{
    r->received += len;
    if (r->received > GATEWAY_BODY_MAX)
        r->refusal = GATEWAY_TOO_LARGE;
    else if (r->received > LARGE_BODY && count_buffered(g->http, r->source) > SOURCE_BYTES_MAX)
        r->refusal = GATEWAY_OVERLOADED;
    if (r->refusal)
        buf_deinit(&r->body);
    else
        buf_append(&r->body, data, len);
}

static void finish_reading(struct gateway *g, struct request *r)
{
    r->phase = IDENTIFYING;
    r->read_us = clock_now_us();
    r->x.body = buf_bytes(&r->body);
    if (r->refusal)
        refuse_body(g, r);
    else
        identify_caller(g, r);
    r->is_suspended = r->phase != ANSWERED;
    if (r->is_suspended)
        MHD_suspend_connection(r->connection);
}

static enum MHD_Result on_request(void *arg, struct MHD_Connection *connection, const char *path,
                                  const char *method, const char *version, const char *data,
                                  size_t *len, void **state)
{
    struct request *r = *state;

    (void)version;
    if (!r) {
        r = *state = begin_request(arg, connection, path, method);
    } else if (*len) {
        read_body(arg, r, data, *len);
        *len = 0;
    } else if (r->phase == READING) {
        finish_reading(arg, r);
    }
    if (r->phase == ANSWERED)
        return MHD_queue_response(connection, r->status, r->response);
    return r->received > DISCARD_MAX ? MHD_NO : MHD_YES;
}

/* libmicrohttpd does not end a suspended request, so no route still has this one. */
static void on_request_end(void *arg, struct MHD_Connection *connection, void **state,
                           enum MHD_RequestTerminationCode code)
{
    struct gateway *g = arg;
    struct request *r = *state;

    (void)connection;
    (void)code;
    if (!r)
        return;
    LIST_REMOVE(r, link);
    g->busy_n--;
    if (r->response)
        MHD_destroy_response(r->response);
    directory_unref(r->directory);
    buf_deinit(&r->body);
    mem_free(r);
    *state = NULL;
}

/* ---- the server ---- */

bool gateway_http_start(struct gateway *g)
{
    struct gateway_http *h = g->http = mem_alloc(sizeof(*h));

    h->daemon = MHD_start_daemon(
        MHD_USE_EPOLL | MHD_USE_NO_LISTEN_SOCKET | MHD_ALLOW_SUSPEND_RESUME | MHD_USE_TURBO, 0,
        NULL, NULL, on_request, g, MHD_OPTION_NOTIFY_COMPLETED, on_request_end, g,
        MHD_OPTION_CONNECTION_LIMIT, CONNECTIONS_MAX, MHD_OPTION_PER_IP_CONNECTION_LIMIT,
        SOURCE_CONNECTIONS_MAX, MHD_OPTION_CONNECTION_TIMEOUT, IDLE_S, MHD_OPTION_END);
    if (h->daemon)
        gateway_watch(g, GATEWAY_SOURCE_CALLERS,
                      MHD_get_daemon_info(h->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd, EPOLLIN);
    return h->daemon != NULL;
}

void gateway_http_accept(struct gateway *g, int listen_fd)
{
    for (int i = 0; i < ACCEPT_MAX; i++) {
        struct sockaddr_in from;
        socklen_t len = sizeof(from);
        int fd = accept4(listen_fd, (struct sockaddr *)&from, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);

        if (fd < 0)
            return;
        /* This closes `fd` on failure. */
        (void)MHD_add_connection(g->http->daemon, fd, (const struct sockaddr *)&from, len);
        g->http->has_work = true;
    }
}

kith_time gateway_http_run(struct gateway *g, bool is_readable)
{
    struct gateway_http *h = g->http;
    MHD_UNSIGNED_LONG_LONG ms;

    if (!is_readable && !h->has_work && clock_now_us() < h->due_us)
        return h->due_us;
    h->has_work = false;
    MHD_run(h->daemon);
    h->due_us = MHD_get_timeout(h->daemon, &ms) == MHD_YES
                    ? clock_now_us() + (kith_time)ms * KITH_MS
                    : KITH_NEVER;
    return h->has_work ? 0 : h->due_us;
}
