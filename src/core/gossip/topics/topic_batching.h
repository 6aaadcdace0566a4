#ifndef KITH_GOSSIP_TOPIC_BATCHING_H
#define KITH_GOSSIP_TOPIC_BATCHING_H
/*
 * Batches the messages for one peer into frames. The first message to an idle peer is sent immediately. Messages that
 * follow within TOPIC_BATCHING_GAP wait for the rest of the gap, or until a frame is full. So a single event is not
 * delayed, and a flood takes few frames. A frame larger than TOPIC_BATCHING_PACK_FROM is compressed with zstd if that
 * saves at least a tenth.
 *
 * No message is held longer than the gap, and at most one frame is held per destination.
 */
#include "core/state/turn.h"

#define TOPIC_BATCHING_GAP   (2 * KITH_MS)
#define TOPIC_BATCHING_ITEMS 256
#define TOPIC_BATCHING_BYTES                                                                       \
    65536 /* of items; then it leaves: two of these stay below a topic_batch's bound */
#define TOPIC_BATCHING_PACK_FROM 1024
#define TOPIC_BATCHING_LEVEL     1 /* of zstd: what costs least time */
/* A connection that was used so lately stands: less than what the transport keeps an idle one for. An unused
 * destination is forgotten then. */
#define TOPIC_BATCHING_WARM (15 * KITH_SEC)

struct replication;

struct topic_batching_counts {
    uint64_t frames, messages, bytes; /* sent; bytes of payloads as they leave */
    uint64_t packed, saved_bytes;     /* frames that zstd made smaller, and by how much */
};

/* Sends an encoded topic_batch. Returns whether it went on the connection that this lane has for the purpose; `warm`:
 * one did within TOPIC_BATCHING_WARM. */
typedef bool topic_batching_send(void *arg, struct turn *t, const struct ulid *to,
                                 struct bytes batch, bool warm);

struct replication *replication_new(topic_batching_send *send, void *arg);
void replication_free(struct replication *p);

/* Copies. `urgent`: leaves with the next flush, whatever the gap says. What fills a frame leaves at once. */
void replication_add(struct replication *p, struct turn *t, const struct ulid *to,
                     const struct topic_item *item, bool urgent);

/* Sends what is due. At the end of each step, and at the deadline. */
void replication_flush(struct replication *p, struct turn *t);
kith_time replication_deadline(const struct replication *p);
const struct topic_batching_counts *replication_counts(const struct replication *p);

/* The items of a topic_batch, unpacked if need be, in mem. 0, or WIRE_BAD and *err. */
int topic_batching_open(struct topic_batch *ret, struct bytes payload, struct arena *mem,
                        struct wire_error *err);

#endif
