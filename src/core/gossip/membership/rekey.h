#ifndef KITH_GOSSIP_REKEY_H
#define KITH_GOSSIP_REKEY_H
/*
 * Moves all members to the cluster's latest keys (peer_keyring.h) without downtime.
 *
 * A socket has one ring key (the CURVE key shared by all members), so hosts with different keys cannot connect. The
 * peer that receives a rotation writes it to the registry, with the ring's new secret sealed to each live member. Each
 * member refuses earlier tokens as soon as it reads the rotation, and switches its sockets REKEY_DELAY later. So all
 * switch within the time that a row takes to spread, regardless of their clocks, which is too short to trigger the
 * failure detector.
 *
 * A member that missed the rotation still listens with an earlier key. Each member publishes its rotation number in a
 * row, and the others push the rotation to members that lag, by connecting with the earlier key. Nothing is read from
 * such a connection, since anyone with that key may be at its other end. If the lagging member has live peers, as
 * behind a partition, it passes the rotation on through the registry, so that its side switches together.
 *
 * Each member verifies a recovery against its own member list, so a member that was away needs to trust no sender.
 *
 * A host that cannot be reached in this way, because its address changed or it was forgotten, needs a new token
 * (joiner.h).
 */
#include "core/gossip/common/gossip_ctx.h"
#include "core/gossip/membership/peer_keyring.h"

#define REKEY_DELAY (2 * KITH_SEC)
/* Each peer pushes to up to REKEY_PUSH_MAX members per interval. Above four live members, the interval grows in
 * proportion to their number. */
#define REKEY_PUSH_INTERVAL (2 * KITH_SEC)
#define REKEY_PUSH_MAX      8u

struct rekey;

struct rekey *rekey_new(struct gossip_ctx *core);
void rekey_free(struct rekey *r);
void rekey_start(struct rekey *r, const struct event_start *start);
/* Sets the cluster's original issuer, the root from which the chain of rotations is verified. */
void rekey_set_issuer(struct rekey *r, const struct key32 *issuer);

/* The result is borrowed, and is updated in place as rotations arrive. */
const struct peer_keyring *rekey_keyring(const struct rekey *r);

/* Applies an encoded rotation_notice (all rotations, and the sealed secret) from a hello_ok or a founder's token.
 * `recipient` is the token's key pair, which unseals the secret, or NULL to use this host's. */
void rekey_apply_rotations(struct rekey *r, struct turn *t, struct bytes news,
                           const struct curve_pair *recipient);
/* Call it when this peer becomes a member. `first` is the ring's original key pair. The sockets are bound with the
 * latest keys once the batch `wait` is stored. */
void rekey_activate(struct rekey *r, struct turn *t, const struct curve_pair *first, uint64_t wait);

/* Handles rotation_notice, get_rotation, put_rotation and approve_recovery. Returns false for other kinds. */
bool rekey_receive(struct rekey *r, struct turn *t, const struct incoming *in);
/* Call it for every changed row. */
void rekey_on_row(struct rekey *r, struct turn *t, const struct row *row);

void rekey_on_time(struct rekey *r, struct turn *t);
kith_time rekey_deadline(const struct rekey *r);

#endif
