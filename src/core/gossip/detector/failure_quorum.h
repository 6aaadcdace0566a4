#ifndef KITH_GOSSIP_FAILURE_QUORUM_H
#define KITH_GOSSIP_FAILURE_QUORUM_H
/*
 * How the observers of a member agree that it is dead.
 *
 * Each observer notifies the others, on existing connections, when it starts and stops missing the member. It includes
 * the observers that recently reported the same, so that a lost packet delays only one of two paths. Of O observers, H
 * = 0.7 O rounded up must agree, and all of them if there are FAILURE_QUORUM_ALL or fewer (2 of 2, 5 of 5, 6 of 8, 7 of
 * 10): under packet loss, two or three are waiting for a packet at any time.
 *
 * O counts only the observers that are not silent. Otherwise a host whose observers died or were partitioned with it
 * would never be detected. An observer that replaces a dead one is also excluded for its first seconds. If there were
 * more than FAILURE_QUORUM_ALL, and at most FAILURE_QUORUM_LEFT remain, all of them must agree; if more remain, 0.7 of
 * them but at least that many (5 of 6 and of 7). The reason is that any of the remaining ones may be waiting for a lost
 * packet, while the rest are silent too. One observer is never enough while any other peer is reachable. The first of
 * the agreeing observers then writes one verdict row, and the others wait briefly for it.
 *
 * A peer that receives nothing at all may be the one that is isolated. Its verdicts stay local: the overlay publishes
 * nothing meanwhile, and when frames arrive again the peer first withdraws them.
 */
#include "core/gossip/common/core.h"
#include "core/gossip/detector/probe_state.h"

/* Deaths of which this peer is the only witness, kept to withdraw them. */
#define FAILURE_QUORUM_PRIVATE_MAX 256
/* So many or fewer have to agree all: four of five called live members dead where packets are lost. */
#define FAILURE_QUORUM_ALL 6
/* The same of more than FAILURE_QUORUM_ALL of which some are left out: with 30 % loss two in a hundred observers miss a
 * live member at any time, so five at once hardly ever do. */
#define FAILURE_QUORUM_LEFT 5

struct failure_quorum {
    struct core *core;
    struct rings *rings;
    struct probe_state_tree *watches;
    struct {
        struct ulid id;
        uint64_t incarnation;
    } alone[FAILURE_QUORUM_PRIVATE_MAX];
    uint32_t alone_n;
    unsigned mistaken; /* how often it withdrew; until its local health were well for a minute */
};

/* H where `left` of a member's observers can know; all of them, or fewer. */
size_t failure_quorum_quorum(size_t observers, size_t left);

/* To one that is watched, on a connection that stands: its own to a subject, the other's one to this peer. */
void failure_quorum_send(const struct failure_quorum *j, struct turn *t,
                         const struct probe_state *w, enum wire_kind kind, struct bytes payload);
/* Tells the other observers that it is missed, or no longer. */
void failure_quorum_tell(struct failure_quorum *j, struct turn *t, struct probe_state *w,
                         bool missing);
/* Another observer told: keeps it. */
void failure_quorum_note(struct failure_quorum *j, struct turn *t, const struct incoming *in,
                         const struct miss *m, struct probe_state *w);
/* How many others say that they miss it. */
size_t failure_quorum_doubts(const struct probe_state *w, kith_time now_us);
/* Enough agree: how long this one waits for another to write the verdict, else -1. */
kith_time failure_quorum_weigh(const struct failure_quorum *j, const struct turn *t,
                               const struct probe_state *w);
/* Writes it. */
void failure_quorum_rule(struct failure_quorum *j, struct turn *t, const struct probe_state *w);

/* Somebody is heard: withdraws what was decided alone, unless the dead one's connection had closed. */
void failure_quorum_hears(struct failure_quorum *j, struct turn *t);
bool failure_quorum_is_alone(
    const struct failure_quorum *j); /* holds verdicts that nobody else saw */

#endif
