#ifndef KITH_HTTP_HTTP_H
#define KITH_HTTP_HTTP_H
/*
 * The HTTP thread. It reads services from this host's lookup file and is notified of changes to it (directory.h), so it
 * serves those reads without waiting for any other thread. Changes, and queries for data that it has no copy of, go to
 * the peer (peer_rpc.h).
 *
 * SIGHUP, which the caller has blocked in all threads, reopens the access log and reloads the certificate.
 *
 * The parts, bottom up: target, route, json, directory, key cache (pure); exchange (a request and its response),
 * http_stream; access_log, api_token, peer_rpc, server (I/O); and this module, which connects them. The caller supplies
 * the route tables, from src/api/consul and src/api/v1.
 */
#include "api/http/feed.h"

#include <czmq.h>

#define HTTP_FEED_BATCH 64 /* jobs processed before requests are served again */

struct http_config {                         /* borrowed until http_stop() */
    const struct route_table *const *routes; /* NULL-terminated */
    const char *topic;                       /* to subscribe to (feed.h) */
    feed_message_fn *on_topic_message;
    const char *const *addresses; /* [https://]ADDR:PORT; the first is advertised to clients */
    size_t addresses_n;
    const char *access_log;        /* path; NULL: none */
    const char *certificate, *key; /* paths (tls.h); NULL: none */
    const char *const *names;      /* extra names accepted in the Host header (allowed_hosts.h) */
    size_t names_n;
    const char *const *domains; /* domains that Kith serves by DNS */
    size_t domains_n;
    const char *data;    /* the data directory */
    const char *lookups; /* directory of the lookup file */
    struct bytes token;  /* the host token; empty with --insecure, where none is needed */
    struct ulid self;
    const char *name, *version;
    const char *datacenter; /* the cluster's name for Consul's clients */
    /* Appends the metrics of other threads; may be NULL. */
    void (*more_metrics)(void *arg, struct buf *out);
    void *more_arg;
};

struct http;

/* Opens the listeners; requests are served after http_start(). Returns NULL with the reason in *why. */
struct http *http_open(const struct http_config *config, struct buf *why);

/* The socket to which the lookup file's writer forwards its jobs (daemon/shell_lookups.h). http_stop() closes it, so
 * stop that thread first. */
zsock_t *http_lookup_socket(struct http *h);
/* Like http_lookup_socket(), for the peer thread's jobs about keys (daemon/loop.h). */
zsock_t *http_key_socket(struct http *h);

/* Also serves the containers of this address block (core/network/network_range.h); 0: none. A failure is logged, and
 * the next call tries again. Only one thread may call it. Does nothing with --insecure, where a container would
 * need no token. */
void http_serve_containers(struct http *h, uint32_t block);

/* Starts the thread. `context` comes from daemon/net/transport.h, and must stay valid until http_stop(). */
void http_start(struct http *h, void *context);

/* Returns the number of completed requests. Thread-safe. */
uint64_t http_request_count(const struct http *h);

/* Ends the waiting requests, stops the thread and frees `h`. Accepts NULL. */
void http_stop(struct http *h);

#endif
