/*
 * A command is delivered one to five times, and its executor fails in each way at each simulation step. The command
 * must take effect once or fail with a reason, and no peer may see it half applied. A test run covers every
 * KITH_STRIDE-th combination, and `scripts/soak graph` covers all. KITH_CASE selects one.
 */
#include "core/control/commands/cmd_txn.h"
#include "core/control/commands/executor.h"

#include "command_helpers.h"
#include "core/state/merge.h"

#include <stdlib.h>

#define NODES       3u
#define DELIVERIES  5u
#define DEADLINE_MS 8000
#define STRIDE      53 /* a prime, so that it meets all kinds */

enum loss {
    LOSS_PERMANENT,
    LOSS_RESTARTS,     /* before anybody finds it dead */
    LOSS_RETURNS_LATE, /* after the deadline, with what it had stored and told nobody */
    LOSS_CUT_OFF,      /* it lives on, alone, until after the deadline */
    LOSS_OF_MAJORITY,  /* another host goes with it, until after the deadline */
    LOSSES,
};

struct story {
    struct world *w;
    unsigned number, deliveries, delivered, victim;
    bool batch; /* else it is a plain command, which the peer that is asked carries out */
    struct ulid id;
    struct service_spec specs[2];
};

#define CHECK(s, condition)                                                                        \
    do {                                                                                           \
        if (!(condition))                                                                          \
            fail_msg("%s: KITH_CASE=%u test-control-executor", #condition, (s)->number);           \
    } while (0)

static unsigned number_of(const char *name, unsigned otherwise)
{
    const char *text = getenv(name);

    return text ? (unsigned)strtoul(text, NULL, 10) : otherwise;
}

/* To the next host that is there, as a client does that has had no answer. */
static void deliver(struct story *s)
{
    struct batch_step step = {.specs = s->specs, .specs_n = 2, .deadline_ms = DEADLINE_MS};
    unsigned node = (s->victim + s->delivered++) % NODES;

    while (!s->w->nodes[node].up)
        node = (node + 1) % NODES;
    if (s->batch)
        ask(s->w, node, WIRE_SUBMIT_BATCH,
            &(struct submit_batch){.id = s->id, .steps = &step, .steps_n = 1});
    else
        world_apply_id(s->w, node, s->specs, 2, &s->id);
}

/* The command changes web and creates db. */
static void never_half(const struct story *s)
{
    for (unsigned k = 0; k < NODES; k++) {
        if (!s->w->nodes[k].up)
            continue;
        const struct service *db = world_service(s->w, k, "db");

        CHECK(s, (count_of(s->w, k, "web") == 2) == (db && db->row.desired == DESIRED_RUNNING));
    }
}

static void step(struct story *s)
{
    world_step(s->w);
    never_half(s);
}

static void go_on(struct story *s, kith_time for_us)
{
    for (kith_time until_us = s->w->now_us + for_us; s->w->now_us < until_us;)
        step(s);
}

/* What anti-entropy does between hosts that reach each other. */
static void repair(struct world *w)
{
    for (unsigned k = 0; k < NODES * NODES; k++) {
        struct node *from = &w->nodes[k / NODES], *to = &w->nodes[k % NODES];

        if (from == to || !from->up || !to->up)
            continue;
        struct turn t = world_begin(to);

        for (unsigned table = 1; !table_is_invalid((enum table_id)table); table++) {
            const struct row *row =
                state_first_any(from->state, (enum table_id)table, (struct bytes){0});

            for (; row; row = state_next_any(from->state, row, (struct bytes){0}))
                (void)state_merge(to->state, row->record);
        }
        world_finish(to, &t);
    }
}

static void silence(struct story *s, bool on)
{
    for (unsigned k = 0; k < NODES; k++)
        s->w->nodes[s->victim].cut_from[k] = s->w->nodes[k].cut_from[s->victim] =
            on && k != s->victim;
}

static void lose(struct story *s, enum loss loss)
{
    if (loss == LOSS_RETURNS_LATE) {
        silence(s, true);
        for (unsigned k = 0; k < 3; k++)
            step(s);
        silence(s, false);
    }
    if (loss == LOSS_RESTARTS)
        world_restart(s->w, s->victim);
    else if (loss == LOSS_CUT_OFF)
        world_isolate(s->w, s->victim);
    else
        world_power_off(s->w, s->victim);
    if (loss == LOSS_OF_MAJORITY)
        world_power_off(s->w, (s->victim + 1) % NODES);
}

static void bring_back(struct story *s, enum loss loss)
{
    silence(s, false);
    for (unsigned k = 0; k < NODES && loss != LOSS_PERMANENT; k++) {
        if (s->w->nodes[k].up)
            world_revive(s->w, k);
        else
            world_restart(s->w, k);
    }
    repair(s->w);
}

static uint32_t versions_of(const struct node *n, const struct service *service)
{
    struct bytes id = ulid_bytes(&service->id);
    uint32_t count = 0;

    for (const struct row *row = state_first(n->state, TABLE_ID_SPEC, id); row;
         row = state_next(n->state, row, id))
        count++;
    return count;
}

static uint32_t times_accepted(struct story *s, unsigned node)
{
    const struct command_info *step =
        command(s->w, node, cmd_txn_derive_id(&s->id, DERIVED_STEP, 0));
    uint32_t count = 0;

    for (uint32_t k = 0; k < step->history_n; k++)
        count += step->history[k].state == COMMAND_STATE_ACCEPTED;
    return count;
}

/* Returns how it ended. */
static enum command_state judge(struct story *s, unsigned node)
{
    const struct node *n = &s->w->nodes[node];
    enum command_state state = state_of(s->w, node, s->id);
    const struct service *web = world_service(s->w, node, "web"),
                         *db = world_service(s->w, node, "db");

    if (state < COMMAND_STATE_DONE)
        world_complain(s->w, "it has ended");
    CHECK(s, state >= COMMAND_STATE_DONE);
    CHECK(s, command_state_reason(command(s->w, node, s->id)).len > 0);
    if (s->batch)
        CHECK(s, times_accepted(s, node) == (state != COMMAND_STATE_EXPIRED));
    if (state == COMMAND_STATE_DONE)
        CHECK(s,
              db && web->count.count == 2 && versions_of(n, web) == 2 && versions_of(n, db) == 1);
    else /* it never began, or was undone since it was not well by its deadline */
        CHECK(s, s->batch && !db && web->count.count == 1 && world_with(s->w, "web", "new") == 0);
    return state;
}

static void begin(struct story *s)
{
    struct world *w = s->w = world_new(NODES);
    struct ulid keeper;

    (void)apply(w, world_mode("web", 1, "old"));
    world_until(w, world_healthy(w, 0, "web") == 1, 10 * KITH_SEC);
    s->id = (struct ulid){{1, 2, 3, 4, 5, 6, 7}};
    s->specs[0] = world_mode("web", 2, "new");
    s->specs[1] = world_spec("db", 1, NULL);
    assert_true(kv_server_find_proposer(&w->nodes[0].control->context, &keeper));
    while (!ulid_equal(&w->nodes[s->victim].id, &keeper))
        s->victim++;
    deliver(s);
}

/* Returns the number of steps, without faults, until all hosts see the command as done. */
static unsigned steps_of(bool batch)
{
    struct story s = {.batch = batch};
    unsigned steps = 0;

    for (begin(&s); state_of(s.w, (s.victim + 1) % NODES, s.id) != COMMAND_STATE_DONE; steps++)
        step(&s);
    world_free(s.w);
    return steps + 10;
}

static enum command_state play(unsigned number)
{
    struct story s = {
        .number = number, .batch = number % 2, .deliveries = 1 + number / 2 % DELIVERIES};
    enum loss loss = (enum loss)(number / 2 / DELIVERIES % LOSSES);
    unsigned at = number / 2 / DELIVERIES / LOSSES;

    begin(&s);
    if (s.deliveries > 2) /* at the same moment at another host */
        deliver(&s);
    for (unsigned k = 0; k < at; k++)
        step(&s);
    lose(&s, loss);
    while (s.delivered < s.deliveries) {
        deliver(&s);
        go_on(&s, (s.delivered - 1) * 300 * KITH_MS);
    }
    go_on(&s, DEADLINE_MS * KITH_MS + KITH_SEC);
    bring_back(&s, loss);
    for (unsigned k = 0; k < 60 && state_of(s.w, (s.victim + 2) % NODES, s.id) < COMMAND_STATE_DONE;
         k++)
        go_on(&s, 3 * KITH_SEC);
    go_on(&s, 15 * KITH_SEC); /* an undo takes its time, and nothing else may follow */
    enum command_state state = judge(&s, (s.victim + 2) % NODES);

    for (unsigned k = 0; k < NODES; k++)
        CHECK(&s, !s.w->nodes[k].up || judge(&s, k) == state);
    world_free(s.w);
    return state;
}

static void command_takes_effect_once_or_fails_with_a_reason(void **state)
{
    (void)state;
    unsigned steps[2] = {steps_of(false), steps_of(true)}, ended[COMMAND_STATE_EXPIRED + 1] = {0};
    unsigned per_step = 2 * DELIVERIES * LOSSES, stride = number_of("KITH_STRIDE", STRIDE);

    if (getenv("KITH_CASE")) {
        (void)play(number_of("KITH_CASE", 0));
        return;
    }
    for (unsigned number = 0; number < per_step * steps[1]; number += stride) {
        if (number / per_step < steps[number % 2])
            ended[play(number)]++;
    }
    print_message(
        "lost at each of %u steps (%u for a plain command): %u done, %u failed and undone, %u expired\n",
        steps[1], steps[0], ended[COMMAND_STATE_DONE], ended[COMMAND_STATE_FAILED],
        ended[COMMAND_STATE_EXPIRED]);
    assert_true(ended[COMMAND_STATE_DONE] > 0 &&
                ended[COMMAND_STATE_FAILED] + ended[COMMAND_STATE_EXPIRED] > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(command_takes_effect_once_or_fails_with_a_reason)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
