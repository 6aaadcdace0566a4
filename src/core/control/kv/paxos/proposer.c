#include "core/control/kv/paxos/proposer.h"

#include "core/control/common/context.h"
#include "core/control/kv/key_store.h"
#include "core/control/kv/paxos/proposer_batch.h"
#include "core/control/kv/paxos/proposer_poll.h"
#include "lib/base/mem.h"

#include <assert.h>
#include <string.h>

/* ---- requests ---- */

static void drop_request(struct proposer_request *r)
{
    mem_free((void *)(uintptr_t)r->payload.data);
    *r = (struct proposer_request){0};
}

void proposer_deinit(struct proposer *p)
{
    for (uint32_t i = 0; i < p->queue_n; i++)
        drop_request(&p->queue[i]);
    for (uint32_t i = 0; i < p->batch_n; i++)
        drop_request(&p->batch[i]);
    mem_free(p->queue);
    mem_free(p->batch);
    mem_free(p->polled);
    buf_deinit(&p->request);
    arena_deinit(&p->mem);
}

static void ensure_queues(struct proposer *p, const struct turn *t)
{
    if (p->queue)
        return;
    p->queue = mem_alloc(PROPOSER_REQUESTS_MAX * sizeof(*p->queue));
    p->batch = mem_alloc(PROPOSER_REQUESTS_MAX * sizeof(*p->batch));
    p->correlation = kv_initial_correlation(t);
}

void proposer_submit(struct key_store *store, struct context *c, struct turn *t,
                     const struct incoming *in, bool forwarded, struct bytes payload)
{
    struct proposer *p = &store->proposer;

    if (p->queue_n + p->batch_n >= PROPOSER_REQUESTS_MAX) {
        if (in)
            proposer_reply_error(t, in->route, in->envelope->correlation, forwarded, FAIL_CODE_BUSY,
                                 "too many key changes are pending: try again");
        return;
    }
    ensure_queues(p, t);
    p->queue[p->queue_n++] = (struct proposer_request){
        .route = in ? in->route : 0,
        .correlation = in ? in->envelope->correlation : 0,
        .internal = !in,
        .forwarded = forwarded,
        .payload = bytes_of(mem_copy(payload.data, payload.len), payload.len),
        .deadline_us = t->now_us + PROPOSER_TIMEOUT};
    c->kv_dirty = true;
}

/* Moves the batch back to the front of the queue. */
static void requeue_batch(struct proposer *p)
{
    assert(p->queue_n + p->batch_n <= PROPOSER_REQUESTS_MAX);
    if (!p->batch_n)
        return;
    memmove(p->queue + p->batch_n, p->queue, p->queue_n * sizeof(*p->queue));
    memcpy(p->queue, p->batch, p->batch_n * sizeof(*p->queue));
    p->queue_n += p->batch_n;
    p->batch_n = 0;
}

static void fail_all(struct turn *t, struct proposer_request *list, uint32_t *n,
                     enum fail_code code, const char *text)
{
    for (uint32_t i = 0; i < *n; i++) {
        if (!list[i].internal)
            proposer_reply_error(t, list[i].route, list[i].correlation, list[i].forwarded, code,
                                 text);
        drop_request(&list[i]);
    }
    *n = 0;
}

/* ---- phases ---- */

static void apply_response(struct key_store *store, struct context *c, struct turn *t,
                           const struct paxos_response *response);

static void become_idle(struct proposer *p)
{
    assert(p->batch_n == 0);
    p->phase = PROPOSER_IDLE;
    p->records = NULL;
    p->records_n = 0;
    p->eval = NULL;
    arena_reset(&p->mem);
}

/* The outcome is unknown: some voters may have accepted the value, and a later proposer may complete it. */
static void fail_unconfirmed(struct key_store *store, struct turn *t)
{
    struct proposer *p = &store->proposer;

    assert(p->phase != PROPOSER_IDLE);
    p->failed_requests += p->batch_n;
    fail_all(
        t, p->batch, &p->batch_n, FAIL_CODE_UNCONFIRMED,
        "too few hosts responded to the proposal: the change may have been applied, or may still be; check before you repeat it");
    p->ballot_valid = false;
    become_idle(p);
}

