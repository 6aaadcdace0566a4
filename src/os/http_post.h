#ifndef KITH_OS_HTTP_POST_H
#define KITH_OS_HTTP_POST_H
/*
 * Blocking POST requests to one URL, over a connection that is reused. libcurl is loaded by the first request. No
 * redirect is followed, and no proxy is used. One thread uses a client.
 */
#include "base/bytes.h"
#include "base/time.h"

#define HTTP_POST_KEPT_MAX 4096       /* bytes of a response's body that are kept */
#define HTTP_POST_BODY_MAX (1u << 20) /* more are not read */

struct http_post_config { /* borrowed until http_post_free() */
    const char *url;
    const char *const *headers; /* "Name: value" */
    uint32_t headers_n;
    const char *user_agent;
    struct bytes ca_certificates; /* PEM; empty: the host's trust store */
};

struct http_post_result { /* borrowed until the next request */
    bool cancelled;
    long status; /* 0: there is no response, see `why` */
    const char *why;
    const char *content_type; /* "": none */
    struct bytes body;
    int64_t retry_after_s; /* 0: the response has no Retry-After */
};

struct http_post;

struct http_post *http_post_new(const struct http_post_config *config);
void http_post_free(struct http_post *p);

/* Returns when there is a response, after `timeout_us`, or as soon as `cancel_fd` (-1: none) is readable. */
struct http_post_result http_post_send(struct http_post *p, struct bytes body, kith_time timeout_us,
                                       int cancel_fd);

#endif
