#ifndef KITH_CONTROL_TOPIC_BRIDGE_H
#define KITH_CONTROL_TOPIC_BRIDGE_H
/*
 * Forwards pub/sub topics over a bridge (a peering with a remote cluster). Each side sends the other its subscriptions
 * (`subs`) of the form PATTERN@CLUSTER, so no message is sent without a subscriber. The top-ranked connected member
 * subscribes locally to the remote cluster's patterns, and forwards the messages that the egress policy allows
 * (egress_policy.h). A message arrives as TOPIC@CLUSTER and keeps its id, so a receiver can detect duplicates. It is
 * never forwarded over a second bridge.
 *
 * Each bridge sends at most TOPIC_BRIDGE_RATE messages and TOPIC_BRIDGE_BYTE_RATE bytes a second. One topic may use
 * half of that, so that it cannot starve the others. The excess is dropped and counted. The receiver accepts twice
 * these rates.
 */
#include "core/control/federation/bridge_links.h"
#include "core/control/federation/egress_policy.h"
#include "core/wire/gen/topic.h"
#include "lib/base/pattern.h"
#include "lib/base/token_bucket.h"

#define TOPIC_BRIDGE_SUBS_MAX  BRIDGE_SUBSCRIPTIONS_PATTERNS_MAX_ITEMS
#define TOPIC_BRIDGE_RATE      2000u
#define TOPIC_BRIDGE_BYTE_RATE (4u << 20)
#define TOPIC_BRIDGE_FRAME_MAX (512u << 10)
#define TOPIC_BRIDGE_TOPICS    64u /* Topics with their own rate limit; evicted in LRU order. */
/* Interval for resending the subscriptions, in case they were lost. */
#define TOPIC_BRIDGE_RESEND (10 * KITH_SEC)

struct bridges;
struct context;

struct topic_rate_limit {
    uint64_t topic_hash; /* Hash of the topic. */
    struct token_bucket messages, bytes;
    kith_time used_us;
};

/* The topic state of one bridge. */
struct topic_bridge {  /* A zeroed struct is valid and empty. */
    bool is_forwarder; /* This member forwards messages; another takes over if it disconnects. */
    struct arena mem;
    struct egress_topics export_filter; /* in mem */
    /* Patterns that this cluster subscribes to; in mem. */
    struct bytes local_subs[TOPIC_BRIDGE_SUBS_MAX];
    uint32_t local_subs_n;
    uint64_t local_subs_hash; /* 0 if there are none. */
    struct arena remote_mem;
    /* Patterns that the other cluster subscribes to. */
    struct bytes remote_subs[TOPIC_BRIDGE_SUBS_MAX];
    struct pattern *remote_patterns; /* `remote_subs`, parsed; in remote_mem. */
    uint32_t remote_subs_n;
    struct token_bucket out_messages, out_bytes, in_messages, in_bytes;
    struct topic_rate_limit *limits; /* Owned; NULL until the first message is sent. */
};

/* Received messages, queued until control_take_topic(). */
struct topic_inbox { /* A zeroed struct is valid and empty. */
    struct arena mem;
    struct topic_inbox_item {
        struct topic_message message;
        struct bytes cluster;
    } * items; /* owned */
    uint32_t count, next, capacity;
};

void topic_bridge_deinit(struct topic_bridge *tb);
void topic_inbox_deinit(struct topic_inbox *inbox);

/* Returns the next received message, or false if the queue is empty. */
bool topic_inbox_pop(struct topic_inbox *inbox, const struct topic_message **ret,
                     struct bytes *ret_cluster);

/* Rebuilds the export filter and the list of local subscriptions. */
void topic_bridge_rebuild(struct topic_bridge *tb, const struct turn *t,
                          const struct bridge *bridge, const struct residency_row *rules);
/* Sends the local subscriptions if they changed or a resend is due. Returns the time of the next call. */
kith_time topic_bridge_send_subs(const struct topic_bridge *tb, struct turn *t,
                                 struct bridge_link *link);

/* Handle the remote cluster's subscriptions and its forwarded messages. */
void topic_bridge_on_subs(struct bridges *b, struct turn *t, const struct bridge_link *from,
                          struct bytes payload);
void topic_bridge_on_messages(struct bridges *b, const struct context *c, struct turn *t,
                              const struct bridge_link *from, struct bytes payload);

/* Lists the patterns that this member must subscribe to for other clusters, in mem. Returns their number, at most
 * TOPIC_BRIDGE_SUBS_MAX. */
uint32_t topic_bridge_list_patterns(struct bridges *b, const struct bytes **ret, struct arena *mem);
/* Forwards messages from those subscriptions to the clusters that want them. */
void topic_bridge_forward(struct bridges *b, struct context *c, struct turn *t,
                          const struct topic_message *messages, uint32_t n);

#endif
