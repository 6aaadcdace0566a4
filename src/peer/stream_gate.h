#ifndef KITH_PEER_STREAM_GATE_H
#define KITH_PEER_STREAM_GATE_H
/*
 * Who may have a byte stream to this host: members that live, by a key that was admitted. What goes over it is none of
 * the machine's business; once it stands, its frames do not come here (daemon/transfer/stream_set.h).
 */
#include "state/members.h"
#include "state/turn.h"

/* Takes stream_open. False: another kind. The frame is the one that `in` was made of. */
bool stream_gate_receive(const struct members *members, struct turn *t, const struct incoming *in,
                         const struct event_frame *frame);

/* A member changed: one that does not live any more loses its streams. */
void stream_gate_member(const struct members *members, struct turn *t, const struct member *before);

#endif
