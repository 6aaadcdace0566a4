#ifndef KITH_BUS_RULE_H
#define KITH_BUS_RULE_H
/*
 * Stream rules: shared by `kith bus rule` and the service BUS_RULE_HELPER.
 *
 * A rule is a key of the KV bucket BUS_RULES, with its file as the value. Its checkpoint is a key of BUS_RULE_STATE.
 * The position up to which its results were published (its mark) is also stored in BUS_RULE_MARKS. The id of a result
 * is derived from the rule, its revision, and the source messages.
 */
#include "addons/bus/nats/bus_link.h"
#include "addons/bus/rpc/function_book.h"
#include "addons/bus/rule_file/rule_file.h"
#include "addons/bus/rules/rule_run.h"
#include "core/control/services/bus.h"

#define BUS_RULES          "KITH-RULES"
#define BUS_RULE_STATE     "KITH-RULE-STATE"
#define BUS_RULE_MARKS     "KITH-RULE-MARKS"
#define BUS_RULE_CALLABLE  "callable.json" /* a file of BUS_RULE_HELPER: ${messages.callable} */
#define BUS_RULE_DO_HELPER "kith-do"
#define BUS_RULE_DO_QUEUE  "KITH-DO"
#define BUS_RULE_DO        "$KITH.do" /* Commands are published to $KITH.do.RULE. */
/* Header: the number of rules that a message has passed through. */
#define BUS_RULE_HOPS "Rule-Hops"
/* Header: the time from which a rule reads, in ms since 1970. Without it, a new rule reads only new messages, or all
 * messages if it has `state`. */
#define BUS_RULE_SINCE "Rule-Since"

/* An ephemeral pull consumer that reads a stream in order. The server deletes it when it is idle. */
struct bus_tap {
    char stream[80], consumer[80];
    uint64_t pending; /* Messages pending when it was opened. */
};
struct bus_start_position { /* A start position; the first field that is set applies. */
    uint64_t seq;
    int64_t at_ms;
    bool all; /* From the oldest message; otherwise only new ones. */
};
int bus_tap_open(struct bus_link *b, struct bus_tap *ret, const char *stream, const char *subject,
                 struct bus_start_position from);
/* Sends a pull request. With a waits_ms of 0, it returns only existing messages. A reply with `token` ends the
 * request early. */
void bus_tap_pull(const struct bus_tap *t, struct nats *n, size_t batch, int64_t waits_ms,
                  uint64_t token);
bool bus_tap_is_delivery(const struct bus_tap *t, const struct nats_frame *f,
                         struct nats_delivery *ret);

struct bus_rules_read { /* The rules of one file. */
    const struct rule_spec *specs;
    size_t n;
};
int bus_rules_reader(void *ret, struct bytes text, struct arena *mem, struct spec_errors *errors);

struct bus_rule_replay {
    const struct rule_spec *spec;
    int64_t from_ms; /* 0: from the oldest message */
    /* Returns an exit status, and anything but KITH_DONE ends the replay. */
    int (*on_result)(void *user, const struct rule_result *r);
    void *user;
};
/* Runs a rule on the stored messages of its streams, and publishes nothing. On KITH_DONE *ret has its counters. */
int bus_rule_replay(struct bus_link *b, const struct bus_rule_replay *replay,
                    struct rule_counts *ret, struct arena *mem);

/* Finds the stream that stores `subject`, and its last sequence number (ret_last may be NULL). Reports an error and
 * returns KITH_FAILED unless there is exactly one such stream, and it is not a queue. */
int bus_rule_find_stream(struct bus_link *b, char *ret, size_t size, struct bytes subject,
                         uint64_t *ret_last);

/* Creates a KV bucket if it is missing. Its keys are the subjects $KV.BUCKET.KEY of the stream KV_BUCKET. */
int bus_bucket_prepare(struct bus_link *b, const char *bucket);
/* Returns 0, BUS_NONE, or BUS_READ_ERROR after reporting it. */
int bus_bucket_get(struct bus_link *b, struct bus_stored *ret, const char *bucket, const char *key,
                   struct arena *mem);

/* Deletes the keys that match `key`, which may have wildcards, without leaving tombstones. Only for Kith's own
 * buckets. */
int bus_bucket_erase(struct bus_link *b, const char *bucket, const char *key, struct arena *mem);
int bus_rule_create_buckets(struct bus_link *b); /* Creates the three buckets of rules. */

/* Creates the queue of commands, and the service that executes them. */
int bus_rule_do_prepare(struct bus_link *b);

/* ---- the rule service ---- */

struct rule_book { /* The functions that services declare. A zeroed struct is valid. */
    struct function_book functions;
    struct buf text;
    kith_time due_us; /* when the file is read again */
};
void rule_book_deinit(struct rule_book *b);

/* The connection that receives messages and RPC responses. It is never used for blocking requests. */
struct rule_input {
    struct bus_link link;
    struct rule_book book;
    uint64_t last_token;
    /* All input up to this time has been read. Timeouts are measured against it. */
    kith_time read_us;
};

/* An output message that has not been published yet. */
struct rule_output {
    /* The rule that counts it as a result; NULL for a command or a late message. */
    struct rule_job *job;
    int64_t checkpoint_ms;
    bool loops; /* It has passed through too many rules. */
    struct bytes call;
    struct bytes failure; /* Why the call failed. */
    struct bus_outgoing message;
};
struct rule_output rule_output_copy(const struct rule_output *output, struct arena *mem);

