#ifndef KITH_CONTROL_FORWARDING_H
#define KITH_CONTROL_FORWARDING_H
/*
 * Forwards a client's request about keys or a session to the host that coordinates it, and relays the response. The
 * rows in the response are merged first, so that the client finds them on the host that it asked.
 *
 * Bounds: HANDOVERS_MAX at a time. Without a response after FORWARDING_TIME, or FORWARDING_LAST after that host has
 * gone, the client learns that the outcome is unknown. For a renewal, which is idempotent, it is asked to retry.
 */
#include "core/state/turn.h"

#define HANDOVERS_MAX   512u
#define FORWARDING_TIME (5 * KITH_SEC)  /* longer than a proposer takes to give up */
#define FORWARDING_LAST (500 * KITH_MS) /* whoever ends for a while still answers what it has */
/* Numbers of those of logs.h are below. */
#define FORWARDING_FIRST (UINT64_C(1) << 62)

/* Where a run begins to count what it asks others: an answer that was meant for the run before is taken for none of
 * this one's. */
uint64_t forwarding_first(const struct turn *t);

struct context;
struct key_store;

struct forwarding {
    uint64_t number;
    struct ulid node;
    enum wire_kind kind;
    uint64_t route, correlation; /* of the client's */
    kith_time until_us;
};

struct forwardings {          /* a zeroed one is valid and empty */
    struct forwarding *items; /* owned */
    uint32_t count;
    uint64_t last;
};

void forwardings_deinit(struct forwardings *h);

/* To a member that lives. `payload` is of the kind's message; what is told in it leaves when it is on disk here. */
void forwarding_send(struct key_store *store, struct context *c, struct turn *t,
                     const struct incoming *in, const struct ulid *node, enum wire_kind kind,
                     struct bytes payload);
/* Message forwarded. False: it is none of these. */
bool forwarding_receive(struct key_store *store, struct turn *t, const struct incoming *in);
/* A member came or went. */
void forwarding_member(struct key_store *store, struct context *c, const struct turn *t,
                       const struct ulid *node);
kith_time forwarding_settle(struct key_store *store, struct turn *t);

#endif
