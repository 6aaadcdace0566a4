#include "lib/os/http_client.h"

#include "lib/base/buf.h"
#include "lib/base/ipaddr.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/curl_calls.h"
#include "lib/os/listen.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/epoll.h>

#define WAIT_US    KITH_SEC /* libcurl shortens it to its own next timeout */
#define HEADER_MAX 256

struct http_group {
    const struct curl_calls *curl;
    CURLM *multi; /* owns the connections */
    int epoll_fd; /* -1: libcurl polls its sockets itself */
    uint32_t tag;
    kith_time deadline_us;
};

struct http_client {
    const struct curl_calls *curl; /* NULL before the first request */
    CURL *easy;
    struct curl_slist *headers, *connect_to;
    struct http_group *own_group;  /* private group for http_client_send() */
    struct http_group *running_in; /* NULL: no request is in progress */
    size_t read_left, kept_max;
    struct buf body;
    struct http_response response;
    char error[CURL_ERROR_SIZE];
};

/* ---- one request ---- */

static size_t on_body_data(const char *data, size_t size, size_t count, void *arg)
{
    struct http_client *c = arg;
    size_t len = size * count, space = c->kept_max - c->body.len;

    buf_append(&c->body, data, len < space ? len : space);
    if (len > c->read_left)
        return 0;
    c->read_left -= len;
    return len;
}

/* Trailers arrive here too. */
static size_t on_header(const char *data, size_t size, size_t count, void *arg)
{
    static const char name[] = "cache-control:", directive[] = "max-age=", grpc[] = "grpc-status:";
    struct http_response *r = arg;
    char line[HEADER_MAX] = {0};

    memcpy(line, data, size * count < sizeof(line) ? size * count : sizeof(line) - 1);
    const char *found = strcasestr(line, directive);

    if (found && strncasecmp(line, name, strlen(name)) == 0) {
        r->has_max_age = true;
        r->max_age_s = strtol(found + strlen(directive), NULL, 10);
    }
    if (strncasecmp(line, grpc, strlen(grpc)) == 0)
        r->grpc_status = (int)strtol(line + strlen(grpc), NULL, 10);
    return size * count;
}

static curl_socket_t open_unless_link_local(void *arg, curlsocktype purpose,
                                            struct curl_sockaddr *to)
{
    char text[INET6_ADDRSTRLEN];

    (void)arg;
    (void)purpose;
    listen_format_address(text, sizeof(text), &to->addr);
    if (ipaddr_scope(bytes_str(text)) == IPADDR_LINK_LOCAL)
        return CURL_SOCKET_BAD;
    return socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
}

static int skip_time_wait(void *arg, curl_socket_t fd, curlsocktype purpose)
{
    (void)arg;
    (void)purpose;
    (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1},
                     sizeof(struct linger));
    return CURL_SOCKOPT_OK;
}

static void set_connection_options(struct http_client *c, const struct http_call *call)
{
    const struct curl_calls *curl = c->curl;
    long http2 = strncmp(call->url, "https", 5) == 0 ? CURL_HTTP_VERSION_2TLS
                                                     : CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE;

    curl->slist_free_all(c->connect_to);
    c->connect_to = call->connect_to ? curl->slist_append(NULL, call->connect_to) : NULL;
    curl->easy_setopt(c->easy, CURLOPT_CONNECT_TO, c->connect_to);
    curl->easy_setopt(c->easy, CURLOPT_FRESH_CONNECT, (long)call->own_connection);
    curl->easy_setopt(c->easy, CURLOPT_FORBID_REUSE, (long)call->own_connection);
    curl->easy_setopt(c->easy, CURLOPT_CONNECT_ONLY, (long)call->connect_only);
    if (call->no_link_local)
        curl->easy_setopt(c->easy, CURLOPT_OPENSOCKETFUNCTION, open_unless_link_local);
    if (call->no_time_wait)
        curl->easy_setopt(c->easy, CURLOPT_SOCKOPTFUNCTION, skip_time_wait);
    curl->easy_setopt(c->easy, CURLOPT_CONNECTTIMEOUT_MS,
                      (long)(call->connect_timeout_us / KITH_MS));
    if (call->http2)
        curl->easy_setopt(c->easy, CURLOPT_HTTP_VERSION, http2);
}

