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

#define CROSSING_WANTS  BRIDGE_WANTS_PATTERNS_MAX_ITEMS
#define CROSSING_RATE   2000u
#define CROSSING_BYTES  (4u << 20)
#define CROSSING_FRAME  (512u << 10)
#define CROSSING_TOPICS 64u /* that are told apart; the one used longest ago is forgotten */
#define CROSSING_AGAIN  (10 * KITH_SEC) /* wants are said again, should they have been lost */

struct bridges;
struct context;

struct crossing_share {
    uint64_t topic; /* its hash */
    struct token_bucket messages, bytes;
    kith_time used_us;
};

/* Of one bridge. */
struct crossing { /* a zeroed one is valid and empty */
    bool sends;   /* this member does: others take over when it is connected no longer */
    struct arena mem;
    struct leaving_topics out;          /* in mem */
    struct bytes wants[CROSSING_WANTS]; /* of this cluster, in mem */
    uint32_t wants_n;
    uint64_t wants_hash; /* 0: none */
    struct arena theirs_mem;
    struct bytes theirs[CROSSING_WANTS]; /* of the other cluster */
    struct pattern *patterns;            /* the same; in theirs_mem */
    uint32_t theirs_n;
    struct token_bucket messages, bytes, in, in_bytes;
    struct crossing_share *shares; /* owned; NULL: nothing was ever sent */
};

/* What has come, until control_take_topic(). */
struct crossing_arrived { /* a zeroed one is valid and empty */
    struct arena mem;
    struct crossing_one {
        struct topic_message message;
        struct bytes cluster;
    } * items; /* owned */
    uint32_t count, at, room;
};

void crossing_deinit(struct crossing *x);
void crossing_arrived_deinit(struct crossing_arrived *a);

/* The next one; false: no more. */
bool crossing_take(struct crossing_arrived *a, const struct topic_message **ret,
                   struct bytes *ret_cluster);

/* What may leave and what is wanted, made anew. */
void crossing_make(struct crossing *x, const struct turn *t, const struct bridge *of,
                   const struct residency_row *rules);
/* Says it to the other end, when that is due. Returns when to come again. */
kith_time crossing_say(const struct crossing *x, struct turn *t, struct bridge_link *k);

/* Messages bridge_wants and bridge_messages, of the other side. */
void crossing_wanted(struct bridges *b, struct turn *t, const struct bridge_link *from,
                     struct bytes payload);
void crossing_heard(struct bridges *b, const struct context *c, struct turn *t,
                    const struct bridge_link *from, struct bytes payload);

/* Patterns that this member is to hear for others, in mem; at most CROSSING_WANTS. */
uint32_t crossing_listens(struct bridges *b, const struct bytes **ret, struct arena *mem);
/* These were heard. */
void crossing_send(struct bridges *b, struct context *c, struct turn *t,
                   const struct topic_message *messages, uint32_t n);

#endif
