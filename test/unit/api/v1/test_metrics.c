#include "api/v1/metrics.h"
#include "api/v1/metrics_data.h"
#include "api/v1/metrics_json.h"
#include "lib/base/latency_buckets.h"

#include "../http/stand.h"
#include "core/wire/frame.h"
#include "test.h"

#include <string.h>

static struct stand s;

static void metric_names_follow_the_naming_rule(void **state)
{
    (void)state;
    const struct counter list[] = {
        {bytes_str("lane.member.queued"), 1},    {bytes_str("peer_steps"), 7},
        {bytes_str("lane.state.queued"), 2},     {bytes_str("gossip.probe_late_us"), 1500000},
        {bytes_str("lane.member.frames_in"), 3}, {bytes_str("services"), -1},
        {bytes_str("keys.voters"), 3},
    };
    struct arena mem = {0};
    struct buf out = {0};

    metrics_write_counters(&out, list, sizeof(list) / sizeof(list[0]), &mem);
    assert_string_equal(
        buf_cstr(&out),
        "# HELP kith_gossip_probe_late_seconds gossip.probe_late_us of kith host info, see docs/reference/metrics.md.\n"
        "# TYPE kith_gossip_probe_late_seconds gauge\n"
        "kith_gossip_probe_late_seconds 1.500000\n"
        "# HELP kith_keys_voters keys.voters of kith host info, see docs/reference/metrics.md.\n"
        "# TYPE kith_keys_voters gauge\n"
        "kith_keys_voters 3\n"
        "# HELP kith_keys_voters_total keys.voters of kith host info, see docs/reference/metrics.md.\n"
        "# TYPE kith_keys_voters_total counter\n"
        "kith_keys_voters_total 3\n"
        "# HELP kith_lane_frames_in_total By lane, see docs/reference/metrics.md.\n"
        "# TYPE kith_lane_frames_in_total counter\n"
        "kith_lane_frames_in_total{lane=\"member\"} 3\n"
        "# HELP kith_lane_queued By lane, see docs/reference/metrics.md.\n"
        "# TYPE kith_lane_queued gauge\n"
        "kith_lane_queued{lane=\"member\"} 1\n"
        "kith_lane_queued{lane=\"state\"} 2\n"
        "# HELP kith_peer_steps_total peer_steps of kith host info, see docs/reference/metrics.md.\n"
        "# TYPE kith_peer_steps_total counter\n"
        "kith_peer_steps_total 7\n"
        "# HELP kith_services services of kith host info, see docs/reference/metrics.md.\n"
        "# TYPE kith_services gauge\n"
        "kith_services -1\n");
    buf_deinit(&out);
    arena_deinit(&mem);
}

static void consul_endpoint_returns_metrics_as_json(void **state)
{
    (void)state;
    static const char text[] = "# HELP a A.\n# TYPE a gauge\na{b=\"c\\\"}=\",d=\"\"} -1\n"
                               "# HELP n N.\n# TYPE n_total counter\nn_total 1.500000\n"
                               "# HELP h H.\n# TYPE h histogram\nh_bucket{le=\"+Inf\"} 4\n"
                               "h_sum 2.5\nh_count 4\n";
    struct buf out = {0};

    metrics_write_json(&out, bytes_str(text), /* wall_us= */ 1 * KITH_SEC);
    assert_string_equal(
        buf_cstr(&out),
        "{\"Timestamp\":\"1970-01-01 00:00:01 +0000 UTC\","
        "\"Gauges\":[{\"Name\":\"a\",\"Value\":-1,\"Labels\":{\"b\":\"c\\\"}=\",\"d\":\"\"}}],"
        "\"Points\":[],"
        "\"Counters\":[{\"Name\":\"n_total\",\"Count\":1,\"Sum\":1.500000,\"Labels\":{}}],"
        "\"Samples\":[{\"Name\":\"h\",\"Count\":4,\"Sum\":2.5,\"Mean\":0.625000000,"
        "\"Labels\":{}}]}");
    buf_deinit(&out);
}

