#ifndef KITH_GOSSIP_RELAY_H
#define KITH_GOSSIP_RELAY_H
/*
 * Decides which newly received rows are forwarded to other peers, by which paths, and when.
 *
 * Membership rows are small and urgent. In partial view, each peer to which one is new publishes it again. Verdicts
 * also go over the probe connections, and under packet loss over different connections to the neighbours each time.
 * Guests (newcomers.h) receive these rows on the connection of their hello. All other rows go along the tree
 * (broadcast.h). Bursts are collected for some tens of milliseconds, in batches of at most 2,048 rows and 1 MiB. What
 * does not fit is left to repair.
 *
 * `partial` always means that there are too many members to have all in view (overlay.h).
 */
#include "core/gossip/broadcast/broadcast.h"
#include "core/gossip/common/core.h"
#include "core/gossip/detector/detect.h"

struct relay;

/* The others are borrowed for as long as it lives. */
struct relay *relay_new(struct core *core, const struct neighbours *links, struct detect *detect,
                        struct broadcast *spread);
void relay_free(struct relay *r);

/* A row changed here. moved: a member's state did by it. */
void relay_changed(struct relay *r, struct turn *t, const struct row *row, bool moved,
                   bool partial);
/* Own rows, and what the step has changed, as a payload of kind rows. */
void relay_broadcast(struct relay *r, struct turn *t, struct bytes rows_payload, bool partial);
/* All are in view since now: others may not have that view before `until_us`, and are still told as in partial view. */
void relay_linger(struct relay *r, kith_time until_us);
/* Nobody is heard: nothing is told until somebody is. */
void relay_hush(struct relay *r, bool hush);

void relay_time(struct relay *r, struct turn *t, bool partial);
kith_time relay_deadline(const struct relay *r);

#endif
