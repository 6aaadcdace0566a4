/* Real processes under kith-run: start, stop, kill and adoption. */
#include "test.h"

#include "daemon/actor_message.h"
#include "hosting.h"
#include "lib/os/clock.h"
#include "lib/os/procfs.h"
#include "rig.h"
#include "workload/runtime/outlog_reader.h"
#include "workload/runtime/rundir.h"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

/* ---- stories ---- */

static void exit_status_is_reported_and_output_is_kept(void **state)
{
    (void)state;
    struct host h;
    host_init(&h);
    start_script(&h, 1, "echo hello; echo there >&2; pwd; exit 7");
    assert_int_equal(await_exit(&h, 1), 7);
    await_output(&h, 1, "hello\n");
    await_output(&h, 1, "there\n"); /* another pipe, so in any order */
    await_output(&h, 1, "/data/api/0\n");
    struct effect clean = {.kind = EFFECT_CLEAN, .clean = hosted_id(1)};
    host_ask(&h, &clean);
    await_output(&h, 1, "hello\n");
    await_output(&h, 1, "there\n");
    host_deinit(&h);
}

static void death_by_signal_is_reported(void **state)
{
    (void)state;
    struct host h;
    host_init(&h);
    start_script(&h, 1, "kill -SEGV $$");
    assert_int_equal(await_exit(&h, 1), -SIGSEGV);
    host_deinit(&h);
}

static void missing_program_is_reported_and_leaves_nothing(void **state)
{
    (void)state;
    struct host h;
    host_init(&h);
    const char *argv[] = {"/no/such/program"};
    start_argv(&h, 1, argv, 1);
    struct report *r = host_await(&h, EVENT_STARTED);
    assert_int_equal(r->event.started.pid, 0);
    assert_true(r->event.started.why.len > 0);
    assert_non_null(memmem(r->event.started.why.data, r->event.started.why.len, "/no/such", 8));
    assert_false(r->event.started.host_fault);
    report_free(r);
    host_close(&h);
    host_open(&h);
    assert_int_equal(h.found.count, 0);
    host_deinit(&h);
}

/* Creates a file where a directory is needed, so that writes fail as on a full disk. */
static void block(const char *dir, const char *name)
{
    char path[RUNDIR_PATH_MAX];
    assert_true(rundir_path(path, dir, name, NULL));
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fclose(file);
}

static void cannot_be_started_here(struct host *h, unsigned n)
{
    const char *argv[] = {"/bin/true"};
    start_argv(h, n, argv, 1);
    struct report *r = host_await(h, EVENT_STARTED);
    assert_int_equal(r->event.started.pid, 0);
    assert_true(r->event.started.host_fault);
    report_free(r);
}

static void write_failure_is_reported_as_a_host_fault(void **state)
{
    (void)state;
    struct host h;
    char run[RUNDIR_PATH_MAX];
    struct ulid second = hosted_id(2);
    host_init(&h);
    block(h.data, "data");
    cannot_be_started_here(&h, 1); /* as kith-run says */
    assert_true(rundir_path(run, h.data, "run", NULL));
    block(run, ulid_text(&second).s);
    cannot_be_started_here(&h, 2); /* and kithd itself */
    host_deinit(&h);
}

static void a_stop_signal_is_passed_on_and_the_process_may_take_its_time(void **state)
{
    (void)state;
    struct host h;
    host_init(&h);
    start_script(&h, 1,
                 "trap 'echo ending; exit 3' TERM; echo ready; while :; do sleep 0.05; done");
    await_output(&h, 1, "ready");
    send_signal(&h, 1, SIGTERM);
    assert_int_equal(await_exit(&h, 1), 3);
    await_output(&h, 1, "ending");
    host_deinit(&h);
}

static void kill_includes_all_descendants(void **state)
{
    (void)state;
    struct host h;
    host_init(&h);
    /* A daemon of its own session, whose parent has ended: only the subreaper still has it. */
    pid_t pid = start_script(&h, 1,
                             "trap '' TERM\n"
                             "(setsid sh -c 'trap \"\" TERM; echo daemon=$$; sleep 1000' &)\n"
                             "sleep 1000; sleep 1000");
    await_output(&h, 1, "daemon=");
    pid_t daemon = number_in_output(&h, 1, "daemon=");
    send_signal(&h, 1, SIGKILL);
    assert_int_equal(await_exit(&h, 1), -SIGKILL);
    assert_int_equal(procfs_start_time(pid), 0);
    assert_int_equal(procfs_start_time(daemon), 0);
    host_deinit(&h);
}

