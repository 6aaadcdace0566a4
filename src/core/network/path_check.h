#ifndef KITH_NETWORK_PATH_CHECK_H
#define KITH_NETWORK_PATH_CHECK_H
/*
 * Decides from probes whether this host's containers reach those of its peers, and with which MTU. It relies on no
 * message from a router, like packetization layer path MTU discovery (RFC 8899). daemon/network/path_prober.h sends the
 * probes.
 *
 * A working path costs one full-size probe per round. After a loss, further kinds of probes find the cause. A round
 * covers the next PATH_CHECK_PEERS peers in turn, and at most as many that have lost probes. Only rounds are counted,
 * and a late reply counts in the round in which it arrives, so a slow host causes no fault.
 */
#include "core/wire/gen/network.h"
#include "lib/base/time.h"

#define PATH_CHECK_INTERVAL (3 * KITH_SEC)
#define PATH_CHECK_PEERS    NETWORK_STATUS_BROKEN_PATHS_MAX_ITEMS
/* Rounds without a reply that make a fault. WireGuard takes up to 15 s to replace a session that one side has lost. */
#define PATH_CHECK_MISSES 6u
/* A lowered MTU is tested for an increase once in this many rounds. */
#define PATH_CHECK_RAISE_ROUNDS 10u
#define PATH_MTU_MIN            576u

enum path_probe_kind {
    PATH_PROBE_FULL, /* between the probe addresses, so both hosts forward it; as large as the MTU */
    PATH_PROBE_SMALL,  /* the same, but small */
    PATH_PROBE_TUNNEL, /* between the hosts' own addresses, so neither forwards it */
    PATH_PROBE_SIZE,   /* from this host to the probe address; may exceed the current MTU */
    PATH_PROBE_KINDS
};

struct path_probe {
    uint32_t block; /* of the peer */
    uint32_t kind;  /* enum path_probe_kind */
    uint32_t size;  /* of the IP packet */
};

struct path_limits {
    uint32_t max_mtu;     /* that of the tunnel's link */
    bool fixed;           /* the user has set it, so it is never lowered */
    uint32_t initial_mtu; /* assumed for new peers; 0: max_mtu */
};

struct peer_path;

struct path_check { /* valid and empty when zeroed */
    struct path_limits limits;
    struct peer_path *peers; /* ordered by block */
    uint32_t peers_n, cursor;
};

typedef void path_probe_sender(void *arg, const struct path_probe *probe);

void path_check_deinit(struct path_check *c);
/* Sets the peers, which are ordered by block. Keeps what is known of those that remain. */
void path_check_update(struct path_check *c, const struct tunnel_peer *peers, uint32_t n,
                       struct path_limits limits);

/* Records the reply to a probe. Any value is safe. */
void path_check_on_reply(struct path_check *c, const struct path_probe *probe);
/* Evaluates the replies since path_check_start_round(). Returns whether the MTU or the status may have changed. */
bool path_check_end_round(struct path_check *c);
void path_check_start_round(struct path_check *c, path_probe_sender *send, void *arg);

/* The largest MTU that suits all peers. */
uint32_t path_check_mtu(const struct path_check *c);
/* Sets `reaches_peers` and `broken_paths`. */
void path_check_fill_status(const struct path_check *c, struct network_status *status,
                            struct arena *mem);

#endif
