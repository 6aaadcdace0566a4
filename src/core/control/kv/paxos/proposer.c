#include "core/control/kv/paxos/proposer.h"

#include "core/control/common/context.h"
#include "core/control/kv/key_store.h"
#include "core/control/kv/paxos/proposer_decide.h"
#include "core/control/kv/paxos/proposer_poll.h"
#include "lib/base/mem.h"

#include <string.h>

/* ---- requests ---- */

static void drop_request(struct proposer_request *r)
{
    mem_free((void *)(uintptr_t)r->payload.data);
    *r = (struct proposer_request){0};
}

void proposer_deinit(struct proposer *k)
{
    for (uint32_t i = 0; i < k->queue_n; i++)
        drop_request(&k->queue[i]);
    for (uint32_t i = 0; i < k->batch_n; i++)
        drop_request(&k->batch[i]);
    mem_free(k->queue);
    mem_free(k->batch);
    mem_free(k->members);
    buf_deinit(&k->request);
    arena_deinit(&k->mem);
}

static void ensure_queues(struct proposer *k, const struct turn *t)
{
    if (k->queue)
        return;
    k->queue = mem_alloc(PROPOSER_REQUESTS_MAX * sizeof(*k->queue));
    k->batch = mem_alloc(PROPOSER_REQUESTS_MAX * sizeof(*k->batch));
    k->correlation = forwarding_first(t);
}

void proposer_submit(struct key_store *store, struct context *c, struct turn *t,
                     const struct incoming *in, bool forwarded, struct bytes payload)
{
    struct proposer *k = &store->proposer;

    if (k->queue_n + k->batch_n >= PROPOSER_REQUESTS_MAX) {
        if (in)
            proposer_fail_one(t, in->route, in->envelope->correlation, forwarded, FAIL_CODE_BUSY,
                              "too many key changes are pending: try again");
        return;
    }
    ensure_queues(k, t);
    k->queue[k->queue_n++] = (struct proposer_request){
        .route = in ? in->route : 0,
        .correlation = in ? in->envelope->correlation : 0,
        .internal = !in,
        .forwarded = forwarded,
        .payload = bytes_of(mem_copy(payload.data, payload.len), payload.len),
        .until_us = t->now_us + PROPOSER_TIMEOUT};
    c->keys_dirty = true;
}

/* Moves the batch back to the front of the queue. */
static void requeue_batch(struct proposer *k)
{
    if (!k->batch_n)
        return;
    memmove(k->queue + k->batch_n, k->queue, k->queue_n * sizeof(*k->queue));
    memcpy(k->queue, k->batch, k->batch_n * sizeof(*k->queue));
    k->queue_n += k->batch_n;
    k->batch_n = 0;
}

static void fail_all(struct turn *t, struct proposer_request *list, uint32_t *n,
                     enum fail_code code, const char *text)
{
    for (uint32_t i = 0; i < *n; i++) {
        if (!list[i].internal)
            proposer_fail_one(t, list[i].route, list[i].correlation, list[i].forwarded, code, text);
        drop_request(&list[i]);
    }
    *n = 0;
}

/* ---- phases ---- */

static void apply_response(struct key_store *store, struct context *c, struct turn *t,
                           const struct keys_told *response);

static void become_idle(struct proposer *k)
{
    k->phase = PROPOSER_IDLE;
    k->records = NULL;
    k->records_n = 0;
    k->work = NULL;
    arena_reset(&k->mem);
}

/* The outcome is unknown: some voters may have accepted the value, and a later proposer may complete it. */
static void fail_unconfirmed(struct key_store *store, struct turn *t)
{
    struct proposer *k = &store->proposer;

    k->refusals += k->batch_n;
    fail_all(
        t, k->batch, &k->batch_n, FAIL_CODE_UNCONFIRMED,
        "too few hosts responded to the proposal: the change may have been applied, or may still be; check before you repeat it");
    k->ballot_valid = false;
    become_idle(k);
}

/* A higher ballot exists, and no voter has accepted this value. Retries the batch after a random backoff. */
static void back_off(struct key_store *store, struct turn *t)
{
    struct proposer *k = &store->proposer;

    requeue_batch(k);
    k->ballot_valid = false;
    k->backoff_until_us =
        t->now_us + PROPOSER_BACKOFF + (kith_time)rng_below(t->rng, PROPOSER_BACKOFF);
    become_idle(k);
}

/* Sends the request to the local acceptor first, and to the other voters once that result is on disk. A value that
 * the local acceptor refuses is not sent at all: its timestamps would not be on this host's disk, so the host could
 * reuse them after a restart. */
