#include "core/gossip/topics/topic_metrics.h"

#include "test.h"

#include <stdio.h>

static void quantiles_are_at_most_a_fifth_too_high(void **unused)
{
    (void)unused;
    struct topic_metrics *m = topic_metrics_new();
    struct topic_counters *t = topic_metrics_get(m, bytes_str("load/eu"));
    struct arena mem = {0};
    const struct topic_info *infos;

    for (int i = 1; i <= 1000; i++)
        topic_metrics_add_latency(t, i * 10);
    t->received = 1000;
    assert_int_equal(topic_metrics_list(m, &mem, &infos), 1);
    assert_true(bytes_equal_str(infos[0].topic, "load/eu"));
    assert_in_range(infos[0].p50_us, 5000, 6250);
    assert_in_range(infos[0].p99_us, 9900, 10000);
    assert_int_equal(infos[0].max_us, 10000);
    arena_deinit(&mem);
    topic_metrics_free(m);
}

static void out_of_range_latencies_are_counted(void **unused)
{
    (void)unused;
    struct topic_metrics *m = topic_metrics_new();
    struct arena mem = {0};
    const struct topic_info *infos;
    struct topic_counters *t = topic_metrics_get(m, bytes_str("a"));

    topic_metrics_add_latency(t, -5 * 1000000); /* the other's clock is ahead */
    topic_metrics_add_latency(t, INT64_MAX);
    assert_int_equal(topic_metrics_list(m, &mem, &infos), 1);
    assert_true(infos[0].p50_us <= 1);
    assert_int_equal(infos[0].max_us, INT64_MAX);
    arena_deinit(&mem);
    topic_metrics_free(m);
}

static void topics_beyond_the_limit_share_one_entry(void **unused)
{
    (void)unused;
    struct topic_metrics *m = topic_metrics_new();
    struct arena mem = {0};
    const struct topic_info *infos;
    char name[16];

    for (int i = 0; i < 1000; i++) {
        snprintf(name, sizeof(name), "t.%d", i);
        topic_metrics_get(m, bytes_str(name))->published++;
    }
    assert_int_equal(topic_metrics_list(m, &mem, &infos), TOPIC_METRICS_MAX + 1);
    assert_int_equal(infos[TOPIC_METRICS_MAX].topic.len, 0);
    assert_int_equal(infos[TOPIC_METRICS_MAX].published, 1000 - TOPIC_METRICS_MAX);
    arena_deinit(&mem);
    topic_metrics_free(m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(quantiles_are_at_most_a_fifth_too_high),
        cmocka_unit_test(out_of_range_latencies_are_counted),
        cmocka_unit_test(topics_beyond_the_limit_share_one_entry),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
