#ifndef KITH_GATEWAY_H
#define KITH_GATEWAY_H
/*
 * The state that the parts of a running gateway share. It has one thread and one event loop (gateway_serve.c).
 *
 *     caller -> http -> routes -> call ==NATS==> worker -> handler -> instance
 *
 * A function that starts something never runs its callback before it returns. A callback may free the struct that it
 * belongs to.
 */
#include "addons/bus/gateway/gateway_directory.h"

struct gateway {
    int epoll_fd;
    struct directory *directory; /* the latest; NULL before the first plan */
    struct gateway_timers *timers;
    struct gateway_feed *feed;
    struct gateway_bus *bus;
    struct gateway_ports *ports;
    struct gateway_http *http;
    struct gateway_handlers *handlers;
    struct gateway_worker *worker;
    struct gateway_cache *cache;
    struct gateway_jobs *jobs;
    unsigned busy_n; /* work in progress, which a shutdown awaits */
    bool stopping;   /* no new work is taken from the bus */
};

/* The upper half of an epoll event's data. The lower half is the descriptor. */
enum gateway_source {
    GATEWAY_SOURCE_FEED,
    GATEWAY_SOURCE_BUS,
    GATEWAY_SOURCE_LISTENER,
    GATEWAY_SOURCE_HEALTH,
    GATEWAY_SOURCE_CALLERS,
    GATEWAY_SOURCE_HANDLERS,
};

/* Adds a descriptor to the loop, or changes its epoll events. Closing it removes it. */
void gateway_watch(struct gateway *g, enum gateway_source source, int fd, uint32_t events);

/* Tell all parts that g->directory is new, and that the bus was connected or lost. */
void gateway_on_directory(struct gateway *g);
void gateway_on_bus_change(struct gateway *g);
/* Passes on a message that is no reply to a request of gateway_bus.h. */
struct nats_frame;
void gateway_on_message(struct gateway *g, const struct nats_frame *f);

#endif
