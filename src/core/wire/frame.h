#ifndef KITH_WIRE_FRAME_H
#define KITH_WIRE_FRAME_H
/*
 * A frame is the content of one ZeroMQ message between peers: the envelope (an array, see proto/envelope.toml),
 * directly followed by the payload, a message of the kind that the envelope names. frame_pack() and frame_unpack()
 * handle the envelope. Each payload has its own decoder.
 *
 * This module does not authenticate the sender. The envelope's sender is unverified until src/core/peer has compared it
 * with the key of the frame's connection.
 */
#include "core/wire/gen/envelope.h"
#include "core/wire/gen/kinds.h"

#define FRAME_FORMAT 1
/* Bits of envelope.flags. */
/* the sender reads this host's lookup file: kithd's own HTTP server */
#define FRAME_READS_LOOKUPS 1u

/* The inclusive range of supported protocol versions. */
#define FRAME_PROTO_MIN 1
#define FRAME_PROTO_MAX 1

/*
 * The size limit for all frames. It fits a full batch of records, or a response about 20,000 instances. A kind has a
 * smaller limit if its fields' bounds imply one (wire_kind_info).
 */
#define FRAME_MAX_BYTES (4u << 20)

/* A frame with its envelope decoded. Each message kind belongs to one lane: a class of traffic with its own
 * connections and queues. */
struct frame {
    struct envelope envelope;
    const struct wire_kind_info *info; /* of envelope.kind */
    struct bytes payload;              /* points into the frame's bytes */
};

enum {
    FRAME_GARBAGE = 1,       /* missing or invalid envelope, or the wrong lane for the kind */
    FRAME_WRONG_CLUSTER = 2, /* from another cluster: a reused address, or the wrong shared key */
    FRAME_BAD_PROTO = 3,     /* protocol ranges do not overlap: one side is too old */
    FRAME_UNKNOWN_KIND = 4,  /* a message this version does not know */
    FRAME_TOO_LARGE = 5,     /* exceeds the size limit of its kind */
};

/* Appends the envelope, unchanged, and the payload. */
void frame_pack(struct buf *out, const struct envelope *envelope, struct bytes payload);

/*
 * Splits `in` into envelope and payload. `cluster` is the local cluster id; while it is zero, any cluster is accepted.
 * Hellos and client requests may omit the cluster id, since their sender may know only an address.
 *
 * Returns 0, or one of the errors above with the reason in *err. For FRAME_WRONG_CLUSTER, FRAME_BAD_PROTO and
 * FRAME_UNKNOWN_KIND, ret->envelope is still filled in, so that the caller can log the sender.
 */
int frame_unpack(struct frame *ret, struct bytes in, const struct ulid *cluster,
                 struct wire_error *err);

/* NULL for a kind that is not known. */
const struct wire_kind_info *frame_kind(uint32_t kind);

/* Returns a name such as "probe", or "?" for an unknown kind. */
const char *frame_kind_name(uint32_t kind);

/* Prints the kind, envelope and payload, or the decoding error, on one line. Slow; meant for traces. */
void frame_print(struct buf *out, struct bytes in);

#endif
