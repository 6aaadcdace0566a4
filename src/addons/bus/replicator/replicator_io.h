#ifndef KITH_BUS_REPLICATOR_IO_H
#define KITH_BUS_REPLICATOR_IO_H
/*
 * What the replicator needs from its environment: a clock, the daemon of this host, and this cluster's message bus.
 *
 * Each function of the bus makes one attempt, and returns within seconds. An attempt without a response may still take
 * effect. Results are allocated in `mem`. No function calls back into the replicator.
 *
 * A lane
 * replicates one stream or queue in one direction.
 */
#include "addons/bus/wire/nats_frame.h"
#include "core/wire/gen/parcel.h"
#include "lib/base/arena.h"
#include "lib/base/time.h"

#define REPLICATOR_BATCH_MAX   BRIDGE_BATCH_MESSAGES_MAX_ITEMS /* messages in one call */
#define REPLICATOR_MESSAGE_MAX REPLICATION_MESSAGE_PAYLOAD_MAX /* bytes, with the headers */

/* Results of a lookup other than 0. */
enum { LOOKUP_ABSENT = 1, LOOKUP_UNKNOWN = 2 };

/* The lane that a stream was created for. It is stored with the stream. */
struct stream_owner {
    enum replication_lane kind;
    struct ulid cluster; /* the remote one */
    const char *origin;  /* Identifies the source stream. */
    const char *realm;
};

struct stream_info {
    /* The configuration, with the subjects of the open stream and without consumers. */
    struct replication_config config;
    bool queue;
    bool closed; /* it refuses publishers */
    bool parked; /* it is being saved while the bus grows */
    uint64_t first_seq, last_seq, messages, consumers;
    /* Distinguishes it from earlier streams of its name. If `ours`, this is stream_owner.origin. */
    const char *origin;
    /* If the replicator created the stream, its stream_owner: */
    bool ours;
    enum replication_lane kind;
    struct ulid cluster;
    const char *realm;
};

enum stream_change_kind {
    STREAM_CREATE,          /* with `queue`, `config` and `owner` */
    STREAM_UPDATE,          /* likewise */
    STREAM_CREATE_METADATA, /* keeps the last message of each subject that matches config->subjects[0] */
    STREAM_ADD_WORKERS, /* with `workers` */
    STREAM_CLOSE,
    STREAM_OPEN,
    STREAM_DELETE,
};

struct stream_change {
    enum stream_change_kind kind;
    const char *stream;
    bool queue;
    const struct replication_config *config;
    const struct stream_owner *owner; /* NULL: none */
    const struct replication_consumer *workers;
};

enum publish_outcome { PUBLISH_UNKNOWN, PUBLISH_STORED, PUBLISH_REFUSED };

struct replicator_io {
    void *context; /* the first argument of each function */

    kith_time (*now_us)(void *context); /* monotonic */
    void (*pause)(void *context);       /* waits a fraction of a second before a retry */
    struct ulid (*fresh_id)(void *context);
    void (*log)(void *context, const char *line);

    /* To the daemon. Either may be lost. */
    void (*request_plan)(void *context, const struct get_replication_plan *request);
    void (*send_batch)(void *context, const struct local_bridge_batch *parcel);

    /* How many requests to the bus have had no response so far. */
    uint64_t (*timeouts)(void *context);
    /* The largest message that the bus accepts, in bytes. */
    uint64_t (*payload_max)(void *context);

    /* False: there was no complete response. */
    bool (*list_streams)(void *context, const struct bytes **ret, size_t *ret_n, struct arena *mem);
    /* 0, LOOKUP_ABSENT or LOOKUP_UNKNOWN. *ret is always initialized. */
    int (*get_stream)(void *context, const char *stream, struct stream_info *ret,
                      struct arena *mem);
    /* The sequence numbers of deleted messages after the first message, ascending. None without a response. */
    size_t (*list_deleted)(void *context, const char *stream, const uint64_t **ret,
                           struct arena *mem);
    /* Sets config->consumers. False: the list is incomplete. */
    bool (*list_workers)(void *context, const char *queue, struct replication_config *config,
                         struct arena *mem);
    /* On failure, returns false and sets *ret_refusal to a log message, or leaves it unchanged if there was no
     * response. */
    bool (*change_stream)(void *context, const struct stream_change *change,
                          const char **ret_refusal, struct arena *mem);
    /* Creates the stream of dead letters and, if `with_service`, the streams and the service that fill it. Returns
     * false on failure. */
    bool (*prepare_dead_letters)(void *context, bool with_service);

    /* Sets ret[i] to the first message whose sequence number is at least `first_seq` + i. The caller zeroes `ret`,
     * and an item stays zero if there is no such message or no response. Fields may exceed the wire format's limits. */
    void (*get_messages)(void *context, const char *stream, uint64_t first_seq, size_t n,
                         struct replication_message *ret, struct arena *mem);
    /* The payload of the last message of a subject. 0, LOOKUP_ABSENT or LOOKUP_UNKNOWN. */
    int (*get_last)(void *context, const char *stream, const char *subject, struct bytes *ret,
                    struct arena *mem);
    /* Returns true if none of the messages is in the stream any more. */
    bool (*delete_messages)(void *context, const char *stream, const uint64_t *seqs, size_t n);
    /* Publishes in order, and sets the outcomes that are known. Returns the reason of the first refusal, or NULL. */
    const char *(*publish)(void *context, const struct nats_message *messages, size_t n,
                           enum publish_outcome *ret, struct arena *mem);
};

#endif
