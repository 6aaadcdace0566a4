#include "workload/storage/sync_received.h"

#include "test.h"

static void expect_reason(const char *errors, const char *reason)
{
    struct arena mem = {0};

    assert_string_equal(sync_received_describe_exit(errors, &mem), reason);
    arena_deinit(&mem);
}

/* This is the output of pg_receivewal 15 after pg_cancel_backend() on its sender. */
static void test_the_reason_is_the_error_and_not_the_notice_before_it(void **state)
{
    (void)state;
    expect_reason(
        "pg_receivewal: not renaming \"000000010000000000000001.partial\", segment is not complete\n"
        "pg_receivewal: error: unexpected termination of replication stream: ERROR:  canceling statement due to user request\n"
        "pg_receivewal: error: disconnected\n",
        "pg_receivewal: error: unexpected termination of replication stream: ERROR:  canceling statement due to user request");
}

static void test_a_receiver_that_has_not_run_or_was_killed_has_a_reason_too(void **state)
{
    (void)state;
    expect_reason("cannot start the receiver: Permission denied\n",
                  "cannot start the receiver: Permission denied");
    expect_reason("", "its receiver was killed");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_reason_is_the_error_and_not_the_notice_before_it),
        cmocka_unit_test(test_a_receiver_that_has_not_run_or_was_killed_has_a_reason_too),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