static void start_round(struct key_store *store, struct context *c, struct turn *t,
                        struct keys_ask *request, enum proposer_phase phase)
{
    struct proposer *k = &store->proposer;
    struct keys_told own;
    struct arena mem = {0};

    k->phase = phase;
    k->correlation++;
    proposer_poll_begin(k, c, t, request);
    k->until_us = t->now_us + (k->changes_voters ? VOTING_TIMEOUT : PROPOSER_TIMEOUT);
    buf_reset(&k->request);
    keys_ask_encode(&k->request, request);
    bool good = acceptor_handle(store, c, t, request, &own, &mem);

    k->token = state_unstored(t->state);
    if (good && voters_can_vote(&c->catalog, &c->self))
        apply_response(store, c, t, &own);
    if (phase == PROPOSER_ACCEPT && (!good || own.refused))
        back_off(store, t);
    if (k->phase != PROPOSER_IDLE)
        proposer_poll_send(store, c, t);
    arena_deinit(&mem);
    c->keys_dirty = true;
}

static void send_value(struct key_store *store, struct context *c, struct turn *t,
                       enum proposer_phase phase)
{
    struct proposer *k = &store->proposer;
    struct keys_ask request = {.phase =
                                   phase == PROPOSER_ACCEPT ? KEYS_PHASE_HOLD : KEYS_PHASE_SHOW,
                               .ballot = k->ballot,
                               .number = k->number,
                               .records = k->records,
                               .records_n = k->records_n};

    start_round(store, c, t, &request, phase);
}

/* `changes_voters`: decide the next voter set instead of the queued requests. */
static void begin_prepare(struct key_store *store, struct context *c, struct turn *t,
                          bool changes_voters)
{
    struct proposer *k = &store->proposer;
    struct keys_ask request = {.phase = KEYS_PHASE_READ};

    if (!k->ballot_valid) {
        if (store->acceptor.promised.round > k->round)
            k->round = store->acceptor.promised.round;
        k->ballot = (struct ballot){.round = ++k->round, .node = c->self};
        k->number = 0;
        k->ballot_valid = true;
    }
    /* `level` asks the voters for digests of their rows (voting.h). */
    k->changes_voters = request.level = changes_voters;
    if (changes_voters) {
        store->voting.at_us = t->now_us + VOTING_RETRY; /* the retry, in case no set is decided */
        k->count = arena_alloc(&k->mem, sizeof(*k->count));
    } else {
        proposer_batch(k, t->state, &request);
    }
    request.ballot = k->ballot;
    k->accepted = (struct ballot){0};
    k->accepted_number = 0;
    k->accepted_commits = 0;
    k->too_many = k->merge_failed = false;
    start_round(store, c, t, &request, PROPOSER_PREPARE);
}

static bool is_last_value_committed(const struct proposer *k)
{
    bool own = ballot_compare(&k->accepted, &k->committed) == 0 &&
               k->accepted_number == k->committed_number && k->committed_set == k->set;

    return own || k->accepted_commits >= proposer_needed(k) || k->records_n == 0;
}

/* Computes the value to propose in p->records. Returns false if there is nothing to write. */
static bool choose_value(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *k = &store->proposer;

    k->records_n = 0;
    if (!k->changes_voters)
        return proposer_decide(store, c, t);
    k->records = arena_array(&k->mem, 1, sizeof(*k->records));
    k->records_n = voting_draft(store, c, t, k->count,
                                k->min_responses ? k->min_responses : proposer_needed(k), &k->mem,
                                &k->records[0]);
    return k->records_n > 0;
}

static void after_prepare(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *k = &store->proposer;

    if (k->set != c->catalog.voters.stamp) { /* the voter set has changed meanwhile */
        requeue_batch(k);
        become_idle(k);
        return;
    }
    bool unfinished = !k->merge_failed && !is_last_value_committed(k);

    if (k->merge_failed || (unfinished && !proposer_adopt(k, t))) {
        k->refusals += k->batch_n;
        fail_all(
            t, k->batch, &k->batch_n, FAIL_CODE_NOT_READY,
            "the host that coordinates keys cannot accept the state of other hosts (is its clock right?): nothing was changed");
        become_idle(k);
        return;
    }
    if (unfinished) { /* complete the unfinished value first, then retry the batch */
        requeue_batch(k);
        if (k->changes_voters)
            store->voting.at_us = KITH_NEVER;
        k->changes_voters = false;
        k->adoptions++;
        k->number++;
        send_value(store, c, t, PROPOSER_ACCEPT);
        return;
    }
    if (!choose_value(store, c, t)) {
        become_idle(k);
        return;
    }
    k->number++;
    send_value(store, c, t, PROPOSER_ACCEPT);
}

