#include "client/libkith/cache_tier.h"

#include "test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static long get(struct tier *t, unsigned key, char *out)
{
    return tier_get(t, tier_hash(t, &key, sizeof(key)), &key, sizeof(key), out, 8,
                    /* now_us= */ 50);
}

static void put(struct tier *t, unsigned key, const char *value, int64_t until_us)
{
    tier_put(t, tier_hash(t, &key, sizeof(key)), &key, sizeof(key), value, strlen(value), until_us);
}

static void values_stay_until_they_expire(void **state)
{
    (void)state;
    struct tier *t = tier_new(100, 1 << 20);
    char out[8] = "";
    unsigned key = 1;
    put(t, 1, "one", INT64_MAX);
    put(t, 2, "two", 50);
    put(t, 3, "a long value", 51);
    assert_int_equal(get(t, 1, out), 3);
    assert_memory_equal(out, "one", 3);
    assert_int_equal(get(t, 2, out), -1); /* expired */
    assert_int_equal(get(t, 3, out), 12); /* of which 8 bytes fit */
    assert_memory_equal(out, "a long v", 8);
    put(t, 1, "other", INT64_MAX);
    assert_int_equal(get(t, 1, out), 5);
    assert_int_equal(tier_count(t), 2);
    tier_drop(t, tier_hash(t, &key, sizeof(key)), &key, sizeof(key));
    assert_int_equal(get(t, 1, out), -1);
    tier_clear(t);
    assert_int_equal(tier_count(t), 0);
    tier_free(t);
}

/* Many keys that are read once do not evict the few hot keys, which can be listed. */
static void hot_keys_stay(void **state)
{
    (void)state;
    struct tier *t = tier_new(1024, 1 << 20);
    char out[8];
    unsigned here = 0;
    for (unsigned round = 0; round < 20; round++) {
        for (unsigned key = 0; key < 200; key++) {
            if (get(t, key, out) < 0)
                put(t, key, "hot", INT64_MAX);
        }
    }
    for (unsigned key = 1000; key < 21000; key++) {
        if (get(t, key, out) < 0)
            put(t, key, "cold", INT64_MAX);
    }
    for (unsigned key = 0; key < 200; key++)
        here += get(t, key, out) >= 0;
    assert_true(here >= 190);
    tier_free(t);
}

static void count_hot(void *arg, const void *key, size_t len)
{
    unsigned which;
    assert_int_equal(len, sizeof(which));
    memcpy(&which, key, sizeof(which));
    ((unsigned *)arg)[0]++;
    ((unsigned *)arg)[1] += which < 50;
}

static void hottest_keys_are_reported(void **state)
{
    (void)state;
    struct tier *t = tier_new(4096, 1 << 20);
    char out[8];
    unsigned told[2] = {0};
    for (unsigned key = 0; key < 1000; key++) {
        put(t, key, "value", INT64_MAX);
        for (int times = key < 50 ? 100 : 1; times; times--)
            get(t, key, out);
    }
    tier_visit_hottest(t, 50, count_hot, told);
    assert_int_equal(told[0], 50);
    assert_true(told[1] >= 45);
    tier_free(t);
}

static void bytes_are_bounded(void **state)
{
    (void)state;
    struct tier *t = tier_new(1 << 16, 1 << 20);
    static char value[10000];
    for (unsigned key = 0; key < 1000; key++)
        tier_put(t, tier_hash(t, &key, sizeof(key)), &key, sizeof(key), value, sizeof(value),
                 INT64_MAX);
    assert_true(tier_count(t) > 90 && tier_count(t) <= 105);
    tier_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(values_stay_until_they_expire),
        cmocka_unit_test(hot_keys_stay),
        cmocka_unit_test(hottest_keys_are_reported),
        cmocka_unit_test(bytes_are_bounded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
