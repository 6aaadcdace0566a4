/* Simulates four pools for hours or weeks: readings, measurements, proposals, moves, their evaluation, and alerts. */
#include "addons/earn/proposal.h"

#include "addons/earn/notices.h"
#include "lib/base/mem.h"
#include "lib/base/rng.h"
#include "test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct world {
    struct terms terms;
    struct cashbook books[PROTOCOLS];
    struct earn_snapshot scene;
    struct desk desk;
    struct proposal proposal;
    struct notices notices;
    money rates[PROTOCOLS];
    worth pays[PROTOCOLS];        /* an hour, for the first unit */
    int64_t fades_ppm[PROTOCOLS]; /* each further one pays so much less than the one before */
    int64_t noise_ppm;
    struct rng rng;
};

static struct world *w;

static int begin(void **state)
{
    (void)state;
    w = mem_alloc(sizeof(*w));
    w->terms = (struct terms){.currency = "USD",
                              .threshold = 250000,
                              .gain_ppm = 50000,
                              .confidence_ppm = 800000,
                              .automatic = true,
                              .hold_s = HOUR_S,
                              .measure_s = HOUR_S,
                              .horizon_s = 90 * DAY_S,
                              .accounts_n = PROTOCOLS};
    w->scene = (struct earn_snapshot){.terms = &w->terms, .books = w->books, .now_s = 1785542400};
    for (int i = 0; i < PROTOCOLS; i++) {
        w->terms.pools[i] =
            (struct pool_terms){.service = {(char)('a' + i)}, .least = 1, .most = 40, .size = 1};
        w->terms.accounts[i] = (struct account){
            .name = {(char)('a' + i)}, .id = i + 1, .protocol = (enum protocol)i, .slot = -1};
        w->scene.statuses[i] =
            (struct earn_pool_status){.exists = true, .healthy = true, .units = 8};
        w->rates[i] = money_pow10(RATE_SCALE);
        w->books[i].earned = 1000 * money_pow10(adapters[i]->currency.scale); /* long before */
        w->pays[i] = MILLION;
    }
    return 0;
}

static int end(void **state)
{
    (void)state;
    mem_free(w);
    return 0;
}

static void look(void)
{
    desk_update(&w->desk, &w->scene, w->rates);
    proposal_make(&w->proposal, &w->desk, &w->scene, w->rates);
}

static void pass_hours(int n)
{
    while (n--) {
        w->scene.now_s += HOUR_S;
        for (size_t i = 0; i < PROTOCOLS; i++) {
            worth sum = 0, one = w->pays[i];

            for (int64_t k = 0; k < w->scene.statuses[i].units;
                 k++, one -= one * w->fades_ppm[i] / MILLION)
                sum += one;
            sum += sum * rng_between(&w->rng, -w->noise_ppm, w->noise_ppm) / MILLION;
            w->books[i].earned += money_rescale(sum, WORTH_SCALE, adapters[i]->currency.scale);
            w->books[i].at_s = w->books[i].next_s = w->scene.now_s;
        }
        look();
    }
}

static struct reallocation *apply(const int64_t *units)
{
    struct reallocation *r = proposal_begin(&w->proposal, &w->desk, &w->scene, units);

    for (struct move_task c; (c = reallocation_next(r)).kind != MOVE_TASK_NONE;
         reallocation_report(r, NULL)) {
        if (c.kind == MOVE_TASK_DO)
            w->scene.statuses[c.step->protocol].units = c.step->to;
    }
    look();
    return r;
}

static void refused_since(const char *words)
{
    look();
    assert_int_equal(w->proposal.verdict, VERDICT_REFUSED);
    if (!strstr(w->proposal.why, words))
        fail_msg("it is refused since %s", w->proposal.why);
}

/* Golem pays twice as much as the others, which cannot grow, and Storj half as much. */
static void unequal(void)
{
    w->terms.pools[PROTOCOL_GRASS].most = w->terms.pools[PROTOCOL_STREAMR].most = 8;
    w->pays[PROTOCOL_GOLEM] *= 2;
    w->pays[PROTOCOL_STORJ] /= 2;
    pass_hours(2);
}

static void test_no_automatic_move_without_history(void **state)
{
    (void)state;
    refused_since("no other allocation");
    unequal();
    assert_int_equal(w->proposal.hourly, 36 * MILLION); /* not what they had earned before */
    assert_int_equal(w->proposal.capacity, 32); /* what there is: so there is always a valid plan */
    assert_int_equal(w->proposal.best.units[PROTOCOL_GOLEM], 10);
    assert_int_equal(w->proposal.best.units[PROTOCOL_STORJ], 6);
    assert_int_equal(w->proposal.best.gain, 3 * MILLION);
    assert_int_equal(w->proposal.confidence_ppm, 0);
    assert_int_equal(w->proposal.verdict, VERDICT_OFFERED);
    strcpy(w->desk.tracks[0].outcomes, "11101");
    look();
    assert_int_equal(w->proposal.confidence_ppm, 800000);
    assert_int_equal(w->proposal.verdict, VERDICT_AUTOMATIC);
    w->terms.automatic = false;
    look();
    assert_int_equal(w->proposal.verdict, VERDICT_OFFERED);
}