/* A higher ballot exists, and no voter has accepted this value. Retries the batch after a random backoff. */
static void back_off(struct key_store *store, struct turn *t)
{
    struct proposer *p = &store->proposer;

    assert(p->phase == PROPOSER_PREPARE || p->phase == PROPOSER_ACCEPT);
    requeue_batch(p);
    p->ballot_valid = false;
    p->backoff_until_us =
        t->now_us + PROPOSER_BACKOFF + (kith_time)rng_below(t->rng, PROPOSER_BACKOFF);
    become_idle(p);
}

/* Sends the request to the local acceptor first, and to the other voters once that result is on disk. A value that
 * the local acceptor refuses is not sent at all: its timestamps would not be on this host's disk, so the host could
 * reuse them after a restart. */
static void start_round(struct key_store *store, struct context *c, struct turn *t,
                        struct paxos_request *request, enum proposer_phase phase)
{
    struct proposer *p = &store->proposer;
    struct paxos_response own;
    struct arena mem = {0};

    p->phase = phase;
    p->correlation++;
    proposer_poll_begin(p, c, t, request);
    if (p->changes_voters && p->voter_set && phase == PROPOSER_PREPARE)
        p->min_responses = store->reconfig.min_responses;
    p->deadline_us = t->now_us + (p->changes_voters ? VOTER_RECONFIG_TIMEOUT : PROPOSER_TIMEOUT);
    buf_reset(&p->request);
    paxos_request_encode(&p->request, request);
    bool responded = acceptor_handle(store, c, t, request, &own, &mem);

    p->disk_token = state_unstored_token(t->state);
    if (responded && voters_can_vote(&c->catalog, &c->self))
        apply_response(store, c, t, &own);
    if (phase == PROPOSER_ACCEPT && (!responded || own.refused))
        back_off(store, t);
    if (p->phase != PROPOSER_IDLE)
        proposer_poll_send(store, c, t);
    arena_deinit(&mem);
    c->kv_dirty = true;
}

static void send_value(struct key_store *store, struct context *c, struct turn *t,
                       enum proposer_phase phase)
{
    struct proposer *p = &store->proposer;
    struct paxos_request request = {.phase = phase == PROPOSER_ACCEPT ? KEYS_PHASE_ACCEPT
                                                                      : KEYS_PHASE_COMMIT,
                                    .ballot = p->ballot,
                                    .number = p->sequence,
                                    .records = p->records,
                                    .records_n = p->records_n};

    assert(p->phase == (phase == PROPOSER_ACCEPT ? PROPOSER_PREPARE : PROPOSER_ACCEPT));
    start_round(store, c, t, &request, phase);
}

/* `changes_voters`: decide the next voter set instead of the queued requests. */
static void begin_prepare(struct key_store *store, struct context *c, struct turn *t,
                          bool changes_voters)
{
    struct proposer *p = &store->proposer;
    struct paxos_request request = {.phase = KEYS_PHASE_PREPARE};

    assert(p->phase == PROPOSER_IDLE);
    assert(p->queue && p->batch_n == 0);
    if (!p->ballot_valid) {
        if (store->acceptor.promised.round > p->round)
            p->round = store->acceptor.promised.round;
        p->ballot = (struct ballot){.round = ++p->round, .node = c->self};
        p->sequence = 0;
        p->ballot_valid = true;
    }
    /* `want_digests` asks the voters for digests of their rows (voter_reconfig.h). */
    p->changes_voters = request.want_digests = changes_voters;
    if (changes_voters) {
        /* the retry, in case no set is decided */
        store->reconfig.replan_at_us = t->now_us + VOTER_RECONFIG_RETRY;
        p->digests = arena_alloc(&p->mem, sizeof(*p->digests));
    } else {
        proposer_take_batch(p, t->state, &request);
    }
    request.ballot = p->ballot;
    p->accepted = (struct ballot){0};
    p->accepted_seq = 0;
    p->accepted_commits = 0;
    p->too_many_rows = p->merge_failed = false;
    start_round(store, c, t, &request, PROPOSER_PREPARE);
}

