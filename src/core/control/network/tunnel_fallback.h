#ifndef KITH_CONTROL_NETWORK_TUNNEL_FALLBACK_H
#define KITH_CONTROL_NETWORK_TUNNEL_FALLBACK_H
/*
 * Finds the hosts that are running but accept no connection from this one, as behind NAT. WireGuard needs only one side
 * to reach the other, so this host then redirects its connections to such a host into the tunnel
 * (core/network/ruleset.h). The host keeps its address for the daemon, the mesh, the message bus and services alike.
 *
 * A host becomes a candidate when it shows a sign of life while it is suspected or dead, or when another host needs the
 * tunnel for it. Its daemon's port is then tried directly, until a connection succeeds. The kernel accepts connections
 * even for an overloaded daemon. Without candidates, nothing is sent.
 */
#include "core/control/common/context.h"

#define FALLBACK_TIMEOUT (1500 * KITH_MS) /* allows for one lost SYN */
#define FALLBACK_RECHECK (5 * KITH_SEC)   /* between attempts, while the tunnel is used */
/* A host that stays alive for this long is running: the failure detector is faster. */
#define FALLBACK_ALIVE_PROOF     (12 * KITH_SEC)
#define FALLBACK_FAILURES        3u /* consecutive ones, so that packet loss is not taken for NAT */
#define FALLBACK_CHECKS_PER_TICK 4u
/* Attempts continue for this long after the direct path has returned. The daemons' open connections stay in the tunnel,
 * so the failure detector would not notice if that path closed again. */
#define FALLBACK_PROBATION (10 * KITH_MIN)

enum fallback_state { FALLBACK_DIRECT, FALLBACK_CANDIDATE, FALLBACK_TUNNELED };

struct fallback_host {
    struct ulid node;
    enum fallback_state state;
    uint64_t check_number; /* of the outstanding check; 0: none */
    kith_time next_us;
    uint32_t failures;
    kith_time failing_since_us; /* valid with `failures` */
    kith_time seen_us;          /* its last sign of life */
    kith_time probation_until_us;
    bool decisive; /* it was known to be running when the outstanding check began */
};

struct tunnel_fallback { /* valid and empty when zeroed */
    struct fallback_host *items;
    uint32_t count, capacity, cursor;
    uint64_t checks;
};

void tunnel_fallback_deinit(struct tunnel_fallback *f);

/* Restores a decision of the previous daemon. */
void tunnel_fallback_restore(struct tunnel_fallback *f, const struct ulid *node);
/* Call when a host that seemed unreachable proves to be running. */
void tunnel_fallback_on_sign_of_life(struct tunnel_fallback *f, const struct ulid *node,
                                     kith_time now_us);
/* Call when another host reaches `node` through the tunnel. */
void tunnel_fallback_on_hint(struct tunnel_fallback *f, const struct ulid *node);

/* Call about once a second. Returns whether the set of tunneled hosts has changed. */
bool tunnel_fallback_tick(struct tunnel_fallback *f, const struct context *c, struct turn *t);
/* Returns false if the result belongs to another module. Sets *changed if the set of tunneled hosts has changed. */
bool tunnel_fallback_on_check_result(struct tunnel_fallback *f, const struct context *c,
                                     struct turn *t, const struct event_checked *e, bool *changed);

bool tunnel_fallback_is_used(const struct tunnel_fallback *f, const struct ulid *node);
/* Returns the tunneled hosts, as many as a row can hold. */
const struct ulid *tunnel_fallback_list(const struct tunnel_fallback *f, struct arena *mem,
                                        uint32_t *ret_n);

#endif
