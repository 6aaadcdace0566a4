#ifndef KITH_GOSSIP_JOINER_H
#define KITH_GOSSIP_JOINER_H
/*
 * How a peer joins its cluster, and reconnects to it.
 *
 * A host with a founder's token, or with the ring's keys in its data directory, needs no admission; first_start.h says
 * what it may decide. Other hosts send hello to all their seeds, with the certificate that they made from their token,
 * until one responds with the ring's secret key and the members. The response is stored on disk before it is used.
 * Members keep contacting the seeds at which no live member responds (seeds.h). A host that gets a token with newer
 * keys than its stored ones requests admission again, and keeps all its other state (rekey.h).
 */
#include "core/gossip/common/core.h"
#include "core/gossip/membership/admit.h"
#include "core/gossip/membership/rekey.h"
#include "core/gossip/membership/self.h"

#define JOINER_SEEK    16              /* members that are seeds for one that began again */
#define JOINER_ALONE   (10 * KITH_SEC) /* no seed answers for so long: the log says so */
#define JOINER_AWAITED (20 * KITH_MS)  /* after a member arrived, a founder asks its seeds again */

struct joiner;

/* What a former run stored is enough to be in: no token is needed. */
bool joiner_is_in(const struct event_start *start);

struct joiner *joiner_new(struct core *core, struct admit *admit, struct rekey *rekey,
                          struct self *self);
void joiner_free(struct joiner *j);

/* Sets core->member when this peer is in by itself. */
void joiner_start(struct joiner *j, struct turn *t, const struct event_start *start);
/* hello_ok and hello_refused. False: another kind. May set core->member. */
bool joiner_receive(struct joiner *j, struct turn *t, const struct incoming *in);

/* An own frame came back: a seed is this very peer. */
void joiner_met(struct joiner *j, struct turn *t, const struct envelope *own);
/* This member has changed; NULL: the voter set has. */
void joiner_changed(struct joiner *j, struct turn *t, const struct ulid *member);

/* Tries this address from now on. As seeds_try(). */
int joiner_try(struct joiner *j, struct turn *t, struct bytes addr);

void joiner_time(struct joiner *j, struct turn *t);
kith_time joiner_deadline(const struct joiner *j);

#endif
