#ifndef KITH_BUS_RULE_H
#define KITH_BUS_RULE_H
/*
 * Stream rules: shared by `kith rule` and the service BUS_RULE_HELPER.
 *
 * A rule is a key of the bucket BUS_RULES, with its file as the value. Its runtime state is a key of BUS_RULE_STATE,
 * and the position up to which it has acted is also stored in BUS_RULE_MARKS. The id of a result is derived from the
 * rule, the number of its last change, and the source messages.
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
#define BUS_RULE_DO        "$KITH.do"  /* commands come to $KITH.do.RULE */
#define BUS_RULE_HOPS      "Rule-Hops" /* how many rules a message is the result of */
#define BUS_RULE_SINCE                                                                             \
    "Rule-Since" /* where a rule begins, ms since 1970; without it with what comes */

/* What a stream hands out in its order, from somewhere on, to this connection alone. It ends when nobody asks. */
struct bus_tap {
    char stream[80], consumer[80];
    uint64_t left; /* that it had when it was opened */
};
struct bus_from { /* the first that is given */
    uint64_t seq;
    int64_t at_ms;
    bool all; /* else what comes from now on */
};
int bus_tap_open(struct bus_link *b, struct bus_tap *ret, const char *stream, const char *subject,
                 struct bus_from from);
/* Asks for more; waits_ms 0: of what there is. The token's answer says that there are no more. */
void bus_tap_ask(const struct bus_tap *t, struct nats *n, size_t batch, int64_t waits_ms,
                 uint64_t token);
bool bus_tap_gave(const struct bus_tap *t, const struct nats_frame *f, struct nats_delivery *ret);

struct bus_rules_read { /* of a file */
    const struct rule_spec *specs;
    size_t n;
};
int bus_rules_reader(void *ret, struct bytes text, struct arena *mem, struct spec_errors *errors);

struct bus_rule_replay {
    const struct rule_spec *spec;
    int64_t from_ms; /* 0: from the oldest message */
    /* Returns an exit status, and anything but KITH_DONE ends the replay. */
    int (*take_result)(void *user, const struct rule_result *r);
    void *user;
};
/* Runs a rule on the stored messages of its streams, and publishes nothing. On KITH_DONE *ret has its counters. */
int bus_rule_replay(struct bus_link *b, const struct bus_rule_replay *replay,
                    struct rule_counts *ret, struct arena *mem);

/* The stream that keeps such subjects, and the number of its last message (may be NULL). KITH_FAILED: none or several
 * do, or it is a queue, which has been said. */
int bus_rule_stream(struct bus_link *b, char *ret, size_t size, struct bytes subject,
                    uint64_t *ret_last);

/* A key of a bucket, or several with *: $KV.BUCKET.KEY, in the stream KV_BUCKET. */
int bus_bucket_prepare(struct bus_link *b, const char *bucket);
/* 0; BUS_NONE; BUS_WRONG, which has been said. */
int bus_bucket_get(struct bus_link *b, struct bus_stored *ret, const char *bucket, const char *key,
                   struct arena *mem);

/* Of Kith's own buckets: those that the key, which may have wildcards, stands for are gone without a trace. */
int bus_bucket_erase(struct bus_link *b, const char *bucket, const char *key, struct arena *mem);
int bus_rule_buckets(struct bus_link *b); /* prepares all three */

/* The queue of commands, and the service that does them. */
int bus_rule_do_prepare(struct bus_link *b);

/* ---- what the service does ---- */

struct rule_book { /* the functions that services declare; a zeroed one is valid */
    struct function_book functions;
    struct buf text;
    kith_time due_us; /* when the file is read again */
};
void rule_book_deinit(struct rule_book *b);

/* The connection by which messages and answers come. Nothing waits for it. */
struct rule_line {
    struct bus_link link;
    struct rule_book book;
    uint64_t tokens;
    kith_time
        read_us; /* all that came before has been read: only until then can something be overdue */
};

/* A result on its way. */
struct rule_waits {
    struct rule_job *job; /* that counts it as a result; NULL for a command or a late message */
    int64_t kept_ms;
    bool circles; /* it has gone through too many rules */
    struct bytes call;
    struct bytes failure; /* why the call has no answer */
    struct bus_letter letter;
};
struct rule_waits rule_waits_copy(const struct rule_waits *w, struct arena *mem);

/* Results of one rule that wait for a call, or behind one that does. A zeroed one is valid and empty. */
struct rule_calls {
    struct arena mem;
    struct rule_call *items;
    size_t first, n, room;
    uint64_t results;      /* of those that wait, the ones that count as such */
    kith_time answered_us; /* the last time that any was */
};