static bool is_last_value_committed(const struct proposer *p)
{
    bool own = ballot_compare(&p->accepted, &p->committed) == 0 &&
               p->accepted_seq == p->committed_seq && p->committed_set == p->voter_set;

    return own || p->accepted_commits >= proposer_quorum_size(p) || p->records_n == 0;
}

static bool is_first_set(const struct proposer *p)
{
    return p->changes_voters && !p->voter_set;
}

/* Computes the value to propose in p->records. Returns false if there is nothing to write. */
static bool choose_value(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *p = &store->proposer;

    assert(p->changes_voters ? p->batch_n == 0 : p->eval != NULL);
    p->records_n = 0;
    if (!p->changes_voters)
        return proposer_evaluate_batch(store, c, t);
    p->records = arena_array(&p->mem, 1, sizeof(*p->records));
    p->records_n = voter_reconfig_encode_set(
        store, c, t, p->digests, is_first_set(p) ? p->min_responses : proposer_quorum_size(p),
        &p->mem, &p->records[0]);
    return p->records_n > 0;
}

static void finish_prepare(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *p = &store->proposer;

    if (p->voter_set != c->catalog.voters.version) { /* the voter set has changed meanwhile */
        requeue_batch(p);
        become_idle(p);
        return;
    }
    bool unfinished = !p->merge_failed && !is_last_value_committed(p);

    if (p->merge_failed || (unfinished && !proposer_recover_value(p, t))) {
        p->failed_requests += p->batch_n;
        fail_all(
            t, p->batch, &p->batch_n, FAIL_CODE_NOT_READY,
            "the host that coordinates keys cannot accept the state of other hosts (is its clock right?): nothing was changed");
        become_idle(p);
        return;
    }
    if (unfinished) { /* complete the unfinished value first, then retry the batch */
        requeue_batch(p);
        if (p->changes_voters)
            store->reconfig.replan_at_us = KITH_NEVER;
        p->changes_voters = false;
        p->recovered_values++;
        p->sequence++;
        send_value(store, c, t, PROPOSER_ACCEPT);
        return;
    }
    if (!choose_value(store, c, t)) {
        become_idle(p);
        return;
    }
    p->sequence++;
    send_value(store, c, t, PROPOSER_ACCEPT);
}

/* The value is decided. A majority has it on disk, so clients need not wait for this host to store the rows. */
static void finish_accept(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *p = &store->proposer;

    proposer_reply_batch(store, t);
    for (uint32_t i = 0; i < p->records_n; i++)
        (void)state_commit_draft(t->state, p->records[i]);
    acceptor_reload_voters(c, t);
    for (uint32_t i = 0; i < p->batch_n; i++)
        drop_request(&p->batch[i]);
    p->batch_n = 0;
    p->decisions += !p->changes_voters;
    send_value(store, c, t, PROPOSER_COMMIT);
}

static void finish_commit(struct proposer *p)
{
    assert(p->phase == PROPOSER_COMMIT);
    p->committed_set = p->voter_set;
    p->committed = p->ballot;
    p->committed_seq = p->sequence;
    become_idle(p);
}

static void finish_round(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *p = &store->proposer;

    switch (p->phase) {
    case PROPOSER_PREPARE:
        finish_prepare(store, c, t);
        break;
    case PROPOSER_ACCEPT:
        finish_accept(store, c, t);
        break;
    default:
        finish_commit(p);
    }
    c->kv_dirty = true;
}

/* ---- responses ---- */

static void copy_accepted(struct proposer *p, const struct paxos_response *response)
{
    p->records = arena_array(&p->mem, response->accepted_records_n, sizeof(*p->records));
    p->records_n = response->accepted_records_n;
    for (uint32_t i = 0; i < response->accepted_records_n; i++)
        p->records[i] = arena_bytes(&p->mem, response->accepted_records[i]);
}

