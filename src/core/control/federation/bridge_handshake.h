#ifndef KITH_CONTROL_GREETING_H
#define KITH_CONTROL_GREETING_H
/*
 * The handshake that attaches a connection between gateways to a bridge. The initiator sends hello with its node
 * certificate and, when joining, a proof that it has the token. It identifies the other side by the key of its
 * gateways, which the token names.
 *
 * A token admits one cluster (core/control/kv/joining.h). The initiator repeats hello until that is decided.
 */
#include "core/control/federation/bridges.h"

/* True: sent. False: this peer has no certificate or keys yet. */
bool greeting_say(struct bridges *b, struct context *c, struct turn *t, const struct bridge *of,
                  struct bridge_link *k);
/* bridge_hello: makes a link of the connection, or says why not. */
void greeting_hear(struct bridges *b, struct key_store *store, struct context *c, struct turn *t,
                   const struct event_frame *e, const struct frame *frame);
/* bridge_welcome and bridge_refused, to a link that this side made. */
void greeting_welcomed(struct context *c, struct turn *t, struct bridge_link *k,
                       struct bytes payload);
void greeting_refused(struct bridges *b, struct context *c, struct turn *t, struct bridge_link *k,
                      struct bytes payload);
/* To a frame that came by e->route. */
void greeting_refuse(struct turn *t, const struct event_frame *e, bool final, bool ended,
                     const char *why);

#endif