/* One rule's outputs that wait for their call, or for an earlier output's call. A zeroed struct is valid and empty. */
struct rule_calls {
    struct arena mem;
    struct rule_call *items;
    size_t first, n, capacity;
    uint64_t results;      /* Waiting outputs that count as results. */
    kith_time response_us; /* Time of the last response to any call. */
};

/* The batch of outputs to publish, shared by all rules. */
struct rule_out {
    struct bus_link *b;
    json_t *seen;     /* Ids of results published after a rule's last checkpoint. */
    struct arena mem; /* Holds the data of `pending`. */
    struct rule_output pending[BUS_BATCH_MAX];
    size_t n;
    struct cached_subject { /* Caches whether a stream stores a subject. */
        char subject[128];
        bool stored;
        kith_time until_us;
    } subject_cache[64];
    size_t next_cache_slot;
    bool failed; /* An output could not be delivered, so no checkpoint may be written. */
};
/* Whether an earlier process already published it. */
bool rule_is_duplicate(struct rule_out *out, const struct rule_output *output);
/* The callback for rule_run_new(). */
void rule_out_on_result(void *job, const struct rule_result *r);
void rule_out_add(struct rule_out *out, const struct rule_output *output);
/* Publishes the batch, and waits until it is stored. Sets `failed` on error. */
void rule_out_flush(struct rule_out *out);

void rule_calls_deinit(struct rule_calls *c);
void rule_calls_add(struct rule_calls *c, const struct rule_output *output);
bool rule_calls_has_pending(const struct rule_calls *c);
/* These two return false if the token belongs to none of these calls. */
bool rule_calls_on_response(struct rule_calls *c, uint64_t token, const struct nats_frame *f);
bool rule_calls_on_heartbeat(struct rule_calls *c, uint64_t token, const struct nats_frame *f);
/* Passes finished outputs to `out` in order, and sends the calls that are due. Returns the next deadline. */
kith_time rule_calls_advance(struct rule_calls *c, struct rule_out *out, struct rule_input *input);

/* A position in a stream; zero is before all messages. It needs both fields: a recreated stream reuses sequence
 * numbers, and the servers' clocks differ. */
struct rule_position {
    uint64_t seq;
    int64_t at_ms;
};
/* Whether `d` is at or before the position. */
bool rule_position_covers(struct rule_position position, const struct nats_delivery *d);

struct rule_source {
    const char *subject;
    int64_t from_ms; /* The start time if there is no position yet; 0 for the oldest message. */
    struct rule_position position;  /* The last message processed. */
    struct rule_position published; /* Results up to this message were already published. */
    /* When the server last responded. Only until then is the source known to be idle rather than unreachable. */
    int64_t last_contact_ms;
    struct bus_tap tap;
    bool is_open;
    uint64_t token; /* Of the pending pull request, or 0. */
    size_t remaining;
    kith_time due_us; /* When the pull times out, or when to open the tap. */
};
/* Keeps a pull request pending, and opens the tap through `b` if needed. Returns the next deadline. */
kith_time rule_source_pull(struct rule_source *s, struct rule_input *input, struct bus_link *b,
                           size_t batch, int64_t waits_ms);
bool rule_source_on_message(struct rule_source *s, const struct nats_frame *f,
                            struct nats_delivery *ret);
/* Handles the status that ends a pull. Returns false if the token is not this source's. */
bool rule_source_on_status(struct rule_source *s, uint64_t token, const struct nats_frame *f);

/* A running rule. */
struct rule_job {
    struct rule_job *next;
    char name[64];
    uint64_t revision; /* Sequence number of its file in BUS_RULES. */
    struct arena mem;
    const struct rule_spec *spec;
    int64_t file_ms, since_ms; /* When the file was stored, and its BUS_RULE_SINCE or 0. */
    struct rule rule;
    struct rule_run *run;
    struct rule_out *out;
    struct rule_calls calls;
    bool replaying; /* The current message's results were already published. */
    /* Time of the loaded checkpoint, if streams may have forgotten the result ids since; otherwise 0. */
    int64_t checkpoint_ms;
    uint64_t hops;      /* Highest hop count of its input. */
    uint32_t sources_n; /* 0 if the rule is not running yet. */
    kith_time retry_us; /* When to retry starting it. */
    struct rule_source sources[RULE_SOURCES_MAX];
    uint64_t state_seq;  /* Sequence number of the checkpoint, for compare-and-swap. */
    uint64_t parts_set;  /* Which of the two sets of checkpoint parts is current. */
    uint64_t saves;      /* Number of checkpoints, over all revisions. */
    bool changed;        /* Since the last checkpoint. */
    bool has_output;     /* It has produced output since the last checkpoint. */
    uint64_t failed;     /* Results that became dead letters. */
    kith_time logged_us; /* When a dead letter was last logged. */
    uint64_t reported_results, reported_waiting; /* At the last rule_job_save_metrics(). */
    kith_time next_metrics_us; /* When the metrics are next saved; 0 if no call is in flight. */
    kith_time last_save_us;
    kith_time save_duration_us; /* Duration of the last checkpoint. */
};
/* Loads the checkpoint: the positions, and the state if the rule's file is unchanged. */
int rule_job_load(struct bus_link *b, struct rule_job *job);
/* Writes a checkpoint. All of the rule's results must be published first. */
int rule_job_save(struct bus_link *b, struct rule_job *job);
/* No checkpoint is possible while calls are in flight. This stores only the rule's metrics for display, if they
 * changed, in BUS_RULE_MARKS under the rule's name plus BUS_RULE_METRICS. A failure is ignored, so that no calls are
 * repeated. */
#define BUS_RULE_METRICS ".figures"
void rule_job_save_metrics(struct bus_link *b, struct rule_job *job);

#endif