static int reply(enum wire_kind asked, enum wire_kind kind, const void *answer)
{
    struct buf payload = {0};

    assert_int_equal(s.x.call_kind, asked);
    wire_encode(&payload, frame_kind(kind)->type, answer);
    int status = (int)stand_reply(&s, kind, buf_bytes(&payload));

    buf_deinit(&payload);
    return status;
}

static void metrics_are_rendered_after_the_peer_responds(void **state)
{
    (void)state;
    struct lookup_endpoint e = stand_endpoint(1, &stand_a, ENDPOINT_HEALTH_CRITICAL);
    struct info info = {
        .id = stand_a, .name = bytes_str("a\"\\"), .version = bytes_str("1"), .uptime_ms = 1500};
    struct buf payload = {0};

    stand_init(&s);
    stand_tell(&s, "api", &e, 1);
    times_add(&s.hub.times, 100);
    times_add(&s.hub.times, 200);
    times_add(&s.hub.times, 2 * KITH_SEC);
    info_encode(&payload, &info);
    assert_int_equal(stand_get(&s, "/metrics"), 0);
    assert_int_equal(s.x.call_kind, WIRE_GET_INFO);
    assert_int_equal(stand_reply(&s, WIRE_INFO, buf_bytes(&payload)), 0);
    assert_int_equal(
        reply(WIRE_GET_METRICS_REPORT, WIRE_METRICS_REPORT, &(struct metrics_report){0}), 200);
    const char *body = stand_body(&s);

    assert_non_null(strstr(body, "\nkith_info{name=\"a\\\"\\\\\",node=\""));
    assert_non_null(strstr(body, "\nkith_uptime_seconds 1.500000\n"));
    assert_non_null(strstr(body, "\nkith_members{state=\"alive\"} 2\n"));
    assert_non_null(strstr(body, "\nkith_endpoints{health=\"critical\"} 1\n"));
    assert_non_null(strstr(body, "_bucket{le=\"0.000100\"} 1\n"));
    assert_non_null(strstr(body, "_bucket{le=\"0.000250\"} 2\n"));
    assert_non_null(strstr(body, "_bucket{le=\"1.000000\"} 2\n"));
    assert_non_null(strstr(body, "_bucket{le=\"+Inf\"} 3\n"));
    assert_non_null(strstr(body, "_sum 2.000300\n"));
    assert_non_null(strstr(body, "\nprocess_resident_memory_bytes "));
    buf_deinit(&payload);
    stand_deinit(&s);
}

static void only_copies_and_backups_that_exist_have_an_age(void **state)
{
    (void)state;
    const struct counter counters[] = {{bytes_str("volumes.replicated"), 1},
                                       {bytes_str("backups.services"), 2}};
    const struct copy_info copies[] = {
        {.host = bytes_str("b"), .up = true, .time_ms = 1, .age_ms = 4020},
        {.host = bytes_str("c"), .time_ms = 1, .age_ms = 90000},
        {.host = bytes_str("d"), .up = true}};
    const struct volume_metrics volumes[] = {{.name = bytes_str("plain")},
                                             {.name = bytes_str("rows"),
                                              .stack = bytes_str("shop"),
                                              .copies = copies,
                                              .copies_n = 3,
                                              .copies_wanted = 3}};
    const struct backup_metrics backups[] = {
        {.service = bytes_str("db"), .complete = true, .age_ms = 7000},
        {.service = bytes_str("half"), .age_ms = 1000}};
    const struct metrics_report report = {
        .volumes = volumes, .volumes_n = 2, .backups = backups, .backups_n = 2};

    stand_init(&s);
    assert_int_equal(stand_get(&s, "/metrics"), 0);
    assert_int_equal(reply(WIRE_GET_INFO, WIRE_INFO,
                           &(struct info){.id = stand_a, .counters = counters, .counters_n = 2}),
                     0);
    assert_int_equal(reply(WIRE_GET_METRICS_REPORT, WIRE_METRICS_REPORT, &report), 200);
    const char *body = stand_body(&s);

    assert_non_null(strstr(body, "\nkith_volumes_replicated 1\n"));
    assert_non_null(strstr(body, "\nkith_volume_copies_wanted{volume=\"rows\"} 3\n"));
    assert_non_null(strstr(body, "\nkith_volume_copies{volume=\"rows\"} 1\n"));
    assert_non_null(strstr(body,
                           "\nkith_volume_copy_age_seconds{volume=\"rows\",host=\"b\"} 4.020\n"
                           "kith_volume_copy_age_seconds{volume=\"rows\",host=\"c\"} 90.000\n#"));
    assert_non_null(strstr(body, "\nkith_backup_age_seconds{service=\"db\"} 7.000\n#"));
    assert_non_null(strstr(body, "\nkith_volume_available{volume=\"plain\"} 0\n"));
    assert_null(strstr(strstr(body, "plain") + 1, "plain"));
    stand_deinit(&s);
}