static void apply_promise(struct proposer *p, struct turn *t, const struct paxos_response *response)
{
    assert(p->phase == PROPOSER_PREPARE);
    int order = ballot_compare(&response->accepted, &p->accepted);

    if (order == 0)
        order = response->number < p->accepted_seq ? -1 : response->number > p->accepted_seq;
    if (order > 0) {
        p->accepted = response->accepted;
        p->accepted_seq = response->number;
        p->accepted_commits = 0;
        copy_accepted(p, response);
    }
    if (order >= 0)
        p->accepted_commits += response->committed;
    for (uint32_t i = 0; i < response->records_n; i++) {
        int r = state_merge(t->state, response->records[i]);

        p->merge_failed = p->merge_failed || (r != STATE_DONE && r != STATE_OLD);
    }
    p->too_many_rows = p->too_many_rows || response->too_many;
    proposer_note_vetoes(p, response);
    if (p->changes_voters)
        digest_matches_add(p->digests, response);
}

/* The voter has promised a higher ballot, or uses another voter set. */
static void apply_refusal(struct key_store *store, struct context *c, struct turn *t,
                          const struct paxos_response *response)
{
    struct proposer *p = &store->proposer;

    p->refused_n++;
    acceptor_learn_voters(c, t, response->voters);
    if (p->voter_set != c->catalog.voters.version && p->phase == PROPOSER_PREPARE) {
        requeue_batch(p); /* retry with the new set */
        become_idle(p);
        return;
    }
    if (response->promised.round > p->round)
        p->round = response->promised.round;
    if (p->phase == PROPOSER_PREPARE)
        back_off(store, t);
    else
        p->ballot_valid =
            false; /* this decision may still succeed, but the next needs a new ballot */
}

static void apply_response(struct key_store *store, struct context *c, struct turn *t,
                           const struct paxos_response *response)
{
    struct proposer *p = &store->proposer;

    if (p->voter_set && !response->voter_set) /* from an earlier version without voter sets */
        return;
    if (response->members > p->voters_n)
        p->voters_n = response->members;
    if (response->refused) {
        apply_refusal(store, c, t, response);
        return;
    }
    p->acks_n++;
    p->members_differ =
        p->members_differ || (is_first_set(p) && response->members != quorum_of(&c->catalog).total);
    if (p->phase == PROPOSER_PREPARE)
        apply_promise(p, t, response);
}

void proposer_on_response(struct key_store *store, struct context *c, struct turn *t,
                          const struct incoming *in)
{
    struct paxos_response response;
    struct arena mem = {0};
    struct wire_error err;

    if (paxos_response_decode(&response, in->payload, &mem, &err) == 0 &&
        proposer_poll_record(&store->proposer, in)) {
        apply_response(store, c, t, &response);
        c->kv_dirty = true;
    }
    arena_deinit(&mem);
}

/* ---- timeouts and scheduling ---- */

static void handle_timeout(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *p = &store->proposer;
    struct arena mem = {0};

    assert(p->phase != PROPOSER_IDLE);
    switch (p->phase) {
    case PROPOSER_PREPARE:
        if (p->changes_voters && p->acks_n >= proposer_quorum_size(p))
            store->reconfig.paused_until_us = t->now_us + VOTER_RECONFIG_PAUSE;
        p->failed_requests += p->batch_n;
        fail_all(t, p->batch, &p->batch_n, FAIL_CODE_NO_MAJORITY,
                 quorum_describe(&mem, &c->catalog,
                                 "too few voters respond: ", "; nothing was changed"));
        become_idle(p);
        break;
    case PROPOSER_ACCEPT:
        fail_unconfirmed(store, t);
        break;
    default:
        become_idle(
            p); /* already decided; the next prepare checks whether a majority committed it */
    }
    arena_deinit(&mem);
}