static void leftover_children_end_with_the_process(void **state)
{
    (void)state;
    struct host h;
    host_init(&h);
    start_script(&h, 1, "setsid sleep 1000 & echo left=$!; sleep 0.2");
    await_output(&h, 1, "left=");
    pid_t left = number_in_output(&h, 1, "left=");
    assert_int_equal(await_exit(&h, 1), 0);
    assert_int_equal(procfs_start_time(left), 0);
    host_deinit(&h);
}

static void killing_kith_run_kills_all_its_processes(void **state)
{
    (void)state;
    struct host h;
    host_init(&h);
    pid_t pid = start_script(&h, 1, "setsid sleep 1000 & echo far=$!; sleep 1000");
    await_output(&h, 1, "far=");
    pid_t far = number_in_output(&h, 1, "far=");
    kill(runner_of(&h, 1), SIGKILL);
    assert_int_equal(await_exit(&h, 1), INT64_MIN);
    await_gone(pid);
    await_gone(far);
    host_deinit(&h);
}

static void a_restarted_kithd_adopts_what_runs(void **state)
{
    (void)state;
    struct host h;
    host_init(&h);
    pid_t pid = start_script(&h, 1, "trap 'exit 4' TERM; echo ready; while :; do sleep 0.05; done");
    await_output(&h, 1, "ready");
    host_close(&h);
    host_open(&h);
    assert_int_equal(h.found.count, 1);
    struct found_instance *f = &h.found.items[0];
    assert_true(f->running);
    assert_false(f->stop_requested);
    assert_int_equal(f->pid, pid);
    assert_int_equal(f->ports_n, 1);
    assert_int_equal(f->ports[0].port, 20001);
    send_signal(&h, 1, SIGTERM);
    assert_int_equal(await_exit(&h, 1), 4);
    host_deinit(&h);
}

static void restarted_kithd_learns_which_processes_are_stopping(void **state)
{
    (void)state;
    struct host h;
    host_init(&h);
    start_script(&h, 1, "trap 'echo heard' TERM; echo ready; while :; do sleep 0.05; done");
    await_output(&h, 1, "ready");
    send_signal(&h, 1, SIGTERM);
    await_output(&h, 1, "heard");
    host_close(&h);
    host_open(&h);
    assert_int_equal(h.found.count, 1);
    assert_true(h.found.items[0].running);
    assert_true(h.found.items[0].stop_requested);
    send_signal(&h, 1, SIGKILL);
    (void)await_exit(&h, 1);
    host_deinit(&h);
}

static void a_restarted_kithd_learns_how_processes_ended_meanwhile(void **state)
{
    (void)state;
    struct host h;
    host_init(&h);
    pid_t pid = start_script(&h, 1, "sleep 0.3; exit 9");
    pid_t runner = runner_of(&h, 1);
    host_close(&h);
    await_gone(pid);
    await_gone(runner);
    waitpid(runner, NULL, 0);
    host_open(&h);
    assert_int_equal(h.found.count, 1);
    assert_false(h.found.items[0].running);
    assert_int_equal(h.found.items[0].exit_status, 9);
    struct effect clean = {.kind = EFFECT_CLEAN, .clean = hosted_id(1)};
    host_ask(&h, &clean);
    host_close(&h);
    host_open(&h);
    assert_int_equal(h.found.count, 0);
    host_deinit(&h);
}

static void a_recycled_pid_is_not_adopted_and_not_harmed(void **state)
{
    (void)state;
    struct host h;
    host_init(&h);
    start_script(&h, 1, "sleep 1000");
    pid_t runner = runner_of(&h, 1);
    char run[RUNDIR_PATH_MAX], dir[RUNDIR_PATH_MAX];
    struct ulid id = hosted_id(1);
    rundir_path(run, h.data, "run", NULL);
    rundir_path(dir, run, ulid_text(&id).s, NULL);
    struct run_state s;
    assert_true(rundir_read_state(dir, &s, &h.mem));
    host_close(&h);
    kill(runner, SIGKILL);
    waitpid(runner, NULL, 0);

    /* Its pids belong to somebody else by now: to this test. */
    s.runner_pid = s.pid = (uint32_t)getpid();
    struct buf out = {0};
    run_state_encode(&out, &s);
    assert_int_equal(rundir_write(dir, "state", buf_bytes(&out), false), 0);
    buf_deinit(&out);
    host_open(&h);
    assert_int_equal(h.found.count, 1);
    assert_false(h.found.items[0].running);
    assert_true(h.found.items[0].exit_status == INT64_MIN);
    host_deinit(&h);
}

