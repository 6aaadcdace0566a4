#include "api/dns/dns.h"

#include "api/dns/containers.h"
#include "api/dns/streams.h"
#include "api/dns/udp.h"
#include "daemon/actor_message.h"
#include "daemon/pollset.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"

#include <inttypes.h>
#include <pthread.h>
#include <string.h>
#include <sys/random.h>

struct dns_stats { /* copy of the counters for other threads */
    struct dns_context_counts io;
    struct respond_counts respond;
    struct times times;
};

struct dns_listener {
    struct udp *udp;
    struct pollset_item item;
};

struct dns {
    const struct dns_config *config;
    struct dns_context ctx;
    struct dns_listener listeners[DNS_CONTEXT_ADDRESSES_MAX];
    size_t listeners_n;
    struct streams *streams;
    /* DNS_MESSAGE_MAX bytes for responses built from upstream data; NULL without forwarding. */
    uint8_t *answer;
    zactor_t *actor;
    pthread_mutex_t lock; /* guards `stats` */
    struct dns_stats stats;
};

/* ---- setup and teardown ---- */

static int listen_all(struct dns *d, struct buf *why)
{
    for (size_t i = 0; i < d->config->addresses_n; i++) {
        struct dns_listener *listener = &d->listeners[d->listeners_n++];

        listener->udp = udp_open(d->config->addresses[i], &d->ctx, why);
        if (!listener->udp || streams_listen(d->streams, d->config->addresses[i], why) != 0)
            return 1;
    }
    return 0;
}

struct dns *dns_open(struct dns_config *config, struct buf *why)
{
    struct dns *d = mem_alloc(sizeof(*d));
    uint64_t seeds[2] = {0};

    /* A failure only makes hash collisions predictable. */
    (void)!getrandom(seeds, sizeof(seeds), 0);
    d->config = config;
    pthread_mutex_init(&d->lock, NULL);
    config->respond.forwards = config->forwards_n > 0 || config->for_containers;
    config->respond.seed = seeds[0];
    d->ctx.responder = responder_new(&config->respond);
    d->ctx.rate = config->rate ? rate_new(config->rate, seeds[1]) : NULL;
    d->ctx.limit_local = config->limit_local;
    d->streams = streams_new(&d->ctx);
    if (config->for_containers)
        d->ctx.containers = dns_containers_new(/* follow_host= */ config->forwards_n == 0);
    if (config->respond.forwards) {
        static const char *const local[] = {"127.0.0.1:53"}; /* the default of resolv.conf(5) */

        d->answer = mem_alloc(DNS_MESSAGE_MAX);
        d->ctx.forward = config->forwards_n ? forward_new(config->forwards, config->forwards_n, why)
                                            : forward_new(local, 1, why);
    }
    if ((!config->respond.forwards || d->ctx.forward) && listen_all(d, why) == 0)
        return d;
    dns_stop(d);
    return NULL;
}

void dns_stop(struct dns *d)
{
    if (!d)
        return;
    actor_msg_stop(&d->actor);
    for (size_t i = 0; i < d->listeners_n; i++)
        udp_close(d->listeners[i].udp);
    streams_free(d->streams);
    forward_free(d->ctx.forward);
    dns_containers_free(d->ctx.containers);
    rate_free(d->ctx.rate);
    responder_free(d->ctx.responder);
    pthread_mutex_destroy(&d->lock);
    mem_free(d->answer);
    mem_free(d);
}

/* ---- the thread ---- */

static void relay_forwarded(struct dns *d)
{
    struct forward_done done;
    uint8_t out[DNS_UDP_PLAIN];

    forward_run(d->ctx.forward, d->ctx.now_us);
    while (forward_next_done(d->ctx.forward, &done)) {
        struct bytes message = done.answer;

        if (done.substituted) {
            size_t len = responder_on_upstream(d->ctx.responder, done.query, done.answer,
                                               done.client->stream != 0, d->answer);

            message = bytes_of(d->answer, len);
        } else if (message.len == 0) {
            size_t len = responder_fail(d->ctx.responder, done.query.data, done.query.len, out);

            message = bytes_of(out, len);
            d->ctx.counts.forward_failed++;
        }
        if (done.client->stream)
            streams_send(d->streams, done.client, message);
        else
            udp_send(done.client, message);
    }
}

static void publish_stats(struct dns *d)
{
    pthread_mutex_lock(&d->lock);
    d->stats.io = d->ctx.counts;
    d->stats.respond = *responder_counts(d->ctx.responder);
    d->stats.times = d->ctx.times;
    pthread_mutex_unlock(&d->lock);
}

static kith_time next_deadline(const struct dns *d)
{
    kith_time at_us = streams_deadline(d->streams);

    return d->ctx.forward ? kith_time_min(at_us, forward_deadline(d->ctx.forward)) : at_us;
}

/* One iteration of the event loop: serves ready sockets and checks all deadlines. */
static void run_iteration(struct dns *d)
{
    responder_begin(d->ctx.responder, d->ctx.now_us);
    for (size_t i = 0; i < d->listeners_n; i++) {
        if (pollset_ready(&d->listeners[i].item))
            udp_run(d->listeners[i].udp);
    }
    if (d->ctx.forward)
        relay_forwarded(d);
    streams_run(d->streams);
    responder_end(d->ctx.responder);
    publish_stats(d);
}

