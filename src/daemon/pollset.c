#include "daemon/pollset.h"
#include "lib/os/clock.h"
#include <assert.h>
#include <errno.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

/* Caps every wait, so that one wrong clock reading cannot block a thread forever. */
#define WAIT_MAX_US (60 * KITH_SEC)
/* Timer slack: waking slightly late handles nearby deadlines in one turn, which saves 10 % of an idle peer's cost. */
#define WAIT_SLACK_US (KITH_MS / 2)
/* Events per epoll call; any others are reported in the next turn. */
#define READY_MAX 64

void pollset_init(struct pollset *p)
{
    p->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    assert(p->epoll_fd >= 0);
    TAILQ_INIT(&p->recheck);
    TAILQ_INIT(&p->ready);
    p->next = NULL;
    p->coarse = false;
}

void pollset_deinit(struct pollset *p)
{
    assert(TAILQ_EMPTY(&p->recheck) && TAILQ_EMPTY(&p->ready));
    close(p->epoll_fd);
}

/* ---- items ---- */

static void update_epoll(struct pollset *p, struct pollset_item *item, int operation)
{
    struct epoll_event event = {.data.ptr = item};
    if (item->events & ZMQ_POLLIN)
        event.events |= EPOLLIN;
    if (!item->socket && item->events & ZMQ_POLLOUT)
        event.events |= EPOLLOUT;
    int rc = epoll_ctl(p->epoll_fd, operation, item->fd, &event);
    assert(rc == 0);
}

static void add_to_epoll(struct pollset *p, struct pollset_item *item)
{
    update_epoll(p, item, EPOLL_CTL_ADD);
}

void pollset_add(struct pollset *p, struct pollset_item *item, void *socket,
                 pollset_callback *on_ready, void *arg)
{
    size_t size = sizeof item->fd;

    assert(!item->set);
    *item = (struct pollset_item){
        .set = p, .socket = socket, .events = ZMQ_POLLIN, .on_ready = on_ready, .arg = arg};
    int rc = zmq_getsockopt(socket, ZMQ_FD, &item->fd, &size);
    assert(rc == 0);
    add_to_epoll(p, item);
    pollset_touch(item);
}

void pollset_add_pipe(struct pollset *p, struct pollset_item *item, void *socket)
{
    pollset_add(p, item, socket, /* on_ready= */ NULL, /* arg= */ NULL);
    item->is_pipe = true;
}

void pollset_add_fd(struct pollset *p, struct pollset_item *item, int fd,
                    pollset_callback *on_ready, void *arg)
{
    assert(!item->set);
    *item = (struct pollset_item){
        .set = p, .fd = fd, .events = ZMQ_POLLIN, .on_ready = on_ready, .arg = arg};
    add_to_epoll(p, item);
}

void pollset_want(struct pollset_item *item, short events)
{
    short before = item->events;

    if (!item->set || before == events)
        return;
    assert(!item->socket);
    item->events = events;
    update_epoll(item->set, item, !before ? EPOLL_CTL_ADD : events ? EPOLL_CTL_MOD : EPOLL_CTL_DEL);
}

static void clear_ready(struct pollset_item *item)
{
    if (!item->state)
        return;
    if (item->set->next == item)
        item->set->next = TAILQ_NEXT(item, by_ready);
    TAILQ_REMOVE(&item->set->ready, item, by_ready);
    item->state = 0;
}

void pollset_remove(struct pollset_item *item)
{
    if (!item->set)
        return;
    pollset_mark_idle(item);
    clear_ready(item);
    if (item->events)
        epoll_ctl(item->set->epoll_fd, EPOLL_CTL_DEL, item->fd, NULL);
    *item = (struct pollset_item){0};
}

void pollset_want_out(struct pollset_item *item, bool out)
{
    short events = (short)(ZMQ_POLLIN | (out ? ZMQ_POLLOUT : 0));

    if (!item->set || item->events == events)
        return;
    item->events = events;
    pollset_touch(item);
}

