#ifndef KITH_SHELL_POLLSET_H
#define KITH_SHELL_POLLSET_H
/*
 * The sockets and descriptors that a thread waits for. They stay in the set between turns, so the cost of a turn
 * depends on how many are ready, not on how many there are.
 *
 * zmq_poll() queries the state of every socket on every call, with two or three system calls each. With a hundred quiet
 * connections that is most of an idle peer's cost. Here a socket is queried only when its descriptor signals a possible
 * change (epoll), after pollset_touch(), and while it was ready at the last query.
 *
 * Single-threaded. It allocates nothing.
 */
#include "lib/base/time.h"
#include <bsd/sys/queue.h>
#include <zmq.h>

struct pollset;

/* Called by pollset_wait() for a ready item. It may add and remove any items. */
typedef void pollset_callback(void *arg);

/* Owned by the caller. It must not move while in a set, and must be removed before its socket or descriptor is
 * closed. A zeroed item is in no set. */
struct pollset_item {
    struct pollset *set; /* NULL if in no set */
    void *socket;        /* NULL for a plain descriptor */
    int fd;
    short events; /* ZMQ_POLLIN, ZMQ_POLLOUT */
    short state;  /* the events that are ready in this turn */
    bool recheck;
    bool is_pipe;               /* see pollset_add_pipe() */
    pollset_callback *on_ready; /* NULL if the owner uses pollset_ready() instead */
    void *arg;
    TAILQ_ENTRY(pollset_item) by_recheck, by_ready;
};

TAILQ_HEAD(pollset_items, pollset_item);

struct pollset {
    int epoll_fd;
    struct pollset_items recheck; /* sockets to query even without an epoll event */
    struct pollset_items ready;   /* items that are ready in this turn */
    struct pollset_item *next;    /* the ready item whose callback runs next */
    bool coarse;                  /* epoll_pwait2() is unavailable, so timeouts are in ms */
};

void pollset_init(struct pollset *p);
void pollset_deinit(struct pollset *p); /* the set must be empty */

/* Adds a ZeroMQ socket, initially for ZMQ_POLLIN, from the next wait on. `on_ready` may be NULL. */
void pollset_add(struct pollset *p, struct pollset_item *item, void *socket,
                 pollset_callback *on_ready, void *arg);
/* An actor's pipe, on which it receives jobs and sends reports. It is queried before every wait, so a send needs no
 * pollset_touch(). */
void pollset_add_pipe(struct pollset *p, struct pollset_item *item, void *socket);
/* Initially for ZMQ_POLLIN. */
void pollset_add_fd(struct pollset *p, struct pollset_item *item, int fd,
                    pollset_callback *on_ready, void *arg);
void pollset_remove(struct pollset_item *item); /* does nothing if the item is in no set */

/* Sets the events of a descriptor: ZMQ_POLLIN, ZMQ_POLLOUT, both, or 0, which also suppresses hangups. Does nothing
 * if the item is in no set. */
void pollset_want(struct pollset_item *item, short events);

/* Sets whether to also wait for a socket to become writable. Does nothing if the item is in no set. */
void pollset_want_out(struct pollset_item *item, bool out);

/* Call after sending on the item's socket: a send can consume the descriptor's notification of incoming messages.
 * Does nothing if the item is in no set. */
void pollset_touch(struct pollset_item *item);
/* Call when the socket was just found empty. It is then not queried until its descriptor signals. */
void pollset_mark_idle(struct pollset_item *item);

/* Waits until an item is ready or until `until_us`. It may return early with no item ready. */
void pollset_wait(struct pollset *p, kith_time until_us);

/* The events of the last wait, or 0. */
static inline short pollset_ready(const struct pollset_item *item)
{
    return item->state;
}

#endif
