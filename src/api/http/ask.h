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

/* `context`: transport_context(), until ask_free(). */
struct ask *ask_new(void *context);
void ask_free(struct ask *a);

void *ask_socket(const struct ask *a); /* readable when there is an answer */

/* The number of the question; 0: the peer takes no more now. */
uint64_t ask_send(struct ask *a, enum wire_kind kind, struct bytes payload, kith_time within_us);
/* The same as a part of a trace. */
uint64_t ask_send_traced(struct ask *a, enum wire_kind kind, struct bytes payload,
                         kith_time within_us, const struct ulid *trace);

/* Whether something was sent since this was asked last: then the socket has to be looked at (daemon/pollset.h). */
bool ask_sent(struct ask *a);

struct ask_answer { /* borrowed until the next call */
    uint64_t number;
    enum wire_kind kind;
    struct bytes payload;
};

bool ask_receive(struct ask *a, struct ask_answer *ret); /* false: none is there */

#endif