static void test_each_check(void **state)
{
    (void)state;
    unequal();
    w->terms.threshold = 3 * MILLION;
    refused_since("threshold");
    w->terms.threshold = 0;
    w->terms.gain_ppm = 90000;
    refused_since("too small relative to");
    w->terms.gain_ppm = 0;
    w->terms.capacity = 31;
    refused_since("the capacity is 31");
    w->terms.capacity = 0;
    for (int i = 0; i < MOVES_PER_HOUR_MAX; i++)
        *desk_add_move(&w->desk) =
            (struct reallocation){.at_s = w->scene.now_s, .state = MOVE_UNDONE};
    refused_since("in the last hour");
    pass_hours(1);
    assert_int_equal(w->proposal.verdict, VERDICT_OFFERED);
    w->terms.hold_s = 3 * HOUR_S;
    apply(NULL);
    pass_hours(2);
    assert_string_equal(w->proposal.why_excluded[PROTOCOL_GOLEM],
                        "it was changed a short while ago");
    pass_hours(1);
    assert_null(w->proposal.why_excluded[PROTOCOL_GOLEM]);
    w->rates[PROTOCOL_GOLEM] = 0;
    w->scene.statuses[PROTOCOL_GRASS].healthy = false;
    look();
    assert_string_equal(w->proposal.why_excluded[PROTOCOL_GOLEM], "its rate is missing");
    assert_int_equal(w->proposal.best.units[PROTOCOL_GRASS], 8);
}

static void test_manual_allocations_are_validated(void **state)
{
    char why[REMARK_SIZE];

    (void)state;
    look();
    assert_true(proposal_allows(&w->proposal, &w->scene, (int64_t[]){15, 1, 8, 8}, why));
    assert_false(proposal_allows(&w->proposal, &w->scene, (int64_t[]){16, 0, 8, 8}, why));
    assert_false(proposal_allows(&w->proposal, &w->scene, (int64_t[]){8, 8, 8, 8}, why));
    assert_false(proposal_allows(&w->proposal, &w->scene, (int64_t[]){13, 13, 12, 12}, why));
    assert_string_equal(why, "that would be 50 points, and the capacity is 32");
    assert_int_equal(apply((int64_t[]){15, 1, 8, 8})->trial, PREDICTION_NONE);
}

static void test_the_return_depends_on_what_switching_costs(void **state)
{
    (void)state;
    unequal();
    w->terms.pools[PROTOCOL_GOLEM].vetting_s = 9 * DAY_S; /* a tenth of the horizon */
    look();
    assert_int_equal(w->proposal.best.cost, 400000);
    w->books[PROTOCOL_STORJ].last.held =
        8 * 216 * MILLION; /* 0.10 an hour for each node that goes */
    look();
    assert_int_equal(w->proposal.best.cost, 600000);
    w->books[PROTOCOL_STORJ].last.held *= 10; /* then another pool gives */
    look();
    assert_int_equal(w->proposal.best.units[PROTOCOL_STORJ], 8);
    assert_int_equal(w->proposal.best.units[PROTOCOL_GOLEM], 10);
}

static void test_proposal_is_evaluated_by_later_measurements(void **state)
{
    (void)state;
    unequal();
    const struct reallocation *r = apply(NULL);

    assert_int_equal(r->steps[0].protocol, PROTOCOL_STORJ); /* who gives goes first */
    assert_int_equal(r->trial, PREDICTION_OPEN);
    pass_hours(1);
    assert_int_equal(r->trial, PREDICTION_MET);
    r = apply(NULL);
    w->pays[PROTOCOL_GOLEM] = w->pays[PROTOCOL_GOLEM] * 10 / 12; /* there is no more demand */
    pass_hours(1);
    assert_int_equal(r->trial, PREDICTION_MISSED);
    assert_string_equal(w->desk.tracks[0].outcomes, "10");
    assert_true(w->proposal.best.units[PROTOCOL_GOLEM] < 12);
}

/* Proposals by their confidence, in steps of ten points. */
struct tenth {
    int64_t made, came_true, said_ppm;
};

