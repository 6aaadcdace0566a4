#ifndef KITH_PEER_STREAM_GATE_H
#define KITH_PEER_STREAM_GATE_H
/*
 * Decides who may open a byte stream to this host: live members with an admitted key. The state machine does not see
 * the stream's data. Once it is established, its frames bypass this code (daemon/transfer/stream_set.h).
 */
#include "core/state/members.h"
#include "core/state/turn.h"

/* Handles stream_open. `in` must be decoded from `frame`. Returns false for other message kinds. */
bool stream_gate_receive(const struct members *members, struct turn *t, const struct incoming *in,
                         const struct event_frame *frame);

/* Closes the streams of a member that is no longer alive. Call it when a member has changed. */
void stream_gate_on_member(const struct members *members, struct turn *t,
                           const struct member *before);

#endif
