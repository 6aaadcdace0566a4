#ifndef KITH_GOSSIP_RELAY_H
#define KITH_GOSSIP_RELAY_H
/*
 * Decides which newly received rows are forwarded to other peers, by which paths, and when. In full view, every peer
 * subscribes to all others. In partial view (the parameter `partial`), it subscribes only to a few neighbours
 * (overlay.h).
 *
 * Membership rows are small and urgent. In partial view, each peer republishes those that are new to it. Verdicts (rows
 * that declare a member dead) also go over the failure detector's probe connections, and under packet loss they rotate
 * among the connections to the neighbours. Peers that have just joined (newcomers.h) receive membership rows on their
 * join connection. All other rows go along the tree (broadcast.h).
 *
 * Bursts are collected for some tens of milliseconds, in batches of at most 2,048 rows and 1 MiB. Rows beyond that are
 * left to repair (anti-entropy).
 */
#include "core/gossip/broadcast/broadcast.h"
#include "core/gossip/common/gossip_ctx.h"
#include "core/gossip/detector/detect.h"

struct relay;

/* All arguments are borrowed for the relay's lifetime. */
struct relay *relay_new(struct gossip_ctx *core, const struct neighbours *links,
                        struct detect *detect, struct broadcast *broadcast);
void relay_free(struct relay *r);

/* Call for each changed row. `member_changed`: the row changed a member. A verdict (a row that declares a member
 * dead) that changed no member is not urgent. */
void relay_on_row(struct relay *r, struct turn *t, const struct row *row, bool member_changed,
                  bool partial);
/* Broadcasts this peer's own changes, given as a `rows` payload. */
void relay_broadcast(struct relay *r, struct turn *t, struct bytes rows_payload, bool partial);
/* Call on switching to full view. Relaying continues as in partial view until `until_us`, because other peers may
 * switch later. */
void relay_linger(struct relay *r, kith_time until_us);
/* Suppresses all sending while this peer receives nothing from others. */
void relay_set_muted(struct relay *r, bool muted);

void relay_on_time(struct relay *r, struct turn *t, bool partial);
kith_time relay_deadline(const struct relay *r);

#endif
