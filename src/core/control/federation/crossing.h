#ifndef KITH_CONTROL_CROSSING_H
#define KITH_CONTROL_CROSSING_H
/*
 * Topics that cross bridges. Each side sends the other the patterns that its subscribers want (PATTERN@CLUSTER), so
 * nothing is sent without a subscriber. The first member that is connected to the other side subscribes to them here,
 * and forwards the messages that may leave (may_leave.h). There the topic is TOPIC@CLUSTER, and the message keeps its
 * id, so a receiver can detect duplicates. A message that arrived over a bridge never crosses another one.
 *
 * Limits: CROSSING_RATE messages and CROSSING_BYTES a second for each bridge, and half of that for one topic, so that a
 * flood on one topic leaves capacity for the others. The excess is dropped and counted. The receiving side accepts
 * somewhat more than these limits.
 */
#include "core/control/federation/bridge_links.h"
#include "core/control/federation/may_leave.h"
#include "core/wire/gen/topic.h"
#include "lib/base/pattern.h"
#include "lib/base/token_bucket.h"

#define CROSSING_WANTS_MAX BRIDGE_WANTS_PATTERNS_MAX_ITEMS
#define CROSSING_RATE      2000u
#define CROSSING_BYTES     (4u << 20)
#define CROSSING_FRAME_MAX (512u << 10)
#define CROSSING_TOPICS    64u /* Topics with their own rate limit; evicted in LRU order. */
#define CROSSING_RESEND    (10 * KITH_SEC) /* The wanted patterns are resent in case they were lost. */

struct bridges;
struct context;

struct crossing_limit {
    uint64_t topic; /* Hash of the topic. */
    struct token_bucket messages, bytes;
    kith_time used_us;
};

/* The topic state of one bridge. */
struct crossing {      /* A zeroed struct is valid and empty. */
    bool is_forwarder; /* This member forwards messages; another takes over if it disconnects. */
    struct arena mem;
    struct egress_topics export_filter;     /* in mem */
    struct bytes wants[CROSSING_WANTS_MAX]; /* Patterns that this cluster subscribes to; in mem. */
    uint32_t wants_n;
    uint64_t wants_hash; /* 0 if there are none. */
    struct arena remote_mem;
    struct bytes
        remote_wants[CROSSING_WANTS_MAX]; /* Patterns that the other cluster subscribes to. */
    struct pattern *patterns;             /* `remote_wants`, parsed; in remote_mem. */
    uint32_t remote_wants_n;
    struct token_bucket messages, bytes, in_messages, in_bytes;
    struct crossing_limit *limits; /* Owned; NULL until the first message is sent. */
};

/* Received messages, queued until control_take_topic(). */
struct crossing_inbox { /* A zeroed struct is valid and empty. */
    struct arena mem;
    struct crossing_item {
        struct topic_message message;
        struct bytes cluster;
    } * items; /* owned */
    uint32_t count, next, capacity;
};

void crossing_deinit(struct crossing *x);
void crossing_inbox_deinit(struct crossing_inbox *inbox);

/* Returns the next received message, or false if the queue is empty. */
bool crossing_inbox_pop(struct crossing_inbox *inbox, const struct topic_message **ret,
                        struct bytes *ret_cluster);

/* Rebuilds the export filter and the wanted patterns. */
void crossing_rebuild(struct crossing *x, const struct turn *t, const struct bridge *bridge,
                      const struct residency_row *rules);
/* Sends the wanted patterns if they changed or are due again. Returns the time of the next call. */
kith_time crossing_send_wants(const struct crossing *x, struct turn *t, struct bridge_link *link);

/* Handle bridge_wants and bridge_messages from the other side. */
void crossing_on_wants(struct bridges *b, struct turn *t, const struct bridge_link *from,
                       struct bytes payload);
void crossing_on_messages(struct bridges *b, const struct context *c, struct turn *t,
                          const struct bridge_link *from, struct bytes payload);

/* Lists the patterns that this member must subscribe to for other clusters, in mem. Returns their number, at most
 * CROSSING_WANTS_MAX. */
uint32_t crossing_list_patterns(struct bridges *b, const struct bytes **ret, struct arena *mem);
/* Forwards messages from those subscriptions to the clusters that want them. */
void crossing_send(struct bridges *b, struct context *c, struct turn *t,
                   const struct topic_message *messages, uint32_t n);

#endif
