#ifndef KITH_GOSSIP_FIRST_START_H
#define KITH_GOSSIP_FIRST_START_H
/*
 * Guards the bootstrap of a cluster. The voter set is the set of members that take part in consensus. A founder is a
 * host whose join token contains the cluster's shared secret key. Seeds are the addresses that a host contacts to join.
 *
 * A host that starts with a token and no stored state cannot know whether this is the cluster's first start or whether
 * it lost its data. So it makes no consensus proposal until one of these holds:
 *
 * - It has received a voter set. It is then an ordinary member.
 * - A member reports that no voter set will come, because the cluster has hosts of version 0.1 or began with too many
 *   hosts. It is then an ordinary member too.
 * - It is a founder, and its own only seed. It is then a cluster of one. If it has used its token before, it does not
 *   count as a founder.
 * - It is a founder, and every seed is alive and has responded without a voter set. It may then propose the first set.
 *   All live members must accept, so one seed that already has a set blocks the proposal.
 *
 * The wait outlasts restarts. Two clusters with one id can therefore arise only if every seed loses its data. Without
 * keys (--insecure) there is no wait: every host begins as a cluster of one.
 */
#include "core/gossip/common/gossip_ctx.h"
#include "core/gossip/membership/seeds.h"

/* A local (unreplicated) row that exists during the wait: one byte, nonzero for a founder. */
#define FIRST_START_LOCAL "node/first-start"
/* Local row: member_row.store, an id that changes when the host loses its data. */
#define FIRST_START_STORE "node/store"

/* Sets core->first_start and core->store from what a previous run stored. */
void first_start_load(struct gossip_ctx *core, const struct event_start *start);
/* Begins the wait. Call it when the host starts with an empty registry and a valid token. */
void first_start_begin(struct gossip_ctx *core, struct turn *t, bool founder, bool token_reused);
/* Ends the wait, for example after a member has reported that the cluster has its voter set, or will have none. */
void first_start_end(struct gossip_ctx *core, struct turn *t);
/* Reevaluates the conditions above. Call it when a seed has responded, a member has changed, or a voter set has
 * arrived. */
void first_start_update(struct gossip_ctx *core, struct turn *t, const struct seeds *seeds);
/* Whether a founder still needs this seed's response. */
bool first_start_awaits_seed(const struct gossip_ctx *core, const struct seed *seed);
/* True if the host waits for a voter set that the cluster may never form (too many members, or old versions), so it
 * must query its seeds again. */
bool first_start_must_requery(const struct gossip_ctx *core);
/* Whether the cluster's first voter set is still expected. Sent as hello_ok.voters_pending. */
bool first_start_expects_voters(const struct gossip_ctx *core, const struct turn *t);

#endif
