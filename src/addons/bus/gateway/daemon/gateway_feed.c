#include "addons/bus/gateway/daemon/gateway_feed.h"

#include "addons/bus/gateway/daemon/gateway_agent.h"
#include "addons/bus/gateway/daemon/gateway_bus.h"
#include "addons/bus/gateway/daemon/gateway_http.h"
#include "lib/base/mem.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#define POLL_US                                                                                    \
    (200 * KITH_MS) /* well within the time for which a stopping instance still serves */
#define REFRESH_US (10 * KITH_MS) /* so that unknown callers cannot keep the daemon busy */
#define READ_SIZE  65536u

struct gateway_feed {
    int fd;
    struct buf in;
    struct declared_version **added; /* for the next plan */
    size_t added_n, added_cap;
    struct gateway_timer timer; /* not set while a response is pending */
    kith_time asked_us, current_us;
    bool is_urgent;
};

static void request_plan(struct gateway *g, void *user)
{
    struct gateway_feed *f = user;
    char command = gateway_bus_nats(g) ? AGENT_GET_PLAN : AGENT_GET_PLAN_AND_BUS;

    f->asked_us = clock_now_us();
    f->is_urgent = false;
    (void)send(f->fd, &command, 1, MSG_NOSIGNAL); /* A failure shows as the end of the input. */
}

static void schedule_poll(struct gateway *g, struct gateway_feed *f)
{
    gateway_timer_set(g, &f->timer, f->asked_us + (f->is_urgent ? REFRESH_US : POLL_US),
                      request_plan, f);
}

void gateway_feed_start(struct gateway *g, int agent_fd)
{
    g->feed = mem_alloc(sizeof(*g->feed));
    g->feed->fd = agent_fd;
    gateway_watch(g, GATEWAY_SOURCE_FEED, agent_fd, EPOLLIN);
    schedule_poll(g, g->feed);
}

void gateway_feed_refresh(struct gateway *g)
{
    g->feed->is_urgent = true;
    if (g->feed->timer.order)
        schedule_poll(g, g->feed);
}

kith_time gateway_feed_current_us(const struct gateway *g)
{
    return g->feed->current_us;
}

bool gateway_feed_is_alive(uint32_t pid)
{
    return pid && (kill((pid_t)pid, 0) == 0 || errno == EPERM);
}

static void on_version(struct gateway_feed *f, struct bytes encoded)
{
    struct declared_version *v = declared_version_new(encoded);

    MEM_RESERVE_ONE(f->added, f->added_n, f->added_cap);
    if (v)
        f->added[f->added_n++] = v;
}

static void on_plan(struct gateway *g, struct gateway_feed *f, struct bytes encoded)
{
    struct directory *next = directory_new(encoded, g->directory, f->added, f->added_n);

    while (f->added_n)
        declared_version_unref(f->added[--f->added_n]);
    if (!next)
        return;
    directory_unref(g->directory);
    g->directory = next;
    gateway_on_directory(g);
}

static void on_record(struct gateway *g, struct gateway_feed *f, uint32_t kind,
                      struct bytes payload)
{
    if (kind == WIRE_GATEWAY_VERSION) {
        on_version(f, payload);
    } else if (kind == WIRE_GATEWAY_PLAN) {
        on_plan(g, f, payload);
    } else if (kind == WIRE_BUS) {
        gateway_bus_on_details(g, payload);
    } else {
        if (kind == AGENT_DONE)
            f->current_us = f->asked_us;
        schedule_poll(g, f);
        gateway_http_on_poll(g);
    }
}

bool gateway_feed_on_ready(struct gateway *g)
{
    struct gateway_feed *f = g->feed;
    struct agent_header header;
    size_t used = 0;

    buf_reserve(&f->in, READ_SIZE);
    ssize_t got = recv(f->fd, f->in.data + f->in.len, READ_SIZE, MSG_DONTWAIT);

    if (got <= 0)
        return got < 0 && (errno == EAGAIN || errno == EINTR);
    f->in.len += (size_t)got;
    while (f->in.len - used >= sizeof(header)) {
        memcpy(&header, f->in.data + used, sizeof(header));
        if (f->in.len - used - sizeof(header) < header.len)
            break;
        on_record(g, f, header.kind, bytes_of(f->in.data + used + sizeof(header), header.len));
        used += sizeof(header) + header.len;
    }
    f->in.len -= used;
    memmove(f->in.data, f->in.data + used, f->in.len);
    return true;
}
