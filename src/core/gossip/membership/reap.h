#ifndef KITH_GOSSIP_REAP_H
#define KITH_GOSSIP_REAP_H
/*
 * Automatically forgets members that are permanently gone: removes them from the member list, as `kith host rm` does.
 * So a cluster with changing hosts does not list and probe every host that it ever had. After `kith host leave` a
 * member is forgotten in a day. One that is dead, or has shut down, is forgotten after a retention time, the horizon
 * (`kithd
 * --horizon`, a month by default).
 *
 * The rows that only that member may write are removed with it. A dead member may be behind a partition with half of
 * the cluster, so it is probed until then: the horizon must be longer than any partition.
 *
 * Only the live member with the lowest id reaps, using its own horizon. It counts from when its own process saw the
 * member go, so after a restart it waits again. A forgotten host that does return becomes a member again (rejoin.h).
 *
 * A consensus voter is not forgotten while no majority is alive: it would drop its data on its return, and could not
 * restore the majority.
 */
#include "core/gossip/common/gossip_ctx.h"

#define REAP_LEFT_AFTER (24 * KITH_HOUR)
#define REAP_DEAD_AFTER (30 * 24 * KITH_HOUR) /* the default horizon */
#define REAP_INTERVAL   (10 * KITH_MIN)

struct reaper {           /* valid when zeroed */
    kith_time horizon_us; /* 0: REAP_DEAD_AFTER */
    kith_time next_check_us;
};

void reap_on_time(struct reaper *r, struct gossip_ctx *core, struct turn *t);
kith_time reap_deadline(const struct reaper *r);

#endif
