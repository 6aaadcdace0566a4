#ifndef KITH_WIRE_POST_H
#define KITH_WIRE_POST_H
/* Sends frames: adds the envelope, assigns the next sequence number of the lane, and appends the effect. */
#include "core/wire/effect.h"
#include "core/wire/frame.h"

#define POST_LANES 8

struct post_count {
    uint64_t frames, bytes;
};

struct post {
    struct ulid cluster, self, boot;
    uint64_t seq[POST_LANES];
    struct post_count sent[POST_LANES]; /* by lane; a published frame counts once */
};

/* Kind and lane come from the message's definition. `payload` is the encoded message. */
void post_send(struct post *p, struct effects *out, struct bytes uri, enum wire_kind kind,
               struct bytes payload, uint64_t correlation);
void post_reply(struct post *p, struct effects *out, uint64_t route, enum wire_kind kind,
                struct bytes payload, uint64_t correlation);
/* Sends to a gateway of another cluster, whose CURVE public key is `gateway`. */
void post_send_remote(struct post *p, struct effects *out, struct bytes uri,
                      const struct key32 *gateway, enum wire_kind kind, struct bytes payload);
void post_publish(struct post *p, struct effects *out, enum wire_kind kind, struct bytes payload);

#endif
