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
#include <stdbool.h>
#include <zmq.h>

struct pollset;

/* Called by pollset_wait() for what is ready. It may add and remove any items. */
typedef void pollset_told(void *arg);

/* Stands beside the socket or descriptor, stays where it is, and is removed before that is closed; a zeroed one is in
 * no set. */
struct pollset_item {
    struct pollset *set; /* NULL: none */
    void *socket;        /* NULL: a descriptor */
    int fd;
    short events; /* ZMQ_POLLIN, ZMQ_POLLOUT */
    short state;  /* what is ready in this turn */
    bool restless;
    bool is_pipe;       /* see pollset_add_pipe() */
    pollset_told *tell; /* NULL: its state is looked at by pollset_ready() */
    void *arg;
    TAILQ_ENTRY(pollset_item) by_rest, by_turn;
};

TAILQ_HEAD(pollset_items, pollset_item);

struct pollset {
    int epoll_fd;
    struct pollset_items restless; /* sockets to be asked whether or not the kernel tells of them */
    struct pollset_items ready;    /* of this turn */
    struct pollset_item *next;     /* of these, whose tell() is called next */
    bool coarse;                   /* the kernel waits by the millisecond only */
};

void pollset_init(struct pollset *p);
void pollset_deinit(struct pollset *p); /* nothing is in it any more */

/* From the next wait on. `tell` may be NULL. A socket begins with ZMQ_POLLIN. */
void pollset_add(struct pollset *p, struct pollset_item *i, void *socket, pollset_told *tell,
                 void *arg);
/* An actor's pipe, on which it receives jobs and sends reports. It is queried before every wait, so a send needs no
 * pollset_touch(). */
void pollset_add_pipe(struct pollset *p, struct pollset_item *i, void *socket);
void pollset_add_fd(struct pollset *p, struct pollset_item *i, int fd, pollset_told *tell,
                    void *arg);              /* to be read */
void pollset_remove(struct pollset_item *i); /* fine when it is in none */

/* What a descriptor tells: ZMQ_POLLIN, ZMQ_POLLOUT, both, or 0: nothing, not even that its other end is gone. Fine when
 * it is in no set. */
void pollset_want(struct pollset_item *i, short events);

/* Whether to wait for a place to send on a socket, too. Fine when it is in no set. */
void pollset_want_out(struct pollset_item *i, bool out);

/* To be called after a send on an item's socket: what else came in then is not told again. Fine when it is in no
 * set. */
void pollset_touch(struct pollset_item *i);
/* It was just found to have nothing: it needs not be asked again before its descriptor tells. */
void pollset_rest(struct pollset_item *i);

/* Waits until something is ready or until_us comes. It may return early with nothing. */
void pollset_wait(struct pollset *p, kith_time until_us);

static inline short pollset_ready(const struct pollset_item *i) /* of the last wait; 0: nothing */
{
    return i->state;
}

#endif
