/* kith_pick() and related functions, on real lookup files. */
#include "kith/kith.h"

#include "core/balance/ledger.h"
#include "lookup_dir.h"
#include "test.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define THREADS 4

static const struct kith_filter HTTP = {.port = "http"};

static struct kith_reader *open_with(struct lookup_dir *p, uint32_t instances)
{
    lookup_dir_start(p);
    assert_int_equal(lookup_dir_put(p->file, "api", instances, 100), 0);
    assert_int_equal(lookup_file_publish(p->file), 0);
    return kith_open(p->path);
}

/* Which instance it is, from 0. */
static unsigned number_of(const struct kith_reader *k, const struct kith_endpoint *e)
{
    struct kith_endpoint all[32];
    int count = kith_lookup((struct kith_reader *)k, "api", &HTTP, all, 32, NULL);

    for (int i = 0; i < count; i++) {
        if (all[i].port == e->port) /* they are all of one instance, here */
            return (unsigned)i;
    }
    fail_msg("%s is no endpoint of the service", e->addr);
    return 0;
}

static void concurrent_requests_are_spread_evenly(void **state)
{
    struct kith_reader *k = open_with(*state, 8);
    struct kith_call calls[16] = {0};
    unsigned got[8] = {0};

    for (int i = 0; i < 16; i++) {
        assert_int_equal(kith_pick(k, "api", &HTTP, &calls[i]),
                         16); /* each has an admin port, too */
        assert_string_equal(calls[i].endpoint.port_name, "http");
        got[number_of(k, &calls[i].endpoint)]++;
    }
    for (int i = 0; i < 8; i++)
        assert_int_equal(got[i], 2);
    for (int i = 0; i < 16; i++)
        kith_done(k, &calls[i], KITH_GOOD);
    struct kith_call call = {0};

    assert_int_equal(kith_pick(k, "web", NULL, &call), KITH_UNKNOWN);
    assert_int_equal(kith_pick(k, "api", &(struct kith_filter){.port = "grpc"}, &call), 0);
    kith_close(k);
}

static void a_retry_goes_elsewhere(void **state)
{
    struct kith_reader *k = open_with(*state, 3);
    struct kith_call call = {0};
    bool tried[3] = {false};

    assert_true(kith_pick(k, "api", &HTTP, &call) > 0);
    tried[number_of(k, &call.endpoint)] = true;
    assert_int_equal(call.wait_us, 0);
    for (int i = 0; i < 2; i++) {
        assert_true(kith_retry(k, "api", &HTTP, &call) > 0);
        assert_in_range(call.wait_us, 0, i ? 25000 : 0);
        assert_false(tried[number_of(k, &call.endpoint)]);
        tried[number_of(k, &call.endpoint)] = true;
    }
    assert_int_equal(kith_retry(k, "api", &HTTP, &call), KITH_SPENT);
    assert_int_equal(kith_retry(k, "api", &HTTP, &call), KITH_SPENT);
    kith_close(k);
}

static void retry_budget_protects_a_failing_service(void **state)
{
    struct kith_reader *k = open_with(*state, 3);
    int retries = 0;

    for (int i = 0; i < 1000; i++) {
        struct kith_call call = {0};

        assert_true(kith_pick(k, "api", &HTTP, &call) > 0); /* never nobody, though all fail */
        while (kith_retry(k, "api", &HTTP, &call) > 0)
            retries++;
    }
    assert_in_range(retries, 290, 320); /* what was saved up, and a fifth */
    kith_close(k);
}

static void a_key_keeps_its_endpoint(void **state)
{
    struct lookup_dir *p = *state;
    struct kith_reader *k = open_with(p, 8);
    unsigned got[8] = {0};
    uint16_t holders[200];

    for (int i = 0; i < 200; i++) {
        char key[16];
        struct kith_call call = {.key = key};

        snprintf(key, sizeof(key), "user-%d", i);
        for (int n = 0; n < 3; n++) {
            assert_true(kith_pick(k, "api", &HTTP, &call) > 0);
            if (n)
                assert_int_equal(call.endpoint.port, holders[i]);
            holders[i] = call.endpoint.port;
            kith_done(k, &call, KITH_GOOD);
        }
        got[number_of(k, &call.endpoint)]++;
    }
    for (int i = 0; i < 8; i++)
        assert_in_range(got[i], 10, 45);
    kith_close(k);
}

static void *call_often(void *reader)
{
    for (int i = 0; i < 20000; i++) {
        struct kith_call call = {0};

        if (kith_pick(reader, "api", &HTTP, &call) <= 0)
            return "nobody";
        if (i % 5 == 0 && kith_retry(reader, "api", &HTTP, &call) <= 0)
            continue;
        kith_done(reader, &call, i % 7 ? KITH_GOOD : KITH_DROPPED);
    }
    return NULL;
}

/* At the end no request is in flight, so all endpoints get equal traffic again. */
static void in_flight_counts_survive_threads_and_forks(void **state)
{
    struct kith_reader *k = open_with(*state, 4);
    struct kith_call call = {0};
    pthread_t threads[THREADS];
    void *why;
    int status;

    assert_true(kith_pick(k, "api", &HTTP, &call) > 0);
    for (int i = 0; i < THREADS; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, call_often, k), 0);
    for (int i = 0; i < THREADS; i++) {
        assert_int_equal(pthread_join(threads[i], &why), 0);
        assert_null(why);
    }
    pid_t child = fork();

    if (child == 0) {
        kith_done(k, &call, KITH_GOOD); /* it was the parent's */
        _exit(call_often(k) != NULL);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    kith_done(k, &call, KITH_GOOD);
    kith_close(k);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(concurrent_requests_are_spread_evenly, lookup_dir_setup,
                                        lookup_dir_teardown),
        cmocka_unit_test_setup_teardown(a_retry_goes_elsewhere, lookup_dir_setup,
                                        lookup_dir_teardown),
        cmocka_unit_test_setup_teardown(retry_budget_protects_a_failing_service, lookup_dir_setup,
                                        lookup_dir_teardown),
        cmocka_unit_test_setup_teardown(a_key_keeps_its_endpoint, lookup_dir_setup,
                                        lookup_dir_teardown),
        cmocka_unit_test_setup_teardown(in_flight_counts_survive_threads_and_forks,
                                        lookup_dir_setup, lookup_dir_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
