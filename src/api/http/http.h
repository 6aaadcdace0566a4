#ifndef KITH_HTTP_HTTP_H
#define KITH_HTTP_HTTP_H
/*
 * The HTTP thread. It reads services from this host's lookup file and is notified of changes to it (directory.h), so it
 * serves reads without waiting for any other thread. Only changes and /metrics go to the peer (ask.h).
 *
 * SIGHUP, which the caller has blocked in all threads, reopens the access log and reloads the certificate.
 *
 * The parts, bottom up: target, route, json, directory, key cache (pure); exchange (a request and its response),
 * stream; access_log, pass, ask, server (I/O); and this module, which connects them. The caller supplies the route
 * tables, from src/api/consul and src/api/v1.
 */
#include "api/http/feed.h"

#include <czmq.h>

#define HTTP_FEED_AT_ONCE 64 /* jobs taken in before requests get their turn again */

struct http_config {                         /* borrowed until http_stop() */
    const struct route_table *const *routes; /* what is answered; NULL is behind the last */
    const char *topic;                       /* that is followed */
    feed_taken *topic_taken;                 /* its messages */
    const char *const
        *addresses; /* [https://]ADDR:PORT; the first is the one that is told to clients */
    size_t addresses_n;
    const char *access_log;        /* path; NULL: none */
    const char *certificate, *key; /* paths (tls.h); NULL: none */
    const char *const *names;      /* that it answers to beside others (allowed_hosts.h) */
    size_t names_n;
    const char *const *domains; /* that are answered for by DNS */
    size_t domains_n;
    const char *data;    /* the data directory */
    const char *lookups; /* folder of the lookup file, which answers are read from */
    struct bytes token;  /* empty: everybody may do everything (--insecure) */
    struct ulid self;
    const char *name, *version;
    const char *datacenter; /* that Consul's clients see */
    void (*more_metrics)(void *arg,
                         struct buf *out); /* of other threads, behind our own; NULL: none */
    void *more_arg;
};

struct http;

/* Listens; nothing is answered yet. NULL with the reason in *why. */
struct http *http_open(const struct http_config *config, struct buf *why);

/* Where the lookups' thread passes its jobs on (daemon/shell_lookups.h); http_stop() closes it, when that thread has
 * ended. */
zsock_t *http_feed(struct http *h);
/* Where the peer's thread passes jobs on that are about keys (daemon/loop.h); as above. */
zsock_t *http_keys(struct http *h);

/* From now on requests are answered, by a thread. `context`: daemon/net/transport.h, until http_stop(). */
void http_start(struct http *h, void *context);

/* Requests up to now; from any thread. */
uint64_t http_answered(const struct http *h);

/* What waits is answered, with 503. May be given NULL. */
void http_stop(struct http *h);

#endif
