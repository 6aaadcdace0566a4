/* The files that a service defines for its processes, and how real processes are notified of changes. */
#include "test.h"

#include "daemon/supervise/execs.h"
#include "hosting.h"
#include "lib/os/clock.h"
#include "rig.h"
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static struct file_spec file(const char *path, const char *text)
{
    return (struct file_spec){.path = bytes_str(path), .text = bytes_str(text)};
}

static void renew(struct host *h, unsigned n, const struct file_spec *files, uint32_t files_n)
{
    struct effect e = {.kind = EFFECT_FILES, .files = {hosted_id(n), files, files_n}};
    host_ask(h, &e);
}

static void files_exist_before_anything_runs(void **state)
{
    (void)state;
    struct bytes check[] = {bytes_str("/bin/grep"), bytes_str("one"), bytes_str("a/b/c.conf")};
    struct file_spec files[] = {file("a/b/c.conf", "one\ntwo ${data}/x ${$}{y}\n"), file("d", "")};
    struct host h;
    files[0].mode = 0640;
    host_init(&h);
    h.files = files;
    h.files_n = 2;
    h.before_start = (struct hook_spec){check, 3, 10000};
    start_script(&h, 1, "cat a/b/c.conf; stat -c 'mode %a' a/b/c.conf d; ls -A a/b | wc -l");
    assert_int_equal(await_exit(&h, 1), 0);
    assert_true(has_output(&h, 1, "/data/api/0/x ${y}\n"));
    assert_true(has_output(&h, 1, "mode 640\n"));
    assert_true(has_output(&h, 1, "mode 644\n"));
    assert_true(has_output(&h, 1, "\n1\n")); /* nothing lies beside it */
    host_deinit(&h);
}

static void file_change_triggers_its_signal_or_command(void **state)
{
    (void)state;
    struct bytes command[] = {bytes_str("/bin/sh"), bytes_str("-c"),
                              bytes_str("echo reloads $(cat b) in $(basename $PWD); exit 3")};
    struct file_spec files[] = {file("a", "1"), file("b", "1"), file("c", "1")};
    struct host h;
    files[0].signal = 1;
    files[1].command = files[2].command = (struct hook_spec){command, 3, 10000};
    host_init(&h);
    h.files = files;
    h.files_n = 3;
    start_script(&h, 1, "trap 'echo hup $(cat a)' HUP; echo up; while :; do sleep 0.02; done");
    await_output(&h, 1, "up");
    files[0].text = bytes_str("2");
    renew(&h, 1, files, 3);
    await_output(&h, 1, "hup 2");
    assert_false(has_output(&h, 1, "reloads"));
    host_close(&h); /* a new daemon, which tells the same again */
    host_open(&h);
    renew(&h, 1, files, 3);
    files[1].text = files[2].text = bytes_str("3");
    renew(&h, 1, files, 3);
    await_output(&h, 1, "reload: /bin/sh exited with status 3");
    await_output(&h, 1, "reloads 3 in 0");
    struct report *r = read_output(&h, 1);
    const char *text = (const char *)r->event.log_read.data.data;
    size_t len = r->event.log_read.data.len;
    const char *first = memmem(text, len, "reloads", 7), *hup = memmem(text, len, "hup", 3);
    assert_null(memmem(first + 7, len - (size_t)(first + 7 - text), "reloads", 7));
    assert_null(memmem(hup + 3, len - (size_t)(hup + 3 - text), "hup", 3));
    report_free(r);
    send_signal(&h, 1, 9);
    await_exit(&h, 1);
    host_deinit(&h);
}

static void expect_reload_error(const char *script, uint32_t timeout_ms, const char *error)
{
    struct bytes command[] = {bytes_str("/bin/sh"), bytes_str("-c"), bytes_str(script)};
    struct file_spec one = file("a", "1");
    struct host h;
    one.command = (struct hook_spec){command, 3, timeout_ms};
    host_init(&h);
    h.files = &one;
    h.files_n = 1;
    start_script(&h, 1, "exec sleep 1000");
    one.text = bytes_str("2");
    renew(&h, 1, &one, 1);
    await_output(&h, 1, error);
    send_signal(&h, 1, 15);
    assert_int_equal(await_exit(&h, 1), -15);
    host_deinit(&h);
}

static void reload_command_has_a_timeout(void **)
{
    const char *error = "reload: /bin/sh was killed by signal 9";

    expect_reload_error("exec sleep 1000", 100, error);
    for (int round = 0; round < 5; round++) /* usually before the command has started */
        expect_reload_error("exec sleep 1000", 1, error);
}

static void reload_command_is_reported_with_its_own_signal(void **)
{
    expect_reload_error("kill -34 $$", 60000, "reload: /bin/sh was killed by signal 34");
}

