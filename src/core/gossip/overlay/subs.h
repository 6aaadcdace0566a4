#ifndef KITH_GOSSIP_SUBS_H
#define KITH_GOSSIP_SUBS_H
/*
 * This peer's subscriptions to the ZeroMQ PUB sockets of other members, indexed by member id and by address. overlay.h
 * chooses the members. A subscription that is no longer wanted may linger for a while.
 */
#include "core/gossip/common/gossip_ctx.h"

struct subs;

struct subs *subs_new(struct gossip_ctx *core);
void subs_free(struct subs *s);

/* Subscribes to the member's current PUB address, if it advertises one. */
void subs_subscribe(struct subs *s, struct turn *t, const struct ulid *id);
/* Ends the subscription at until_us, unless subs_subscribe() renews it. Later calls cannot extend the time. */
void subs_linger(struct subs *s, const struct ulid *id, kith_time until_us);
/* Applies subs_linger() to all subscriptions except those of `ids`. */
void subs_keep_only(struct subs *s, const struct ulid *ids, size_t n, kith_time until_us);

/* Returns the member that owns this PUB address, or NULL if it is not subscribed to. */
const struct ulid *subs_find_publisher(const struct subs *s, struct bytes pub_uri);

void subs_on_time(struct subs *s, struct turn *t);
kith_time subs_deadline(const struct subs *s);

#endif