static void output_is_readable_once_the_start_is_reported(void **state)
{
    (void)state;
    struct host h;
    char run[RUNDIR_PATH_MAX], dir[RUNDIR_PATH_MAX];
    struct ulid id = hosted_id(1);
    struct outlog_reader reader;
    host_init(&h);
    start_script(&h, 1, "sleep 0.3");
    rundir_path(run, h.data, "run", NULL);
    rundir_path(dir, run, ulid_text(&id).s, NULL);
    assert_true(outlog_reader_open(&reader, dir));
    outlog_reader_close(&reader);
    await_exit(&h, 1);
    host_deinit(&h);
}

static void the_same_instance_is_not_started_twice(void **state)
{
    (void)state;
    struct host h;
    host_init(&h);
    start_script(&h, 1, "sleep 1000");
    const char *argv[] = {"/bin/true"};
    start_argv(&h, 1, argv, 1);
    struct report *r = host_await(&h, EVENT_STARTED);
    assert_int_equal(r->event.started.pid, 0);
    report_free(r);
    send_signal(&h, 1, SIGKILL);
    await_exit(&h, 1);
    host_deinit(&h);
}

static void nothing_leaks_over_many_starts(void **state)
{
    (void)state;
    struct host h;
    host_init(&h);
    int before = 0;
    while (waitpid(-1, NULL, 0) > 0)
        ; /* what daemons of earlier tests did not stay for */
    for (unsigned n = 1; n <= 20; n++) {
        start_script(&h, n, "exit 0");
        await_exit(&h, n);
        if (n == 2)
            before = rig_descriptors();
    }
    kith_time until_us = clock_now_us() + RIG_DEADLINE_US;
    while (rig_descriptors() > before && clock_now_us() < until_us)
        zmq_poll(NULL, 0, 5); /* the last one is closed just after it was told */
    assert_true(rig_descriptors() <= before);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1); /* no child, so no zombie */
    host_deinit(&h);
}

static void a_service_runs_as_the_unprivileged_user(void **state)
{
    (void)state;
    if (geteuid() != 0) {
        print_message("skipped: not root\n");
        skip();
    }
    struct host h = {.data = rig_temp_dir(), .config = {.default_user = "nobody"}};
    host_open(&h);
    start_script(&h, 1,
                 "id -un; test \"$(id -G)\" = \"$(id -G nobody)\" && touch mine && echo wrote; "
                 "echo home=$HOME; env | wc -l");
    assert_int_equal(await_exit(&h, 1), 0);
    await_output(&h, 1, "nobody\nwrote\nhome=");
    host_deinit(&h);
}

int main(void)
{
    signal(SIGPIPE, SIG_IGN);
    zsys_handler_set(NULL);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(exit_status_is_reported_and_output_is_kept),
        cmocka_unit_test(death_by_signal_is_reported),
        cmocka_unit_test(missing_program_is_reported_and_leaves_nothing),
        cmocka_unit_test(write_failure_is_reported_as_a_host_fault),
        cmocka_unit_test(a_stop_signal_is_passed_on_and_the_process_may_take_its_time),
        cmocka_unit_test(kill_includes_all_descendants),
        cmocka_unit_test(leftover_children_end_with_the_process),
        cmocka_unit_test(killing_kith_run_kills_all_its_processes),
        cmocka_unit_test(a_restarted_kithd_adopts_what_runs),
        cmocka_unit_test(restarted_kithd_learns_which_processes_are_stopping),
        cmocka_unit_test(a_restarted_kithd_learns_how_processes_ended_meanwhile),
        cmocka_unit_test(a_recycled_pid_is_not_adopted_and_not_harmed),
        cmocka_unit_test(output_is_readable_once_the_start_is_reported),
        cmocka_unit_test(the_same_instance_is_not_started_twice),
        cmocka_unit_test(nothing_leaks_over_many_starts),
        cmocka_unit_test(a_service_runs_as_the_unprivileged_user),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
