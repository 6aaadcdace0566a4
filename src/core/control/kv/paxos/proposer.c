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
    buf_deinit(&k->question);
    arena_deinit(&k->mem);
}

static void make_lists(struct proposer *k, const struct turn *t)
{
    if (k->queue)
        return;
    k->queue = mem_alloc(PROPOSER_REQUESTS_MAX * sizeof(*k->queue));
    k->batch = mem_alloc(PROPOSER_REQUESTS_MAX * sizeof(*k->batch));
    k->ask = forwarding_first(t);
}

void proposer_take(struct key_store *store, struct context *c, struct turn *t,
                   const struct incoming *in, bool forwarded, struct bytes payload)
{
    struct proposer *k = &store->keeper;

    if (k->queue_n + k->batch_n >= PROPOSER_REQUESTS_MAX) {
        if (in)
            proposer_fail_one(t, in->route, in->envelope->correlation, forwarded, FAIL_CODE_BUSY,
                              "too many key changes are pending: try again");
        return;
    }
    make_lists(k, t);
    k->queue[k->queue_n++] = (struct proposer_request){
        .route = in ? in->route : 0,
        .correlation = in ? in->envelope->correlation : 0,
        .inside = !in,
        .forwarded = forwarded,
        .payload = bytes_of(mem_copy(payload.data, payload.len), payload.len),
        .until_us = t->now_us + PROPOSER_TIME};
    c->keys_dirty = true;
}

/* Moves the batch back to the front of the queue. */
static void put_back(struct proposer *k)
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
        if (!list[i].inside)
            proposer_fail_one(t, list[i].route, list[i].correlation, list[i].forwarded, code, text);
        drop_request(&list[i]);
    }
    *n = 0;
}

/* ---- phases ---- */

static void take_answer(struct key_store *store, struct context *c, struct turn *t,
                        const struct keys_told *told);

static void rest(struct proposer *k)
{
    k->phase = PROPOSER_IDLE;
    k->records = NULL;
    k->records_n = 0;
    k->work = NULL;
    arena_reset(&k->mem);
}

/* The outcome is unknown: some voters may have accepted the value, and a later proposer may complete it. */
static void lose(struct key_store *store, struct turn *t)
{
    struct proposer *k = &store->keeper;

    k->refusals += k->batch_n;
    fail_all(
        t, k->batch, &k->batch_n, FAIL_CODE_UNCONFIRMED,
        "too few hosts responded to the proposal: the change may have been applied, or may still be; check before you repeat it");
    k->reigns = false;
    rest(k);
}

/* A higher ballot exists, and no voter has accepted this value. Retries the batch after a random backoff. */
static void give_way(struct key_store *store, struct turn *t)
{
    struct proposer *k = &store->keeper;

    put_back(k);
    k->reigns = false;
    k->again_us = t->now_us + PROPOSER_AGAIN + (kith_time)rng_below(t->rng, PROPOSER_AGAIN);
    rest(k);
}

/* Sends the request to the local acceptor first, and to the other voters once that result is on disk. A value that
 * the local acceptor refuses is not sent at all: its timestamps would not be on this host's disk, so the host could
 * reuse them after a restart. */
static void ask_all(struct key_store *store, struct context *c, struct turn *t,
                    struct keys_ask *ask, enum proposer_phase phase)
{
    struct proposer *k = &store->keeper;
    struct keys_told own;
    struct arena mem = {0};

    k->phase = phase;
    k->ask++;
    proposer_poll(k, c, t, ask);
    k->until_us = t->now_us + (k->changes ? VOTING_TIME : PROPOSER_TIME);
    buf_reset(&k->question);
    keys_ask_encode(&k->question, ask);
    bool good = acceptor_ask(store, c, t, ask, &own, &mem);

    k->token = state_unstored(t->state);
    if (good && voters_have(&c->catalog, &c->self))
        take_answer(store, c, t, &own);
    if (phase == PROPOSER_HOLD && (!good || own.refused))
        give_way(store, t);
    if (k->phase != PROPOSER_IDLE)
        proposer_poll_send(store, c, t);
    arena_deinit(&mem);
    c->keys_dirty = true;
}

