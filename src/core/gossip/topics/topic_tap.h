#ifndef KITH_GOSSIP_TOPIC_TAP_H
#define KITH_GOSSIP_TOPIC_TAP_H
/* The tap captures the pub/sub messages that match its patterns, so that this peer can forward them to other
 * clusters. It holds copies of up to TOPIC_TAP_MAX messages until it is cleared. */
#include "core/gossip/topics/interest.h"
#include "core/wire/gen/topic.h"
#include "lib/base/pattern.h"

#define TOPIC_TAP_MAX 1024u

struct topic_tap {                             /* valid and empty when zeroed */
    struct bytes texts[INTEREST_PATTERNS_MAX]; /* owned */
    uint32_t texts_n;
    struct pattern *patterns; /* parsed from `texts`; NULL if there are none */
    struct arena mem;
    struct topic_message *messages; /* allocated in `mem` */
    uint32_t messages_n;
};

void topic_tap_deinit(struct topic_tap *tap);
/* Replaces the patterns. Returns false if they are unchanged. */
bool topic_tap_set_patterns(struct topic_tap *tap, const struct bytes *patterns, size_t n);
/* Copies the message if it matches and was published in this cluster. Returns false if it was dropped because the
 * tap is full. */
bool topic_tap_capture(struct topic_tap *tap, const struct topic_message *message,
                       const struct topic *topic);
void topic_tap_clear(struct topic_tap *tap);

#endif
