#ifndef KITH_API_PEER_RPC_H
#define KITH_API_PEER_RPC_H
/*
 * Sends requests to the peer thread like a client of the local socket (daemon/net/transport.h, TRANSPORT_INPROC),
 * without blocking: responses are matched to requests by a number. Single-threaded.
 *
 * These requests have the permissions of the socket's owner, so a caller that acts for a client must authorize it
 * first.
 */
#include "core/wire/frame.h"
#include "lib/base/time.h"

struct peer_rpc;

/* `context` is transport_context(), and must stay valid until peer_rpc_free(). */
struct peer_rpc *peer_rpc_new(void *context);
void peer_rpc_free(struct peer_rpc *rpc);

void *peer_rpc_socket(const struct peer_rpc *rpc); /* readable when a reply is available */

/* Returns the request's number, or 0 if the peer's queue is full. */
uint64_t peer_rpc_send(struct peer_rpc *rpc, enum wire_kind kind, struct bytes payload,
                       kith_time timeout_us);
/* Like peer_rpc_send(), with a trace id. */
uint64_t peer_rpc_send_traced(struct peer_rpc *rpc, enum wire_kind kind, struct bytes payload,
                              kith_time timeout_us, const struct ulid *trace);

/* True if anything was sent since the last call. The caller must then recheck the socket (daemon/pollset.h). */
bool peer_rpc_take_sent_flag(struct peer_rpc *rpc);

struct peer_rpc_reply { /* borrowed until the next peer_rpc_receive() */
    uint64_t number;
    enum wire_kind kind;
    struct bytes payload;
};

/* false if there is no reply */
bool peer_rpc_receive(struct peer_rpc *rpc, struct peer_rpc_reply *ret);

#endif
