#ifndef KITH_CONTROL_REMOTE_REQUEST_H
#define KITH_CONTROL_REMOTE_REQUEST_H
/*
 * Routes client requests that a remote cluster must serve (remote_kv.h, gateway_probe.h). A member that is not
 * connected to that cluster forwards the request to a member that is. struct requester is the return address: a client
 * of this host, or the forwarding member.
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
