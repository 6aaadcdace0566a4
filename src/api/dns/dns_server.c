#include "api/dns/dns_server.h"

#include "api/dns/containers.h"
#include "api/dns/dns_channel.h"
#include "api/dns/dns_lock.h"
#include "api/dns/dns_sandbox.h"
#include "api/dns/dns_stats.h"
#include "api/dns/streams.h"
#include "api/dns/udp.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/file.h"

#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/random.h>
#include <sys/signalfd.h>
#include <unistd.h>

#define NAMES_BYTES_MAX ((size_t)1 << 30)

enum { AT_CHANNEL, AT_SIGNAL, AT_LOCK, AT_STREAMS, AT_FORWARD, AT_UDP };

struct server {
    struct arena mem;
    struct respond_config respond;
    struct dns_context ctx;
    struct udp *udps[DNS_CONTEXT_ADDRESSES_MAX];
    size_t udps_n;
    struct streams *streams;
    uint8_t *answer; /* DNS_MESSAGE_MAX bytes for responses built from upstream data */
    struct dns_stats_page *stats;
    struct pollfd fds[AT_UDP + DNS_CONTEXT_ADDRESSES_MAX]; /* -1: not polled */
    kith_time exit_us;                                     /* KITH_NEVER until it drains */
};

/* ---- setup ---- */

static int configure_zone(struct zone_config *zone, const struct dns_setup *setup,
                          struct arena *mem, struct buf *why)
{
    const char *address = arena_str(mem, setup->address);

    *zone = (struct zone_config){.domains_n = setup->domains_n,
                                 .ttl_s = setup->ttl_s,
                                 .negative_ttl_s = setup->ttl_s,
                                 .near = setup->near};
    zone->family = inet_pton(AF_INET, address, zone->addr) == 1    ? AF_INET
                   : inet_pton(AF_INET6, address, zone->addr) == 1 ? AF_INET6
                                                                   : AF_UNSPEC;
    for (uint32_t i = 0; i < setup->domains_n; i++) {
        if (domain_read(&zone->domains[i], arena_str(mem, setup->domains[i])) != 0) {
            buf_printf(why, "\"" BYTES_FMT "\" is not a domain", BYTES_ARG(setup->domains[i]));
            return 1;
        }
        zone->domains[i].datacenter = arena_str(mem, setup->datacenter);
    }
    return 0;
}

static int open_forwarder(struct server *s, const struct dns_setup *setup, struct buf *why)
{
    const char *servers[DNS_SETUP_FORWARDS_MAX_ITEMS] = {"127.0.0.1:53"}; /* as in resolv.conf(5) */

    for (uint32_t i = 0; i < setup->forwards_n; i++)
        servers[i] = arena_str(&s->mem, setup->forwards[i]);
    s->answer = mem_alloc(DNS_MESSAGE_MAX);
    s->ctx.forward = forward_new(servers, setup->forwards_n ? setup->forwards_n : 1, why);
    if (s->ctx.forward)
        s->fds[AT_FORWARD].fd = forward_fd(s->ctx.forward);
    return !s->ctx.forward;
}

static int open_responder(struct server *s, const struct dns_setup *setup, struct buf *why)
{
    uint64_t seeds[2] = {0};

    /* A failure only makes hash collisions predictable. */
    (void)!getrandom(seeds, sizeof(seeds), 0);
    s->respond = (struct respond_config){
        .lookups = ".", .forwards = setup->forwards_n || setup->for_containers, .seed = seeds[0]};
    if (configure_zone(&s->respond.zone, setup, &s->mem, why) != 0)
        return 1;
    s->ctx.responder = responder_new(&s->respond);
    s->ctx.rate = setup->rate ? rate_new(setup->rate, seeds[1]) : NULL;
    s->ctx.limit_local = setup->limit_local;
    if (setup->for_containers)
        s->ctx.containers = dns_containers_new(/* follow_host= */ setup->forwards_n == 0);
    return s->respond.forwards ? open_forwarder(s, setup, why) : 0;
}