/* A symlink planted by the program must not cause a write outside its directory. */
static void symlinks_cannot_escape_the_directory(void **state)
{
    (void)state;
    struct file_spec files[] = {file("out/passwd", "x"), file("inner", "new")};
    char script[512], path[512];
    struct host h;
    struct stat st;
    host_init(&h);
    h.files = files;
    snprintf(script, sizeof script, "mkdir %s/away; ln -s %s/away out; ln -s %s/away/f inner",
             h.data, h.data, h.data);
    start_script(&h, 1, script);
    assert_int_equal(await_exit(&h, 1), 0);
    h.files_n = 2;
    static const char *const program[] = {"/bin/true"};
    start_argv(&h, 2, program, 1);
    struct report *r = host_await(&h, EVENT_STARTED);
    assert_int_equal(r->event.started.pid, 0);
    assert_non_null(memmem(r->event.started.why.data, r->event.started.why.len, "out/passwd", 10));
    assert_false(r->event.started.host_fault);
    report_free(r);
    h.files = &files[1]; /* a link in its own place is replaced */
    h.files_n = 1;
    start_script(&h, 3, "cat inner");
    assert_int_equal(await_exit(&h, 3), 0);
    assert_true(has_output(&h, 3, "new"));
    snprintf(path, sizeof path, "%s/away/passwd", h.data);
    assert_int_not_equal(stat(path, &st), 0);
    snprintf(path, sizeof path, "%s/away/f", h.data);
    assert_int_not_equal(stat(path, &st), 0);
    host_deinit(&h);
}

static bool check_deadline_after_kill(void)
{
    struct host h;
    struct pollset set;
    struct buf payload = {0};
    struct bytes argv[] = {bytes_str("/bin/sleep"), bytes_str("20")};
    zsock_t *responses;
    bool end = false;
    host_init(&h);
    start_script(&h, 1, "exec sleep 1000");
    pollset_init(&set);
    zsock_t *sender = zsys_create_pipe(&responses);
    struct execs *ex = execs_new(
        &(struct execs_config){.set = &set, .pipe = sender, .data = h.data, .kith_run = KITH_RUN});
    exec_encode(&payload, &(struct exec){.instance = bytes_str("api"),
                                         .session = {{1}},
                                         .argv = argv,
                                         .argv_n = 2,
                                         .cancel = true});
    execs_handle_request(ex, &(struct effect_exec){.request = 1,
                                                   .instance = hosted_id(1),
                                                   .payload = buf_bytes(&payload)});
    kith_time now_us = clock_now_us();
    execs_tick(ex, now_us);
    kith_time deadline_us = execs_deadline(ex);
    while (execs_deadline(ex) != KITH_NEVER && clock_now_us() < now_us + RIG_DEADLINE_US) {
        usleep(1000);
        execs_tick(ex, clock_now_us());
    }
    execs_free(ex);
    zmq_pollitem_t item = {.socket = zsock_resolve(responses), .events = ZMQ_POLLIN};
    assert_int_equal(zmq_poll(&item, 1, RIG_DEADLINE_US / KITH_MS), 1);
    report_free(actor_msg_receive(responses, &end));
    zsock_destroy(&sender);
    zsock_destroy(&responses);
    pollset_deinit(&set);
    buf_deinit(&payload);
    send_signal(&h, 1, 15);
    assert_int_equal(await_exit(&h, 1), -15);
    host_deinit(&h);
    assert_true(deadline_us > now_us);
    return deadline_us != KITH_NEVER;
}

/* An attempt shows nothing if the program dies before the first tick, because its session is then gone. */
static void killed_exec_session_has_no_deadline_in_the_past(void **state)
{
    (void)state;
    for (int attempts = 1; !check_deadline_after_kill(); attempts++)
        assert_true(attempts < 100);
}

static void failed_write_is_retried_at_the_next_update(void **state)
{
    (void)state;
    struct file_spec files[] = {file("a", "1"), file("b", "1")};
    char path[512];
    struct host h;
    files[1].signal = 1;
    host_init(&h);
    h.files = files;
    h.files_n = 2;
    start_script(&h, 1,
                 "rm a; mkdir a; trap 'echo reloaded' HUP; echo blocked; "
                 "while :; do sleep 0.02; done");
    await_output(&h, 1, "blocked");
    files[0].text = bytes_str("2");
    renew(&h, 1, files, 2);
    await_output(&h, 1, "cannot write its file a");
    snprintf(path, sizeof path, "%s/data/api/0/a", h.data);
    assert_int_equal(rmdir(path), 0);
    files[1].text = bytes_str("3");
    renew(&h, 1, files, 2);
    await_output(&h, 1, "reloaded");
    bool retried = access(path, F_OK) == 0;
    send_signal(&h, 1, 15);
    (void)await_exit(&h, 1);
    host_deinit(&h);
    assert_true(retried);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(files_exist_before_anything_runs),
        cmocka_unit_test(file_change_triggers_its_signal_or_command),
        cmocka_unit_test(reload_command_has_a_timeout),
        cmocka_unit_test(reload_command_is_reported_with_its_own_signal),
        cmocka_unit_test(symlinks_cannot_escape_the_directory),
        cmocka_unit_test(killed_exec_session_has_no_deadline_in_the_past),
        cmocka_unit_test(failed_write_is_retried_at_the_next_update),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