static void set_transport_options(struct http_client *c, const struct http_call *call)
{
    const struct curl_calls *curl = c->curl;
    long timeout_ms = (long)(call->timeout_us / KITH_MS);
    struct curl_blob ca = {.data = (void *)(uintptr_t)call->ca_certificates.data,
                           .len = call->ca_certificates.len,
                           .flags = CURL_BLOB_COPY};

    curl->easy_setopt(c->easy, CURLOPT_NOSIGNAL, 1L);
    curl->easy_setopt(c->easy, CURLOPT_PROTOCOLS_STR, "http,https");
    if (call->timeout_us != KITH_NEVER)
        curl->easy_setopt(c->easy, CURLOPT_TIMEOUT_MS, timeout_ms > 0 ? timeout_ms : 1L);
    curl->easy_setopt(c->easy, CURLOPT_QUICK_EXIT, 1L); /* a name lookup that hangs is abandoned */
    if (!call->uses_proxy)
        curl->easy_setopt(c->easy, CURLOPT_PROXY, "");
    if (call->skip_tls_verify) {
        curl->easy_setopt(c->easy, CURLOPT_SSL_VERIFYPEER, 0L);
        curl->easy_setopt(c->easy, CURLOPT_SSL_VERIFYHOST, 0L);
    }
    if (ca.len > 0) {
        curl->easy_setopt(c->easy, CURLOPT_CAINFO_BLOB, &ca);
        curl->easy_setopt(c->easy, CURLOPT_CAPATH, (const char *)NULL);
    } else if (call->ca_file) {
        curl->easy_setopt(c->easy, CURLOPT_CAINFO, call->ca_file);
    }
}

static void set_request_options(struct http_client *c, const struct http_call *call, bool copy_body)
{
    const struct curl_calls *curl = c->curl;

    curl->slist_free_all(c->headers);
    /* An empty header removes libcurl's default. `Expect` would cost a round trip. */
    c->headers = curl->slist_append(NULL, call->plain_body ? "Content-Type:" : "Expect:");
    for (uint32_t i = 0; i < call->headers_n; i++)
        c->headers = curl->slist_append(c->headers, call->headers[i]);
    curl->easy_setopt(c->easy, CURLOPT_URL, call->url);
    curl->easy_setopt(c->easy, CURLOPT_HTTPHEADER, c->headers);
    curl->easy_setopt(c->easy, CURLOPT_USERAGENT, call->user_agent);
    if (call->user) {
        curl->easy_setopt(c->easy, CURLOPT_USERNAME, call->user);
        curl->easy_setopt(c->easy, CURLOPT_PASSWORD, call->password);
    }
    if (call->has_body) {
        curl->easy_setopt(c->easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)call->body.len);
        curl->easy_setopt(c->easy, copy_body ? CURLOPT_COPYPOSTFIELDS : CURLOPT_POSTFIELDS,
                          call->body.len > 0 ? (const char *)call->body.data : "");
    }
    if (call->method && strcmp(call->method, "HEAD") == 0)
        curl->easy_setopt(c->easy, CURLOPT_NOBODY, 1L); /* libcurl would wait for a body */
    else
        curl->easy_setopt(c->easy, CURLOPT_CUSTOMREQUEST, call->method);
}

static void start_request(struct http_group *g, struct http_client *c, const struct http_call *call,
                          bool copy_body)
{
    const struct curl_calls *curl = c->curl = g->curl;

    if (c->easy)
        curl->easy_reset(c->easy);
    else
        c->easy = curl->easy_init();
    buf_reset(&c->body);
    c->read_left = call->read_max_bytes;
    c->kept_max = call->kept_max_bytes ? call->kept_max_bytes : call->read_max_bytes;
    c->response =
        (struct http_response){.owner = call->owner, .content_type = "", .grpc_status = -1};
    c->error[0] = '\0';
    curl->easy_setopt(c->easy, CURLOPT_PRIVATE, c);
    curl->easy_setopt(c->easy, CURLOPT_ERRORBUFFER, c->error);
    curl->easy_setopt(c->easy, CURLOPT_WRITEFUNCTION, on_body_data);
    curl->easy_setopt(c->easy, CURLOPT_WRITEDATA, c);
    curl->easy_setopt(c->easy, CURLOPT_HEADERFUNCTION, on_header);
    curl->easy_setopt(c->easy, CURLOPT_HEADERDATA, &c->response);
    set_connection_options(c, call);
    set_transport_options(c, call);
    set_request_options(c, call, copy_body);
    curl->multi_add_handle(g->multi, c->easy);
    c->running_in = g;
}

