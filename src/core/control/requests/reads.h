#ifndef KITH_CONTROL_READS_H
#define KITH_CONTROL_READS_H
/*
 * Requests for data that only one host can read, since it is in that host's files: the output of instances (logs.h) and
 * the history of metrics (control_metrics.h). On that host a request becomes an effect, and its result an event. Any
 * other host forwards the request there (`forward`) and relays the response. The number of requests in flight is
 * limited, and each times out after READS_TIMEOUT.
 */
#include "core/state/turn.h"

#define READS_MAX     64
#define READS_TIMEOUT (10 * KITH_SEC)

struct context;

struct read_wait {
    uint64_t number;      /* of the read, or the correlation of what was handed on */
    struct ulid instance; /* whose output is read here */
    char service[GET_LOGS_SERVICE_MAX + 1]; /* not empty: that output must be this service's */
    struct ulid node;                       /* handed on to; zero: read here */
    uint64_t route;                         /* who asked */
    uint64_t correlation;
    bool forwarded;        /* asked by another peer for its client */
    bool hides_output;     /* the client may not read what checks printed (common/check_text.h) */
    kith_time patience_us; /* READS_TIMEOUT, unless it is set before the read is under way */
    kith_time until_us;
};

struct reads { /* a zeroed one is valid and empty */
    struct read_wait waits[READS_MAX];
    uint32_t count;
    uint64_t last;
};

/* `forwarded`: as a part of forward. */
struct read_wait reads_begin(struct reads *r, const struct incoming *in, bool forwarded);

/* Answers whoever waits; with reads_take() before, when it was among those under way. */
void reads_reply(struct turn *t, const struct read_wait *w, enum wire_kind kind,
                 struct bytes payload);
void reads_fail(struct turn *t, const struct read_wait *w, enum fail_code code, const char *format,
                ...) __attribute__((format(printf, 4, 5)));

/* From now on it is under way. False: too many are, and whoever asked was told so. */
bool reads_add(struct reads *r, struct context *c, struct turn *t, struct read_wait *w);
/* To w->node; or says why not. */
void reads_hand_on(struct reads *r, struct context *c, struct turn *t, const struct incoming *in,
                   struct read_wait *w, enum wire_kind kind);

/* Whether the instance that people name (find_instance.h) is on this host: then it is `w->instance`. Else the request,
 * of this kind, is handed on to its host, or refused. */
bool reads_is_here(struct reads *r, struct context *c, struct turn *t, const struct incoming *in,
                   struct read_wait *w, struct bytes what, enum wire_kind kind);
/* The same for a request that names its host. */
bool reads_is_this_host(struct reads *r, struct context *c, struct turn *t,
                        const struct incoming *in, struct read_wait *w, const struct ulid *node,
                        enum wire_kind kind);

/* The one of this number ends. False: it was given up. */
bool reads_take(struct reads *r, uint64_t number, struct read_wait *ret);
/* An answer to what was handed on. */
void reads_forwarded(struct reads *r, struct turn *t, const struct incoming *in);
kith_time reads_settle(struct reads *r, const struct context *c,
                       struct turn *t); /* gives up what is too old */

#endif