static void ask_held(struct key_store *store, struct context *c, struct turn *t,
                     enum proposer_phase phase)
{
    struct proposer *k = &store->keeper;
    struct keys_ask ask = {.phase = phase == PROPOSER_HOLD ? KEYS_PHASE_HOLD : KEYS_PHASE_SHOW,
                           .ballot = k->ballot,
                           .number = k->number,
                           .records = k->records,
                           .records_n = k->records_n};

    ask_all(store, c, t, &ask, phase);
}

/* `changes_voters`: decide the next voter set instead of the queued requests. */
static void begin(struct key_store *store, struct context *c, struct turn *t, bool changes)
{
    struct proposer *k = &store->keeper;
    struct keys_ask ask = {.phase = KEYS_PHASE_READ};

    if (!k->reigns) {
        if (store->holder.promised.round > k->round)
            k->round = store->holder.promised.round;
        k->ballot = (struct ballot){.round = ++k->round, .node = c->self};
        k->number = 0;
        k->reigns = true;
    }
    k->changes = ask.level = changes;
    if (changes) {
        store->voting.at_us = t->now_us + VOTING_AGAIN; /* the retry, in case no set is decided */
        k->count = arena_alloc(&k->mem, sizeof(*k->count));
    } else {
        proposer_batch(k, t->state, &ask);
    }
    ask.ballot = k->ballot;
    k->held = (struct ballot){0};
    k->held_number = 0;
    k->held_shown = 0;
    k->too_many = k->blind = false;
    ask_all(store, c, t, &ask, PROPOSER_READ);
}

static bool is_settled(const struct proposer *k)
{
    bool own = ballot_compare(&k->held, &k->settled) == 0 && k->held_number == k->settled_number &&
               k->settled_set == k->set;

    return own || k->held_shown >= proposer_needed(k) || k->records_n == 0;
}

/* Computes the value to propose in k->records. Returns false if there is nothing to write. */
static bool decide(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *k = &store->keeper;

    k->records_n = 0;
    if (!k->changes)
        return proposer_decide(store, c, t);
    k->records = arena_array(&k->mem, 1, sizeof(*k->records));
    k->records_n = voting_draft(store, c, t, k->count, k->all ? k->all : proposer_needed(k),
                                &k->mem, &k->records[0]);
    return k->records_n > 0;
}

static void after_read(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *k = &store->keeper;

    if (k->set != c->catalog.voters.stamp) { /* the voter set has changed meanwhile */
        put_back(k);
        rest(k);
        return;
    }
    bool left = !k->blind && !is_settled(k);

    if (k->blind || (left && !proposer_adopt(k, t))) {
        k->refusals += k->batch_n;
        fail_all(
            t, k->batch, &k->batch_n, FAIL_CODE_NOT_READY,
            "the host that coordinates keys cannot accept the state of other hosts (is its clock right?): nothing was changed");
        rest(k);
        return;
    }
    if (left) { /* complete the unfinished value first, then retry the batch */
        put_back(k);
        if (k->changes)
            store->voting.at_us = KITH_NEVER;
        k->changes = false;
        k->adoptions++;
        k->number++;
        ask_held(store, c, t, PROPOSER_HOLD);
        return;
    }
    if (!decide(store, c, t)) {
        rest(k);
        return;
    }
    k->number++;
    ask_held(store, c, t, PROPOSER_HOLD);
}

/* The value is decided. A majority has it on disk, so clients need not wait for this host to store the rows. */
static void after_hold(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *k = &store->keeper;

    proposer_answer(store, t);
    for (uint32_t i = 0; i < k->records_n; i++)
        (void)state_enter(t->state, k->records[i]);
    acceptor_read_set(c, t);
    for (uint32_t i = 0; i < k->batch_n; i++)
        drop_request(&k->batch[i]);
    k->batch_n = 0;
    k->decisions += !k->changes;
    ask_held(store, c, t, PROPOSER_SHOW);
}

