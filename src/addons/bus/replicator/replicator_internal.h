#ifndef KITH_BUS_REPLICATOR_INTERNAL_H
#define KITH_BUS_REPLICATOR_INTERNAL_H
/*
 * The state of the replicator, and what its files share. replicator.h describes the protocol.
 *
 * A lane replicates one stream or queue in one direction, over one bridge (the link to another cluster). A metadata
 * entry is a small durable record of the replicator.
 *
 * A function that returns false has found the bus not ready, or has logged the reason. It is called again later.
 */
#include "addons/bus/replicator/replicator.h"
#include "addons/bus/wire/bus_names.h"

#define HEARTBEAT_US    (5 * KITH_SEC) /* Each end of a lane sends at least this often. */
#define RETRY_US        (2 * KITH_SEC) /* after a failure, or without a response */
#define BUS_NO_RESPONSE "the message bus does not answer"

#define LANE_NAME_SIZE 128 /* Fits any name in a lane. */

/* The sending end of a lane. */
struct sending {
    bool awaits_receipt;
    bool has_data;  /* The last batch contained messages. */
    bool seq_known; /* `seq` is the position that the other end has reported */
    bool drained;   /* The last query reported that the queue is closed and empty. */
    uint64_t seq;
    uint64_t oldest_batch;  /* Receipts for batches before this number are stale. */
    uint64_t reported_gone; /* the number of removed messages at the last query */
    uint64_t sent[REPLICATOR_BATCH_MAX];
    uint32_t sent_n, window;
    kith_time queried_us, pause_us, closed_us;
};

/* The end that fills a copy. */
struct copying {
    bool loaded;       /* The other fields describe the copy. */
    uint64_t last_seq; /* They are valid only while the copy ends here. */
    uint64_t seq;      /* The position in the source stream. */
    struct seq_pair {
        uint64_t source, local;
    } * pairs; /* owned; of a standby copy: the sequence numbers of all its messages, ascending */
    size_t pairs_n;
};

/* The end that fills a queue. */
struct delivering {
    bool loaded, dirty; /* The checkpoint was read; it has unwritten changes. */
    /* All messages up to `seq` have arrived, and those in `also`. */
    uint64_t seq, also[REPLICATION_CHECKPOINT_EXTRA_SEQS_MAX_ITEMS];
    uint32_t also_n;
    struct stamp {
        char s[32];
    } latest;
};

struct lane {
    struct lane *next;
    enum replication_lane kind;
    bool home;     /* this cluster is the home of the stream or queue */
    bool planned;  /* In the daemon's plan. Other lanes result from another cluster's offer. */
    bool finished; /* The lane is to be freed. */
    bool in_realm; /* of a realm's queue: the metadata records that it belongs to the realm */
    char bridge[LANE_NAME_SIZE], name[LANE_NAME_SIZE], realm[LANE_NAME_SIZE];
    char stream[LANE_NAME_SIZE]; /* The local stream. */
    char origin[LANE_NAME_SIZE]; /* Identifies the source stream, which all positions refer to. */
    struct ulid cluster;         /* the remote one; zero: the bridge was removed */
    bool bridge_up;
    kith_time due_us, received_us;
    /* after a timeout it is skipped until then, so that other lanes can proceed */
    kith_time backoff_until_us;
    uint64_t error_hash; /* hash of the last logged error */
    struct sending sending;
    struct copying copying;
    struct delivering delivering;
};

/* The names of all streams of this cluster. */
struct stream_list {
    bool known;
    struct arena mem;
    const struct bytes *names; /* in mem */
    size_t n;
};

/* The progress of the cleanup, for one plan and one list of streams. */
struct cleanup {
    uint64_t hash;     /* Hash of the plan and the list. */
    kith_time *due_us; /* owned; for each stream, when it is checked next */
    size_t n;
    bool done;
};

struct replicator {
    struct replicator_io io;
    struct arena mem; /* Reset after each step. */
    struct lane *lanes;
    uint64_t last_batch; /* Number of the last batch sent. */
    struct stream_list streams;
    struct arena plan_mem;
    struct replication_plan plan; /* in plan_mem */
    kith_time next_plan_us;       /* When to request the next plan. */
    unsigned unanswered;          /* Consecutive plan requests without a response. */
    struct cleanup cleanup;
    kith_time last_busy_us; /* when there last was work */
};

static inline kith_time replicator_now(const struct replicator *r)
{
    return r->io.now_us(r->io.context);
}

static inline uint64_t replicator_timeouts(const struct replicator *r)
{
    return r->io.timeouts(r->io.context);
}

/* ---- lanes: replicator.c ---- */

/* Finds a lane, or with `make` creates it. NULL: there is none. */
struct lane *replicator_find_lane(struct replicator *r, enum replication_lane kind, bool home,
                                  struct bytes bridge, struct bytes name, bool make);
