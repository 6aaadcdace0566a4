#include "core/gossip/topics/topic_dedup.h"

#include "test.h"

static const struct token_rate rate = {.per_second = 1000000, .burst = 1000000};

static struct ulid id_of(uint32_t n)
{
    return (struct ulid){{(uint8_t)(n >> 8), (uint8_t)n, 1}};
}

static enum topic_dedup_result take(struct topic_dedup *s, uint32_t origin, uint32_t boot,
                                    uint64_t seq)
{
    struct ulid o = id_of(origin), b = id_of(boot);
    return topic_dedup_record(s, &o, &b, seq, rate, KITH_SEC);
}

static void a_message_is_new_once(void **unused)
{
    (void)unused;
    struct topic_dedup *s = topic_dedup_new();
    for (uint64_t seq = 1; seq < 3 * TOPIC_DEDUP_WINDOW; seq += 3)
        assert_int_equal(take(s, 1, 1, seq), TOPIC_DEDUP_NEW);
    for (uint64_t seq = 1; seq < 3 * TOPIC_DEDUP_WINDOW; seq += 3)
        assert_int_equal(take(s, 1, 1, seq), TOPIC_DEDUP_DUPLICATE);
    /* A late message within the window is still new. */
    assert_int_equal(take(s, 1, 1, 3 * TOPIC_DEDUP_WINDOW - 4), TOPIC_DEDUP_NEW);
    assert_int_equal(take(s, 1, 1, 3 * TOPIC_DEDUP_WINDOW - 4), TOPIC_DEDUP_DUPLICATE);
    assert_int_equal(take(s, 1, 1, TOPIC_DEDUP_WINDOW), TOPIC_DEDUP_DUPLICATE);
    /* Far ahead: all before is out of the window. */
    assert_int_equal(take(s, 1, 1, UINT64_MAX), TOPIC_DEDUP_NEW);
    assert_int_equal(take(s, 1, 1, UINT64_MAX), TOPIC_DEDUP_DUPLICATE);
    assert_int_equal(take(s, 1, 1, UINT64_MAX - 5), TOPIC_DEDUP_NEW);
    assert_int_equal(take(s, 1, 1, 2), TOPIC_DEDUP_DUPLICATE);
    topic_dedup_free(s);
}

static void origins_are_tracked_separately(void **unused)
{
    (void)unused;
    struct topic_dedup *s = topic_dedup_new();
    for (uint32_t origin = 1; origin <= 50; origin++)
        assert_int_equal(take(s, origin, 1, 7), TOPIC_DEDUP_NEW);
    for (uint32_t origin = 1; origin <= 50; origin++)
        assert_int_equal(take(s, origin, 1, 7), TOPIC_DEDUP_DUPLICATE);
    topic_dedup_free(s);
}

static void restart_resets_the_window_and_makes_old_messages_stale(void **unused)
{
    (void)unused;
    struct topic_dedup *s = topic_dedup_new();
    assert_int_equal(take(s, 1, 1, 1), TOPIC_DEDUP_NEW);
    assert_int_equal(take(s, 1, 2, 1), TOPIC_DEDUP_NEW);
    assert_int_equal(take(s, 1, 1, 2), TOPIC_DEDUP_STALE);
    assert_int_equal(take(s, 1, 2, 1), TOPIC_DEDUP_DUPLICATE);
    topic_dedup_free(s);
}

static void an_origin_gets_no_more_than_its_budget(void **unused)
{
    (void)unused;
    struct topic_dedup *s = topic_dedup_new();
    const struct token_rate small = {.per_second = 10, .burst = 5};
    struct ulid one = id_of(1), two = id_of(2);
    uint32_t taken = 0;
    for (uint64_t seq = 1; seq <= 100; seq++)
        taken += topic_dedup_record(s, &one, &one, seq, small, KITH_SEC) == TOPIC_DEDUP_NEW;
    assert_int_equal(taken, 5);
    assert_int_equal(topic_dedup_record(s, &two, &two, 1, small, KITH_SEC), TOPIC_DEDUP_NEW);
    assert_int_equal(topic_dedup_record(s, &one, &one, 101, small, 2 * KITH_SEC), TOPIC_DEDUP_NEW);
    topic_dedup_free(s);
}

/* With more origins than the limit, the least recently seen one is evicted, and memory does not grow. */
static void the_quietest_origin_is_forgotten_first(void **unused)
{
    (void)unused;
    struct topic_dedup *s = topic_dedup_new();
    for (uint32_t origin = 0; origin < TOPIC_DEDUP_ORIGINS; origin++)
        take(s, origin, 1, 1);
    assert_int_equal(take(s, 0, 1, 1), TOPIC_DEDUP_DUPLICATE);
    assert_int_equal(take(s, TOPIC_DEDUP_ORIGINS, 1, 1), TOPIC_DEDUP_NEW);
    assert_int_equal(take(s, 0, 1, 1), TOPIC_DEDUP_DUPLICATE);
    assert_int_equal(take(s, 1, 1, 1), TOPIC_DEDUP_NEW); /* was forgotten */
    topic_dedup_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_message_is_new_once),
        cmocka_unit_test(origins_are_tracked_separately),
        cmocka_unit_test(restart_resets_the_window_and_makes_old_messages_stale),
        cmocka_unit_test(an_origin_gets_no_more_than_its_budget),
        cmocka_unit_test(the_quietest_origin_is_forgotten_first),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