/* These return false with errno. */
static bool use_descriptors(struct server *s, const struct dns_channel_fds *fds)
{
    s->stats = dns_stats_map(fds->list[0]);
    s->streams = streams_new(&s->ctx);
    s->fds[AT_STREAMS].fd = streams_fd(s->streams);
    for (size_t i = 1; i + 1 < fds->n; i += 2) {
        s->fds[AT_UDP + s->udps_n].fd = fds->list[i];
        s->udps[s->udps_n++] = udp_new(fds->list[i], &s->ctx);
        if (streams_listen(s->streams, fds->list[i + 1]) != 0)
            return false;
    }
    return s->stats != NULL;
}

static bool watch_signals(struct server *s)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigprocmask(SIG_BLOCK, &set, NULL);
    s->fds[AT_SIGNAL].fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    return s->fds[AT_SIGNAL].fd >= 0;
}

static int open_server(struct server *s, const struct dns_setup *setup,
                       const struct dns_channel_fds *fds, struct buf *warning, struct buf *why)
{
    struct dns_sandbox sandbox = {
        .lookups = arena_str(&s->mem, setup->lookups),
        .lookup_group = setup->lookup_group.len ? arena_str(&s->mem, setup->lookup_group) : NULL,
        .reads_resolv_conf = setup->for_containers && !setup->forwards_n};

    if (open_responder(s, setup, why) != 0)
        return 1;
    if (!use_descriptors(s, fds) || !watch_signals(s) || !dns_lock_take(setup->for_containers)) {
        buf_str(why, strerror(errno));
        return 1;
    }
    s->fds[AT_LOCK].fd = dns_lock_watch();
    if (dns_lock_is_deleted(s->fds[AT_LOCK].fd)) {
        buf_str(why, DNS_LOCK_FILE " was deleted from the data directory; restart kithd");
        return 1;
    }
    return dns_sandbox_enter(&sandbox, warning, why);
}

/* Receives the setup, and responds to it. Returns whether the server may run. */
static bool start_server(struct server *s)
{
    struct buf message = {0}, response = {0}, warning = {0}, why = {0};
    struct dns_channel_fds fds = {0};
    struct dns_setup setup = {0};
    struct wire_error err;

    if (!dns_channel_receive(DNS_CHANNEL_FD, &message, &fds))
        return false;
    if (!fds.n || dns_setup_decode(&setup, buf_bytes(&message), &s->mem, &err) != 0)
        buf_str(&why, "it does not understand this kithd; restart the daemon");
    bool ok = !why.len && open_server(s, &setup, &fds, &warning, &why) == 0;
    struct dns_started started = {
        .error = wire_text_sanitize(&s->mem, buf_bytes(&why), DNS_STARTED_ERROR_MAX),
        .warning = wire_text_sanitize(&s->mem, buf_bytes(&warning), DNS_STARTED_WARNING_MAX)};

    dns_started_encode(&response, &started);
    ok = dns_channel_send(DNS_CHANNEL_FD, buf_bytes(&response), /* fds= */ NULL) && ok;
    buf_deinit(&message);
    buf_deinit(&response);
    buf_deinit(&warning);
    buf_deinit(&why);
    return ok;
}

/* ---- control ---- */

static void close_channel(struct server *s)
{
    if (s->fds[AT_CHANNEL].fd >= 0)
        close(DNS_CHANNEL_FD);
    s->fds[AT_CHANNEL].fd = -1;
}

/* If the names cannot be read, closing the channel makes kithd start another process. */
static void receive_names(struct server *s)
{
    struct dns_channel_fds fds = {0};
    struct buf message = {0}, encoded = {0};
    struct arena mem = {0};
    struct dns_names names;
    struct wire_error err;

    if (dns_channel_receive(DNS_CHANNEL_FD, &message, &fds) && fds.n == 1 && s->ctx.containers &&
        file_read_all(fds.list[0], &encoded, NAMES_BYTES_MAX) == 0 &&
        dns_names_decode(&names, buf_bytes(&encoded), &mem, &err) == 0)
        dns_containers_update(s->ctx.containers, &names);
    else
        close_channel(s);
    for (size_t i = 0; i < fds.n; i++)
        close(fds.list[i]);
    arena_deinit(&mem);
    buf_deinit(&encoded);
    buf_deinit(&message);
}

