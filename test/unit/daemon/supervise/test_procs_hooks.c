/* The pre-start and pre-stop hooks of real processes. */
#include "test.h"

#include "hosting.h"
#include "rig.h"
#include "workload/runtime/rundir.h"
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

static struct hook_spec script(struct bytes argv[3], const char *text, uint32_t timeout_ms)
{
    argv[0] = bytes_str("/bin/sh");
    argv[1] = bytes_str("-c");
    argv[2] = bytes_str(text);
    return (struct hook_spec){.argv = argv, .argv_n = 3, .timeout_ms = timeout_ms};
}

static void service_sees_the_result_of_its_start_hook(void **state)
{
    (void)state;
    struct host h;
    struct bytes argv[3];
    host_init(&h);
    h.before_start =
        script(argv, "echo prepares; sleep 1000 & echo $! > left; echo 5 > ready", 10000);
    start_script(&h, 1, "kill -0 $(cat left) 2>/dev/null && echo alive; exit $(cat ready)");
    assert_int_equal(await_exit(&h, 1), 5);
    assert_true(has_output(&h, 1, "prepares"));
    assert_false(has_output(&h, 1, "alive")); /* what it left is gone */
    host_deinit(&h);
}

static void start_and_fail(struct host *h, int64_t status, const char *why)
{
    static const char *const argv[] = {"/bin/echo", "runs"};
    start_argv(h, 1, argv, 2);
    struct report *r = host_await(h, EVENT_STARTED);
    if (!bytes_equal_str(r->event.started.why, why))
        print_message(BYTES_FMT "\n", BYTES_ARG(r->event.started.why));
    assert_true(bytes_equal_str(r->event.started.why, why));
    assert_int_equal(r->event.started.pid, 0);
    assert_int_equal(r->event.started.hook_status, status);
    report_free(r);
    assert_false(has_output(h, 1, "runs"));
}

static void failed_start_hook_prevents_the_start(void **state)
{
    (void)state;
    struct host h;
    struct bytes argv[3];
    host_init(&h);
    h.before_start = script(argv, "echo no database; exit 3", 10000);
    start_and_fail(&h, 3, "before_start exited with status 3");
    assert_true(has_output(&h, 1, "no database"));
    host_deinit(&h);
}

static void failed_start_hook_can_be_retried_immediately(void **state)
{
    (void)state;
    struct host h;
    struct bytes argv[3];
    host_init(&h);
    h.before_start = script(argv, "exit 7", 10000);
    for (unsigned i = 0; i < 20; i++)
        start_and_fail(&h, 7, "before_start exited with status 7");
    host_deinit(&h);
}

static void start_hook_has_a_timeout(void **state)
{
    (void)state;
    struct host h;
    struct bytes argv[3];
    host_init(&h);
    h.before_start = script(argv, "sleep 1000", 100);
    start_and_fail(&h, -SIGKILL, "before_start was killed: it took longer than 100 ms");
    host_deinit(&h);
}

static void stop_signal_waits_for_the_stop_hook(void **state)
{
    (void)state;
    struct host h;
    struct bytes argv[3];
    host_init(&h);
    h.before_stop = script(argv, "echo says goodbye; sleep 0.1; touch gone", 10000);
    start_script(
        &h, 1, "trap 'test -e gone && exit 4; exit 5' TERM; echo up; while :; do sleep 0.02; done");
    await_output(&h, 1, "up");
    send_signal(&h, 1, SIGTERM);
    assert_int_equal(await_exit(&h, 1), 4);
    assert_true(has_output(&h, 1, "says goodbye"));
    host_deinit(&h);
}

static void hung_stop_hook_does_not_block_the_stop(void **state)
{
    (void)state;
    struct host h;
    struct bytes argv[3];
    host_init(&h);
    h.before_stop = script(argv, "trap '' TERM; while :; do sleep 1; done", 100);
    start_script(&h, 1, "echo up; exec sleep 1000");
    await_output(&h, 1, "up");
    send_signal(&h, 1, SIGTERM);
    assert_int_equal(await_exit(&h, 1), -SIGTERM);
    argv[0] = bytes_str("/no/such/program");
    start_script(&h, 2, "echo up; exec sleep 1000");
    await_output(&h, 2, "up");
    send_signal(&h, 2, SIGTERM);
    assert_int_equal(await_exit(&h, 2), -SIGTERM);
    assert_true(has_output(&h, 2, "before_stop: cannot run /no/such/program"));
    host_deinit(&h);
}

static void daemon_restarted_during_a_hook_adopts_the_instance(void **state)
{
    (void)state;
    static const char *const program[] = {"/bin/sh", "-c", "echo runs; exit 6"};
    struct host h;
    struct bytes argv[3];
    host_init(&h);
    h.before_start = script(argv, "echo prepares; while ! test -e go; do sleep 0.02; done", 60000);
    start_argv(&h, 1, program, 3);
    await_output(&h, 1, "prepares");
    host_close(&h);
    host_open(&h);
    assert_int_equal(h.found.count, 1);
    assert_true(h.found.items[0].running);
    char path[RUNDIR_PATH_MAX];
    snprintf(path, sizeof path, "%s/data/api/0/go", h.data);
    close(creat(path, 0644));
    assert_int_equal(await_exit(&h, 1), 6);
    host_deinit(&h);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(service_sees_the_result_of_its_start_hook),
        cmocka_unit_test(failed_start_hook_prevents_the_start),
        cmocka_unit_test(failed_start_hook_can_be_retried_immediately),
        cmocka_unit_test(start_hook_has_a_timeout),
        cmocka_unit_test(stop_signal_waits_for_the_stop_hook),
        cmocka_unit_test(hung_stop_hook_does_not_block_the_stop),
        cmocka_unit_test(daemon_restarted_during_a_hook_adopts_the_instance),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
