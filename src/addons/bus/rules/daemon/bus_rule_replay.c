/* Runs a rule on the stored messages of its streams, without effects. */
#include "addons/bus/rules/daemon/bus_rule.h"
#include "lib/base/subject.h"

#include <stdio.h>
#include <string.h>

#define BATCH              256
#define BATCH_MS           45000 /* Allows for a server failure and the election of new leaders. */
#define SILENT_US          (5 * KITH_SEC) /* Then another server is tried. */
#define STATUS_NO_MESSAGES 404
#define STATUS_TIMEOUT     408

/* A source, with the messages that were read ahead. */
struct replay_source {
    struct bus_tap tap;
    const char *subject;
    struct bus_start_position from; /* The next message to read. */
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
    struct replay_state *state = arg;

    if (state->status == KITH_DONE)
        state->status = state->replay->on_result(state->replay->user, r);
}

/* Appends to the read-ahead buffer. Returns false if the connection or the tap's server is lost. */
static bool pull_batch(struct bus_link *b, struct replay_source *src, uint32_t source,
                       size_t wanted, uint64_t token)
{
    struct nats_delivery d;
    struct nats_frame f;
    uint64_t reply_token;

    bus_tap_pull(&src->tap, b->nats, wanted - src->n, /* waits_ms= */ 0, token);
    while (src->n < wanted) {
        if (nats_next(b->nats, &f, kith_time_min(b->deadline_us, clock_now_us() + SILENT_US)))
            return false;
        /* Some messages may have been deleted meanwhile. */
        if (nats_parse_token(b->nats, &f, &reply_token) && reply_token == token)
            return nats_frame_status(&f) == STATUS_NO_MESSAGES ||
                   nats_frame_status(&f) == STATUS_TIMEOUT;
        if (!bus_tap_is_delivery(&src->tap, &f, &d))
            continue;
        src->ahead[src->n++] =
            (struct rule_message){source, d.seq, d.at_ms, arena_bytes(&src->mem, f.subject),
                                  arena_bytes(&src->mem, f.payload)};
        src->from = (struct bus_start_position){.seq = d.seq + 1};
    }
    return true;
}

/* Reopens the tap at another server, after the last received message. Messages published since the replay began stay
 * excluded. */
static int reopen_tap(struct bus_link *b, struct replay_source *src)
{
    struct bus_tap previous = src->tap;

    if (clock_now_us() >= b->deadline_us)
        return bus_report_error(b, NATS_TIMEOUT);
    int status = bus_reconnect(b);

    if (status == KITH_DONE)
        status = bus_tap_open(b, &src->tap, previous.stream, src->subject, src->from);
    src->tap.pending = previous.pending;
    return status;
}

/* Refills the buffer once it is empty. Also returns KITH_DONE at the end of the stream. */
static int read_ahead(struct bus_link *b, struct replay_source *src, uint32_t source,
                      uint64_t *token)
{
    size_t wanted = src->tap.pending < BATCH ? src->tap.pending : BATCH;

    if (src->at < src->n || !wanted)
        return KITH_DONE;
    arena_reset(&src->mem);
    b->deadline_us = clock_now_us() + connection_timeout_ms(b->conn, BATCH_MS) * KITH_MS;
    src->at = src->n = 0;
    while (!pull_batch(b, src, source, wanted, ++*token)) {
        if (reopen_tap(b, src))
            return KITH_FAILED;
    }
    src->tap.pending = src->n ? src->tap.pending - src->n : 0;
    return KITH_DONE;
}

/* Feeds the messages of all sources to the rule, merged by the time at which they were stored. */
static int replay_messages(struct replay_state *state, struct rule_run *run,
                           struct replay_source *sources, uint32_t n)
{
    uint64_t token = (uint64_t)1 << 40; /* Above the tokens of ordinary requests. */

    for (;;) {
        struct replay_source *first = NULL;

        for (uint32_t i = 0; i < n; i++) {
            if (read_ahead(state->b, &sources[i], i, &token))
                return KITH_FAILED;
            struct replay_source *src = sources[i].at < sources[i].n ? &sources[i] : NULL;

            if (src && (!first || src->ahead[src->at].at_ms < first->ahead[first->at].at_ms))
                first = src;
        }
        if (!first || state->status)
            return state->status;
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
    struct replay_state state = {.b = b, .replay = replay};
    struct rule_error error;
    char stream[80];
    /* The rule was validated before. */
    int status = rule_compile(rule, &spec->text, mem, &error) ? KITH_FAILED : KITH_DONE;
    struct rule_run *run = rule_run_new(rule, spec->from_n, from_ms, forward_result, &state);

    for (uint32_t i = 0; status == KITH_DONE && i < spec->from_n; i++) {
        sources[i].subject = arena_str(mem, spec->from[i]);
        sources[i].from = (struct bus_start_position){.at_ms = from_ms, .all = true};
        bus_reset_deadline(b);
        status = bus_rule_find_stream(b, stream, sizeof(stream), spec->from[i], NULL);
        if (status == KITH_DONE)
            status = bus_tap_open(b, &sources[i].tap, stream, sources[i].subject, sources[i].from);
    }
    if (status == KITH_DONE)
        status = replay_messages(&state, run, sources, spec->from_n);
    if (status == KITH_DONE) {
        rule_run_tick(run, clock_wall_us() / KITH_MS);
        status = state.status;
    }
    if (status == KITH_DONE)
        *ret = rule_run_counts(run);
    for (uint32_t i = 0; i < spec->from_n; i++)
        arena_deinit(&sources[i].mem);
    rule_run_free(run);
    return status;
}
