/* Runs a rule on the stored messages of its streams, without effects. */
#include "addons/bus/rules/daemon/bus_rule.h"
#include "lib/base/subject.h"

#include <stdio.h>
#include <string.h>

#define BATCH     256
#define BATCH_MS  45000          /* Allows for a server failure and the election of new leaders. */
#define SILENT_US (5 * KITH_SEC) /* Then another server is tried. */
#define NO_MORE   404
#define TOO_FEW   408

/* A source, with the messages that were read ahead. */
struct replay_source {
    struct bus_tap tap;
    const char *subject;
    struct bus_from from; /* The next message to read. */
    struct arena mem;
    struct rule_message ahead[BATCH];
    size_t at, n;
};

struct replay_state {
    struct bus_link *b;
    const struct bus_rule_replay *replay;
    int status;
};

static void forward_result(void *arg, const struct rule_result *r)
{
    struct replay_state *t = arg;

    if (t->status == KITH_DONE)
        t->status = t->replay->on_result(t->replay->user, r);
}

/* Appends to the read-ahead buffer. Returns false if the connection or the tap's server is lost. */
static bool read_some(struct bus_link *b, struct replay_source *p, uint32_t source, size_t wanted,
                      uint64_t token)
{
    struct nats_delivery d;
    struct nats_frame f;
    uint64_t reply_token;

    bus_tap_pull(&p->tap, b->nats, wanted - p->n, /* waits_ms= */ 0, token);
    while (p->n < wanted) {
        if (nats_next(b->nats, &f, kith_time_min(b->until_us, clock_now_us() + SILENT_US)))
            return false;
        /* Some messages may have been deleted meanwhile. */
        if (nats_token(b->nats, &f, &reply_token) && reply_token == token)
            return nats_frame_status(&f) == NO_MORE || nats_frame_status(&f) == TOO_FEW;
        if (!bus_tap_is_delivery(&p->tap, &f, &d))
            continue;
        p->ahead[p->n++] =
            (struct rule_message){source, d.seq, d.at_ms, arena_bytes(&p->mem, f.subject),
                                  arena_bytes(&p->mem, f.payload)};
        p->from = (struct bus_from){.seq = d.seq + 1};
    }
    return true;
}

/* Reopens the tap at another server, after the last received message. Messages published since the replay began stay
 * excluded. */
static int reopen_tap(struct bus_link *b, struct replay_source *p)
{
    struct bus_tap previous = p->tap;

    if (clock_now_us() >= b->until_us)
        return bus_failed(b, NATS_TIMEOUT);
    int status = bus_reconnect(b);

    if (status == KITH_DONE)
        status = bus_tap_open(b, &p->tap, previous.stream, p->subject, p->from);
    p->tap.left = previous.left;
    return status;
}

/* Refills the buffer once it is empty. Also returns KITH_DONE at the end of the stream. */
static int read_ahead(struct bus_link *b, struct replay_source *p, uint32_t source, uint64_t *token)
{
    size_t wanted = p->tap.left < BATCH ? p->tap.left : BATCH;

    if (p->at < p->n || !wanted)
        return KITH_DONE;
    arena_reset(&p->mem);
    b->until_us = clock_now_us() + connection_timeout_ms(b->conn, BATCH_MS) * KITH_MS;
    p->at = p->n = 0;
    while (!read_some(b, p, source, wanted, ++*token)) {
        if (reopen_tap(b, p))
            return KITH_FAILED;
    }
    p->tap.left = p->n ? p->tap.left - p->n : 0;
    return KITH_DONE;
}

/* Feeds the messages of all sources to the rule, merged by the time at which they were stored. */
static int replay_messages(struct replay_state *t, struct rule_run *run,
                           struct replay_source *sources, uint32_t n)
{
    uint64_t token = (uint64_t)1 << 40; /* Above the tokens of ordinary requests. */

    for (;;) {
        struct replay_source *first = NULL;

        for (uint32_t i = 0; i < n; i++) {
            if (read_ahead(t->b, &sources[i], i, &token))
                return KITH_FAILED;
            struct replay_source *p = sources[i].at < sources[i].n ? &sources[i] : NULL;

            if (p && (!first || p->ahead[p->at].at_ms < first->ahead[first->at].at_ms))
                first = p;
        }
        if (!first || t->status)
            return t->status;
        const struct rule_message *m = &first->ahead[first->at++];

        rule_run_tick(run, m->at_ms);
        rule_run_feed(run, m, m->at_ms);
    }
}

int bus_rule_replay(struct bus_link *b, const struct bus_rule_replay *replay,
                    struct rule_counts *ret, struct arena *mem)
{
    const struct rule_spec *spec = replay->spec;
    int64_t from_ms = replay->from_ms;
    struct replay_source *sources = arena_array(mem, spec->from_n, sizeof(*sources));
    struct rule *rule = arena_alloc(mem, sizeof(*rule));
    struct replay_state t = {.b = b, .replay = replay};
    struct rule_error error;
    char stream[80];
    /* The rule was validated before. */
    int status = rule_prepare(rule, &spec->text, mem, &error) ? KITH_FAILED : KITH_DONE;
    struct rule_run *run = rule_run_new(rule, spec->from_n, from_ms, forward_result, &t);

    for (uint32_t i = 0; status == KITH_DONE && i < spec->from_n; i++) {
        sources[i].subject = arena_str(mem, spec->from[i]);
        sources[i].from = (struct bus_from){.at_ms = from_ms, .all = true};
        bus_reset_deadline(b);
        status = bus_rule_stream(b, stream, sizeof(stream), spec->from[i], NULL);
        if (status == KITH_DONE)
            status = bus_tap_open(b, &sources[i].tap, stream, sources[i].subject, sources[i].from);
    }
    if (status == KITH_DONE)
        status = replay_messages(&t, run, sources, spec->from_n);
    if (status == KITH_DONE) {
        rule_run_tick(run, clock_wall_us() / KITH_MS);
        status = t.status;
    }
    if (status == KITH_DONE)
        *ret = rule_run_counts(run);
    for (uint32_t i = 0; i < spec->from_n; i++)
        arena_deinit(&sources[i].mem);
    rule_run_free(run);
    return status;
}
