#ifndef KITH_SIM_SWIM_H
#define KITH_SIM_SWIM_H
/*
 * One member of a cluster that runs SWIM, plain or with Lifeguard, as a baseline for comparison. It is not part of
 * kithd.
 *
 * Sources: SWIM (Das, Gupta and Motivala, 2002); Lifeguard (Dadgar, Phillips and Currey, 2017). The parameters are the
 * LAN defaults of memberlist, which serf and consul use.
 *
 * - Each period it pings one member, in an order that is shuffled again after each full pass. After a timeout it asks
 *   three others to ping that member. Without any response by the end of the period, the member is suspected.
 * - A member that is suspected for a time that grows with log10 of the cluster's size is dead, unless it refutes that
 *   with a higher incarnation. Updates are piggybacked on all frames, and also gossiped to three random members.
 * - Lifeguard: a member that misses responses, or is suspected itself, extends its timeouts (0 to 8 times). A relay
 *   that gets no response reports that. Suspicion lasts six times as long until two others confirm it. The suspect is
 *   notified first, in the ping that it receives.
 *
 * Two features of memberlist are omitted: the ping over TCP, and the full state exchange every 30 s. So an update whose
 * copies are all lost stays lost, and the sides of a partition do not merge again.
 *
 * Members are numbers. Like a peer, this is a state machine: frames and time go in, frames and view changes come out.
 */
#include "lib/base/rng.h"
#include "lib/base/time.h"

#include <stddef.h>

#define SWIM_PERIOD             KITH_SEC
#define SWIM_TIMEOUT            (500 * KITH_MS)
#define SWIM_INDIRECT           3
#define SWIM_GOSSIP             (200 * KITH_MS)
#define SWIM_GOSSIP_FANOUT      3
#define SWIM_SUSPICION_MULT     4 /* the suspicion timeout is this times log10(members) periods */
#define SWIM_SUSPICION_MAX_MULT 6 /* Lifeguard: factor on the timeout of an unconfirmed suspicion */
#define SWIM_CONFIRM            2
#define SWIM_HEALTH_MAX         8 /* cap of Lifeguard's local health multiplier */
#define SWIM_RETRANSMIT_MULT    4 /* an update is sent this times log10(members) times */
/* The number of memberlist messages that fit in a 1,400-byte datagram. */
#define SWIM_UPDATES 16

enum swim_state { SWIM_ALIVE, SWIM_SUSPECT, SWIM_DEAD };
enum swim_kind { SWIM_PING, SWIM_PING_REQ, SWIM_ACK, SWIM_NACK, SWIM_UPDATES_ONLY };

struct swim_update {
    uint32_t member, incarnation;
    uint32_t by; /* the member that raised the suspicion */
    uint32_t state;
};

struct swim_frame {
    uint32_t kind, from;
    uint32_t target; /* target of a SWIM_PING_REQ */
    uint32_t seq;
    uint32_t updates_n;
    struct swim_update updates[SWIM_UPDATES];
};

/* The output of a step. The caller resets the counts. */
struct swim_out {
    struct swim_message {
        uint32_t to;
        struct swim_frame frame;
    } * messages;
    size_t messages_n, messages_cap;
    struct swim_view {
        uint32_t member, incarnation;
        bool alive;
    } * views; /* members that it now considers dead, or alive again */
    size_t views_n, views_cap;
};

void swim_out_deinit(struct swim_out *out);
/* Returns the used size of a frame, in bytes. */
size_t swim_frame_size(const struct swim_frame *f);

struct swim;

/* The new member considers all `members` alive. `rng` is borrowed. */
struct swim *swim_new(uint32_t self, uint32_t members, bool lifeguard, struct rng *rng);
void swim_free(struct swim *s);

void swim_receive(struct swim *s, const struct swim_frame *f, kith_time now_us,
                  struct swim_out *ret);
void swim_on_timer(struct swim *s, kith_time now_us, struct swim_out *ret);
kith_time swim_deadline(const struct swim *s);

#endif