/* Demand wanders, and now and then one protocol becomes another market. Every proposal is carried out. */
static void pass_weeks(int weeks, struct tenth tenths[11])
{
    for (int hour = 0; hour < weeks * 7 * 24; hour++) {
        size_t i = rng_below(&w->rng, PROTOCOLS);
        int64_t ppm = w->proposal.confidence_ppm;

        w->pays[i] += w->pays[i] * rng_between(&w->rng, -20000, 20000) / MILLION;
        if (!rng_below(&w->rng, 24))
            w->pays[i] = rng_between(&w->rng, MILLION / 5, 3 * MILLION);
        const struct reallocation *r = w->proposal.verdict != VERDICT_REFUSED ? apply(NULL) : NULL;

        pass_hours(1);
        if (!r || !ppm)
            continue;
        assert_true(r->trial == PREDICTION_MET || r->trial == PREDICTION_MISSED);
        tenths[ppm / 100000].made++;
        tenths[ppm / 100000].said_ppm += ppm;
        tenths[ppm / 100000].came_true += r->trial == PREDICTION_MET;
    }
}

/* Four clusters that start without history, with random hourly noise of up to 1 %, 4 %, 16 % and 64 %. */
static void test_confidence_matches_the_success_rate(void **state)
{
    long weeks = getenv("KITH_WEEKS") ? strtol(getenv("KITH_WEEKS"), NULL, 10) : 400;
    uint64_t seed = getenv("KITH_SEED") ? strtoull(getenv("KITH_SEED"), NULL, 10) : 1;
    struct tenth tenths[11] = {{0}};
    int64_t judged = 0;

    for (unsigned cluster = 0; cluster < 4; cluster++) {
        begin(state);
        rng_seed(&w->rng, 4 * seed + cluster);
        w->noise_ppm = 10000 << (2 * cluster);
        for (size_t i = 0; i < PROTOCOLS; i++)
            w->fades_ppm[i] = rng_between(&w->rng, 20000, 150000);
        pass_weeks((int)weeks / 4, tenths);
        end(state);
    }
    for (const struct tenth *t = tenths; t < tenths + 11; t++) {
        if (!t->made)
            continue;
        int64_t said = t->said_ppm / t->made, was = t->came_true * MILLION / t->made;

        print_message("confidence %4.1f %%: %4.1f %% of %d came true\n", (double)said / 1e4,
                      (double)was / 1e4, (int)t->made);
        if (t->made >= 100) { /* fewer stray by ten points by chance alone */
            assert_in_range(was + 100000, said, said + 200000);
            judged += t->made;
        }
    }
    assert_true(judged > weeks);
}

static bool news(void)
{
    look();
    return notices_update(&w->notices, &w->desk, &w->scene, &w->proposal, w->rates);
}

static void test_an_alert_is_raised_once_until_it_clears(void **state)
{
    const struct notice *all = w->notices.all;

    (void)state;
    unequal();
    assert_true(news());
    assert_false(news());
    assert_string_equal(all[0].kind, "opportunity");
    w->terms.pools[PROTOCOL_STORJ].low = 5 * MILLION;
    w->books[0].last.health = NODE_AT_RISK;
    cashbook_add_failure(&w->books[1], "it did not answer in time", w->scene.now_s);
    assert_true(news() && w->notices.all_n == 3);
    assert_string_equal(all[1].kind, "disqualification");
    assert_string_equal(all[2].kind, "low");
    strcpy(w->books[0].last.remark, "another cause");
    assert_true(news() && !all[1].toggled);
    assert_string_equal(all[1].text, "another cause");
    for (int i = 0; i < 2 * NOTICES_MAX; i++) {
        w->books[1].failures = 2;
        assert_true(news());
        assert_string_equal(all[w->notices.all_n - 1].kind, "disconnected");
        w->books[1].failures = 0;
        assert_true(news() && all[w->notices.all_n - 1].cleared_s);
    }
    assert_true(w->notices.all_n == NOTICES_MAX && !all[2].cleared_s);
    w->scene.now_s += HOUR_S;
    assert_non_null(strstr(account_problem(&w->scene, 0), "no host polls it"));
}

static void test_rates(void **state)
{
    (void)state;
    assert_true(
        rates_read(w->rates, "USD",
                   bytes_str("{\"GLM\": \"0.25\", \"DATA\": 1e-2, \"POINTS\": -1, \"USD\": 7}")));
    assert_true(w->rates[PROTOCOL_GOLEM] == 250000000000 &&
                w->rates[PROTOCOL_STREAMR] == 10000000000);
    assert_true(w->rates[PROTOCOL_GRASS] == 0 &&
                w->rates[PROTOCOL_STORJ] == money_pow10(RATE_SCALE));
    assert_false(rates_read(w->rates, "EUR", bytes_str("<html>")));
    assert_true(w->rates[PROTOCOL_STORJ] == 0);
}

#define STORY(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {STORY(test_no_automatic_move_without_history),
                                       STORY(test_each_check),
                                       STORY(test_manual_allocations_are_validated),
                                       STORY(test_the_return_depends_on_what_switching_costs),
                                       STORY(test_proposal_is_evaluated_by_later_measurements),
                                       cmocka_unit_test(test_confidence_matches_the_success_rate),
                                       STORY(test_an_alert_is_raised_once_until_it_clears),
                                       STORY(test_rates)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
