#ifndef KITH_HTTP_CALLERS_H
#define KITH_HTTP_CALLERS_H
/*
 * Enforces the connection limits, and chooses which connections to close. It works on descriptors and addresses, and
 * sends nothing. Single-threaded.
 *
 * A connection is idle from its start, and after each response, until a complete request has been read. It is closed
 * after CALLERS_IDLE_US of that, even if it keeps sending. When fewer than CALLERS_SPARE slots are free, each new
 * connection evicts the one that has been idle longest, so silent connections cannot lock others out. With no slot
 * free, the new one is rejected. A remote address may have at most CALLERS_ADDRESS_MAX connections.
 *
 * An idle, half-closed connection is closed after CALLERS_EOF_CHECK_US: libmicrohttpd misses an EOF that arrives
 * together with data, because it reads once per epoll edge.
 */
#include "lib/base/time.h"
#include "lib/base/tree.h"

#include <bsd/sys/queue.h>
#include <sys/socket.h>

#define CALLERS_IDLE_US (30 * KITH_SEC)
/* A client that sends requests more often is never checked. */
#define CALLERS_EOF_CHECK_US (100 * KITH_MS)
/* More than one loop iteration accepts, yet small compared with the usual minimum of 512 slots. */
#define CALLERS_SPARE 64u
/* Enough for a host with a dozen clients that have a few dozen connections each. */
#define CALLERS_ADDRESS_MAX 512u

struct caller_host { /* a remote address with open connections */
    TREE_ENTRY(caller_host) by_address;
    uint8_t address[16]; /* IPv4 uses the first four bytes */
    uint8_t len;
    uint32_t count;
};

struct caller { /* a connection */
    int fd;
    bool idle;
    kith_time idle_since_us;  /* when it became idle */
    struct caller_host *host; /* NULL for a local client */
    TAILQ_ENTRY(caller) by_age;
};

TAILQ_HEAD(callers_list, caller);
TREE_HEAD(callers_hosts, caller_host);

struct callers {
    uint32_t max, count;
    struct callers_list idle; /* longest idle first */
    struct caller *unchecked; /* first idle connection not yet checked for EOF, or NULL */
    struct callers_hosts hosts;
    uint64_t rejected, evicted; /* counters; `evicted` includes idle timeouts */
};

void callers_init(struct callers *c, uint32_t max);
void callers_deinit(struct callers *c); /* all connections must have been removed */

/* True if the limits allow another connection from this address. */
bool callers_admit(struct callers *c, const struct sockaddr *from);
/* Adds an idle connection, and may evict another. `own` is the local address. callers_remove() frees the result. */
struct caller *callers_add(struct callers *c, int fd, const struct sockaddr *from,
                           const struct sockaddr *own, kith_time now_us);
void callers_remove(struct callers *c, struct caller *conn);

/* a complete request has been read */
void callers_mark_busy(struct callers *c, struct caller *conn);
void callers_mark_idle(struct callers *c, struct caller *conn, kith_time now_us);

/* Calls shutdown() on connections that have been idle too long or are half-closed. libmicrohttpd then sees EOF and
 * closes them. */
void callers_expire(struct callers *c, kith_time now_us);
kith_time callers_deadline(const struct callers *c);

#endif