static void after_show(struct proposer *k)
{
    k->settled_set = k->set;
    k->settled = k->ballot;
    k->settled_number = k->number;
    rest(k);
}

static void go_on(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *k = &store->keeper;

    switch (k->phase) {
    case PROPOSER_READ:
        after_read(store, c, t);
        break;
    case PROPOSER_HOLD:
        after_hold(store, c, t);
        break;
    default:
        after_show(k);
    }
    c->keys_dirty = true;
}

/* ---- responses ---- */

static void copy_held(struct proposer *k, const struct keys_told *told)
{
    k->records = arena_array(&k->mem, told->held_records_n, sizeof(*k->records));
    k->records_n = told->held_records_n;
    for (uint32_t i = 0; i < told->held_records_n; i++)
        k->records[i] = arena_bytes(&k->mem, told->held_records[i]);
}

static void take_read(struct proposer *k, struct turn *t, const struct keys_told *told)
{
    int order = ballot_compare(&told->held, &k->held);

    if (order == 0)
        order = told->number < k->held_number ? -1 : told->number > k->held_number;
    if (order > 0) {
        k->held = told->held;
        k->held_number = told->number;
        k->held_shown = 0;
        copy_held(k, told);
    }
    if (order >= 0)
        k->held_shown += told->shown;
    for (uint32_t i = 0; i < told->records_n; i++) {
        int r = state_merge(t->state, told->records[i]);

        k->blind = k->blind || (r != STATE_DONE && r != STATE_OLD);
    }
    k->too_many = k->too_many || told->too_many;
    proposer_hear_kept(k, told);
    if (k->changes)
        voting_hear(k->count, told);
}

/* The voter has promised a higher ballot, or uses another voter set. */
static void take_refusal(struct key_store *store, struct context *c, struct turn *t,
                         const struct keys_told *told)
{
    struct proposer *k = &store->keeper;

    k->refused_n++;
    acceptor_learn_set(c, t, told->voters);
    if (k->set != c->catalog.voters.stamp && k->phase == PROPOSER_READ) {
        put_back(k); /* retry with the new set */
        rest(k);
        return;
    }
    if (told->promised.round > k->round)
        k->round = told->promised.round;
    if (k->phase == PROPOSER_READ)
        give_way(store, t);
    else
        k->reigns = false; /* this decision may still succeed, but the next needs a new ballot */
}

static void take_answer(struct key_store *store, struct context *c, struct turn *t,
                        const struct keys_told *told)
{
    struct proposer *k = &store->keeper;

    if (k->set && !told->set) /* from an earlier version without voter sets */
        return;
    if (told->members > k->known)
        k->known = told->members;
    if (told->refused) {
        take_refusal(store, c, t, told);
        return;
    }
    k->answered_n++;
    k->differ = k->differ || (k->all && told->members != quorum_of(&c->catalog).known);
    if (k->phase == PROPOSER_READ)
        take_read(k, t, told);
}

void proposer_told(struct key_store *store, struct context *c, struct turn *t,
                   const struct incoming *in)
{
    struct keys_told told;
    struct arena mem = {0};
    struct wire_error err;

    if (keys_told_decode(&told, in->payload, &mem, &err) == 0 &&
        proposer_poll_hear(&store->keeper, in)) {
        take_answer(store, c, t, &told);
        c->keys_dirty = true;
    }
    arena_deinit(&mem);
}

/* ---- timeouts and scheduling ---- */

static void end_late(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *k = &store->keeper;
    struct arena mem = {0};

    switch (k->phase) {
    case PROPOSER_READ:
        k->refusals += k->batch_n;
        fail_all(
            t, k->batch, &k->batch_n, FAIL_CODE_NO_MAJORITY,
            quorum_say(&mem, &c->catalog, "too few voters respond: ", "; nothing was changed"));
        rest(k);
        break;
    case PROPOSER_HOLD:
        lose(store, t);
        break;
    default:
        rest(k); /* already decided; the next prepare checks whether a majority committed it */
    }
    arena_deinit(&mem);
}

