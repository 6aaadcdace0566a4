#ifndef KITH_TEST_MODEL_BUS_H
#define KITH_TEST_MODEL_BUS_H
/*
 * A model of JetStream in memory, with the features that the replicator relies on: subjects, the limit of a queue,
 * deduplication by Nats-Msg-Id, and Nats-Expected-Last-Sequence. It has no faults: model_world.h adds them.
 */
#include "addons/bus/replicator/replicator_io.h"

struct model_message {
    struct replication_message letter;
    uint64_t number; /* its payload, if that is a number; else 0 */
};

struct model_stream {
    struct model_stream *next;
    const char *name;
    struct stream_info info; /* without first_seq and messages */
    bool last_per_subject;
    struct replication_consumer workers[REPLICATION_CONFIG_CONSUMERS_MAX_ITEMS];
    struct model_message *messages; /* ascending */
    size_t messages_n;
    struct bytes *ids;
    size_t ids_n;
};

struct model_bus { /* a zeroed one is empty */
    struct arena mem;
    struct model_stream *streams;
    bool forgets_ids; /* as if the window of deduplication had always passed */
    uint64_t changes; /* counts them, and is the clock of timestamps */
};

void model_bus_deinit(struct model_bus *b);

/* NULL: there is none. */
struct model_stream *model_bus_stream(const struct model_bus *b, const char *name);
/* Returns why it is refused, or NULL. */
const char *model_bus_change(struct model_bus *b, const struct stream_change *c);
/* PUBLISH_UNKNOWN: no stream has its subject. */
enum publish_outcome model_bus_publish(struct model_bus *b, struct nats_message m);
void model_bus_delete(struct model_bus *b, struct model_stream *s, uint64_t seq);

struct stream_info model_stream_info(const struct model_stream *s);
/* The first message from `seq` on. NULL: there is none. */
const struct model_message *model_stream_next(const struct model_stream *s, uint64_t seq);

#endif
