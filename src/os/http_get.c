#include "os/http_get.h"
#include "base/ipaddr.h"
#include "base/mem.h"
#include "os/clock.h"
#include "os/curl_calls.h"
#include "os/listen.h"
#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/epoll.h>

struct request {
    CURL *easy;
    void *owner;
    struct curl_slist *headers, *connect_to;
    size_t body_left, kept_n;
    int grpc_status;
    uint8_t kept[HTTP_GET_KEPT_MAX];
};

struct http_get {
    const struct curl_calls *curl;
    int epoll_fd;
    uint32_t tag;
    CURLM *multi;
    kith_time at_us;
    struct request *last; /* whose result was returned */
};

/* ---- what libcurl asks of an event loop ---- */

static int on_socket(CURL *easy, curl_socket_t fd, int what, void *arg, void *socket_arg)
{
    (void)easy, (void)socket_arg;
    struct http_get *h = arg;
    struct epoll_event e = {.data.u64 = (uint64_t)h->tag << 32 | (uint32_t)fd};
    if (what == CURL_POLL_REMOVE) {
        epoll_ctl(h->epoll_fd, EPOLL_CTL_DEL, fd, NULL);
        return 0;
    }
    e.events = (what & CURL_POLL_IN ? EPOLLIN : 0u) | (what & CURL_POLL_OUT ? EPOLLOUT : 0u);
    if (epoll_ctl(h->epoll_fd, EPOLL_CTL_MOD, fd, &e) < 0 && errno == ENOENT)
        epoll_ctl(h->epoll_fd, EPOLL_CTL_ADD, fd, &e);
    return 0;
}

static int on_timer(CURLM *multi, long timeout_ms, void *arg)
{
    (void)multi;
    struct http_get *h = arg;
    h->at_us = timeout_ms < 0 ? KITH_NEVER : clock_now_us() + timeout_ms * KITH_MS;
    return 0;
}

static size_t on_body(char *data, size_t size, size_t count, void *arg)
{
    struct request *r = arg;
    size_t len = size * count;
    size_t room = sizeof r->kept - r->kept_n, keep = len < room ? len : room;
    memcpy(r->kept + r->kept_n, data, keep);
    r->kept_n += keep;
    if (len > r->body_left)
        return 0; /* ends the request; its status is known by now */
    r->body_left -= len;
    return len;
}

/* Trailers come this way, too. */
static size_t on_header(char *data, size_t size, size_t count, void *arg)
{
    static const char name[] = "grpc-status:";
    struct request *r = arg;
    size_t len = size * count;
    char number[16] = "";
    if (len <= strlen(name) || strncasecmp(data, name, strlen(name)) != 0)
        return len;
    len -= strlen(name);
    memcpy(number, data + strlen(name), len < sizeof number ? len : sizeof number - 1);
    r->grpc_status = (int)strtol(number, NULL, 10);
    return size * count;
}

/* ---- requests ---- */

struct http_get *http_get_new(int epoll_fd, uint32_t tag)
{
    struct http_get *h = mem_alloc(sizeof *h);
    h->epoll_fd = epoll_fd;
    h->tag = tag;
    h->at_us = KITH_NEVER;
    return h;
}

static bool open_multi(struct http_get *h)
{
    if (h->multi != NULL)
        return true;
    h->curl = curl_calls_load();
    if (h->curl == NULL)
        return false;
    h->multi = h->curl->multi_init();
    h->curl->multi_setopt(h->multi, CURLMOPT_SOCKETFUNCTION, on_socket);
    h->curl->multi_setopt(h->multi, CURLMOPT_SOCKETDATA, h);
    h->curl->multi_setopt(h->multi, CURLMOPT_TIMERFUNCTION, on_timer);
    h->curl->multi_setopt(h->multi, CURLMOPT_TIMERDATA, h);
    return true;
}

void http_get_free(struct http_get *h)
{
    if (h == NULL)
        return;
    if (h->last != NULL)
        http_get_cancel(h, h->last);
    if (h->multi != NULL)
        h->curl->multi_cleanup(h->multi);
    mem_free(h);
}

static curl_socket_t open_unless_link_local(void *arg, curlsocktype purpose,
                                            struct curl_sockaddr *to)
{
    char text[INET6_ADDRSTRLEN];
    (void)arg;
    (void)purpose;
    listen_address(text, sizeof text, &to->addr);
    if (ipaddr_scope(bytes_str(text)) == IPADDR_LINK_LOCAL)
        return CURL_SOCKET_BAD;
    return socket(to->family, to->socktype | SOCK_CLOEXEC, to->protocol);
}

