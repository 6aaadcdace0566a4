#ifndef KITH_PEER_STREAM_GATE_H
#define KITH_PEER_STREAM_GATE_H
/*
 * Decides who may open a byte stream to this host: live members with an admitted key. The state machine does not see
 * the stream's data. Once it is established, its frames bypass this code (daemon/transfer/stream_set.h).
 */
#include "core/state/members.h"
#include "core/state/turn.h"

/* Takes stream_open. False: another kind. The frame is the one that `in` was made of. */
bool stream_gate_receive(const struct members *members, struct turn *t, const struct incoming *in,
                         const struct event_frame *frame);

/* A member changed: one that does not live any more loses its streams. */
void stream_gate_member(const struct members *members, struct turn *t, const struct member *before);

#endif
