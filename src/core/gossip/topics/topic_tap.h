#ifndef KITH_GOSSIP_TOPIC_TAP_H
#define KITH_GOSSIP_TOPIC_TAP_H
/* A peer's own subscription to some patterns, for forwarding to other clusters. It holds TOPIC_TAP_MOST messages per
 * step. */
#include "core/gossip/topics/interest.h"
#include "core/wire/gen/topic.h"
#include "lib/base/pattern.h"

#define TOPIC_TAP_MOST 1024u

struct topic_tap {                             /* a zeroed one is valid and empty */
    struct bytes wants[INTEREST_PATTERNS_MAX]; /* owned */
    uint32_t wants_n;
    struct pattern *patterns; /* the same, to be matched; NULL: none */
    struct arena mem;
    struct topic_message *heard; /* in mem */
    uint32_t heard_n;
};

void topic_tap_deinit(struct topic_tap *e);
/* In place of those before; false: they are the same. */
bool topic_tap_want(struct topic_tap *e, const struct bytes *patterns, size_t n);
/* False: it is wanted, and there are too many. */
bool topic_tap_offer(struct topic_tap *e, const struct topic_message *message,
                     const struct topic *topic);
void topic_tap_forget(struct topic_tap *e);

#endif
