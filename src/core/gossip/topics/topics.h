#ifndef KITH_GOSSIP_TOPICS_H
#define KITH_GOSSIP_TOPICS_H
/*
 * Topic channels (pub/sub). Messages that are published here or arrive from other peers go to the local subscribers
 * (listener.h), and on to the peers that have subscribers. interest.h finds those peers, topic_routing.h chooses paths
 * and frames, and storm.h limits the rate. Messages over the limit are dropped at the origin, counted, and reported to
 * the publisher. Receivers limit each origin to somewhat more than its budget, whatever it sends (seen.h).
 *
 * Delivery is at most once: a message that is lost with a connection, or with a forwarding peer, is not sent again.
 */
#include "core/gossip/topics/storm.h"
#include "core/gossip/topics/topic_routing.h"

#define TOPICS_INBOX 256 /* load reports for this peer itself, until topics_take() */

struct topics;

/* As topic_routing_new(). */
struct topics *topics_new(struct core *core, struct overlay *overlay,
                          topic_routing_suspect *suspect, void *arg);
void topics_free(struct topics *tp);

/* The cluster is known: its own interests are written from now on. */
void topics_enter(struct topics *tp, struct turn *t);
void topics_row(struct topics *tp, const struct row *row); /* of table interest */
/* Some member's row or life changed. */
void topics_members_changed(struct topics *tp, kith_time now_us);

/* topic_batch and topic_express. False: another kind. */
bool topics_receive(struct topics *tp, struct turn *t, const struct incoming *in);
/* publish, subscribe, taken and unsubscribe, of clients. False: another kind. */
bool topics_request(struct topics *tp, struct turn *t, const struct incoming *in);

struct topics_sent {
    uint32_t accepted, dropped, peers, local; /* as in message `published` */
};

/* Publishes for a part of this peer; `topic` is well-formed. */
struct topics_sent topics_publish(struct topics *tp, struct turn *t, const struct publish *publish);
/* Patterns that this peer itself is interested in, beside its subscribers. Replaces what it wanted before. */
void topics_want(struct topics *tp, struct turn *t, const struct bytes *patterns, size_t n);
/* A message on load/NAME that came from another peer, whoever here wanted it. */
struct topics_note {
    struct ulid origin;
    struct bytes topic, payload;
};

/* The next one, borrowed until the next call. False: no more. Of a step TOPICS_INBOX are kept at most. */
bool topics_take(struct topics *tp, struct topics_note *ret);
/* Patterns that it is to hear for other clusters, and the messages of this one that it heard so, borrowed until
 * they are forgotten (topic_tap.h). */
void topics_listen(struct topics *tp, struct turn *t, const struct bytes *patterns, size_t n);
uint32_t topics_heard(const struct topics *tp, const struct topic_message **ret);
void topics_forget(struct topics *tp);
/* A message of another cluster: to whoever in this one wants TOPIC@CLUSTER, with the id that it has there, so that it
 * may come several times. */
void topics_arrive(struct topics *tp, struct turn *t, const struct topic_message *message,
                   struct bytes cluster);
/* Whether any live peer, or a subscriber here, wants the topic. */
bool topics_wanted(struct topics *tp, struct bytes topic);

void topics_time(struct topics *tp, struct turn *t);
kith_time topics_deadline(const struct topics *tp);

/* Adds its counters ("topic....") and what is known of each topic. */
void topics_info(const struct topics *tp, struct info *ret, struct arena *mem);

#endif