/* What this asks, beside what all have in common. */
static void set_question(struct http_get *h, struct request *r, const struct http_question *q)
{
    const struct curl_calls *c = h->curl;
    long version = strncmp(q->url, "https", 5) == 0 ? CURL_HTTP_VERSION_2TLS
                                                    : CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE;
    r->headers = c->slist_append(NULL, "Content-Type:"); /* none of libcurl's own */
    for (uint32_t i = 0; i < q->headers_n; i++)
        r->headers = c->slist_append(r->headers, q->headers[i]);
    c->easy_setopt(r->easy, CURLOPT_URL, q->url);
    c->easy_setopt(r->easy, CURLOPT_HTTPHEADER, r->headers);
    if (q->body.len > 0) {
        c->easy_setopt(r->easy, CURLOPT_POSTFIELDSIZE, (long)q->body.len);
        c->easy_setopt(r->easy, CURLOPT_COPYPOSTFIELDS, q->body.data);
    }
    if (q->method != NULL && strcmp(q->method, "HEAD") == 0)
        c->easy_setopt(r->easy, CURLOPT_NOBODY, 1L);
    else if (q->method != NULL)
        c->easy_setopt(r->easy, CURLOPT_CUSTOMREQUEST, q->method);
    if (q->unverified) {
        c->easy_setopt(r->easy, CURLOPT_SSL_VERIFYPEER, 0L);
        c->easy_setopt(r->easy, CURLOPT_SSL_VERIFYHOST, 0L);
    }
    if (q->connect_to != NULL) {
        r->connect_to = c->slist_append(NULL, q->connect_to);
        c->easy_setopt(r->easy, CURLOPT_CONNECT_TO, r->connect_to);
    }
    if (q->http2)
        c->easy_setopt(r->easy, CURLOPT_HTTP_VERSION, version);
    if (q->connect_only)
        c->easy_setopt(r->easy, CURLOPT_CONNECT_ONLY, 1L);
    if (q->no_link_local)
        c->easy_setopt(r->easy, CURLOPT_OPENSOCKETFUNCTION, open_unless_link_local);
}

void *http_get_start(struct http_get *h, const struct http_question *q, void *owner,
                     const char **ret_why)
{
    if (!open_multi(h)) {
        *ret_why = CURL_CALLS_MISSING;
        return NULL;
    }
    const struct curl_calls *c = h->curl;
    struct request *r = mem_alloc(sizeof *r);
    r->easy = c->easy_init();
    r->owner = owner;
    r->body_left = HTTP_GET_BODY_MAX;
    r->grpc_status = -1;
    c->easy_setopt(r->easy, CURLOPT_PRIVATE, r);
    c->easy_setopt(r->easy, CURLOPT_NOSIGNAL, 1L);
    c->easy_setopt(r->easy, CURLOPT_PROXY, "");
    c->easy_setopt(r->easy, CURLOPT_PROTOCOLS_STR, "http,https");
    c->easy_setopt(r->easy, CURLOPT_FORBID_REUSE, 1L);
    c->easy_setopt(r->easy, CURLOPT_FRESH_CONNECT, 1L);
    c->easy_setopt(r->easy, CURLOPT_USERAGENT, "kith-check");
    c->easy_setopt(r->easy, CURLOPT_WRITEFUNCTION, on_body);
    c->easy_setopt(r->easy, CURLOPT_WRITEDATA, r);
    c->easy_setopt(r->easy, CURLOPT_HEADERFUNCTION, on_header);
    c->easy_setopt(r->easy, CURLOPT_HEADERDATA, r);
    set_question(h, r, q);
    c->multi_add_handle(h->multi, r->easy);
    return r;
}

void http_get_cancel(struct http_get *h, void *handle)
{
    struct request *r = handle;
    h->curl->multi_remove_handle(h->multi, r->easy);
    h->curl->easy_cleanup(r->easy);
    h->curl->slist_free_all(r->headers);
    h->curl->slist_free_all(r->connect_to);
    mem_free(r);
}

void http_get_ready(struct http_get *h, int fd, bool in, bool out, bool err)
{
    int running;
    int mask =
        (in ? CURL_CSELECT_IN : 0) | (out ? CURL_CSELECT_OUT : 0) | (err ? CURL_CSELECT_ERR : 0);
    if (h->multi != NULL)
        h->curl->multi_socket_action(h->multi, fd, mask, &running);
}

void http_get_time(struct http_get *h, kith_time now_us)
{
    int running;
    if (now_us < h->at_us)
        return;
    h->at_us = KITH_NEVER;
    h->curl->multi_socket_action(h->multi, CURL_SOCKET_TIMEOUT, 0, &running);
}

kith_time http_get_deadline(const struct http_get *h)
{
    return h->at_us;
}

static void read_result(struct http_get *h, const struct request *r, CURLcode code,
                        struct http_result *ret)
{
    char *redirect = NULL;
    *ret = (struct http_result){.owner = r->owner,
                                .why = h->curl->easy_strerror(code),
                                .body = bytes_of(r->kept, r->kept_n),
                                .grpc_status = r->grpc_status,
                                .connected = code == CURLE_OK};
    if (code == CURLE_OK || code == CURLE_WRITE_ERROR) {
        h->curl->easy_getinfo(r->easy, CURLINFO_RESPONSE_CODE, &ret->status);
        h->curl->easy_getinfo(r->easy, CURLINFO_REDIRECT_URL, &redirect);
    }
    ret->redirect = redirect;
}

bool http_get_result(struct http_get *h, struct http_result *ret)
{
    int left;
    CURLMsg *m;
    if (h->last != NULL)
        http_get_cancel(h, h->last);
    h->last = NULL;
    if (h->multi == NULL)
        return false;
    do
        m = h->curl->multi_info_read(h->multi, &left);
    while (m != NULL && m->msg != CURLMSG_DONE);
    if (m == NULL)
        return false;
    CURLcode code = m->data.result;
    h->curl->easy_getinfo(m->easy_handle, CURLINFO_PRIVATE, &h->last);
    read_result(h, h->last, code, ret);
    return true;
}
