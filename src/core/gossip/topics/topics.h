#ifndef KITH_GOSSIP_TOPICS_H
#define KITH_GOSSIP_TOPICS_H
/*
 * Topic channels (pub/sub). Messages that are published here or arrive from other peers go to the local subscribers
 * (listener.h), and on to the peers that have subscribers. interest.h finds those peers, topic_routing.h chooses paths
 * and frames, and topic_quota.h limits the rate. Messages over the limit are dropped at the origin, counted, and
 * reported to the publisher. Receivers limit each origin to somewhat more than its budget, whatever it sends
 * (topic_dedup.h).
 *
 * Delivery is at most once: a message that is lost with a connection, or with a forwarding peer, is not sent again.
 */
#include "core/gossip/topics/topic_quota.h"
#include "core/gossip/topics/topic_routing.h"

#define TOPICS_LOAD_REPORTS_MAX 256 /* load reports buffered for topics_next_load_report() */

struct topics;

/* The arguments are those of topic_routing_new(). */
struct topics *topics_new(struct gossip_ctx *core, struct overlay *overlay,
                          topic_routing_suspect_fn *suspect, void *arg);
void topics_free(struct topics *tp);

/* Starts to advertise this peer's patterns. Call it once this peer is a member. */
void topics_start(struct topics *tp, struct turn *t);
void topics_apply_row(struct topics *tp, const struct row *row); /* for rows of table `interest` */
/* Call it when a member's row or liveness has changed. */
void topics_on_members_changed(struct topics *tp, kith_time now_us);

/* Handles topic_batch and topic_express. Returns false for other message kinds. */
bool topics_receive(struct topics *tp, struct turn *t, const struct incoming *in);
/* Handles the client requests publish, subscribe, taken (an acknowledgement) and unsubscribe. Returns false for
 * other message kinds. */
bool topics_on_request(struct topics *tp, struct turn *t, const struct incoming *in);

struct topics_publish_result {
    /* Messages accepted and dropped; other peers with subscribers; matching local subscriptions. */
    uint32_t accepted, dropped, peers, local;
};

/* Publishes on behalf of a component of this peer. The topic must be well-formed. */
struct topics_publish_result topics_publish(struct topics *tp, struct turn *t,
                                            const struct publish *publish);
/* Replaces the patterns to which this peer itself subscribes, in addition to those of its clients. */
void topics_set_own_patterns(struct topics *tp, struct turn *t, const struct bytes *patterns,
                             size_t n);
/* A message on load/NAME, whichever local subscription it was delivered for. */
struct topics_load_report {
    struct ulid origin;
    struct bytes topic, payload;
};

/* Pops the next report, which is valid until the next call. Returns false if there is none. At most
 * TOPICS_LOAD_REPORTS_MAX are buffered per step. */
bool topics_next_load_report(struct topics *tp, struct topics_load_report *ret);
/* The tap (topic_tap.h) captures this cluster's messages for other clusters. These functions set its patterns,
 * borrow its messages, and clear them. */
void topics_set_tap(struct topics *tp, struct turn *t, const struct bytes *patterns, size_t n);
uint32_t topics_read_tap(const struct topics *tp, const struct topic_message **ret);
void topics_clear_tap(struct topics *tp);
/* Delivers a message from another cluster to this cluster's subscribers of TOPIC@CLUSTER. It keeps its original id,
 * so duplicates are harmless. */
void topics_import(struct topics *tp, struct turn *t, const struct topic_message *message,
                   struct bytes cluster);
/* Whether the topic has a subscriber here or at any live peer. */
bool topics_has_subscribers(struct topics *tp, struct bytes topic);

void topics_on_time(struct topics *tp, struct turn *t);
kith_time topics_deadline(const struct topics *tp);

/* Adds the "topic.*" counters and the per-topic metrics to `ret`. */
void topics_add_counters(const struct topics *tp, struct info *ret, struct arena *mem);

#endif
