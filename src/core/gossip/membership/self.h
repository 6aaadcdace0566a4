#ifndef KITH_GOSSIP_SELF_H
#define KITH_GOSSIP_SELF_H
/*
 * This peer's own membership: its member row, its incarnation, and its responses to probes.
 *
 * It raises the incarnation on a verdict against itself, on a probe that calls it dead, and when enough observers
 * suspect it that they may be right (half of them and at least two, or the only one). A single observer's suspicion
 * ends with the response to its next probe. Raises for suspicion have a growing backoff, so that a peer that receives
 * nothing cannot make this one write indefinitely. After refuting a verdict, the peer refutes another only when it
 * receives the others reliably, or much later. So a peer that loses most of its packets stays dead instead of flapping.
 * An incarnation far above its own is refused. A raised incarnation is on disk before it is sent.
 *
 * If this host's clock is far from those of most others, that is recorded in the row and in the log.
 *
 * Members that are considered dead but send requests as if they were alive are notified. Otherwise they would stay
 * dead.
 *
 * The peer announces itself: until it is probed at its current incarnation, it sends its row to a few live members,
 * which forward it. So a returning peer becomes known although it has no subscribers yet. A newly admitted peer first
 * notifies the member that admitted it, and others only if it has not been probed for a while.
 */
#include "core/gossip/common/core.h"

struct self;

struct self *self_new(struct core *core);
void self_free(struct self *s);

/* Keeps what the member row will say. Nothing is written before self_enter(). */
void self_start(struct self *s, struct turn *t, const struct event_start *start);
/* The cluster is known: writes the member row. */
void self_enter(struct self *s, struct turn *t);
/* Sets `resigns` in the member row, until the daemon exits. */
void self_resign(struct self *s, struct turn *t);
/* Writes it once more, with `left`, or that it is expected back within back_us, if that is not 0. Tells a few members
 * directly as well as all that listen. */
void self_leave(struct self *s, struct turn *t, kith_time back_us);

/* probe, and miss about oneself. False: not its kind. */
bool self_receive(struct self *s, struct turn *t, const struct incoming *in);
/* A row about oneself in table member or verdict changed. */
void self_changed(struct self *s, struct turn *t, const struct row *row);
/* Somebody holds a row in this peer's name, of this incarnation, that it has not signed: it rises above that. */
void self_disown(struct self *s, struct turn *t, uint64_t incarnation);
/* Its own member row, at once, to this bulk URI. */
void self_tell(struct self *s, struct turn *t, struct bytes bulk_uri);
/* The same to whoever let this peer in, on the connection on which it said hello. */
void self_arrive(struct self *s, struct turn *t, struct bytes hello_uri);

void self_time(struct self *s, struct turn *t);
kith_time self_deadline(const struct self *s);

#endif