/* The value is decided. A majority has it on disk, so clients need not wait for this host to store the rows. */
static void after_accept(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *k = &store->proposer;

    proposer_reply_batch(store, t);
    for (uint32_t i = 0; i < k->records_n; i++)
        (void)state_commit_draft(t->state, k->records[i]);
    acceptor_read_set(c, t);
    for (uint32_t i = 0; i < k->batch_n; i++)
        drop_request(&k->batch[i]);
    k->batch_n = 0;
    k->decisions += !k->changes_voters;
    send_value(store, c, t, PROPOSER_COMMIT);
}

static void after_commit(struct proposer *k)
{
    k->committed_set = k->set;
    k->committed = k->ballot;
    k->committed_number = k->number;
    become_idle(k);
}

static void finish_round(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *k = &store->proposer;

    switch (k->phase) {
    case PROPOSER_PREPARE:
        after_prepare(store, c, t);
        break;
    case PROPOSER_ACCEPT:
        after_accept(store, c, t);
        break;
    default:
        after_commit(k);
    }
    c->keys_dirty = true;
}

/* ---- responses ---- */

/* In a response, `held` means accepted and `shown` means committed. */
static void copy_accepted(struct proposer *k, const struct keys_told *response)
{
    k->records = arena_array(&k->mem, response->held_records_n, sizeof(*k->records));
    k->records_n = response->held_records_n;
    for (uint32_t i = 0; i < response->held_records_n; i++)
        k->records[i] = arena_bytes(&k->mem, response->held_records[i]);
}

static void apply_promise(struct proposer *k, struct turn *t, const struct keys_told *response)
{
    int order = ballot_compare(&response->held, &k->accepted);

    if (order == 0)
        order = response->number < k->accepted_number ? -1 : response->number > k->accepted_number;
    if (order > 0) {
        k->accepted = response->held;
        k->accepted_number = response->number;
        k->accepted_commits = 0;
        copy_accepted(k, response);
    }
    if (order >= 0)
        k->accepted_commits += response->shown;
    for (uint32_t i = 0; i < response->records_n; i++) {
        int r = state_merge(t->state, response->records[i]);

        k->merge_failed = k->merge_failed || (r != STATE_DONE && r != STATE_OLD);
    }
    k->too_many = k->too_many || response->too_many;
    proposer_note_vetoes(k, response);
    if (k->changes_voters)
        voting_count_digests(k->count, response);
}

/* The voter has promised a higher ballot, or uses another voter set. */
static void apply_refusal(struct key_store *store, struct context *c, struct turn *t,
                          const struct keys_told *response)
{
    struct proposer *k = &store->proposer;

    k->refused_n++;
    acceptor_learn_set(c, t, response->voters);
    if (k->set != c->catalog.voters.stamp && k->phase == PROPOSER_PREPARE) {
        requeue_batch(k); /* retry with the new set */
        become_idle(k);
        return;
    }
    if (response->promised.round > k->round)
        k->round = response->promised.round;
    if (k->phase == PROPOSER_PREPARE)
        back_off(store, t);
    else
        k->ballot_valid =
            false; /* this decision may still succeed, but the next needs a new ballot */
}

static void apply_response(struct key_store *store, struct context *c, struct turn *t,
                           const struct keys_told *response)
{
    struct proposer *k = &store->proposer;

    if (k->set && !response->set) /* from an earlier version without voter sets */
        return;
    if (response->members > k->voters_n)
        k->voters_n = response->members;
    if (response->refused) {
        apply_refusal(store, c, t, response);
        return;
    }
    k->answered_n++;
    k->members_differ = k->members_differ ||
                        (k->min_responses && response->members != quorum_of(&c->catalog).known);
    if (k->phase == PROPOSER_PREPARE)
        apply_promise(k, t, response);
}

void proposer_on_response(struct key_store *store, struct context *c, struct turn *t,
                          const struct incoming *in)
{
    struct keys_told response;
    struct arena mem = {0};
    struct wire_error err;

    if (keys_told_decode(&response, in->payload, &mem, &err) == 0 &&
        proposer_poll_record(&store->proposer, in)) {
        apply_response(store, c, t, &response);
        c->keys_dirty = true;
    }
    arena_deinit(&mem);
}

/* ---- timeouts and scheduling ---- */

static void handle_timeout(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *k = &store->proposer;
    struct arena mem = {0};

    switch (k->phase) {
    case PROPOSER_PREPARE:
        k->refusals += k->batch_n;
        fail_all(t, k->batch, &k->batch_n, FAIL_CODE_NO_MAJORITY,
                 quorum_describe(&mem, &c->catalog,
                                 "too few voters respond: ", "; nothing was changed"));
        become_idle(k);
        break;
    case PROPOSER_ACCEPT:
        fail_unconfirmed(store, t);
        break;
    default:
        become_idle(
            k); /* already decided; the next prepare checks whether a majority committed it */
    }
    arena_deinit(&mem);
}

