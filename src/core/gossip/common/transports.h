#ifndef KITH_GOSSIP_TRANSPORTS_H
#define KITH_GOSSIP_TRANSPORTS_H
/*
 * Chooses which of a member's addresses to use. A member row may list several transports (tcp, ws, ipc), the preferred
 * one first. The n-th addresses of all roles form one transport, which is rated by its probes.
 *
 * If a probe on the current transport gets no response within TRANSPORTS_TIMEOUT_LAN (or _WAN), or a connection closes,
 * this peer probes all other transports concurrently. The first that responds is then used for all roles. So a broken
 * transport is abandoned within two probe periods, before the suspicion of the member becomes final. The preferred
 * transports are then retried at a slow rate, and used again when they respond. Each time a transport fails again soon,
 * the delay doubles. A dead member is tried on one transport after another.
 *
 * The current choice is stored with the member (members_use_path()), so that all senders use it.
 */
#include "core/state/members.h"
#include "core/state/turn.h"

#define TRANSPORTS_TIMEOUT_LAN (500 * KITH_MS)
#define TRANSPORTS_TIMEOUT_WAN (2000 * KITH_MS)
/* Initial and max interval between retries of the preferred transports. */
#define TRANSPORTS_BACKOFF     (3 * KITH_SEC)
#define TRANSPORTS_BACKOFF_MAX (96 * KITH_SEC)
/* The backoff is reset if the last failover is at least this old. */
#define TRANSPORTS_BACKOFF_RESET (5 * KITH_MIN)
/* How many of this module's latest probes are remembered per member, to match their acks. */
#define TRANSPORTS_NONCES 16

struct transports;

struct transports *transports_new(struct members *members); /* borrowed */
void transports_free(struct transports *tr);

/* Call when a probe was sent to a member on its current transport. */
void transports_on_probe_sent(struct transports *tr, const struct turn *t, const struct ulid *id);
/* Call for each probe ack. Returns true if this module sent the probe. */
bool transports_on_ack(struct transports *tr, struct turn *t, const struct incoming *in,
                       const struct probe_ack *ack);
/* Call when a connection opens or closes. If a live member has several transports and its current connection closed,
 * probes all of them. */
void transports_on_link(struct transports *tr, struct turn *t, const struct event_link *link);

/* Pops a member whose transport has changed, or returns false if there is none. Call it after each of the functions
 * above. */
bool transports_pop_changed(struct transports *tr, struct ulid *ret);

void transports_on_time(struct transports *tr, struct turn *t, bool wan);
kith_time transports_deadline(const struct transports *tr, bool wan);

#endif
