#ifndef KITH_GOSSIP_LOADCAST_H
#define KITH_GOSSIP_LOADCAST_H
/*
 * Broadcasts load reports: how busy each host is, and how fast its service endpoints respond (the smoothed latency of
 * their health checks). Only the latest value is kept, in memory and outside the replicated state (core/state/loads.h).
 *
 * To all peers: each host reports every LOADCAST_EVERY (LOADCAST_EVERY_SMALL in a small cluster), and less often when
 * there are more entries than the budget allows. In a full mesh (full view) a report is one frame on the PUB socket.
 * Otherwise new values travel along the links of the broadcast tree (Plumtree's eager links), on connections that other
 * broadcasts do not use, and never back to their sender. The values of one LOADCAST_FLUSH go in one frame per link. Two
 * peers that know the same members identify a host by its index among them (host_map.h), so a report takes four bytes
 * instead of seven.
 *
 * To interested peers: at each sample, a host with instances of service NAME publishes their reports on the topic
 * load/NAME, for subscribers and for the hosts whose instances need that service. These values are less than 2 s old.
 *
 * All of this is limited to LOADCAST_BYTES a second. Entries over the budget wait for the next flush, and arrive with a
 * higher age.
 */
#include "core/gossip/broadcast/overlay.h"
#include "core/gossip/topics/topics.h"
#include "core/state/loads.h"

#define LOADCAST_BYTES 4000u  /* this peer's send budget per second */
#define LOADCAST_BURST 32000u /* burst size, for the initial transfer to new neighbours */
/* Min interval of a host's report to all peers; it grows with the cluster. A small cluster has few hops and can
 * afford a longer interval. More frequent reports would be half of an idle peer's traffic there. */
#define LOADCAST_EVERY       (3 * KITH_SEC)
#define LOADCAST_EVERY_SMALL (5 * KITH_SEC)
/* Batching delay for forwarded entries. It grows with the number of links, because each frame costs an envelope. */
#define LOADCAST_FLUSH       (400 * KITH_MS)
#define LOADCAST_FLUSH_SMALL (1200 * KITH_MS)
/* In a small cluster, a flush may run this much early to share a wake-up, such as that of the probes each second. */
#define LOADCAST_EARLY_SMALL   KITH_SEC
#define LOADCAST_FLUSH_LINK    (100 * KITH_MS) /* per link, if the total exceeds the delay above */
#define LOADCAST_SMALL_CLUSTER 64              /* max live members of a small cluster */
#define LOADCAST_ENDPOINTS_MAX 256             /* max local endpoints reported */

struct loadcast;

struct loadcast *loadcast_new(struct gossip_ctx *core, struct overlay *overlay,
                              struct topics *topics);
void loadcast_free(struct loadcast *l);

/* Handles EVENT_SAMPLE, about once a second. Reports are created here, so that they are fresh. */
void loadcast_on_sample(struct loadcast *l, struct turn *t, const struct event_sample *sample);
/* Handles EVENT_CHECKED for a local instance. */
void loadcast_on_check_result(struct loadcast *l, struct turn *t,
                              const struct event_checked *checked);
/* Call when a member joins or leaves. */
void loadcast_on_members_changed(struct loadcast *l);
/* Call for each changed row. Tracks the local instances and their services. */
void loadcast_on_row(struct loadcast *l, const struct row *row);

/* Handles `load_batch`. Returns false for other kinds. */
bool loadcast_receive(struct loadcast *l, struct turn *t, const struct incoming *in);
/* Applies the load reports that arrived on subscribed topics. Call after topics_receive(). */
void loadcast_drain_topics(struct loadcast *l, struct turn *t);

void loadcast_on_time(struct loadcast *l, struct turn *t);
kith_time loadcast_deadline(const struct loadcast *l);

/* Adds the counters with the prefix "load." for `kith host info`. */
void loadcast_add_counters(const struct loadcast *l, struct info *ret, struct arena *mem);

#endif