void pollset_touch(struct pollset_item *item)
{
    if (!item->set || !item->socket || item->recheck)
        return;
    TAILQ_INSERT_TAIL(&item->set->recheck, item, by_recheck);
    item->recheck = true;
}

void pollset_mark_idle(struct pollset_item *item)
{
    if (item->recheck)
        TAILQ_REMOVE(&item->set->recheck, item, by_recheck);
    item->recheck = false;
}

/* ---- a turn ---- */

static void set_ready(struct pollset_item *item, short state)
{
    item->state = state;
    TAILQ_INSERT_TAIL(&item->set->ready, item, by_ready);
}

/* Queries ZMQ_EVENTS, which also consumes the notification on the socket's descriptor. */
static void query_socket(struct pollset_item *item)
{
    int state = 0;
    size_t size = sizeof state;

    zmq_getsockopt(item->socket, ZMQ_EVENTS, &state, &size);
    state &= item->events;
    if (state) {
        set_ready(item, (short)state);
        pollset_touch(item);
    } else if (!item->is_pipe) {
        pollset_mark_idle(item);
    }
}

static void recheck_sockets(struct pollset *p)
{
    struct pollset_item *item, *next;

    TAILQ_FOREACH_SAFE(item, &p->recheck, by_recheck, next)
    query_socket(item);
}

static kith_time timeout_until(kith_time until_us)
{
    if (until_us == KITH_NEVER)
        return WAIT_MAX_US;
    kith_time left_us = until_us - clock_now_us();

    return left_us <= 0 ? 0 : kith_time_min(left_us + WAIT_SLACK_US, WAIT_MAX_US);
}

/* Waits with microsecond resolution where possible (Linux 5.11 and later). */
static int wait_for_epoll(struct pollset *p, struct epoll_event *events, kith_time timeout_us)
{
    struct timespec timeout = {.tv_sec = timeout_us / KITH_SEC,
                               .tv_nsec = timeout_us % KITH_SEC * 1000};

    if (!p->coarse) {
        int count = epoll_pwait2(p->epoll_fd, events, READY_MAX, &timeout, /* sigmask= */ NULL);

        if (count >= 0 || errno == EINTR)
            return count;
        p->coarse = true;
    }
    /* Rounded up: waking a little early would only mean waking again. */
    return epoll_wait(p->epoll_fd, events, READY_MAX, (int)((timeout_us + KITH_MS - 1) / KITH_MS));
}

/* Converts a descriptor's epoll events. A hangup or error is reported as the requested events, so that the owner's
 * next read or write detects it. */
static short to_zmq_events(const struct pollset_item *item, uint32_t events)
{
    int state = events & (EPOLLHUP | EPOLLERR) ? item->events : 0;

    state |= events & EPOLLIN ? ZMQ_POLLIN : 0;
    state |= events & EPOLLOUT ? ZMQ_POLLOUT : 0;
    return (short)state;
}

static void collect_epoll_events(struct pollset *p, kith_time timeout_us)
{
    struct epoll_event events[READY_MAX];
    int count = wait_for_epoll(p, events, timeout_us);

    for (int n = 0; n < count; n++) {
        struct pollset_item *item = events[n].data.ptr;

        if (!item->socket)
            set_ready(item, to_zmq_events(item, events[n].events));
        else if (!item->state)
            query_socket(item);
    }
}

/* A callback may remove any item, so the cursor is kept in the set. */
static void run_callbacks(struct pollset *p)
{
    struct pollset_item *item;

    p->next = TAILQ_FIRST(&p->ready);
    while ((item = p->next)) {
        p->next = TAILQ_NEXT(item, by_ready);
        if (item->on_ready)
            item->on_ready(item->arg);
    }
}

void pollset_wait(struct pollset *p, kith_time until_us)
{
    struct pollset_item *item;

    while ((item = TAILQ_FIRST(&p->ready)))
        clear_ready(item);
    recheck_sockets(p);
    collect_epoll_events(p, TAILQ_EMPTY(&p->ready) ? timeout_until(until_us) : 0);
    run_callbacks(p);
}
