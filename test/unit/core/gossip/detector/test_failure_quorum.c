#include "core/gossip/detector/failure_quorum.h"

#include "test.h"

static void quorum_is_seven_of_ten_or_all_of_few_observers(void **unused)
{
    (void)unused;
    static const size_t need[] = {0, 1, 2, 3, 4, 5, 6, 6, 6, 7, 7};
    for (size_t observers = 0; observers <= 10; observers++)
        assert_int_equal(failure_quorum_size(observers, observers), need[observers]);
}

static void five_reports_suffice_when_some_observers_are_silent(void **unused)
{
    (void)unused;
    static const size_t need[] = {0, 1, 2, 3, 4, 5, 5, 5, 6, 7};
    for (size_t left = 0; left < 10; left++)
        assert_int_equal(failure_quorum_size(10, left), need[left]);
    /* With few observers from the start, all of them are required. */
    assert_int_equal(failure_quorum_size(FAILURE_QUORUM_UNANIMOUS, FAILURE_QUORUM_UNANIMOUS - 1),
                     FAILURE_QUORUM_UNANIMOUS - 1);
    assert_int_equal(
        failure_quorum_size(FAILURE_QUORUM_UNANIMOUS + 1, FAILURE_QUORUM_UNANIMOUS + 1),
        FAILURE_QUORUM_UNANIMOUS);
}

static void failure_reports_expire(void **unused)
{
    (void)unused;
    static const struct ulid observers[] = {{"ann"}, {"bob"}, {"eve"}}, self = {"self"};
    struct probe_state w = {.id = {"suspect"}};
    probe_state_set_observers(&w, observers, 3, &self, KITH_SEC);
    kith_time now_us = 100 * KITH_SEC;
    w.observers[0].report = w.observers[1].report = OBSERVED_FAILED;
    w.observers[2].report = OBSERVED_ALIVE;
    w.observers[0].reported_us = w.observers[1].reported_us = w.observers[2].reported_us = now_us;
    assert_int_equal(failure_quorum_votes(&w, now_us), 2);
    w.observers[1].reported_us = now_us - KITH_MIN;
    assert_int_equal(failure_quorum_votes(&w, now_us), 1);
}

/* What `from` tells of the suspect, and that another told it the same. */
static void told(struct failure_quorum *j, struct probe_state *w, kith_time now_us,
                 const struct ulid *from, bool missing, const struct ulid *other)
{
    struct turn t = {.now_us = now_us};
    struct incoming in = {.who = {.id = *from}};
    struct probe_miss m = {
        .target = w->id, .missing = missing, .observers = other, .observers_n = other != NULL};
    failure_quorum_on_report(j, &t, &in, &m, w);
}

static void indirect_report_counts_until_a_direct_one_arrives(void **unused)
{
    (void)unused;
    static const struct ulid seats[] = {{"ann"}, {"bob"}, {"eve"}}, self = {"self"}, none = {"zoe"};
    struct gossip_ctx core = {0};
    struct failure_quorum j = {.core = &core};
    struct probe_state w = {.id = {"suspect"}};
    kith_time now_us = 100 * KITH_SEC;
    probe_state_set_observers(&w, seats, 3, &self, KITH_SEC);
    told(&j, &w, now_us, &seats[0], true, &seats[1]);
    assert_int_equal(failure_quorum_votes(&w, now_us), 2);
    told(&j, &w, now_us, &seats[0], true, &none); /* no observer */
    assert_int_equal(failure_quorum_votes(&w, now_us), 2);

    /* It takes it back itself: what others heard before that counts no more. */
    told(&j, &w, now_us, &seats[1], false, NULL);
    assert_int_equal(failure_quorum_votes(&w, now_us), 1);
    told(&j, &w, now_us, &seats[2], true, &seats[1]);
    assert_int_equal(failure_quorum_votes(&w, now_us), 2);

    /* A second-hand report expires sooner than an observer's own report. */
    told(&j, &w, now_us + 3 * KITH_SEC, &seats[0], true, &seats[1]);
    assert_int_equal(failure_quorum_votes(&w, now_us + 3 * KITH_SEC), 3);
    assert_int_equal(failure_quorum_votes(&w, now_us + 5 * KITH_SEC), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(quorum_is_seven_of_ten_or_all_of_few_observers),
        cmocka_unit_test(five_reports_suffice_when_some_observers_are_silent),
        cmocka_unit_test(failure_reports_expire),
        cmocka_unit_test(indirect_report_counts_until_a_direct_one_arrives),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
