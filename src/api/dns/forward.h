#ifndef KITH_DNS_FORWARD_H
#define KITH_DNS_FORWARD_H
/*
 * Forwards queries for other domains to the configured servers, and returns their answers unchanged except for AA and
 * RA. There is no cache. A query is forwarded over the transport that the client used, UDP or TCP.
 *
 * Each query has its own connected socket, with a random port from the kernel and a random id, and the answer must
 * repeat the question exactly, so an off-path attacker cannot spoof it. If a server is unreachable or silent for
 * FORWARD_TRY_US, the next is tried. After FORWARD_TRIES attempts the client gets SERVFAIL.
 *
 * At most FORWARD_MAX queries are in flight; further ones get SERVFAIL immediately.
 */
#include "lib/base/buf.h"
#include "lib/base/time.h"

#include <sys/socket.h>

#define FORWARD_SERVERS_MAX 3
#define FORWARD_MAX         256
#define FORWARD_TRIES       3
#define FORWARD_TRY_US      (1500 * KITH_MS)
#define FORWARD_QUERY_MAX   1232 /* bytes of a query that is sent on */
#define FORWARD_CONTROL     64

struct forward_server {
    struct sockaddr_storage addr;
    socklen_t len;
};

struct forward_servers {
    struct forward_server list[FORWARD_SERVERS_MAX];
    size_t n;
};

struct forward_client { /* who gets the answer */
    int fd;             /* UDP: to be sent by */
    uint64_t stream;    /* TCP: its number; 0: UDP */
    struct sockaddr_storage addr;
    socklen_t addr_len;
    uint8_t control[FORWARD_CONTROL]; /* where the query came in */
    size_t control_len;
    struct forward_servers servers; /* for this client; none: the default ones */
};

struct forward_done {
    const struct forward_client *client;
    struct bytes query, answer; /* no answer: none came */
    bool other;                 /* the answer is to another question than the client's */
};

struct forward;

/* Servers as ADDR:PORT or [ADDR]:PORT. NULL with the reason in *why. */
struct forward *forward_new(const char *const *servers, size_t n, struct buf *why);
void forward_free(struct forward *f); /* may be given NULL */

/* 0, or 1: it cannot be sent on now. */
int forward_send(struct forward *f, const struct forward_client *client, struct bytes query,
                 kith_time now_us);

/* The same, but `other` is sent: what comes is for the client's query to be answered by. */
int forward_send_other(struct forward *f, const struct forward_client *client, struct bytes query,
                       struct bytes other, kith_time now_us);

int forward_fd(const struct forward *f); /* readable: forward_run() has something to do */
kith_time forward_deadline(const struct forward *f);
void forward_run(struct forward *f, kith_time now_us);

/* The next that is done with; borrowed until the next call. False: none. */
bool forward_take(struct forward *f, struct forward_done *ret);

#endif
