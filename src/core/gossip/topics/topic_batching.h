#ifndef KITH_GOSSIP_TOPIC_BATCHING_H
#define KITH_GOSSIP_TOPIC_BATCHING_H
/*
 * Batches the messages for one peer into frames. The first message to an idle peer is sent immediately. Messages that
 * follow within TOPIC_BATCHING_GAP wait for the rest of the gap, or until a frame is full. So a single event is not
 * delayed, and a flood takes few frames. A frame of TOPIC_BATCHING_ZSTD_MIN bytes or more is compressed with zstd if
 * that saves more than a ninth.
 *
 * No message is held longer than the gap, and at most one frame is held per destination.
 */
#include "core/state/turn.h"

#define TOPIC_BATCHING_GAP   (2 * KITH_MS)
#define TOPIC_BATCHING_ITEMS 256
/* A batch is sent once its items reach this size. Twice this size still fits into a topic_batch. */
#define TOPIC_BATCHING_BYTES    65536
#define TOPIC_BATCHING_ZSTD_MIN 1024
#define TOPIC_BATCHING_LEVEL    1 /* zstd level, chosen for speed */
/* A connection used within this time is still open, because the transport's idle timeout is longer. The queue of a
 * destination that is idle for longer is freed. */
#define TOPIC_BATCHING_WARM (15 * KITH_SEC)

struct topic_batcher;

struct topic_batching_counts {
    uint64_t frames, messages, bytes;        /* sent; payload bytes after compression */
    uint64_t compressed_frames, saved_bytes; /* compressed frames, and the bytes saved */
};

/* Sends an encoded topic_batch. Returns whether it used the connection that is dedicated to pub/sub traffic (the
 * topic lane). `warm`: that connection was used within TOPIC_BATCHING_WARM. */
typedef bool topic_batching_send(void *arg, struct turn *t, const struct ulid *to,
                                 struct bytes batch, bool warm);

struct topic_batcher *topic_batching_new(topic_batching_send *send, void *arg);
void topic_batching_free(struct topic_batcher *b);

/* Queues a copy of the item. An `urgent` item is sent by the next flush, regardless of the gap. A full batch is sent
 * immediately. */
void topic_batching_add(struct topic_batcher *b, struct turn *t, const struct ulid *to,
                        const struct topic_item *item, bool urgent);

/* Sends the batches that are due. Call it at the end of each step, and at the deadline. */
void topic_batching_flush(struct topic_batcher *b, struct turn *t);
kith_time topic_batching_deadline(const struct topic_batcher *b);
const struct topic_batching_counts *topic_batching_get_counts(const struct topic_batcher *b);

/* Decodes a topic_batch into `mem`, and decompresses it if necessary. Returns 0, or WIRE_BAD with *err set. */
int topic_batching_decode(struct topic_batch *ret, struct bytes payload, struct arena *mem,
                          struct wire_error *err);

#endif
