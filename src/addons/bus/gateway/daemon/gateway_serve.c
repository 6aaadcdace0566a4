#include "addons/bus/gateway/daemon/gateway_serve.h"

#include "addons/bus/gateway/daemon/gateway_agent.h"
#include "addons/bus/gateway/daemon/gateway_cache.h"
#include "addons/bus/gateway/daemon/gateway_feed.h"
#include "addons/bus/gateway/daemon/gateway_handler.h"
#include "addons/bus/gateway/daemon/gateway_http.h"
#include "addons/bus/gateway/daemon/gateway_ports.h"
#include "addons/bus/gateway/daemon/gateway_worker.h"
#include "addons/bus/jobs/daemon/gateway_jobs.h"
#include "addons/bus/jobs/daemon/queue_keeper.h"
#include "lib/os/curl_calls.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>

#define EVENTS_MAX 128
/* Messages in transit still arrive, and busy clients learn to close their connections. */
#define DRAIN_US (500 * KITH_MS)

static volatile sig_atomic_t got_sigterm;

static void on_sigterm(int signal)
{
    (void)signal;
    got_sigterm = 1;
}

/* ---- notifying the parts ---- */

/* Call when the endpoints, the connection or g->stopping have changed. */
static void reconcile_parts(struct gateway *g, bool is_new_connection)
{
    gateway_cache_reconcile(g, is_new_connection);
    gateway_worker_subscribe(g, is_new_connection);
    gateway_ports_reconcile(g, g->ports);
}

void gateway_on_directory(struct gateway *g)
{
    gateway_handlers_on_directory(g);
    reconcile_parts(g, /* is_new_connection= */ false);
}

void gateway_on_bus_change(struct gateway *g)
{
    reconcile_parts(g, /* is_new_connection= */ gateway_bus_nats(g) != NULL);
}

void gateway_on_message(struct gateway *g, const struct nats_frame *f)
{
    if (!gateway_jobs_on_message(g, f))
        gateway_worker_on_call(g, f);
}

/* ---- the loop ---- */

void gateway_watch(struct gateway *g, enum gateway_source source, int fd, uint32_t events)
{
    struct epoll_event e = {.events = events, .data.u64 = (uint64_t)source << 32 | (uint32_t)fd};

    if (epoll_ctl(g->epoll_fd, EPOLL_CTL_ADD, fd, &e) && errno == EEXIST)
        epoll_ctl(g->epoll_fd, EPOLL_CTL_MOD, fd, &e);
}

/* Waits for events, and handles those of single descriptors. Returns a bit for each source that had any. */
static unsigned wait_for_events(struct gateway *g, kith_time until_us)
{
    struct epoll_event events[EVENTS_MAX];
    kith_time left_us = kith_time_min(until_us - clock_now_us(), KITH_SEC);
    int n = epoll_wait(g->epoll_fd, events, EVENTS_MAX,
                       left_us > 0 ? (int)((left_us + KITH_MS - 1) / KITH_MS) : 0);
    unsigned ready = 0;

    for (int i = 0; i < n; i++) {
        unsigned source = (unsigned)(events[i].data.u64 >> 32);
        int fd = (int)(uint32_t)events[i].data.u64;

        ready |= 1u << source;
        if (source == GATEWAY_SOURCE_HANDLERS)
            gateway_handlers_on_ready(g, fd, events[i].events);
        else if (source == GATEWAY_SOURCE_LISTENER)
            gateway_http_accept(g, fd);
        else if (source == GATEWAY_SOURCE_HEALTH)
            gateway_ports_on_health_check(g->ports);
    }
    return ready;
}

static int run_loop(struct gateway *g)
{
    kith_time until_us = 0, exit_us = KITH_NEVER;

    for (bool bus_has_more = false;;) {
        unsigned ready = wait_for_events(g, bus_has_more ? 0 : until_us);

        if (ready & 1u << GATEWAY_SOURCE_FEED && !gateway_feed_on_ready(g))
            return kith_failed("its process that talks to kithd has ended");
        if (got_sigterm && !g->stopping) {
            g->stopping = true;
            exit_us = clock_now_us() + DRAIN_US;
            reconcile_parts(g, /* is_new_connection= */ false);
        }
        if (bus_has_more || ready & 1u << GATEWAY_SOURCE_BUS)
            bus_has_more = gateway_bus_receive(g);
        gateway_handlers_run(g);
        gateway_timers_run(g);
        until_us = gateway_http_run(g, ready & 1u << GATEWAY_SOURCE_CALLERS);
        if (gateway_bus_flush(g) && !g->busy_n && clock_now_us() >= exit_us)
            return KITH_DONE;
        until_us = kith_time_min(
            until_us, kith_time_min(gateway_timers_next(g), gateway_handlers_deadline(g)));
    }
}

static void raise_file_limit(void)
{
    struct rlimit files;

    if (getrlimit(RLIMIT_NOFILE, &files) == 0)
        (void)setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max});
}

int gateway_serve(struct connection *conn, const char *health_address)
{
    static struct gateway_ports ports;
    static struct gateway g = {.ports = &ports}; /* It lasts as long as the process. */

    signal(SIGPIPE, SIG_IGN);
    int keeper_fd = queue_keeper_start(conn);
    int agent_fd = keeper_fd < 0 ? -1 : gateway_agent_start(conn);

    if (agent_fd < 0 || (g.epoll_fd = epoll_create1(EPOLL_CLOEXEC)) < 0)
        return kith_failed("cannot start: %s", strerror(errno));
    if (gateway_ports_drop_root())
        return KITH_FAILED;
    raise_file_limit();
    signal(SIGTERM, on_sigterm);
    ports.health_address = health_address;
    g.timers = gateway_timers_new();
    g.worker = gateway_worker_new();
    g.cache = gateway_cache_new();
    if (!gateway_handlers_start(&g))
        return kith_failed(CURL_CALLS_MISSING);
    if (!gateway_http_start(&g))
        return kith_failed("cannot start its HTTP server");
    gateway_bus_start(&g);
    gateway_feed_start(&g, agent_fd);
    gateway_jobs_start(&g, keeper_fd);
    return run_loop(&g);
}