static enum http_failure failure_of(CURLcode code)
{
    switch (code) {
    case CURLE_OK:
        return HTTP_FAILURE_NONE;
    case CURLE_COULDNT_CONNECT:
        return HTTP_FAILURE_CONNECT;
    case CURLE_OPERATION_TIMEDOUT:
        return HTTP_FAILURE_TIMEOUT;
    case CURLE_WRITE_ERROR:
        return HTTP_FAILURE_TOO_LARGE;
    default:
        return HTTP_FAILURE_OTHER;
    }
}

static struct http_response end_request(struct http_client *c, CURLcode code)
{
    struct http_response r = c->response;
    const char *type = NULL;
    curl_off_t after_s = 0;
    long sent_bytes = 0;

    code = curl_calls_accept_eof(c->easy, code, c->error);
    r.failure = failure_of(code);
    r.summary = c->curl->easy_strerror(code);
    r.why = c->error[0] != '\0' ? c->error : r.summary;
    r.body = buf_bytes(&c->body);
    if (code == CURLE_OK || code == CURLE_WRITE_ERROR) {
        c->curl->easy_getinfo(c->easy, CURLINFO_RESPONSE_CODE, &r.status);
        c->curl->easy_getinfo(c->easy, CURLINFO_REDIRECT_URL, &r.redirect);
    }
    c->curl->easy_getinfo(c->easy, CURLINFO_CONTENT_TYPE, &type);
    c->curl->easy_getinfo(c->easy, CURLINFO_RETRY_AFTER, &after_s);
    c->curl->easy_getinfo(c->easy, CURLINFO_REQUEST_SIZE, &sent_bytes);
    r.was_sent = sent_bytes > 0;
    r.content_type = type ? type : "";
    r.retry_after_s = after_s > 0 ? after_s : 0;
    c->curl->multi_remove_handle(c->running_in->multi, c->easy);
    c->running_in = NULL;
    return r;
}

/* ---- groups ---- */

struct http_group *http_group_new(void)
{
    const struct curl_calls *curl = curl_calls_load();

    if (!curl)
        return NULL;
    struct http_group *g = mem_alloc(sizeof(*g));

    *g = (struct http_group){
        .curl = curl, .multi = curl->multi_init(), .epoll_fd = -1, .deadline_us = KITH_NEVER};
    return g;
}

void http_group_free(struct http_group *g)
{
    g->curl->multi_cleanup(g->multi);
    mem_free(g);
}

void http_group_start(struct http_group *g, struct http_client *c, const struct http_call *call)
{
    start_request(g, c, call, /* copy_body= */ true);
}

struct http_client *http_group_next(struct http_group *g, struct http_response *ret)
{
    char *owner = NULL;
    int count;

    if (g->epoll_fd < 0)
        g->curl->multi_perform(g->multi, &count);
    const CURLMsg *done = g->curl->multi_info_read(g->multi, &count);

    if (!done)
        return NULL;
    g->curl->easy_getinfo(done->easy_handle, CURLINFO_PRIVATE, &owner);
    struct http_client *c = (void *)owner;

    *ret = end_request(c, done->data.result);
    return c;
}

bool http_group_wait(struct http_group *g, kith_time timeout_us, int fd)
{
    struct curl_waitfd other = {.fd = fd, .events = CURL_WAIT_POLLIN};

    g->curl->multi_poll(g->multi, &other, fd >= 0, (int)(timeout_us / KITH_MS), NULL);
    return other.revents != 0;
}

/* ---- groups in an epoll loop ---- */