/* Results on their way, of all rules. */
struct rule_out {
    struct bus_link *b;
    json_t *seen;     /* ids that came after a rule was kept last */
    struct arena mem; /* of those that wait */
    struct rule_waits waits[BUS_TOGETHER];
    size_t n;
    struct rule_known { /* whether a stream takes it, for some seconds */
        char subject[128];
        bool kept;
        kith_time until_us;
    } known[64];
    size_t known_at;
    bool failed; /* something could not be delivered at all: nothing may be kept as done */
};
bool rule_seen(struct rule_out *out, const struct rule_waits *w); /* a stream has it from then */
void rule_out_take(void *job, const struct rule_result *r);       /* for rule_run_new() */
void rule_out_add(struct rule_out *out, const struct rule_waits *w);
/* Until all are where they belong. */
void rule_out_flush(struct rule_out *out);

void rule_calls_deinit(struct rule_calls *c);
void rule_calls_add(struct rule_calls *c, const struct rule_waits *w);
bool rule_calls_wait(const struct rule_calls *c); /* some do */
/* False: the token is not of one of these. */
bool rule_calls_answer(struct rule_calls *c, uint64_t token, const struct nats_frame *f);
bool rule_calls_sign(struct rule_calls *c, uint64_t token,
                     const struct nats_frame *f); /* likewise */
/* Hands those that are over to `out`, and makes the next calls. Returns when to come again. */
kith_time rule_calls_go_on(struct rule_calls *c, struct rule_out *out, struct rule_line *line);

/* A message of a stream; zeroed: before all. Numbers alone would not do, since a stream may be made anew, nor would
 * times, since the clocks of servers differ. */
struct rule_place {
    uint64_t seq;
    int64_t at_ms;
};
bool rule_place_covers(struct rule_place place,
                       const struct nats_delivery *d); /* it, or an earlier one */

struct rule_source {
    const char *subject;
    int64_t from_ms;         /* where it begins while it has no place; 0: with all that there is */
    struct rule_place place; /* the last that was taken */
    struct rule_place acted; /* up to this one results have gone out before */
    int64_t
        known_ms; /* until when it is known what came: only then is it silent, and not the way to it */
    struct bus_tap tap;
    bool is_open;
    uint64_t token; /* of the request for more; 0: there is none */
    size_t asked;
    kith_time due_us; /* when that is overdue, or when the tap is opened */
};
/* Sees to it that a request is out, and opens the tap by `b` where it has to. Returns when to come again. */
kith_time rule_source_ask(struct rule_source *s, struct rule_line *line, struct bus_link *b,
                          size_t batch, int64_t waits_ms);
bool rule_source_gave(struct rule_source *s, const struct nats_frame *f, struct nats_delivery *ret);
/* False: this is not the answer to its request. */
bool rule_source_ends(struct rule_source *s, uint64_t token, const struct nats_frame *f);

/* A rule that runs there. */
struct rule_job {
    struct rule_job *next;
    char name[64];
    uint64_t revision; /* of its file */
    struct arena mem;
    const struct rule_spec *spec;
    int64_t file_ms, since_ms; /* when it was put, and from when on it is to run; 0: from then */
    struct rule rule;
    struct rule_run *run;
    struct rule_out *out;
    struct rule_calls calls;
    bool repeats;    /* the message that it is given has had its results */
    int64_t kept_ms; /* when it was kept last, if that was long before this process began; else 0 */
    uint64_t hops;   /* the most that its messages had */
    uint32_t sources_n; /* 0: it does not run yet */
    kith_time again_us; /* when that is tried again */
    struct rule_source sources[RULE_SOURCES_MAX];
    uint64_t state_seq; /* of what is kept: nobody else may have written it since */
    uint64_t turn;      /* of its parts */
    uint64_t saves;     /* how often it was kept, by all of its files */
    bool changed;       /* since then */
    bool acted;         /* it has had results since then */
    uint64_t failed;    /* of its results, those that became dead letters */
    kith_time told_us;  /* when its log last said so */
    uint64_t shown_results, shown_waiting; /* at the last rule_job_show() */
    kith_time show_us;                     /* when that is due again; 0: no call is out */
    kith_time saved_us;
    kith_time saving_us; /* what that took */
};
/* What it knew when it was saved: places, and what it remembers, if its file is still the same. */
int rule_job_load(struct bus_link *b, struct rule_job *job);
/* Only when all of its results are where they belong. */
int rule_job_save(struct bus_link *b, struct rule_job *job);
/* While calls are out it cannot be saved. Then its figures alone are kept for people, if they have changed: in
 * BUS_RULE_MARKS, as NAME and BUS_RULE_METRICS. That this fails is no reason to make the calls again. */
#define BUS_RULE_METRICS ".figures"
void rule_job_show(struct bus_link *b, struct rule_job *job);

#endif