static void add_to_pollset(struct dns *d, struct pollset *set, struct pollset_item *streams,
                           struct pollset_item *forward)
{
    for (size_t i = 0; i < d->listeners_n; i++)
        pollset_add_fd(set, &d->listeners[i].item, udp_fd(d->listeners[i].udp),
                       /* on_ready= */ NULL,
                       /* arg= */ NULL);
    pollset_add_fd(set, streams, streams_fd(d->streams), /* on_ready= */ NULL, /* arg= */ NULL);
    if (d->ctx.forward)
        pollset_add_fd(set, forward, forward_fd(d->ctx.forward), /* on_ready= */ NULL,
                       /* arg= */ NULL);
}

static void run_dns_actor(zsock_t *pipe, void *arg)
{
    struct dns *d = arg;
    struct pollset set;
    struct pollset_item end_item = {0}, streams = {0}, forward = {0};
    bool end = false;

    pollset_init(&set);
    pollset_add(&set, &end_item, zsock_resolve(pipe), /* on_ready= */ NULL, /* arg= */ NULL);
    add_to_pollset(d, &set, &streams, &forward);
    zsock_signal(pipe, 0);
    while (!end) {
        pollset_wait(&set, next_deadline(d));
        d->ctx.now_us = clock_now_us();
        if (pollset_ready(&end_item))
            (void)actor_msg_receive(pipe, &end);
        run_iteration(d);
    }
    pollset_remove(&forward);
    pollset_remove(&streams);
    for (size_t i = 0; i < d->listeners_n; i++)
        pollset_remove(&d->listeners[i].item);
    pollset_remove(&end_item);
    pollset_deinit(&set);
    actor_msg_send_exit(pipe);
}

void dns_start(struct dns *d)
{
    d->actor = zactor_new(run_dns_actor, d);
}

void dns_set_plan(struct dns *d, const struct network_plan *plan)
{
    dns_containers_update(d->ctx.containers, plan);
}

/* ---- metrics ---- */

static const char *const rcode_names[RESPOND_RCODES] = {
    "NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP", "REFUSED", "other"};

static void write_metric(struct buf *out, const char *name, const char *type, const char *help,
                         uint64_t value)
{
    buf_printf(out, "# HELP %s %s\n# TYPE %s %s\n%s %" PRIu64 "\n", name, help, name, type, name,
               value);
}

static void write_counts(struct buf *out, const struct dns_stats *stats)
{
    const struct dns_context_counts *io = &stats->io;
    const struct respond_counts *r = &stats->respond;

    write_metric(out, "kith_dns_truncated_total", "counter", "Truncated answers (TC).",
                 r->truncated);
    write_metric(out, "kith_dns_stale_total", "counter", "Answers flagged as possibly stale.",
                 r->stale);
    write_metric(out, "kith_dns_cached_total", "counter", "Answers served from the cache.",
                 r->cached);
    write_metric(out, "kith_dns_made_total", "counter", "Answers built on a cache miss.", r->built);
    write_metric(out, "kith_dns_ignored_total", "counter", "Messages that are not queries.",
                 r->ignored);
    write_metric(out, "kith_dns_limited_total", "counter", "Queries dropped by the rate limit.",
                 io->dropped);
    write_metric(out, "kith_dns_slipped_total", "counter",
                 "Queries that the rate limit sent to TCP.", io->slipped);
    write_metric(out, "kith_dns_connections", "gauge", "Open TCP connections.", io->streams);
    write_metric(out, "kith_dns_turned_away_total", "counter",
                 "Connections closed to make room for others.", io->evicted);
    write_metric(out, "kith_dns_forwarded_total", "counter", "Forwarded queries.", io->forwarded);
    write_metric(out, "kith_dns_unforwarded_total", "counter",
                 "Queries that could not be forwarded, or got no answer.", io->forward_failed);
}

uint64_t dns_query_count(struct dns *d)
{
    pthread_mutex_lock(&d->lock);
    uint64_t n = d->stats.io.udp + d->stats.io.tcp;

    pthread_mutex_unlock(&d->lock);
    return n;
}

void dns_write_metrics(void *arg, struct buf *out)
{
    struct dns *d = arg;

    pthread_mutex_lock(&d->lock);
    struct dns_stats stats = d->stats;

    pthread_mutex_unlock(&d->lock);
    buf_printf(out,
               "# HELP kith_dns_queries_total Queries by transport.\n"
               "# TYPE kith_dns_queries_total counter\n"
               "kith_dns_queries_total{transport=\"udp\"} %" PRIu64
               "\nkith_dns_queries_total{transport=\"tcp\"} %" PRIu64 "\n",
               stats.io.udp, stats.io.tcp);
    buf_str(out, "# HELP kith_dns_answers_total Answers by response code.\n"
                 "# TYPE kith_dns_answers_total counter\n");
    for (size_t i = 0; i < RESPOND_RCODES; i++)
        buf_printf(out, "kith_dns_answers_total{rcode=\"%s\"} %" PRIu64 "\n", rcode_names[i],
                   stats.respond.rcodes[i]);
    write_counts(out, &stats);
    times_write(out, "kith_dns_request_duration_seconds",
                "Time from receiving a batch of queries to sending its answers.", &stats.times);
}