/* Fails the queued requests that have timed out, and all of them on the minority side of a partition. */
static void refuse(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *k = &store->keeper;
    struct arena mem = {0};
    bool waits = voters_stage(&c->catalog) != FIRST_START_OVER; /* usually for milliseconds */
    uint32_t kept = 0;

    if (k->queue_n && !waits && !quorum_lives(quorum_of(&c->catalog))) {
        k->refusals += k->queue_n;
        fail_all(t, k->queue, &k->queue_n, FAIL_CODE_NO_MAJORITY,
                 quorum_say(&mem, &c->catalog, "no majority: ", "; nothing was changed"));
    }
    /* A non-voter would not have its proposal on its own disk. */
    if (k->queue_n && !voters_have(&c->catalog, &c->self))
        fail_all(t, k->queue, &k->queue_n, FAIL_CODE_NOT_READY,
                 "another host coordinates this now: try again");
    for (uint32_t i = 0; i < k->queue_n; i++) {
        uint32_t one = 1;

        if (k->queue[i].until_us > t->now_us)
            k->queue[kept++] = k->queue[i];
        else
            fail_all(t, &k->queue[i], &one, FAIL_CODE_NO_MAJORITY,
                     waits ? quorum_say(&mem, &c->catalog, "no majority: ", "; nothing was changed")
                           : "it could not be decided in time: nothing was changed");
    }
    k->queue_n = kept;
    arena_deinit(&mem);
}

/* When this host must complete a value that is accepted but not committed. A client may already have been told that
 * it succeeded. */
static kith_time left_at(const struct key_store *store, const struct context *c)
{
    const struct proposer *k = &store->keeper;
    const struct acceptor *h = &store->holder;

    if (h->shown || !h->records_n || k->phase != PROPOSER_IDLE || k->queue_n ||
        !control_keys_is_keeper(c))
        return KITH_NEVER;
    return k->again_us > h->since_us + PROPOSER_LEFT ? k->again_us : h->since_us + PROPOSER_LEFT;
}

/* A prepare with an empty batch finds the unfinished value and completes it. */
static void finish_left(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *k = &store->keeper;

    if (t->now_us < left_at(store, c))
        return;
    k->again_us = t->now_us + PROPOSER_LEFT;
    if (!quorum_lives(quorum_of(&c->catalog)))
        return;
    make_lists(k, t);
    begin(store, c, t, /* changes= */ false);
}

/* Starts the next decision. Returns false if none can start now, and lowers *at_us to when to call again. */
static bool begin_next(struct key_store *store, struct context *c, struct turn *t, kith_time *at_us)
{
    struct proposer *k = &store->keeper;
    bool changes = voting_is_due(store, c, t, at_us);

    if (k->phase != PROPOSER_IDLE || (!changes && !k->queue_n))
        return false;
    if (!changes && voters_stage(&c->catalog) != FIRST_START_OVER) {
        *at_us = kith_time_min(*at_us, k->queue[0].until_us);
        return false;
    }
    if (t->now_us < k->again_us) {
        *at_us = kith_time_min(*at_us, k->again_us);
        return false;
    }
    make_lists(k, t);
    begin(store, c, t, changes);
    return true;
}

kith_time proposer_settle(struct key_store *store, struct context *c, struct turn *t)
{
    struct proposer *k = &store->keeper;
    kith_time at_us = KITH_NEVER;

    refuse(store, c, t);
    finish_left(store, c, t);
    do { /* a single voter completes all rounds without waiting */
        while (k->phase != PROPOSER_IDLE && proposer_has_enough(k))
            go_on(store, c, t);
    } while (begin_next(store, c, t, &at_us));
    if (k->phase == PROPOSER_IDLE)
        return kith_time_min(at_us, left_at(store, c));
    if (proposer_cannot_succeed(k))
        lose(store, t);
    else if (t->now_us >= k->until_us)
        end_late(store, c, t);
    else if (t->now_us >= k->asked_us + PROPOSER_RETRY)
        proposer_poll_send(store, c, t);
    if (k->phase == PROPOSER_IDLE)
        return t->now_us; /* queued requests can start now */
    return kith_time_min(k->until_us, k->asked_us + PROPOSER_RETRY);
}
