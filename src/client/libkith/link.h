#ifndef KITH_CLIENT_LINK_H
#define KITH_CLIENT_LINK_H
/*
 * One DEALER socket to one daemon, with the connection state from its monitor, so that "nothing listens", "the keys are
 * rejected" and "no response" are three different errors. It treats frames as opaque bytes.
 */
#include "core/pki/keys.h"
#include "lib/base/time.h"

struct link;

enum link_state {
    LINK_TRYING,        /* not connected yet */
    LINK_REFUSED,       /* the connection attempt failed; retrying */
    LINK_BAD_HANDSHAKE, /* wrong keys, or not a Kith daemon */
    LINK_UP,
    LINK_LOST, /* disconnected after being up; retrying */
};

struct link_keys { /* NULL for ipc and insecure */
    struct curve_pair own;
    /* The CURVE server key that all hosts of the cluster share. */
    struct key32 ring_public;
};

/* Connects in the background. Returns NULL if libzmq rejects the endpoint. */
struct link *link_open(const char *uri, const struct link_keys *keys);
void link_close(struct link *l);

/* Returns false if the send queue is full or the link is not up. */
bool link_send(struct link *l, struct bytes frame);

enum link_result { LINK_FRAME, LINK_CHANGED, LINK_TIMEOUT };

/* Waits for a frame (*ret, borrowed until the next call), a change of state, or the deadline by link_now(). */
enum link_result link_wait(struct link *l, kith_time deadline_us, struct bytes *ret);
enum link_state link_state(const struct link *l);

/* The outcomes of the connection attempts so far, for diagnostics. */
struct link_history {
    bool connected; /* the other end accepted a connection at least once */
    /* a handshake failed since one side uses keys and the other does not */
    bool mechanism_mismatch;
    bool not_zeromq; /* a handshake failed since the other end uses another protocol */
};
struct link_history link_history(const struct link *l);

kith_time link_now(void); /* monotonic */

#endif
