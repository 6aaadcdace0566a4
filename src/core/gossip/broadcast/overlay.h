#ifndef KITH_GOSSIP_OVERLAY_H
#define KITH_GOSSIP_OVERLAY_H
/*
 * Decides which peers subscribe to which, and how rows reach all of them.
 *
 * With up to OVERLAY_FULL_MAX members the view is full: each peer subscribes to every live member's PUB, and a
 * broadcast is one PUBLISH, with one hop, no relays and no duplicates. A membership row can also arrive on a
 * connection, from a peer that has no subscribers yet or by repair after a partition. A peer to which such a row is new
 * publishes it again. Rows that come from a PUB are never forwarded, so nothing loops.
 *
 * With more members, each peer has a few neighbours in view (neighbours.h), and subscribes only to their PUBs.
 * Membership rows are small and urgent: each peer to which one is new publishes it again. A row is new only once, so
 * nothing loops. All other rows are sent along a tree, one copy to each peer. They are announced on the PUBs and pulled
 * if they do not arrive (broadcast_tree.h, broadcast.h). The mode changes when the number of live members passes
 * OVERLAY_FULL_MAX, and changes back at OVERLAY_FULL_AGAIN. In between, a peer follows the peers that asked it to be
 * their neighbour, so that all converge on the same mode.
 *
 * relay.h decides what is forwarded, by which of these paths, and when.
 *
 * A peer that receives nothing from any other publishes nothing, because its view may be wrong (detect.h). Rows that
 * are lost on all paths are repaired by comparing digests: with observers (detect.h), with neighbours, and occasionally
 * with any member (sync.h).
 */
#include "core/gossip/detector/detect.h"

/* Up to so many live members, this peer included, everybody is in view. */
#define OVERLAY_FULL_MAX   8
#define OVERLAY_FULL_AGAIN 6
/* A member that died or left may only have stumbled: its subscription stays for this long. */
#define OVERLAY_LINGER (30 * KITH_SEC)

struct overlay;

/* detect: has connections of its own; borrowed. */
struct overlay *overlay_new(struct core *core, struct detect *detect);
void overlay_free(struct overlay *o);

/* A member's row or state changed. */
void overlay_member(struct overlay *o, struct turn *t, const struct ulid *id);
/* Whose PUB this is; NULL: none that is subscribed to. */
const struct ulid *overlay_whose(const struct overlay *o, struct bytes pub_uri);

/* An authentic frame of a member came. */
void overlay_heard(struct overlay *o, struct turn *t, const struct ulid *from);
void overlay_link(struct overlay *o, struct turn *t, const struct event_link *link);
/* rows, and all of proto/overlay.toml. False: another kind. */
bool overlay_receive(struct overlay *o, struct turn *t, const struct incoming *in);
/* A row that another wrote changed here: tells its own subscribers if they may not know. moved: and with it who is
 * alive. */
void overlay_changed(struct overlay *o, struct turn *t, const struct row *row, bool moved);
void overlay_broadcast(struct overlay *o, struct turn *t, struct bytes rows_payload);
struct broadcast *overlay_broadcasts(struct overlay *o); /* borrowed */

/* ---- for parts that carry messages of their own over the same links ---- */

/* Everybody is in view: whoever is alive hears this peer's PUB, and nothing has to be relayed. */
bool overlay_is_full(const struct overlay *o);
/* Those in view that a payload is sent to at once (the tree), in an order of its own; at most `max`. Returns how
 * many. A message that each passes on to all its eager neighbours but the one it came from reaches everybody
 * once. In full view: every live member, and whoever gets one passes nothing on. */
size_t overlay_eager(const struct overlay *o, struct ulid *ret, size_t max);
/* Whether a connection with this member stands on the lane that links have: it is a neighbour. */
bool overlay_stands(const struct overlay *o, const struct ulid *id);
/* To one member, on the lane of the kind; with neighbours that is a connection that stands. False: no
 * address of it is known. */
bool overlay_send(struct overlay *o, struct turn *t, const struct ulid *id, enum wire_kind kind,
                  struct bytes payload);
/* The same for what comes often and is soon out of date: to a neighbour on the connection that it made, not to hold up
 * the payloads where packets are lost. */
bool overlay_send_aside(struct overlay *o, struct turn *t, const struct ulid *id,
                        enum wire_kind kind, struct bytes payload);

/* Nobody is heard: nothing is published until somebody is. */
void overlay_hush(struct overlay *o, bool hush);

void overlay_time(struct overlay *o, struct turn *t);
kith_time overlay_deadline(const struct overlay *o);

#endif