static int watch_socket(CURL *easy, curl_socket_t fd, int what, void *arg, void *socket_arg)
{
    const struct http_group *g = arg;
    struct epoll_event e = {.events = (what & CURL_POLL_IN ? EPOLLIN : 0u) |
                                      (what & CURL_POLL_OUT ? EPOLLOUT : 0u),
                            .data.u64 = (uint64_t)g->tag << 32 | (uint32_t)fd};

    (void)easy;
    (void)socket_arg;
    if (what == CURL_POLL_REMOVE)
        epoll_ctl(g->epoll_fd, EPOLL_CTL_DEL, fd, NULL);
    else if (epoll_ctl(g->epoll_fd, EPOLL_CTL_MOD, fd, &e) < 0 && errno == ENOENT)
        epoll_ctl(g->epoll_fd, EPOLL_CTL_ADD, fd, &e);
    return 0;
}

static int set_deadline(CURLM *multi, long timeout_ms, void *arg)
{
    struct http_group *g = arg;

    (void)multi;
    g->deadline_us = timeout_ms < 0 ? KITH_NEVER : clock_now_us() + timeout_ms * KITH_MS;
    return 0;
}

struct http_group *http_group_new_in_epoll(int epoll_fd, uint32_t tag)
{
    struct http_group *g = http_group_new();

    if (!g)
        return NULL;
    g->epoll_fd = epoll_fd;
    g->tag = tag;
    g->curl->multi_setopt(g->multi, CURLMOPT_SOCKETFUNCTION, watch_socket);
    g->curl->multi_setopt(g->multi, CURLMOPT_SOCKETDATA, g);
    g->curl->multi_setopt(g->multi, CURLMOPT_TIMERFUNCTION, set_deadline);
    g->curl->multi_setopt(g->multi, CURLMOPT_TIMERDATA, g);
    return g;
}

void http_group_on_ready(struct http_group *g, int fd, uint32_t epoll_events)
{
    int mask = (epoll_events & EPOLLIN ? CURL_CSELECT_IN : 0) |
               (epoll_events & EPOLLOUT ? CURL_CSELECT_OUT : 0) |
               (epoll_events & (EPOLLERR | EPOLLHUP) ? CURL_CSELECT_ERR : 0);
    int running;

    g->curl->multi_socket_action(g->multi, fd, mask, &running);
}

void http_group_on_timer(struct http_group *g, kith_time now_us)
{
    int running;

    if (now_us < g->deadline_us)
        return;
    g->deadline_us = KITH_NEVER;
    g->curl->multi_socket_action(g->multi, CURL_SOCKET_TIMEOUT, 0, &running);
}

kith_time http_group_deadline(const struct http_group *g)
{
    return g->deadline_us;
}

/* ---- clients ---- */

struct http_client *http_client_new(void)
{
    return mem_alloc(sizeof(struct http_client));
}

void http_client_free(struct http_client *c)
{
    if (!c)
        return;
    if (c->running_in)
        (void)end_request(c, CURLE_ABORTED_BY_CALLBACK);
    if (c->curl) {
        c->curl->easy_cleanup(c->easy);
        c->curl->slist_free_all(c->headers);
        c->curl->slist_free_all(c->connect_to);
    }
    if (c->own_group)
        http_group_free(c->own_group);
    buf_deinit(&c->body);
    mem_free(c);
}

struct http_response http_client_send(struct http_client *c, const struct http_call *call,
                                      int cancel_fd)
{
    struct http_response r = {.failure = HTTP_FAILURE_NO_LIBRARY,
                              .summary = CURL_CALLS_MISSING,
                              .why = CURL_CALLS_MISSING,
                              .content_type = "",
                              .grpc_status = -1};

    if (!c->own_group)
        c->own_group = http_group_new();
    if (!c->own_group)
        return r;
    start_request(c->own_group, c, call, /* copy_body= */ false);
    while (!http_group_next(c->own_group, &r)) {
        if (http_group_wait(c->own_group, WAIT_US, cancel_fd)) {
            r = end_request(c, CURLE_ABORTED_BY_CALLBACK);
            r.cancelled = true;
            break;
        }
    }
    return r;
}
