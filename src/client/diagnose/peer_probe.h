#ifndef KITH_DIAGNOSE_PEER_PROBE_H
#define KITH_DIAGNOSE_PEER_PROBE_H
/*
 * The diagnosis of `kith host probe`: why a connection to a daemon fails, its round-trip time and clock offset, and the
 * differences between the views of several daemons. The caller connects and sends the requests.
 */
#include "client/libkith/client_status.h"
#include "core/wire/gen/client.h"
#include "lib/base/arena.h"
#include "lib/base/time.h"

/* As many round trips are measured as fit into the time, but at least the minimum. */
#define PROBE_PINGS_MAX 100
#define PROBE_PINGS_MIN 10
#define PROBE_PINGS_US  (2 * KITH_SEC)

/* Each result has its own remedy. */
enum probe_result {
    PROBE_OK,
    PROBE_UNREACHABLE, /* nothing accepts a connection */
    PROBE_HANDSHAKE_TIMEOUT,
    PROBE_NOT_ZEROMQ,
    PROBE_KEYS, /* only one side uses keys */
    /* The host has another cluster's ring key (the CURVE server key that all hosts share). */
    PROBE_FOREIGN,
    PROBE_NO_KEY,       /* this client has no key */
    PROBE_NOT_ADMITTED, /* the ring key matches, but the host rejects this client's key */
    PROBE_CLUSTER,      /* the response names another cluster */
    PROBE_VERSION,      /* there is no common protocol version */
    PROBE_NO_RESPONSE,  /* the handshake succeeds, but requests get no response */
};

struct probe_peer { /* zeroed at first, except for the address */
    const char *addr;
    bool local; /* the daemon's socket, which needs no keys */
    enum probe_result result;
    const char *why; /* failure message */
    struct client_status status;
    kith_time rtts_us[PROBE_PINGS_MAX]; /* sorted */
    uint32_t rtts_n;
    int64_t ahead_us, ahead_error_us;  /* the peer's clock offset and its error bound */
    const struct info *info;           /* NULL if there was no response */
    const struct member_list *members; /* NULL if there was no response */
};

struct probe_difference {
    const char *what;   /* "member h3", "cluster", "clock" */
    const char **views; /* each peer's value; NULL if it has not responded */
};

struct probe_report {
    struct probe_peer *peers;
    uint32_t peers_n;
    bool insecure; /* the client connects without keys */
    struct probe_difference *differences;
    uint32_t differences_n;
};

/* Sets `result` and `why` after a failure, from p->status and from the client's result and message. Borrows the
 * message. May connect to the address again, to read its ZeroMQ greeting. */
void peer_probe_diagnose(struct probe_peer *p, enum kith_client_result result, const char *why,
                         bool insecure);

bool peer_probe_wants_ping(const struct probe_peer *p, kith_time elapsed_us);
/* The shortest round trip determines the clock offset. */
void peer_probe_add_ping(struct probe_peer *p, int64_t sent_wall_us, kith_time rtt_us,
                         int64_t peer_wall_us);

/* Fills in the differences between the peers that have responded. They indicate a partition, a split brain, or updates
 * in flight. */
void peer_probe_compare(struct probe_report *r, struct arena *mem);
/* Whether all peers are reachable and agree. */
bool peer_probe_passed(const struct probe_report *r);

#endif
