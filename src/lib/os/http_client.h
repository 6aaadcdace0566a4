#ifndef KITH_OS_HTTP_CLIENT_H
#define KITH_OS_HTTP_CLIENT_H
/*
 * HTTP and HTTPS requests whose response fits in memory. libcurl is loaded by the first request. Redirects are not
 * followed, and a proxy is used only on request, so a secret goes only to the intended address.
 *
 * A client makes one request at a time, and reuses its connection. A group runs the requests of several clients
 * concurrently. Both belong to one thread. lib/os/http_get.h is for one-off requests in an epoll loop.
 */
#include "lib/base/bytes.h"
#include "lib/base/time.h"

struct http_call { /* borrowed until the function returns */
    const char *url;
    const char *method;         /* NULL: GET, or POST if it has a body */
    const char *const *headers; /* "Name: value" */
    uint32_t headers_n;
    bool has_body; /* the body may still be empty */
    struct bytes body;
    bool plain_body; /* send no default Content-Type, and wait for `100 Continue` above 1 MiB */
    const char *user_agent;
    const char *user, *password;  /* for basic authentication; NULL: none */
    bool uses_proxy;              /* libcurl's proxy variables apply */
    struct bytes ca_certificates; /* PEM; empty: `ca_file` */
    const char *ca_file;          /* NULL: the host's trust store */
    bool skip_tls_verify;         /* any certificate is accepted */
    const char *connect_to;       /* "::HOST:" to connect to instead of the URL's host, or NULL */
    bool no_link_local;           /* fail if the name resolves to a link-local address */
    bool own_connection;          /* no connection is reused */
    bool connect_only;            /* succeed once connected, without sending a request */
    bool
        no_time_wait; /* close with a reset, so that many short connections do not use up the ports */
    bool http2;       /* without an upgrade from HTTP/1.1 */
    /* For the whole request, including the body; at least 1 ms. KITH_NEVER for no timeout. */
    kith_time timeout_us;
    kith_time connect_timeout_us; /* 0: only `timeout_us` applies */
    size_t read_max_bytes;        /* limit on the response body */
    size_t kept_max_bytes;        /* the rest is read and discarded; 0: all is kept */
    void *owner;                  /* copied to the response */
};

enum http_failure {
    HTTP_FAILURE_NONE,
    HTTP_FAILURE_NO_LIBRARY,
    HTTP_FAILURE_CONNECT,
    HTTP_FAILURE_TIMEOUT,
    HTTP_FAILURE_TOO_LARGE, /* the status and the start of the body are known */
    HTTP_FAILURE_OTHER,
};

struct http_response { /* borrowed until the client's next request */
    void *owner;
    bool cancelled;
    bool was_sent; /* false: the server cannot have seen the request */
    long status;   /* 0: there is no response */
    enum http_failure failure;
    const char *summary;      /* a static description of the failure */
    const char *why;          /* the same with details, such as the address */
    const char *content_type; /* "": none */
    struct bytes body;
    const char *redirect;  /* the URL of a redirect; NULL: none */
    int grpc_status;       /* the grpc-status header or trailer; -1: none */
    int64_t retry_after_s; /* 0: there is no Retry-After */
    bool has_max_age;      /* in Cache-Control */
    long max_age_s;
};

struct http_client;
struct http_group;

struct http_client *http_client_new(void);
/* Abandons any request in progress. Accepts NULL. */
void http_client_free(struct http_client *c);

/* Returns when there is a response, at the timeout, or as soon as `cancel_fd` (-1: none) is readable. */
struct http_response http_client_send(struct http_client *c, const struct http_call *call,
                                      int cancel_fd);

/* Returns NULL if libcurl cannot be loaded. */
struct http_group *http_group_new(void);
/* No request may be in progress. */
void http_group_free(struct http_group *g);

void http_group_start(struct http_group *g, struct http_client *c, const struct http_call *call);
/* Makes progress without blocking. Returns a client whose request has completed, or NULL. */
struct http_client *http_group_next(struct http_group *g, struct http_response *ret);
/* Blocks until progress is possible, for at most `timeout_us`. Returns true if `fd` (-1: none) is readable. */
bool http_group_wait(struct http_group *g, kith_time timeout_us, int fd);

/*
 * A group that the caller's epoll loop drives, instead of http_group_wait(). Its sockets are added to `epoll_fd` with
 * the event data (tag << 32 | descriptor). NULL: libcurl cannot be loaded.
 */
struct http_group *http_group_new_in_epoll(int epoll_fd, uint32_t tag);
void http_group_on_ready(struct http_group *g, int fd, uint32_t epoll_events);
void http_group_on_timer(struct http_group *g, kith_time now_us); /* to be called at its deadline */
kith_time http_group_deadline(const struct http_group *g);

#endif
