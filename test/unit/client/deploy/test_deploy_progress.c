#include "client/deploy/deploy_progress.h"
#include "lib/os/spawn.h"
#include "test.h"

#include <stdio.h>
#include <unistd.h>

/* Compares the log of a service that is polled each second, and runs after `start_us`. */
static void assert_log(kith_time start_us, const char *expected)
{
    int saved = dup(STDERR_FILENO), capture = spawn_create_memfd((struct bytes){0});
    struct stack_service web = {
        .name = bytes_str("web"), .state = bytes_str("starting"), .desired = 1};
    char text[256] = "";

    assert_int_equal(dup2(capture, STDERR_FILENO), STDERR_FILENO);
    struct deploy_progress *p = deploy_progress_new(1);

    for (kith_time now_us = 0; now_us < start_us; now_us += KITH_SEC) {
        web.waiting_for = bytes_str(now_us / KITH_SEC % 2 ? "exit status 7" : "exit status 1");
        deploy_progress_update(p, 0, &web, now_us);
    }
    web = (struct stack_service){
        .name = web.name, .state = bytes_str("running"), .desired = 1, .ready = 1};
    deploy_progress_update(p, 0, &web, start_us);
    deploy_progress_free(p);
    fflush(stderr);
    dup2(saved, STDERR_FILENO);
    assert_true(pread(capture, text, sizeof(text) - 1, 0) > 0);
    close(saved);
    close(capture);
    assert_string_equal(text, expected);
}

static void a_normal_start_takes_one_line(void **state)
{
    (void)state;
    assert_log(DEPLOY_PROGRESS_QUIET, "web 1/1 running\n");
}

static void a_slow_start_gives_its_reason_once(void **state)
{
    (void)state;
    assert_log(KITH_MIN, "web 0/1 starting: exit status 1\nweb 1/1 running\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_normal_start_takes_one_line),
        cmocka_unit_test(a_slow_start_gives_its_reason_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
