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
#define FORWARD_QUERY_MAX   1232 /* maximum size of a forwarded query */
#define FORWARD_CONTROL     64

struct forward_server {
    struct sockaddr_storage addr;
    socklen_t len;
};

struct forward_servers {
    struct forward_server list[FORWARD_SERVERS_MAX];
    size_t n;
};

struct forward_client { /* recipient of the response */
    int fd;             /* UDP: socket to respond on */
    uint64_t stream;    /* TCP: connection number; 0 for UDP */
    struct sockaddr_storage addr;
    socklen_t addr_len;
    /* Ancillary data with the address that the query arrived at. */
    uint8_t control[FORWARD_CONTROL];
    size_t control_len;
    struct forward_servers servers; /* overrides the default servers unless empty */
};

struct forward_done {
    const struct forward_client *client;
    struct bytes query, answer; /* `answer` is empty if no server responded */
    bool substituted;           /* the answer is to the substitute query of forward_resolve() */
};

struct forward;

/* Servers are ADDR:PORT or [ADDR]:PORT. Returns NULL with the reason in *why. */
struct forward *forward_new(const char *const *servers, size_t n, struct buf *why);
void forward_free(struct forward *f); /* accepts NULL */

/* Returns 0, or 1 if the query cannot be forwarded now. */
int forward_send(struct forward *f, const struct forward_client *client, struct bytes query,
                 kith_time now_us);

/* Like forward_send(), but sends `upstream` in place of the client's query. The caller builds the client's response
 * from the result. */
int forward_resolve(struct forward *f, const struct forward_client *client, struct bytes query,
                    struct bytes upstream, kith_time now_us);

int forward_fd(const struct forward *f); /* readable when forward_run() has work */
kith_time forward_deadline(const struct forward *f);
void forward_run(struct forward *f, kith_time now_us);

/* Pops the next finished query, or returns false. *ret is borrowed until the next call. */
bool forward_next_done(struct forward *f, struct forward_done *ret);

#endif
