#ifndef KITH_GOSSIP_FAILURE_QUORUM_H
#define KITH_GOSSIP_FAILURE_QUORUM_H
/*
 * How the observers of a member agree that it is dead.
 *
 * Each observer sends the others a failure report, on existing connections, when it starts or stops suspecting the
 * member. A report lists the observers that recently reported the same, so that a lost packet delays only one of two
 * paths. The quorum is 70 % of the observers, rounded up, but at least FAILURE_QUORUM_UNANIMOUS, or all if there are
 * fewer (2 of 2, 5 of 5, 6 of 8, 7 of 10): under packet loss, two or three are waiting for a packet at any time.
 *
 * Silent observers are excluded. Otherwise a host whose observers died or were partitioned with it would never be
 * detected. An observer that replaces a dead one is also excluded for its first seconds. If some of more than
 * FAILURE_QUORUM_UNANIMOUS observers are excluded, the minimum drops to FAILURE_QUORUM_REDUCED (5 of 6, 5 of 7),
 * because any remaining observer may be waiting for a lost packet. One observer is never enough while any other peer is
 * reachable. The first of the agreeing observers writes one verdict row, and the others wait briefly for it.
 *
 * A peer that receives nothing at all may itself be isolated. Its verdicts stay local: the overlay publishes nothing
 * meanwhile, and when frames arrive again the peer first withdraws them.
 */
#include "core/gossip/common/gossip_ctx.h"
#include "core/gossip/detector/probe_state.h"

/* Max verdicts that this peer decides alone, and remembers in order to withdraw them. */
#define FAILURE_QUORUM_LOCAL_MAX 256
/* Up to this many observers must be unanimous. Under packet loss, four of five gives false positives. */
#define FAILURE_QUORUM_UNANIMOUS 6
/* Replaces FAILURE_QUORUM_UNANIMOUS when some of a larger set of observers are excluded. With 30 % loss, 2 % of the
 * observers suspect a live member at any time, so five hardly ever do so together. */
#define FAILURE_QUORUM_REDUCED 5

struct failure_quorum {
    struct gossip_ctx *core;
    struct rings *rings;
    struct probe_state_tree *probe_states;
    struct {
        struct ulid id;
        uint64_t incarnation;
    } local_verdicts[FAILURE_QUORUM_LOCAL_MAX];
    uint32_t local_verdicts_n;
    unsigned withdrawals; /* recent withdrawals; reset after a minute of good local health */
};

/* The quorum when `eligible` of a member's `observers` are not excluded. */
size_t failure_quorum_size(size_t observers, size_t eligible);

/* Sends to a watched member on an existing probe connection: outbound for a subject (a member that this peer
 * observes), otherwise inbound. */
void failure_quorum_send(const struct failure_quorum *q, struct turn *t,
                         const struct probe_state *ps, enum wire_kind kind, struct bytes payload);
/* Reports to the other observers that the member is suspected, or no longer is. */
void failure_quorum_report(struct failure_quorum *q, struct turn *t, struct probe_state *ps,
                           bool suspected);
/* Handles the message `probe_miss`: records that another observer suspects the member, or no longer does, and any
 * reports that it relays. */
void failure_quorum_on_report(struct failure_quorum *q, struct turn *t, const struct incoming *in,
                              const struct probe_miss *m, struct probe_state *ps);
/* The number of other observers that currently suspect the member. */
size_t failure_quorum_votes(const struct probe_state *ps, kith_time now_us);
/* Returns -1 if there is no quorum. Otherwise returns how long this peer should wait for another observer to write
 * the verdict. */
kith_time failure_quorum_evaluate(const struct failure_quorum *q, const struct turn *t,
                                  const struct probe_state *ps);
/* Writes the verdict that the member is dead. */
void failure_quorum_declare_dead(struct failure_quorum *q, struct turn *t,
                                 const struct probe_state *ps);

/* Call when a frame arrives after isolation. Withdraws the verdicts that this peer decided alone, except for members
 * whose connection had closed. */
void failure_quorum_withdraw(struct failure_quorum *q, struct turn *t);
/* Whether this peer holds verdicts that it decided alone and has yet to withdraw. */
bool failure_quorum_is_isolated(const struct failure_quorum *q);

#endif
