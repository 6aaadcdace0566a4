#ifndef KITH_WIRE_POST_H
#define KITH_WIRE_POST_H
/* Sends messages from the state machine: adds the envelope, assigns the next sequence number of the message's lane
 * (traffic class), and appends the effect that transmits the frame. */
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

/* `payload` is an encoded message of this kind; the kind determines the lane. `correlation` matches a response to
 * its request. */
void post_send(struct post *p, struct effects *out, struct bytes uri, enum wire_kind kind,
               struct bytes payload, uint64_t correlation);
void post_reply(struct post *p, struct effects *out, uint64_t route, enum wire_kind kind,
                struct bytes payload, uint64_t correlation);
/* Sends to a gateway of another cluster, whose CURVE public key is `gateway`. */
void post_send_remote(struct post *p, struct effects *out, struct bytes uri,
                      const struct key32 *gateway, enum wire_kind kind, struct bytes payload);
void post_publish(struct post *p, struct effects *out, enum wire_kind kind, struct bytes payload);

#endif
