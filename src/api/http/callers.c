#include "api/http/callers.h"

#include "lib/base/mem.h"
#include "lib/os/listen.h"

#include <assert.h>
#include <netinet/in.h>
#include <poll.h>
#include <string.h>

static inline int compare_hosts(const struct caller_host *a, const struct caller_host *b)
{
    return a->len != b->len ? (a->len > b->len) - (a->len < b->len)
                            : memcmp(a->address, b->address, a->len);
}

TREE_FUNCTIONS(callers_hosts, caller_host, by_address, compare_hosts)

void callers_init(struct callers *c, uint32_t max)
{
    *c = (struct callers){.max = max};
    TAILQ_INIT(&c->idle);
}

void callers_deinit(struct callers *c)
{
    assert(!c->count && TAILQ_EMPTY(&c->idle));
}

/* ---- hosts ---- */

/* Builds the key from the address without its port. Returns false unless it is IPv4 or IPv6. */
static bool make_host_key(struct caller_host *ret, const struct sockaddr *from)
{
    const void *address = NULL;

    *ret = (struct caller_host){0};
    if (from->sa_family == AF_INET) {
        address = &((const struct sockaddr_in *)from)->sin_addr;
        ret->len = sizeof(struct in_addr);
    } else if (from->sa_family == AF_INET6) {
        address = &((const struct sockaddr_in6 *)from)->sin6_addr;
        ret->len = sizeof(struct in6_addr);
    }
    if (!address)
        return false;
    memcpy(ret->address, address, ret->len);
    return true;
}

static struct caller_host *ref_host(struct callers *c, const struct sockaddr *from,
                                    const struct sockaddr *own)
{
    struct caller_host key, *h;

    if (listen_is_same_host(from, own) || !make_host_key(&key, from))
        return NULL;
    h = TREE_FIND(callers_hosts, &c->hosts, &key);
    if (!h) {
        h = mem_alloc(sizeof(*h));
        *h = key;
        TREE_INSERT(callers_hosts, &c->hosts, h);
    }
    h->count++;
    return h;
}

static void unref_host(struct callers *c, struct caller_host *h)
{
    if (!h || --h->count > 0)
        return;
    TREE_REMOVE(callers_hosts, &c->hosts, h);
    mem_free(h);
}

/* ---- connections ---- */

void callers_mark_busy(struct callers *c, struct caller *conn)
{
    if (conn->idle && c->unchecked == conn)
        c->unchecked = TAILQ_NEXT(conn, by_age);
    if (conn->idle)
        TAILQ_REMOVE(&c->idle, conn, by_age);
    conn->idle = false;
}

void callers_mark_idle(struct callers *c, struct caller *conn, kith_time now_us)
{
    if (conn->idle)
        return;
    conn->idle = true;
    conn->idle_since_us = now_us;
    TAILQ_INSERT_TAIL(&c->idle, conn, by_age);
    if (!c->unchecked)
        c->unchecked = conn;
}

static void evict_caller(struct callers *c, struct caller *conn)
{
    shutdown(conn->fd, SHUT_RDWR);
    callers_mark_busy(c, conn); /* leave the idle list, so that it is evicted only once */
    c->evicted++;
}

bool callers_admit(struct callers *c, const struct sockaddr *from)
{
    struct caller_host key;
    const struct caller_host *h =
        make_host_key(&key, from) ? TREE_FIND(callers_hosts, &c->hosts, &key) : NULL;
    bool full = c->count >= c->max || (h && h->count >= CALLERS_ADDRESS_MAX);

    c->rejected += full;
    return !full;
}

struct caller *callers_add(struct callers *c, int fd, const struct sockaddr *from,
                           const struct sockaddr *own, kith_time now_us)
{
    struct caller *conn = mem_alloc(sizeof(*conn));

    conn->fd = fd;
    conn->host = ref_host(c, from, own);
    if (++c->count + CALLERS_SPARE > c->max && !TAILQ_EMPTY(&c->idle))
        evict_caller(c, TAILQ_FIRST(&c->idle));
    callers_mark_idle(c, conn, now_us);
    return conn;
}

void callers_remove(struct callers *c, struct caller *conn)
{
    callers_mark_busy(c, conn);
    unref_host(c, conn->host);
    c->count--;
    mem_free(conn);
}

/* A half-closed client sends nothing more. Shutting down the read side makes epoll report the socket again. */
static void check_half_closed(const struct caller *conn)
{
    struct pollfd side = {.fd = conn->fd, .events = POLLRDHUP};

    if (poll(&side, 1, 0) > 0 && side.revents & POLLRDHUP)
        shutdown(conn->fd, SHUT_RD);
}

void callers_expire(struct callers *c, kith_time now_us)
{
    struct caller *conn;

    while ((conn = c->unchecked) && conn->idle_since_us + CALLERS_EOF_CHECK_US <= now_us) {
        check_half_closed(conn);
        c->unchecked = TAILQ_NEXT(conn, by_age);
    }
    while ((conn = TAILQ_FIRST(&c->idle)) && conn->idle_since_us + CALLERS_IDLE_US <= now_us)
        evict_caller(c, conn);
}

kith_time callers_deadline(const struct callers *c)
{
    const struct caller *conn = TAILQ_FIRST(&c->idle);

    kith_time at_us = conn ? conn->idle_since_us + CALLERS_IDLE_US : KITH_NEVER;

    return c->unchecked ? kith_time_min(at_us, c->unchecked->idle_since_us + CALLERS_EOF_CHECK_US)
                        : at_us;
}
