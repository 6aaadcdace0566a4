/* The streams of declared queues and of results. */
#include "addons/bus/jobs/queue_stream.h"

#include "addons/bus/jobs/queue_report.h"
#include "lib/base/rehearsal_names.h"
#include "lib/base/subject.h"
#include "test.h"

static void only_own_streams_and_consumers_are_recognized(void **state)
{
    (void)state;
    json_t *own = json_pack("{s:o}", "config", queue_stream_config("shop:mail", "shop:mail", 3));
    json_t *foreign = json_pack("{s:{s:s}}", "config", "description", "{\"tries\": 1}");
    json_t *consumer = json_pack("{s:o}", "config",
                                 queue_stream_consumer_config(&(struct handler_spec){.tries = 3}));
    json_t *settings = queue_stream_declared_settings(consumer);

    assert_true(queue_stream_is_own(own) && !queue_stream_is_own(foreign));
    assert_null(queue_stream_declared_settings(foreign));
    assert_int_equal(json_integer_value(json_object_get(settings, "tries")), 3);
    json_decref(own);
    json_decref(foreign);
    json_decref(consumer);
    json_decref(settings);
}

static void a_full_stream_keeps_results_for_a_shorter_time(void **state)
{
    (void)state;
    json_t *info = json_pack("{s:o, s:{s:i, s:s}}", "config",
                             queue_stream_results_config(bytes_str("shop"), 1), "state", "messages",
                             1, "first_ts", "1970-01-01T00:01:30.123456789Z");

    assert_int_equal(queue_stream_results_kept_since_ms(info, 100000),
                     100000 - RESULT_RETENTION / KITH_MS);
    json_object_set_new(json_object_get(info, "state"), "bytes", json_integer(128 << 20));
    assert_int_equal(queue_stream_results_kept_since_ms(info, 100000), 90123);
    json_decref(info);
}

/* The oldest result was 1 ms old at the audit. The job was queued after it, and has waited for 5 s. */
static void a_job_is_pending_although_a_full_stream_has_only_new_results(void **state)
{
    (void)state;
    struct bytes owner = bytes_str("shop");
    struct ulid waiting = result_id_make(owner, 101000, 1, (struct job_origin){0});
    struct ulid evicted = result_id_make(owner, 99000, 1, (struct job_origin){0});
    json_t *report = queue_report_new();
    struct arena mem = {0};

    queue_report_add(report,
                     &(struct reported_queue){.name = queue_stream_results_name(owner, &mem),
                                              .kept_since_ms = 99999});
    struct result_horizon horizon = queue_report_horizon(report, owner, 106000);

    assert_int_equal(result_id_explain_absence(&waiting, owner, horizon), RESULT_PENDING);
    assert_int_equal(result_id_explain_absence(&evicted, owner, horizon), RESULT_EXPIRED);
    json_decref(report);
    arena_deinit(&mem);
}

static void only_a_scratch_stack_loses_its_jobs(void **state)
{
    (void)state;
    struct arena mem = {0};
    struct bytes stack = rehearsal_name_make(bytes_str("shop"), &(struct ulid){{1}}, &mem);
    const char *scratch = arena_printf(&mem, BYTES_FMT ":mail", BYTES_ARG(stack));

    assert_true(queue_stream_is_obsolete("shop:mail", 0, KITH_HOUR));
    assert_false(queue_stream_is_obsolete("shop:mail", 0, KITH_MIN));
    assert_false(queue_stream_is_obsolete("shop:mail", 1, 1000 * KITH_HOUR));
    assert_false(queue_stream_is_obsolete("KITH-CALLS", 0, KITH_HOUR));
    assert_true(queue_stream_is_obsolete(scratch, 1, KITH_MIN));
    assert_false(queue_stream_is_obsolete(scratch, 1, KITH_SEC));
    arena_deinit(&mem);
}

static void unused_streams_of_results_are_deleted(void **state)
{
    (void)state;
    struct arena mem = {0};
    const char *lone = queue_stream_results_name(bytes_str("service.web"), &mem);
    const char *scratch = queue_stream_results_name(
        rehearsal_name_make(bytes_str("shop"), &(struct ulid){{1}}, &mem), &mem);

    assert_true(subject_is_stream(bytes_str(lone)));
    assert_true(queue_stream_results_are_obsolete(lone, 0, KITH_HOUR));
    assert_false(queue_stream_results_are_obsolete(lone, 0, KITH_MIN));
    assert_false(queue_stream_results_are_obsolete(lone, 1, 1000 * KITH_HOUR));
    assert_true(queue_stream_results_are_obsolete(scratch, 1, KITH_HOUR));
    assert_false(queue_stream_results_are_obsolete(scratch, 1, KITH_MIN));
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_own_streams_and_consumers_are_recognized),
        cmocka_unit_test(a_full_stream_keeps_results_for_a_shorter_time),
        cmocka_unit_test(a_job_is_pending_although_a_full_stream_has_only_new_results),
        cmocka_unit_test(unused_streams_of_results_are_deleted),
        cmocka_unit_test(only_a_scratch_stack_loses_its_jobs),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