/* Fails the queued requests that have timed out, and all of them on the minority side of a partition. */
static void expire_queue(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *p = &store->proposer;
    struct arena mem = {0};
    /* usually for milliseconds */
    bool bootstrapping = voters_start_stage(&c->catalog) != FIRST_START_OVER;
    uint32_t kept = 0;

    if (p->queue_n && !bootstrapping && !quorum_has_majority(quorum_of(&c->catalog))) {
        p->failed_requests += p->queue_n;
        fail_all(t, p->queue, &p->queue_n, FAIL_CODE_NO_MAJORITY,
                 quorum_describe(&mem, &c->catalog, "no majority: ", "; nothing was changed"));
    }
    /* A non-voter would not have its proposal on its own disk. */
    if (p->queue_n && !voters_can_vote(&c->catalog, &c->self))
        fail_all(t, p->queue, &p->queue_n, FAIL_CODE_NOT_READY,
                 "another host coordinates this now: try again");
    for (uint32_t i = 0; i < p->queue_n; i++) {
        uint32_t one = 1;

        if (p->queue[i].deadline_us > t->now_us)
            p->queue[kept++] = p->queue[i];
        else
            fail_all(t, &p->queue[i], &one, FAIL_CODE_NO_MAJORITY,
                     bootstrapping ? quorum_describe(&mem, &c->catalog,
                                                     "no majority: ", "; nothing was changed")
                                   : "it could not be decided in time: nothing was changed");
    }
    p->queue_n = kept;
    arena_deinit(&mem);
}

/* When this host must complete a value that is accepted but not committed. A client may already have been told that
 * it succeeded. */
static kith_time recovery_due_us(const struct key_store *store, const struct context *c)
{
    const struct proposer *p = &store->proposer;
    const struct acceptor *acc = &store->acceptor;

    if (acc->committed || !acc->records_n || p->phase != PROPOSER_IDLE || p->queue_n ||
        !kv_server_is_proposer(c))
        return KITH_NEVER;
    return p->backoff_until_us > acc->accepted_at_us + PROPOSER_RECOVER_AFTER
               ? p->backoff_until_us
               : acc->accepted_at_us + PROPOSER_RECOVER_AFTER;
}

/* A prepare with an empty batch finds the unfinished value and completes it. */
static void recover_if_due(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *p = &store->proposer;

    if (t->now_us < recovery_due_us(store, c))
        return;
    p->backoff_until_us = t->now_us + PROPOSER_RECOVER_AFTER;
    if (!quorum_has_majority(quorum_of(&c->catalog)))
        return;
    ensure_queues(p, t);
    begin_prepare(store, c, t, /* changes_voters= */ false);
}

/* Starts the next decision. Returns false if none can start now, and lowers *at_us to when to call again. */
static bool begin_next(struct key_store *store, struct context *c, struct turn *t, kith_time *at_us)
{
    struct proposer *p = &store->proposer;
    bool changes_voters = voter_reconfig_is_due(store, c, t, at_us);

    if (p->phase != PROPOSER_IDLE || (!changes_voters && !p->queue_n))
        return false;
    if (!changes_voters && voters_start_stage(&c->catalog) != FIRST_START_OVER) {
        *at_us = kith_time_min(*at_us, p->queue[0].deadline_us);
        return false;
    }
    if (t->now_us < p->backoff_until_us) {
        *at_us = kith_time_min(*at_us, p->backoff_until_us);
        return false;
    }
    ensure_queues(p, t);
    begin_prepare(store, c, t, changes_voters);
    return true;
}

kith_time proposer_reconcile(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *p = &store->proposer;
    kith_time at_us = KITH_NEVER;

    expire_queue(store, c, t);
    recover_if_due(store, c, t);
    do { /* a single voter completes all rounds without waiting */
        while (p->phase != PROPOSER_IDLE && proposer_has_quorum(p))
            finish_round(store, c, t);
    } while (begin_next(store, c, t, &at_us));
    if (p->phase == PROPOSER_IDLE)
        return kith_time_min(at_us, recovery_due_us(store, c));
    if (proposer_cannot_succeed(p))
        fail_unconfirmed(store, t);
    else if (t->now_us >= p->deadline_us)
        handle_timeout(store, c, t);
    else if (t->now_us >= p->sent_us + PROPOSER_RETRY)
        proposer_poll_send(store, c, t);
    if (p->phase == PROPOSER_IDLE)
        return t->now_us; /* queued requests can start now */
    return kith_time_min(p->deadline_us, p->sent_us + PROPOSER_RETRY);
}
