#ifndef KITH_GOSSIP_REKEY_H
#define KITH_GOSSIP_REKEY_H
/*
 * Moves all members to the cluster's latest keys (rotated.h) without downtime.
 *
 * A socket has one ring key, so hosts with different keys cannot connect. The peer that receives a rotation writes it
 * to the registry, with the ring's new secret sealed to each live member. Each member refuses earlier tokens as soon as
 * it reads that, and switches its sockets REKEY_DELAY later. So all switch within the time that a row takes to spread,
 * regardless of their clocks, and no probe is missed for long enough to count.
 *
 * A member that missed the rotation still listens with an earlier key. Each member publishes in a row which keys it
 * has, and the others "knock" at those that are behind: they connect with that member's key and send the rotation.
 * Nothing is read from such a connection, since anyone with the earlier key may be at its other end. If that member is
 * not alone, as behind a partition, it passes the rotation on through the registry, so that its side switches together.
 *
 * A host that cannot be reached in this way, because its address changed or it was forgotten, needs a new token
 * (joiner.h).
 */
#include "core/gossip/common/core.h"
#include "core/gossip/membership/rotated.h"

#define REKEY_DELAY (2 * KITH_SEC)
/* Each peer knocks at up to REKEY_KNOCKS members this often, and less often in proportion where more than four live. */
#define REKEY_KNOCK  (2 * KITH_SEC)
#define REKEY_KNOCKS 8u

struct rekey;

struct rekey *rekey_new(struct core *core);
void rekey_free(struct rekey *r);
void rekey_start(struct rekey *r, const struct event_start *start);
/* The cluster's first issuer, from which on rotations are followed. */
void rekey_trust(struct rekey *r, const struct key32 *issuer);

/* Borrowed; it follows what this peer learns. */
const struct rotated *rekey_known(const struct rekey *r);

/* An encoded ring_news out of a hello_ok, or out of a founder's token: then `with` opens its box, else that is NULL. */
void rekey_hear(struct rekey *r, struct turn *t, struct bytes news, const struct curve_pair *with);
/* This peer is a member, and these are the ring's first keys: its sockets are bound with the latest ones, once the
 * batch `wait` is stored. */
void rekey_enter(struct rekey *r, struct turn *t, const struct curve_pair *first, uint64_t wait);

/* ring_news, get_rotation and put_rotation. False: another kind. */
bool rekey_receive(struct rekey *r, struct turn *t, const struct incoming *in);
/* Any row that has changed. */
void rekey_row(struct rekey *r, struct turn *t, const struct row *row);

void rekey_time(struct rekey *r, struct turn *t);
kith_time rekey_deadline(const struct rekey *r);

#endif
