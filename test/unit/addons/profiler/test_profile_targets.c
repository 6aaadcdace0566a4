#include "addons/profiler/profile_targets.h"

#include "test.h"

static struct ulid new_session(void)
{
    return (struct ulid){{1}};
}

static void each_running_instance_is_a_target_once(void **state)
{
    (void)state;
    struct instance_info items[] = {
        {.id = {{1}}, .service = bytes_str("web"), .slot = bytes_str("0"), .pid = 10},
        {.id = {{2}}, .service = bytes_str("web"), .slot = bytes_str("1")}};
    struct instances instances = {.instances = items, .instances_n = 2};
    struct profile_targets all = {.duration_ms = 100, .new_session = new_session};

    assert_null(profile_targets_add(&all, "web", &instances));
    assert_null(profile_targets_add(&all, "web/0", &instances));
    assert_null(profile_targets_add(&all, "kithd/h1", &instances));
    assert_int_equal(all.count, 2);
    assert_string_equal(all.items[0].name, "web/0");
    assert_true(all.items[1].request.daemon);
    profile_targets_deinit(&all);
}

static void output_is_collected_until_the_exit_or_three_timeouts(void **state)
{
    (void)state;
    struct profile_targets all = {.duration_ms = 100, .new_session = new_session};
    struct profile_target *good = &all.items[0], *silent = &all.items[1];
    struct buf why = {0};

    assert_null(profile_targets_add(&all, "a", &(struct instances){0}));
    assert_null(profile_targets_add(&all, "b", &(struct instances){0}));
    profile_target_receive(good, WIRE_EXEC_RESPONSE,
                           &(struct exec_response){.output = bytes_str("{\"x\":")});
    assert_int_equal(good->request.output_offset, 5);
    assert_int_equal(good->request.profile_ms, 0); /* it must not start again */
    profile_target_receive(good, WIRE_EXEC_RESPONSE,
                           &(struct exec_response){.output = bytes_str("1}"), .exited = true});
    json_t *profile = profile_target_result(good, &why);

    assert_string_equal(json_string_value(json_object_get(profile, "name")), "a");
    for (int i = 0; i < 3; i++) {
        assert_false(silent->done);
        profile_target_receive(silent, WIRE_FAILED, NULL);
    }
    assert_null(profile_target_result(silent, &why));
    assert_true(bytes_starts(buf_bytes(&why), bytes_str("its host does not respond")));
    json_decref(profile);
    buf_deinit(&why);
    profile_targets_deinit(&all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_running_instance_is_a_target_once),
        cmocka_unit_test(output_is_collected_until_the_exit_or_three_timeouts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
