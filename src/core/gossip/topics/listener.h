#ifndef KITH_GOSSIP_LISTENER_H
#define KITH_GOSSIP_LISTENER_H
/*
 * A listener is a client's subscription to pub/sub topic patterns at this peer. Each client renews a lease, so dead
 * clients are removed. Each listener has a flow-control window: at most LISTENER_WINDOW messages, or about
 * LISTENER_WINDOW_BYTES, are unacknowledged. Further messages wait in the listener's own bounded queue. When the queue
 * is full the oldest are dropped, and the client receives their count. So a slow client does not affect others.
 *
 * A subscription is identified by the client's id and a number that the client chooses.
 */
#include "core/state/turn.h"
#include "lib/base/pattern.h"

#define LISTENERS_MAX           1024 /* subscriptions at one peer */
#define LISTENER_PATTERNS       SUBSCRIBE_PATTERNS_MAX_ITEMS
#define LISTENER_LEASE          (10 * KITH_SEC)
#define LISTENER_LEASE_MIN      KITH_SEC
#define LISTENER_LEASE_MAX      (60 * KITH_SEC)
#define LISTENER_WINDOW         1024 /* unacknowledged messages */
#define LISTENER_WINDOW_BYTES   (1u << 20)
#define LISTENER_QUEUE_MAX      4096 /* messages queued behind a full window */
#define LISTENER_QUEUE_BYTES    (4u << 20)
#define LISTENER_FRAME_MESSAGES 128 /* messages in one delivery */
#define LISTENER_FRAME_BYTES    (256u << 10)

struct listeners;

struct listeners *listeners_new(void);
void listeners_free(struct listeners *l);

enum listeners_result { LISTENERS_DONE, LISTENERS_FULL, LISTENERS_BAD_PATTERN };

/* Creates a subscription, or renews its lease and replaces its patterns. *ret_lease_ms is the granted lease. With
 * LISTENERS_BAD_PATTERN, *ret_why is a static error message. */
enum listeners_result listeners_subscribe(struct listeners *l, struct turn *t,
                                          const struct incoming *in, const struct subscribe *s,
                                          uint32_t *ret_lease_ms, const char **ret_why);
void listeners_unsubscribe(struct listeners *l, const struct ulid *client, uint64_t number);
/* Applies a client's cumulative acknowledgement (message `delivery_ack`), which advances the window. */
void listeners_ack(struct listeners *l, struct turn *t, const struct ulid *client,
                   const struct delivery_ack *taken);

/* Handles subscribe, taken and unsubscribe (listener_requests.c). Returns false for other message kinds. */
bool listeners_on_request(struct listeners *l, struct turn *t, const struct incoming *in);

/* Queues the message for each matching subscription, and returns their number. */
uint32_t listeners_enqueue(struct listeners *l, const struct topic *topic,
                           const struct topic_delivery *message);
/* The number of subscriptions that match the topic. */
uint32_t listeners_count_matching(const struct listeners *l, const struct topic *topic);
/* Sends queued messages as far as the windows allow. Call it at the end of each step. */
void listeners_flush(struct listeners *l, struct turn *t);

/* Lists the patterns of all subscriptions, with duplicates. The array is allocated in `mem`. */
size_t listeners_list_patterns(const struct listeners *l, struct arena *mem,
                               const struct bytes **ret);
/* Whether the patterns have changed since the last call. */
bool listeners_take_changed(struct listeners *l);
size_t listeners_total(const struct listeners *l);
uint64_t listeners_dropped(const struct listeners *l); /* messages, since start */

void listeners_on_time(struct listeners *l, struct turn *t); /* expires leases */
kith_time listeners_deadline(const struct listeners *l);

#endif
