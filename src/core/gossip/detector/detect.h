#ifndef KITH_GOSSIP_DETECT_H
#define KITH_GOSSIP_DETECT_H
/*
 * The failure detector. As in Rapid, each member (the subject) is probed by a few others (its observers, rings.h). When
 * enough observers agree, one writes a verdict: a row that declares the member dead.
 *
 * Once a second, in one tick, a peer probes its subjects. A probe without an ack after half of its timeout
 * (probe_state_timeout()) is repeated on the member's bulk data socket: one lost packet can stall a TCP connection for
 * seconds, but rarely stalls both. After the full timeout the member is a suspect, and its observers vote
 * (failure_quorum.h). An ack ends the suspicion, however late it is. A closed connection is a hint: the member is
 * probed immediately with a shorter timeout, since a live process reconnects. local_health.h handles timeouts that are
 * this peer's own fault.
 *
 * Dead members are still probed occasionally, and a member that sends while it is considered dead is notified. As in
 * SWIM, it refutes the verdict with a higher incarnation, which is how partitions heal. Acks also carry a digest of all
 * rows: if two idle peers differ, they run anti-entropy immediately.
 *
 * Peers in one arc of the ring tick at the same wall-clock time. A peer then sends and acks nearly all its probes in
 * one wake-up, and wake-ups cost more than frames. Clock skew only loses this saving.
 */
#include "core/gossip/common/gossip_ctx.h"

#define DETECT_PERIOD KITH_SEC
/* Each tick probes a dead member with a probability of 1/N. */
#define DETECT_DEAD_ONE_IN 2

struct detect;

struct detect *detect_new(struct gossip_ctx *core);
void detect_free(struct detect *d);

void detect_on_join(struct detect *d, struct turn *t); /* on joining; schedules the first tick */
/* Call when the row or state of any member changes, including this peer. */
void detect_on_member(struct detect *d, struct turn *t, const struct ulid *id);
void detect_on_link(struct detect *d, struct turn *t, const struct event_link *link);

/* Call at the start of each step. Detects a pause of this process. */
void detect_check_pause(struct detect *d, struct turn *t);
void detect_on_sample(struct detect *d, const struct event_sample *sample);
/* Call for each authenticated frame from another member, before processing its payload. `route` is the reply route
 * of a probe, and 0 for other frames. */
void detect_on_frame(struct detect *d, struct turn *t, const struct ulid *from, uint64_t route);
/* Handles `probe_ack` and `probe_miss` (another observer's failure report). Returns false for other kinds. */
bool detect_receive(struct detect *d, struct turn *t, const struct incoming *in);

/* Sends to up to `count` random peers that have a probe connection and are not suspected. */
void detect_send_random(struct detect *d, struct turn *t, enum wire_kind kind, struct bytes payload,
                        size_t count);

void detect_on_time(struct detect *d, struct turn *t);
kith_time detect_deadline(const struct detect *d);

bool detect_is_suspected(const struct detect *d, const struct ulid *id);
/* Whether the member counts as alive only because its verdict was withdrawn, and has not responded since. */
bool detect_is_unconfirmed(const struct detect *d, const struct turn *t, const struct member *m);
uint64_t detect_rtt_us(const struct detect *d, const struct ulid *id); /* 0 if not measured */
kith_time detect_overload_us(const struct detect *d);                  /* local_health_overload() */
bool detect_is_isolated(const struct detect *d); /* see failure_quorum_is_isolated() */

#endif
