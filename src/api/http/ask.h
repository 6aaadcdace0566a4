#ifndef KITH_HTTP_ASK_H
#define KITH_HTTP_ASK_H
/*
 * Sends requests to the peer thread like a client of the local socket (daemon/net/transport.h, TRANSPORT_INSIDE),
 * without blocking: responses are matched to requests by a number. Single-threaded.
 *
 * These requests have the permissions of the socket's owner, so a caller that acts for a client must authorize it
 * first.
 */
#include "core/wire/frame.h"
#include "lib/base/time.h"

struct ask;

/* `context` is transport_context(), and must stay valid until peer_rpc_free(). */
struct ask *ask_new(void *context);
void ask_free(struct ask *a);

void *ask_socket(const struct ask *a); /* readable when a reply is available */

/* Returns the request's number, or 0 if the peer's queue is full. */
uint64_t ask_send(struct ask *a, enum wire_kind kind, struct bytes payload, kith_time within_us);
/* Like peer_rpc_send(), with a trace id. */
uint64_t ask_send_traced(struct ask *a, enum wire_kind kind, struct bytes payload,
                         kith_time within_us, const struct ulid *trace);

/* True if anything was sent since the last call. The caller must then recheck the socket (daemon/pollset.h). */
bool ask_sent(struct ask *a);

struct ask_answer { /* borrowed until the next peer_rpc_receive() */
    uint64_t number;
    enum wire_kind kind;
    struct bytes payload;
};

bool ask_receive(struct ask *a, struct ask_answer *ret); /* false if there is no reply */

#endif