static void begin_draining(struct server *s)
{
    s->exit_us = s->ctx.now_us + DNS_SERVER_DRAIN_US;
    s->fds[AT_SIGNAL].fd = -1;
    close_channel(s);
    streams_stop_listening(s->streams);
    for (size_t i = 0; i < s->udps_n; i++)
        s->fds[AT_UDP + i] = (struct pollfd){.fd = -1};
}

/* ---- queries ---- */

static void relay_forwarded(struct server *s)
{
    struct forward_done done;
    uint8_t out[DNS_UDP_PLAIN];

    forward_run(s->ctx.forward, s->ctx.now_us);
    while (forward_next_done(s->ctx.forward, &done)) {
        struct bytes message = done.answer;

        if (done.substituted) {
            size_t len = responder_on_upstream(s->ctx.responder, done.query, done.answer,
                                               done.client->stream != 0, s->answer);

            message = bytes_of(s->answer, len);
        } else if (message.len == 0) {
            size_t len = responder_fail(s->ctx.responder, done.query.data, done.query.len, out);

            message = bytes_of(out, len);
            s->ctx.counts.forward_failed++;
        }
        if (done.client->stream)
            streams_send(s->streams, done.client, message);
        else
            udp_send(done.client, message);
    }
}

/* Serves the ready sockets, and checks all deadlines. */
static void serve_queries(struct server *s)
{
    responder_begin(s->ctx.responder, s->ctx.now_us);
    for (size_t i = 0; i < s->udps_n; i++) {
        if (s->fds[AT_UDP + i].revents)
            udp_run(s->udps[i]);
    }
    if (s->ctx.forward)
        relay_forwarded(s);
    streams_run(s->streams);
    responder_end(s->ctx.responder);
    dns_stats_publish(s->stats, &(struct dns_stats){.io = s->ctx.counts,
                                                    .respond = *responder_counts(s->ctx.responder),
                                                    .times = s->ctx.times});
}

/* KITH_NEVER if there is no connection and no forwarded query. */
static kith_time next_deadline(const struct server *s)
{
    kith_time at_us = streams_deadline(s->streams);

    return s->ctx.forward ? kith_time_min(at_us, forward_deadline(s->ctx.forward)) : at_us;
}

static void wait_for_work(struct server *s)
{
    kith_time at_us = kith_time_min(next_deadline(s), s->exit_us), left_us = 0;

    if (at_us != KITH_NEVER)
        left_us = at_us - kith_time_min(at_us, clock_now_us());
    struct timespec timeout = {left_us / KITH_SEC, left_us % KITH_SEC * 1000};

    (void)ppoll(s->fds, AT_UDP + s->udps_n, at_us == KITH_NEVER ? NULL : &timeout, NULL);
    s->ctx.now_us = clock_now_us();
}

static bool has_drained(const struct server *s)
{
    return s->exit_us != KITH_NEVER &&
           (next_deadline(s) == KITH_NEVER || s->ctx.now_us >= s->exit_us);
}

/* Exits without the handlers of atexit(), for which the sandbox is too narrow. */
[[noreturn]] void dns_server_run(void)
{
    static struct server s = {.exit_us = KITH_NEVER};

    for (size_t i = 0; i < sizeof(s.fds) / sizeof(*s.fds); i++)
        s.fds[i] = (struct pollfd){.fd = i == AT_CHANNEL ? DNS_CHANNEL_FD : -1, .events = POLLIN};
    if (!start_server(&s))
        _exit(1);
    while (!has_drained(&s)) {
        wait_for_work(&s);
        if (s.fds[AT_LOCK].revents && dns_lock_is_deleted(s.fds[AT_LOCK].fd))
            break;
        if (s.fds[AT_SIGNAL].revents)
            begin_draining(&s);
        else if (s.fds[AT_CHANNEL].revents) /* first, because a query may be from a new container */
            receive_names(&s);
        else
            serve_queries(&s);
    }
    _exit(0);
}
