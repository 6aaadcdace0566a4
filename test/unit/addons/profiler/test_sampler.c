/* Profiles of the test's children. test/cluster/add_ons/test_profile.py profiles whole programs with perf events. */
#include "addons/profiler/sampler.h"

#include "addons/profiler/profile_names.h"
#include "addons/profiler/profile_sum.h"
#include "test.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define TRIES 50

static pid_t child;
static volatile unsigned long sink;

__attribute__((noinline)) static void spin(void)
{
    for (;;)
        sink++;
}

__attribute__((noinline)) static void write_to_nobody(void)
{
    static const char block[4096];
    int fds[2];

    if (pipe(fds) == 0) {
        while (write(fds[1], block, sizeof(block)) > 0)
            sink++;
    }
}

static void have_a_child_that_writes(void)
{
    if (fork() == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        write_to_nobody();
    }
    wait(NULL);
}

static void start(void (*what)(void))
{
    child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        alarm(100);
        what();
        _exit(0);
    }
}

static int end(void **state)
{
    (void)state;
    kill(child, SIGKILL);
    waitpid(child, NULL, 0);
    return 0;
}

static bool has(const json_t *json, const char *part)
{
    char *text = json_dumps(json, JSON_ENCODE_ANY);
    bool found = text && strstr(text, part);

    free(text);
    return found;
}

/* A busy machine may not let the child run during one of them. */
static json_t *profile_with(const struct sampler_config *config, const char *kind, const char *part)
{
    for (unsigned i = 0; i < TRIES; i++) {
        json_t *profile = sampler_run(config);

        assert_non_null(profile);
        if (has(json_object_get(profile, kind), part) || has(profile, "are allowed") ||
            has(profile, "may not be read"))
            return profile;
        json_decref(profile);
    }
    fail_msg("no %s", part);
    return NULL;
}

static void test_sampling_works_without_perf_events(void **state)
{
    (void)state;
    start(spin);
    json_t *profile = profile_with(
        &(struct sampler_config){.pid = child, .duration_us = 200 * KITH_MS, .no_perf = true},
        "cpu", ";spin (");
    const char *note = json_string_value(json_array_get(json_object_get(profile, "notes"), 0));
    bool refused = note && !strstr(note, "samples were taken");

    assert_string_equal(profile_string(profile, "method"), "proc");
    assert_true(refused || has(json_object_get(profile, "cpu"), ";main (test-profiler-sampler);"));
    json_decref(profile);
    assert_int_equal(waitpid(child, NULL, WNOHANG | WUNTRACED), 0);
    if (refused)
        skip();
}

static void test_a_child_that_cannot_write_is_the_bottleneck(void **state)
{
    (void)state;
    start(have_a_child_that_writes);
    struct sampler_config config = {.pid = child, .ancestor = child, .duration_us = 200 * KITH_MS};
    json_t *profile = profile_with(&config, "waits", WAITS_OUTPUT);
    bool refused = has(profile, "may not be read") || has(profile, "are allowed");

    json_decref(profile);
    if (refused)
        skip();
    json_t *profiles = json_pack("[o]", profile_with(&config, "waits", WAITS_OUTPUT)),
           *report = profile_sum_merge(profiles);

    assert_true(has(json_object_get(report, "instances"), "Output: its threads waited"));
    assert_true(has(json_object_get(report, "instances"), "\"processes\": 2"));
    assert_true(has(json_object_get(report, "waits"), WAITS_CHILD));
    json_decref(report);
    json_decref(profiles);
}

__attribute__((noinline)) static void use_new_pages(void)
{
    for (;;) {
        volatile char *page = mmap(NULL, 1, PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

        *page = 1;
        munmap((void *)page, 1);
        usleep(1000);
    }
}

static void test_function_that_touches_new_memory_is_reported(void **state)
{
    (void)state;
    start(use_new_pages);
    struct sampler_config config = {.pid = child, .duration_us = 200 * KITH_MS};
    json_t *profile = sampler_run(&config);
    bool perf = strcmp(profile_string(profile, "method"), "perf") == 0;

    json_decref(profile);
    if (!perf)
        skip();
    json_decref(profile_with(&config, "memory", ";use_new_pages ("));
}

static void end_when_told(void)
{
    pause();
}

static void test_sampling_stops_when_the_process_exits(void **state)
{
    (void)state;
    start(end_when_told);
    pid_t killer = fork();

    if (killer == 0) {
        usleep(200000);
        _exit(kill(child, SIGKILL));
    }
    struct sampler_config config = {.pid = child, .duration_us = KITH_HOUR};
    json_t *profile = sampler_run(&config);

    assert_true(!profile || has(profile, "The process exited before"));
    json_decref(profile);
    waitpid(killer, NULL, 0);
    assert_null(sampler_run(&config));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_sampling_works_without_perf_events, end),
        cmocka_unit_test_teardown(test_a_child_that_cannot_write_is_the_bottleneck, end),
        cmocka_unit_test_teardown(test_function_that_touches_new_memory_is_reported, end),
        cmocka_unit_test_teardown(test_sampling_stops_when_the_process_exits, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
