#include "lib/base/mem.h"
#include "sim/baseline/rival.h"
#include "sim/baseline/swim.h"

#include "test.h"

#include <string.h>

#define MEMBERS 10

/* One real member. The test acts as all the others. */
struct lone {
    struct rng rng;
    struct swim *swim;
    struct swim_out out;
    kith_time now_us;
};

static struct lone *lone_new(bool lifeguard)
{
    struct lone *l = mem_alloc(sizeof(*l));
    rng_seed(&l->rng, 7);
    l->swim = swim_new(0, MEMBERS, lifeguard, &l->rng);
    return l;
}

static void lone_free(struct lone *l)
{
    swim_free(l->swim);
    swim_out_deinit(&l->out);
    mem_free(l);
}

static void hear(struct lone *l, uint32_t kind, uint32_t from, uint32_t number,
                 const struct swim_update *news)
{
    struct swim_frame f = {.kind = kind, .from = from, .seq = number, .updates_n = news != NULL};
    if (news)
        f.updates[0] = *news;
    swim_receive(l->swim, &f, l->now_us, &l->out);
}

/* Runs for `for_us`. Every member except `silent` answers pings. Returns the number of frames of `kind`. */
static size_t run(struct lone *l, kith_time for_us, uint32_t silent, uint32_t kind)
{
    kith_time end_us = l->now_us + for_us;
    size_t n = 0;
    while (swim_deadline(l->swim) <= end_us) {
        l->now_us = swim_deadline(l->swim);
        swim_on_timer(l->swim, l->now_us, &l->out);
        for (size_t i = 0; i < l->out.messages_n; i++) {
            struct swim_message letter = l->out.messages[i];
            n += letter.frame.kind == kind;
            if (letter.frame.kind == SWIM_PING && letter.to != silent)
                hear(l, SWIM_ACK, letter.to, letter.frame.seq, NULL);
        }
        l->out.messages_n = 0;
    }
    l->now_us = end_us;
    return n;
}

static bool holds_for_dead(const struct lone *l, uint32_t member)
{
    bool dead = false;
    for (size_t i = 0; i < l->out.views_n; i++) {
        if (l->out.views[i].member == member)
            dead = !l->out.views[i].alive;
    }
    return dead;
}

static void silent_member_is_probed_indirectly_suspected_then_dead(void **unused)
{
    (void)unused;
    struct lone *l = lone_new(false);
    size_t asked = 0;
    for (int i = 0; i < MEMBERS && asked == 0; i++)
        asked = run(l, KITH_SEC, 3, SWIM_PING_REQ);
    assert_int_equal(asked, SWIM_INDIRECT);
    run(l, 3 * KITH_SEC, 3, SWIM_PING);
    assert_false(holds_for_dead(l, 3));
    run(l, 3 * KITH_SEC, 3, SWIM_PING); /* four periods for ten members */
    assert_true(holds_for_dead(l, 3));
    assert_int_equal(l->out.views_n, 1);
    struct swim_update alive = {.member = 3, .incarnation = 1, .state = SWIM_ALIVE, .by = 3};
    hear(l, SWIM_UPDATES_ONLY, 5, 0, &alive);
    assert_false(holds_for_dead(l, 3));
    lone_free(l);
}

static void lifeguard_waits_longer_until_others_confirm(void **unused)
{
    (void)unused;
    struct lone *l = lone_new(true);
    struct swim_update suspect = {.member = 4, .state = SWIM_SUSPECT, .by = 5};
    hear(l, SWIM_UPDATES_ONLY, 5, 0, &suspect);
    run(l, 20 * KITH_SEC, MEMBERS, SWIM_PING);
    assert_false(holds_for_dead(l, 4)); /* 24 s while only one says so */
    for (suspect.by = 6; suspect.by < 8; suspect.by++)
        hear(l, SWIM_UPDATES_ONLY, 6, 0, &suspect);
    run(l, KITH_SEC, MEMBERS, SWIM_PING);
    assert_true(holds_for_dead(l, 4));
    lone_free(l);
}

static void suspected_member_refutes(void **unused)
{
    (void)unused;
    struct lone *l = lone_new(false);
    struct swim_update suspect = {.member = 0, .incarnation = 6, .state = SWIM_SUSPECT, .by = 5};
    hear(l, SWIM_PING, 5, 1, &suspect);
    assert_int_equal(l->out.messages_n, 1);
    const struct swim_frame *answer = &l->out.messages[0].frame;
    assert_int_equal(answer->kind, SWIM_ACK);
    assert_int_equal(answer->updates_n, 1);
    assert_int_equal(answer->updates[0].state, SWIM_ALIVE);
    assert_int_equal(answer->updates[0].incarnation, 7);
    lone_free(l);
}

/* One of sixty simulated members loses power. All must detect that, by the same criteria as for Kith's detector. */
static void swim_cluster_detects_a_failure(void **unused)
{
    (void)unused;
    const struct scenario_range victim = {17, 17};
    const struct scenario_fault power = {
        .at_us = 5 * KITH_SEC, .kind = SCENARIO_POWER, .who = {.list = &victim, .list_n = 1}};
    const struct scenario scenario = {.faults = &power, .faults_n = 1};
    for (int way = 0; way < 4; way++) {
        struct world_options o = {.rival = way & 1 ? WORLD_SWIM : WORLD_LIFEGUARD,
                                  .datagrams = way & 2,
                                  .peers = 60,
                                  .seed = 3,
                                  .until_us = 40 * KITH_SEC,
                                  .scenario = &scenario};
        struct world_result result;
        rival_run(&o, &result);
        for (size_t i = 0; i < result.measured.rows_n; i++) {
            const struct measure_row *row = &result.measured.rows[i];
            if (strcmp(row->name, "death_known") != 0)
                continue;
            assert_int_equal(row->n, 59);
            assert_int_equal(row->missing, 0);
            assert_true(row->max > 4000);
        }
        assert_int_equal(result.violations_n, 0);
        world_result_deinit(&result);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(silent_member_is_probed_indirectly_suspected_then_dead),
        cmocka_unit_test(lifeguard_waits_longer_until_others_confirm),
        cmocka_unit_test(suspected_member_refutes),
        cmocka_unit_test(swim_cluster_detects_a_failure),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
