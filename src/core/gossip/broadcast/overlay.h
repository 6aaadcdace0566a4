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
 * OVERLAY_FULL_MAX, and changes back at OVERLAY_FULL_RESUME. In between, a peer follows the peers that asked it to be
 * their neighbour, so that all converge on the same mode.
 *
 * relay.h decides what is forwarded, by which of these paths, and when.
 *
 * A peer that receives nothing from any other publishes nothing, because its view may be wrong (detect.h). Rows that
 * are lost on all paths are repaired by comparing digests: with observers (detect.h), with neighbours, and occasionally
 * with any member (sync.h).
 */
#include "core/gossip/detector/detect.h"

/* The view is full with up to this many live members, including this peer. */
#define OVERLAY_FULL_MAX 8
/* Hysteresis: a partial view (only a few neighbours) becomes full again at this many live members. */
#define OVERLAY_FULL_RESUME 6
/* The subscription to a member that died or left is kept this long, in case it returns. */
#define OVERLAY_LINGER (30 * KITH_SEC)

struct overlay;

/* Borrows `detect`, to relay verdicts (rows that declare a member dead) over its probe connections. */
struct overlay *overlay_new(struct gossip_ctx *core, struct detect *detect);
void overlay_free(struct overlay *o);

/* A member's row or state changed. */
void overlay_on_member(struct overlay *o, struct turn *t, const struct ulid *id);
/* The member that owns this PUB address, or NULL if this peer is not subscribed to it. */
const struct ulid *overlay_find_publisher(const struct overlay *o, struct bytes pub_uri);

/* Call for each authenticated frame from a member. */
void overlay_on_frame(struct overlay *o, struct turn *t, const struct ulid *from);
void overlay_on_link(struct overlay *o, struct turn *t, const struct event_link *link);
/* Handles `rows` and the messages of proto/overlay.toml. Returns false for other kinds. */
bool overlay_receive(struct overlay *o, struct turn *t, const struct incoming *in);
/* Call for each changed row. Relays the row to peers that may not have it. `member_changed`: the row changed a
 * member. */
void overlay_on_row(struct overlay *o, struct turn *t, const struct row *row, bool member_changed);
void overlay_broadcast(struct overlay *o, struct turn *t, struct bytes rows_payload);
struct broadcast *overlay_get_broadcaster(struct overlay *o); /* borrowed */

/* ---- for parts that send their own messages over the overlay's links ---- */

/* Whether the view is full: every live member subscribes to this peer's PUB, so no relaying is needed. */
bool overlay_has_full_view(const struct overlay *o);
/* Lists up to `max` eager neighbours (the tree's links), and returns their number. A message that each peer forwards
 * to all its eager neighbours except the sender reaches every peer once. In full view, lists all other live members,
 * and receivers must not forward. */
size_t overlay_list_eager(const struct overlay *o, struct ulid *ret, size_t max);
/* Whether the member is a neighbour in partial view, so that a connection to it is already open. */
bool overlay_is_neighbour(const struct overlay *o, const struct ulid *id);
/* Sends to one member, on the lane of the message kind. Neighbours already have an open connection. Returns false if
 * the member has no known address. */
bool overlay_send(struct overlay *o, struct turn *t, const struct ulid *id, enum wire_kind kind,
                  struct bytes payload);
/* Like overlay_send(), for frequent, short-lived messages. To a neighbour, it uses the connection that the neighbour
 * opened, so that packet loss there does not block payloads. */
bool overlay_send_secondary(struct overlay *o, struct turn *t, const struct ulid *id,
                            enum wire_kind kind, struct bytes payload);

/* Suppresses publishing while this peer receives nothing from others. */
void overlay_set_muted(struct overlay *o, bool muted);

void overlay_on_time(struct overlay *o, struct turn *t);
kith_time overlay_deadline(const struct overlay *o);

#endif