/* Sets one of the names of a lane. */
void lane_set_name(char ret[LANE_NAME_SIZE], struct bytes name);
/* Sends to the other end, and fills in lane, name and home. */
void replicator_post(struct replicator *r, const struct lane *l, struct bridge_batch batch);
void replicator_log(struct replicator *r, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Logs an error, unless it is the lane's last one. NULL: the lane has recovered. */
void replicator_set_error(struct replicator *r, struct lane *l, const char *why);

/* ---- messages and metadata: replicator_store.c ---- */

/* Reads the messages after `seq`, skipping none: at most `max`, and about one batch in size. More may remain. */
uint32_t replicator_read(struct replicator *r, const char *stream, uint64_t seq, uint32_t max,
                         struct replication_message *ret);
bool replicator_remove_messages(struct replicator *r, const char *stream, const uint64_t *seqs,
                                size_t n);
/* Publishes up to REPLICATOR_BATCH_MAX. Returns why the first failure occurred; NULL: all are stored. */
const char *replicator_store(struct replicator *r, const struct nats_message *m, size_t n,
                             enum publish_outcome *ret);
/* Whether a server accepts a message of this size. `limit` is the stream's own, if it is over 0. */
bool replicator_fits(const struct replicator *r, struct nats_message m, int64_t limit);

/* Metadata entries are small values by key, in a stream of their own. An absent entry reads as empty. */
bool replicator_metadata_read(struct replicator *r, const char *key, struct bytes *ret);
bool replicator_metadata_write(struct replicator *r, const char *key, struct bytes value);

/* ---- the configuration of streams: replicator_shape.c ---- */

/* 0, LOOKUP_ABSENT or LOOKUP_UNKNOWN. *ret is in r->mem. */
int replicator_get_info(struct replicator *r, const char *stream, struct stream_info *ret);
/* Creates the lane's own stream, or updates it to this configuration. `info` is NULL if it does not exist yet. */
bool replicator_configure(struct replicator *r, struct lane *l, const struct stream_info *info,
                          const struct replication_config *config, const char *origin);
/* Creates a realm's queue and its consumers, where missing. */
bool replicator_make_queue(struct replicator *r, struct lane *l,
                           const struct replication_config *config);
/* A closed queue refuses publishers. */
bool replicator_set_closed(struct replicator *r, struct lane *l, const char *stream, bool closed);
bool replicator_delete_stream(struct replicator *r, struct lane *l, const char *stream);

/* ---- the sending end: replicator_send.c ---- */

void replicator_send(struct replicator *r, struct lane *l); /* Call when the lane is due. */
void replicator_on_receipt(struct replicator *r, struct lane *l,
                           const struct bridge_batch *receipt);

/* ---- the end that fills a copy: replicator_copy.c ---- */

void replicator_on_copy_batch(struct replicator *r, struct lane *l,
                              const struct bridge_batch *batch);
/* Restores a message of a copy to its original form. Returns false if another publisher stored it. */
bool replicator_unwrap(struct replication_message *message, const char *stream);

/* ---- the end that fills a queue: replicator_queue.c ---- */

void replicator_send_offer(struct replicator *r, struct lane *l); /* Call when the lane is due. */
void replicator_on_offer(struct replicator *r, struct lane *l,
                         const struct replication_config *config);
void replicator_on_queue_batch(struct replicator *r, struct lane *l,
                               const struct bridge_batch *batch);
/* Stores the messages that the queue has not received yet, and advances l->delivering.seq. Returns NULL if all are
 * stored, or else the reason. */
const char *replicator_deliver(struct replicator *r, struct lane *l, struct bytes origin,
                               const struct replication_message *incoming, uint32_t n);

/* ---- queues of realms: replicator_realm.c ---- */

const char *replicator_standby_name(struct replicator *r, const struct lane *l);
bool replicator_save_config(struct replicator *r, const struct lane *l,
                            const struct replication_config *config);
/* Call in the active cluster when the lane is due: creates and opens the queue, and fills it from the copy if
 * necessary. */
void replicator_take_over(struct replicator *r, struct lane *l);
void replicator_on_handover(struct replicator *r, struct lane *l, const struct bridge_batch *batch);
/* Whether the queue belonged to the realm while this cluster was active. Another queue of its name is not touched. */
bool replicator_is_in_realm(struct replicator *r, struct lane *l);
bool replicator_set_in_realm(struct replicator *r, const char *queue, bool on);
/* Moves some messages of the copy into the queue. True: the copy no longer exists. */
bool replicator_promote(struct replicator *r, struct lane *l);

/* ---- cleanup: replicator_tidy.c ---- */

/* Ends a lane after the home cluster withdrew the export, or the bridge was removed. */
bool replicator_end_lane(struct replicator *r, struct lane *l);
/* Finds the lanes of the streams that a replicator has created, and ends those that r->plan does not allow. Returns
 * whether nothing is left to do. */
bool replicator_clean_up(struct replicator *r);

#endif
