#ifndef KITH_GOSSIP_JOINER_H
#define KITH_GOSSIP_JOINER_H
/*
 * How a peer joins its cluster, and reconnects to it. Seeds are the addresses to contact, and `hello` is the request
 * for admission. The ring key is the CURVE (ZeroMQ encryption) key pair that all members share. A founder is a host
 * whose join token contains the secret half of that key.
 *
 * A founder, or a host with the ring key in its data directory, needs no admission; first_start.h defines when it may
 * make consensus proposals. Other hosts send hello to all their seeds, with the certificate that they made from their
 * token, until one responds with the ring's secret key and the members. The response is stored on disk before it is
 * used. Members keep contacting the seeds at which no live member responds (seeds.h). A host that gets a token with
 * newer keys than its stored ones requests admission again, and keeps all its other state (rekey.h).
 */
#include "core/gossip/common/gossip_ctx.h"
#include "core/gossip/membership/admit.h"
#include "core/gossip/membership/rekey.h"
#include "core/gossip/membership/self_member.h"

#define JOINER_MEMBER_SEEDS 16 /* known members used as extra seeds by a host that rejoins */
#define JOINER_WARN_AFTER   (10 * KITH_SEC) /* warn if no seed has responded for this long */
/* Delay from a member's arrival until a founder retries its seeds. */
#define JOINER_RETRY_DELAY (20 * KITH_MS)

struct joiner;

/* Whether a previous run stored the cluster's id and keys, so that no token is needed. */
bool joiner_has_stored_keys(const struct event_start *start);

struct joiner *joiner_new(struct gossip_ctx *core, struct admit *admit, struct rekey *rekey,
                          struct self_member *self);
void joiner_free(struct joiner *j);

/* Sets core->is_member if this peer needs no admission. */
void joiner_start(struct joiner *j, struct turn *t, const struct event_start *start);
/* Handles hello_ok and hello_refused, and may set core->is_member. Returns false for other message kinds. */
bool joiner_receive(struct joiner *j, struct turn *t, const struct incoming *in);

/* Handles a frame that this peer sent to itself, which shows that it is one of its own seeds. */
void joiner_receive_own(struct joiner *j, struct turn *t, const struct envelope *own);
/* Call it when `member` has changed, or with NULL when the voter set has changed. */
void joiner_on_change(struct joiner *j, struct turn *t, const struct ulid *member);

/* Adds the address as a seed. Returns the result of seeds_add_address(). */
int joiner_add_seed(struct joiner *j, struct turn *t, struct bytes addr);

void joiner_on_time(struct joiner *j, struct turn *t);
kith_time joiner_deadline(const struct joiner *j);

#endif
