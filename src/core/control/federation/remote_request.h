#ifndef KITH_CONTROL_REMOTE_REQUEST_H
#define KITH_CONTROL_REMOTE_REQUEST_H
/*
 * Requests that only the other side of a bridge can serve (remote_kv.h, probing.h). Only a member that is connected to
 * the other side can send them there, so other members forward them. The requester is therefore a client of this host,
 * or a forwarding peer.
 */
#include "core/control/federation/bridge_links.h"
#include "core/state/turn.h"

struct bridges;
struct context;
struct key_store;

struct requester {
    uint64_t route, correlation;
    bool forwarded; /* The request came through another peer. */
};

struct requester requester_of(const struct incoming *in, bool forwarded);
void requester_respond(struct turn *t, const struct requester *who, enum wire_kind kind,
                       const struct buf *response);
void requester_fail(struct turn *t, const struct requester *who, enum fail_code code,
                    const char *text);

/* Returns this host's established link for the bridge, or NULL. */
const struct bridge_link *remote_request_find_link(const struct bridges *b, struct bytes bridge);
/* Looks up the bridge `name` for the request `in`, in mem. Returns false if the request was refused, or was
 * forwarded to a member that is connected to the other side. */
bool remote_request_route(struct bridges *b, struct key_store *store, struct context *c,
                          struct turn *t, const struct incoming *in, const struct requester *who,
                          struct bytes name, struct bridge *ret, struct arena *mem);

#endif
