#ifndef KITH_GOSSIP_FIRST_START_H
#define KITH_GOSSIP_FIRST_START_H
/*
 * What a host may decide after it started with a token and an empty registry. It cannot know whether this is the
 * cluster's first start or whether it lost its data, so it proposes nothing until one of these holds:
 *
 *     it has received a voter set                       it is an ordinary member
 *     a member reports that no set will come            the same; the cluster has hosts of 0.1, or began with too many
 *     it is a founder and all its seeds are itself      it is a cluster of one
 *     it is a founder, and every seed has answered      it may propose the first voter set. All members that are alive
 *     without a set and is alive                        must accept that, so one seed with a set prevents it
 *
 * The wait outlasts restarts. Two clusters with one id can therefore arise only if every seed loses its data.
 * Without keys (--insecure) nothing waits: every host begins as a cluster of one.
 */
#include "core/gossip/common/core.h"
#include "core/gossip/membership/seeds.h"

#define FIRST_START_LOCAL                                                                          \
    "node/first-start" /* local row that exists during the wait: one byte, 1 for a founder */
#define FIRST_START_STORE "node/store" /* local row: member_row.store */

/* Sets core->first_start and core->store from what a previous run stored. */
void first_start_load(struct core *core, const struct event_start *start);
/* Begins the wait. Call it when the host starts with an empty registry and a valid token. */
void first_start_begin(struct core *core, struct turn *t, bool founder);
/* Ends the wait, for example after a member has reported that the cluster has its voter set, or will have none. */
void first_start_end(struct core *core, struct turn *t);
/* Reevaluates the conditions above. Call it when a seed has responded, a member has changed, or a voter set has
 * arrived. */
void first_start_update(struct core *core, struct turn *t, const struct seeds *seeds);
/* Whether a founder still needs this seed's response. */
bool first_start_awaits(const struct core *core, const struct seed *seed);
/* True if the host waits for a voter set that the cluster may never form (too many members, or old versions), so it
 * must query its seeds again. */
bool first_start_must_requery(const struct core *core);
/* Whether the cluster's first voter set is still expected. Sent as hello_ok.set_pending. */
bool first_start_set_is_pending(const struct core *core, const struct turn *t);

#endif