static void workloads_have_labels_units_and_cumulative_buckets(void **state)
{
    (void)state;
    const uint64_t responses[] = {0, 0, 3}, buckets[LATENCY_BUCKETS] = {1, 0, 2};
    const struct mesh_traffic traffic = {.service = bytes_str("web"),
                                         .stack = bytes_str("shop"),
                                         .ingress = true,
                                         .responses = responses,
                                         .responses_n = 3,
                                         .buckets = buckets,
                                         .buckets_n = LATENCY_BUCKETS,
                                         .sum_us = 9001};
    const struct certificate_metrics certificate = {
        .name = bytes_str("a.example"), .service = bytes_str("web"), .expires_ms = 5250};
    const struct queue_metrics queues[] = {
        {.name = bytes_str("a\"b"), .metric = bytes_str("dead"), .value = 4},
        {.name = bytes_str("log"), .stream = true, .metric = bytes_str("dead"), .value = 5}};
    static const char *const lines[] = {
        "\nkith_ingress_requests_total{service=\"web\",stack=\"shop\",class=\"2xx\"} 3\n#",
        "_bucket{service=\"web\",stack=\"shop\",le=\"0.0025\"} 1\n",
        "_bucket{service=\"web\",stack=\"shop\",le=\"+Inf\"} 3\n",
        "_sum{service=\"web\",stack=\"shop\"} 0.009001\n",
        "\nkith_certificate_expiry_timestamp_seconds{service=\"web\",name=\"a.example\"} 5.250\n",
        "\nkith_queue_dead_letters{queue=\"a\\\"b\"} 4\n",
        "\nkith_stream_dead_letters{stream=\"log\"} 5\n",
        "\nkith_metrics_omitted_objects 7\n"};
    struct buf out = {0};

    metrics_data_write(&out, &(struct metrics_report){.traffic = &traffic,
                                                      .traffic_n = 1,
                                                      .certificates = &certificate,
                                                      .certificates_n = 1,
                                                      .queues = queues,
                                                      .queues_n = 2,
                                                      .omitted = 7});
    for (size_t i = 0; i < sizeof(lines) / sizeof(*lines); i++)
        assert_non_null(strstr(buf_cstr(&out), lines[i]));
    assert_null(strstr(buf_cstr(&out), "\nkith_mesh_"));
    buf_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(metric_names_follow_the_naming_rule),
        cmocka_unit_test(consul_endpoint_returns_metrics_as_json),
        cmocka_unit_test(metrics_are_rendered_after_the_peer_responds),
        cmocka_unit_test(only_copies_and_backups_that_exist_have_an_age),
        cmocka_unit_test(workloads_have_labels_units_and_cumulative_buckets),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
