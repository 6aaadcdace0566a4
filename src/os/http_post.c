#include "os/http_post.h"
#include "base/mem.h"
#include "os/curl_calls.h"
#include <string.h>

#define POLL_MS 1000 /* libcurl shortens it to its own next timeout */

struct http_post {
    const struct http_post_config *config;
    struct curl_calls curl;
    CURLM *multi; /* NULL: libcurl is not loaded yet. It holds the connection. */
    CURL *easy;
    struct curl_slist *headers;
    char error[CURL_ERROR_SIZE];
    size_t received;
    uint8_t kept[HTTP_POST_KEPT_MAX];
};

struct http_post *http_post_new(const struct http_post_config *config)
{
    struct http_post *p = mem_alloc(sizeof *p);
    p->config = config;
    return p;
}

void http_post_free(struct http_post *p)
{
    if (p->multi != NULL) {
        p->curl.easy_cleanup(p->easy);
        p->curl.multi_cleanup(p->multi);
        p->curl.slist_free_all(p->headers);
        p->curl.global_cleanup();
    }
    mem_free(p);
}

static size_t kept_bytes(const struct http_post *p)
{
    return p->received < sizeof p->kept ? p->received : sizeof p->kept;
}

static size_t keep_body(char *data, size_t size, size_t count, void *arg)
{
    struct http_post *p = arg;
    size_t len = size * count, room = sizeof p->kept - kept_bytes(p);
    memcpy(p->kept + kept_bytes(p), data, len < room ? len : room);
    p->received += len;
    return p->received > HTTP_POST_BODY_MAX ? 0 : len;
}

static void set_options(struct http_post *p)
{
    const struct curl_calls *c = &p->curl;
    struct curl_blob ca = {.data = (void *)(uintptr_t)p->config->ca_certificates.data,
                           .len = p->config->ca_certificates.len,
                           .flags = CURL_BLOB_COPY};
    p->headers = c->slist_append(NULL, "Expect:"); /* it would cost a round trip */
    for (uint32_t i = 0; i < p->config->headers_n; i++)
        p->headers = c->slist_append(p->headers, p->config->headers[i]);
    c->easy_setopt(p->easy, CURLOPT_URL, p->config->url);
    c->easy_setopt(p->easy, CURLOPT_HTTPHEADER, p->headers);
    c->easy_setopt(p->easy, CURLOPT_USERAGENT, p->config->user_agent);
    c->easy_setopt(p->easy, CURLOPT_NOSIGNAL, 1L);
    c->easy_setopt(p->easy, CURLOPT_PROXY, "");
    c->easy_setopt(p->easy, CURLOPT_PROTOCOLS_STR, "http,https");
    c->easy_setopt(p->easy, CURLOPT_QUICK_EXIT, 1L); /* a name lookup that hangs is abandoned */
    c->easy_setopt(p->easy, CURLOPT_ERRORBUFFER, p->error);
    c->easy_setopt(p->easy, CURLOPT_WRITEFUNCTION, keep_body);
    c->easy_setopt(p->easy, CURLOPT_WRITEDATA, p);
    if (ca.len > 0) {
        c->easy_setopt(p->easy, CURLOPT_CAINFO_BLOB, &ca);
        c->easy_setopt(p->easy, CURLOPT_CAPATH, (const char *)NULL);
    }
}

static bool open_client(struct http_post *p)
{
    if (p->multi != NULL)
        return true;
    if (!curl_calls_load_multi(&p->curl) || p->curl.global_init(CURL_GLOBAL_NOTHING) != CURLE_OK)
        return false;
    p->multi = p->curl.multi_init();
    p->easy = p->curl.easy_init();
    set_options(p);
    return true;
}

/* False: it was cancelled. */
static bool transfer(struct http_post *p, int cancel_fd, CURLcode *ret_code)
{
    const struct curl_calls *c = &p->curl;
    struct curl_waitfd cancel = {.fd = cancel_fd, .events = CURL_WAIT_POLLIN};
    int running = 1, left;
    while (c->multi_perform(p->multi, &running) == CURLM_OK && running > 0) {
        if (c->multi_poll(p->multi, &cancel, cancel_fd >= 0, POLL_MS, NULL) != CURLM_OK)
            break;
        if (cancel.revents != 0)
            return false;
    }
    const CURLMsg *done = c->multi_info_read(p->multi, &left);
    *ret_code = done != NULL ? done->data.result : CURLE_FAILED_INIT;
    return true;
}

static void read_response(const struct http_post *p, struct http_post_result *r)
{
    char *type = NULL;
    curl_off_t after = 0;
    p->curl.easy_getinfo(p->easy, CURLINFO_RESPONSE_CODE, &r->status);
    p->curl.easy_getinfo(p->easy, CURLINFO_CONTENT_TYPE, &type);
    p->curl.easy_getinfo(p->easy, CURLINFO_RETRY_AFTER, &after);
    r->content_type = type != NULL ? type : "";
    r->retry_after_s = after > 0 ? after : 0;
    r->body = bytes_of(p->kept, kept_bytes(p));
}

struct http_post_result http_post_send(struct http_post *p, struct bytes body, kith_time timeout_us,
                                       int cancel_fd)
{
    struct http_post_result r = {.why = "libcurl.so.4 cannot be loaded: install libcurl4",
                                 .content_type = ""};
    const struct curl_calls *c = &p->curl;
    CURLcode code = CURLE_FAILED_INIT;
    if (!open_client(p))
        return r;
    p->received = 0;
    p->error[0] = '\0';
    c->easy_setopt(p->easy, CURLOPT_TIMEOUT_MS, (long)(timeout_us / KITH_MS));
    c->easy_setopt(p->easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)body.len);
    c->easy_setopt(p->easy, CURLOPT_POSTFIELDS, body.len > 0 ? (const char *)body.data : "");
    c->multi_add_handle(p->multi, p->easy);
    r.cancelled = !transfer(p, cancel_fd, &code);
    r.why = p->error[0] != '\0' ? p->error : c->easy_strerror(code);
    if (code == CURLE_OK || code == CURLE_WRITE_ERROR)
        read_response(p, &r);
    c->multi_remove_handle(p->multi, p->easy);
    return r;
}
