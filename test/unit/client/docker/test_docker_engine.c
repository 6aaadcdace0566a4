#include "client/docker/docker_engine.h"
#include "lib/os/spawn.h"
#include "test.h"

#include <stdio.h>
#include <unistd.h>

/* Compares what is shown of a command that prints `errors`, succeeds, and runs twice. */
static void assert_shown(kith_time timeout_us, const char *errors, const char *expected)
{
    int saved = dup(STDERR_FILENO), capture = spawn_create_memfd((struct bytes){0});
    const char *argv[] = {"sh", "-c", "printf %s \"$0\" >&2; echo result", errors, NULL};
    struct arena mem = {0};
    struct docker_engine engine = {.mem = &mem};
    const char *printed = NULL;
    char text[512] = "";

    assert_int_equal(dup2(capture, STDERR_FILENO), STDERR_FILENO);
    for (int run = 0; run < 2; run++)
        printed = docker_engine_run(&engine, timeout_us, argv, NULL);
    fflush(stderr);
    dup2(saved, STDERR_FILENO);
    assert_true(pread(capture, text, sizeof(text) - 1, 0) >= 0);
    close(saved);
    close(capture);
    assert_string_equal(printed, "result");
    assert_string_equal(text, expected);
    arena_deinit(&mem);
}

static void warnings_are_shown_once_without_the_progress(void **state)
{
    (void)state;
    assert_shown(
        0,
        "time=\"2026-01-01T00:00:00Z\" level=warning msg=\"The \\\"A\\\" variable is not set.\\nSet it\" id=1\n"
        " Container wiki-web-1  Created\n"
        "WARNING: Published ports are discarded\n"
        "level=warning msg=orphans\n"
        "level=warning msg=\"cut \\",
        "warning: Docker: The \"A\" variable is not set. Set it\n"
        "warning: Docker: Published ports are discarded\n"
        "warning: Docker: orphans\n"
        "warning: Docker: cut \\\n");
    assert_shown(0, "", "");
}

static void a_query_shows_none(void **state)
{
    (void)state;
    assert_shown(DOCKER_QUERY_US, "WARNING: No swap limit support\n", "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(warnings_are_shown_once_without_the_progress),
        cmocka_unit_test(a_query_shows_none),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
