#ifndef KITH_CONTROL_KV_FORWARD_H
#define KITH_CONTROL_KV_FORWARD_H
/*
 * Forwards a client's request about keys or a session to the host that coordinates it, and relays the response. The
 * rows in the response are merged first, so that the client finds them on the host that it asked.
 *
 * Bounds: KV_FORWARDS_MAX at a time. Without a response after KV_FORWARD_TIMEOUT, or KV_FORWARD_LINGER after that host
 * has gone, the client learns that the outcome is unknown. For a renewal, which is idempotent, it is asked to retry.
 */
#include "core/state/turn.h"

#define KV_FORWARDS_MAX    512u
#define KV_FORWARD_TIMEOUT (5 * KITH_SEC) /* longer than the proposer's timeout */
/* a host that shuts down still answers pending requests */
#define KV_FORWARD_LINGER (500 * KITH_MS)
/* The correlation numbers that logs.h uses are lower. */
#define KV_FORWARD_ID_BASE (UINT64_C(1) << 62)

/* Returns a random starting point for this daemon run's correlation numbers, so that responses to the previous run
 * match no request. */
uint64_t kv_initial_correlation(const struct turn *t);

struct context;
struct key_store;

struct kv_forward {
    uint64_t id;
    struct ulid node;
    enum wire_kind kind;
    uint64_t route, correlation; /* of the client's request */
    kith_time deadline_us;
};

struct kv_forwards {          /* valid and empty when zeroed */
    struct kv_forward *items; /* owned */
    uint32_t count;
    uint64_t last_id;
};

void kv_forwards_deinit(struct kv_forwards *fwd);

/* Forwards a message of type `kind` to a live member. It is sent once this host's pending writes are on disk, since
 * it may contain their rows. */
void kv_forward_send(struct key_store *store, struct context *c, struct turn *t,
                     const struct incoming *in, const struct ulid *node, enum wire_kind kind,
                     struct bytes payload);
/* Handles message `forwarded`. Returns false if its correlation number belongs to another module. */
bool kv_forward_on_response(struct key_store *store, struct turn *t, const struct incoming *in);
/* Call when a member has come up or gone down. */
void kv_forward_on_member(struct key_store *store, struct context *c, const struct turn *t,
                          const struct ulid *node);
/* Fails the requests that have timed out. Returns the next deadline. */
kith_time kv_forward_expire(struct key_store *store, struct turn *t);

#endif
