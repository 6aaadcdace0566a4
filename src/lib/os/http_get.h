#ifndef KITH_OS_HTTP_GET_H
#define KITH_OS_HTTP_GET_H
/*
 * One-off HTTP requests of the daemon's actors, such as health checks and webhooks, in the actor's epoll loop. Each has
 * a client (http_client.h) and a connection of its own. There is no timeout: the caller cancels a request.
 *
 * libcurl is loaded by the first request: it is the library that uses most memory, and many hosts run no HTTP check.
 */
#include "lib/os/http_client.h"

#define HTTP_GET_BODY_MAX 65536 /* maximum response bytes that are read */
#define HTTP_GET_KEPT_MAX 256   /* maximum response bytes that are returned */

struct http_get;

/* Sockets are added to `epoll_fd` with the event data (tag << 32 | descriptor). */
struct http_get *http_get_new(int epoll_fd, uint32_t tag);
/* No request may be in progress. */
void http_get_free(struct http_get *h);

/*
 * Overrides the call's limits, timeout, user agent and `has_body`. `owner` is copied to the response. Returns a handle
 * for http_get_cancel(), or NULL with a static message in *ret_why.
 */
void *http_get_start(struct http_get *h, const struct http_call *call, void *owner,
                     const char **ret_why);
void http_get_cancel(void *handle);

/* Call when epoll reports `events` for one of the sockets. */
void http_get_on_ready(struct http_get *h, int fd, uint32_t events);
void http_get_on_timer(struct http_get *h, kith_time now_us); /* to be called at its deadline */
kith_time http_get_deadline(const struct http_get *h);

/* Returns false if no request has completed. Otherwise that request's handle becomes invalid, and *ret is valid
 * until the next call. */
bool http_get_next(struct http_get *h, struct http_response *ret);

#endif
