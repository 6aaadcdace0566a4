#ifndef KITH_CONTROL_BRIDGE_HANDSHAKE_H
#define KITH_CONTROL_BRIDGE_HANDSHAKE_H
/*
 * The handshake between the gateways (connecting hosts) of two bridged clusters. The initiator sends hello with its
 * node certificate and, when joining, a proof that it has the invitation token. It authenticates the other side by the
 * gateway key from the token.
 *
 * A token admits one cluster, chosen by consensus (core/control/kv/bridge_grant.h). The initiator repeats hello until
 * the choice is made.
 */
#include "core/control/federation/bridges.h"

/* Sends a hello. Returns false if this host has no certificate or keys yet. */
bool bridge_handshake_start(struct bridges *b, struct context *c, struct turn *t,
                            const struct bridge *bridge, struct bridge_link *link);
/* Handles bridge_hello: creates a link for the connection, starts a join, or refuses. */
void bridge_handshake_on_hello(struct bridges *b, struct key_store *store, struct context *c,
                               struct turn *t, const struct event_frame *e,
                               const struct frame *frame);
/* Handle bridge_welcome and bridge_refused on an outgoing link. */
void bridge_handshake_on_welcome(struct context *c, struct turn *t, struct bridge_link *link,
                                 struct bytes payload);
void bridge_handshake_on_refused(struct bridges *b, struct context *c, struct turn *t,
                                 struct bridge_link *link, struct bytes payload);
/* Sends bridge_refused in response to the frame, if it came over an incoming connection. `final`: the sender should
 * not retry. `ended`: the bridge was removed. */
void bridge_handshake_refuse(struct turn *t, const struct event_frame *e, bool final, bool ended,
                             const char *why);

#endif