/* Fails the queued requests that have timed out, and all of them on the minority side of a partition. */
static void expire_queue(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *k = &store->proposer;
    struct arena mem = {0};
    bool waits = voters_stage(&c->catalog) != FIRST_START_OVER; /* usually for milliseconds */
    uint32_t kept = 0;

    if (k->queue_n && !waits && !quorum_has_majority(quorum_of(&c->catalog))) {
        k->refusals += k->queue_n;
        fail_all(t, k->queue, &k->queue_n, FAIL_CODE_NO_MAJORITY,
                 quorum_describe(&mem, &c->catalog, "no majority: ", "; nothing was changed"));
    }
    /* A non-voter would not have its proposal on its own disk. */
    if (k->queue_n && !voters_can_vote(&c->catalog, &c->self))
        fail_all(t, k->queue, &k->queue_n, FAIL_CODE_NOT_READY,
                 "another host coordinates this now: try again");
    for (uint32_t i = 0; i < k->queue_n; i++) {
        uint32_t one = 1;

        if (k->queue[i].until_us > t->now_us)
            k->queue[kept++] = k->queue[i];
        else
            fail_all(
                t, &k->queue[i], &one, FAIL_CODE_NO_MAJORITY,
                waits ? quorum_describe(&mem, &c->catalog, "no majority: ", "; nothing was changed")
                      : "it could not be decided in time: nothing was changed");
    }
    k->queue_n = kept;
    arena_deinit(&mem);
}

/* When this host must complete a value that is accepted but not committed. A client may already have been told that
 * it succeeded. */
static kith_time recovery_due_us(const struct key_store *store, const struct context *c)
{
    const struct proposer *k = &store->proposer;
    const struct acceptor *h = &store->acceptor;

    if (h->committed || !h->records_n || k->phase != PROPOSER_IDLE || k->queue_n ||
        !control_keys_is_proposer(c))
        return KITH_NEVER;
    return k->backoff_until_us > h->since_us + PROPOSER_RECOVER_AFTER
               ? k->backoff_until_us
               : h->since_us + PROPOSER_RECOVER_AFTER;
}

/* A prepare with an empty batch finds the unfinished value and completes it. */
static void recover_if_due(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *k = &store->proposer;

    if (t->now_us < recovery_due_us(store, c))
        return;
    k->backoff_until_us = t->now_us + PROPOSER_RECOVER_AFTER;
    if (!quorum_has_majority(quorum_of(&c->catalog)))
        return;
    ensure_queues(k, t);
    begin_prepare(store, c, t, /* changes_voters= */ false);
}

/* Starts the next decision. Returns false if none can start now, and lowers *at_us to when to call again. */
static bool begin_next(struct key_store *store, struct context *c, struct turn *t, kith_time *at_us)
{
    struct proposer *k = &store->proposer;
    bool changes_voters = voting_is_due(store, c, t, at_us);

    if (k->phase != PROPOSER_IDLE || (!changes_voters && !k->queue_n))
        return false;
    if (!changes_voters && voters_stage(&c->catalog) != FIRST_START_OVER) {
        *at_us = kith_time_min(*at_us, k->queue[0].until_us);
        return false;
    }
    if (t->now_us < k->backoff_until_us) {
        *at_us = kith_time_min(*at_us, k->backoff_until_us);
        return false;
    }
    ensure_queues(k, t);
    begin_prepare(store, c, t, changes_voters);
    return true;
}

kith_time proposer_settle(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *k = &store->proposer;
    kith_time at_us = KITH_NEVER;

    expire_queue(store, c, t);
    recover_if_due(store, c, t);
    do { /* a single voter completes all rounds without waiting */
        while (k->phase != PROPOSER_IDLE && proposer_has_enough(k))
            finish_round(store, c, t);
    } while (begin_next(store, c, t, &at_us));
    if (k->phase == PROPOSER_IDLE)
        return kith_time_min(at_us, recovery_due_us(store, c));
    if (proposer_cannot_succeed(k))
        fail_unconfirmed(store, t);
    else if (t->now_us >= k->until_us)
        handle_timeout(store, c, t);
    else if (t->now_us >= k->asked_us + PROPOSER_RETRY)
        proposer_poll_send(store, c, t);
    if (k->phase == PROPOSER_IDLE)
        return t->now_us; /* queued requests can start now */
    return kith_time_min(k->until_us, k->asked_us + PROPOSER_RETRY);
}
