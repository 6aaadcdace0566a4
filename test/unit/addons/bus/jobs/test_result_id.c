/* What an id without a stored result means. */
#include "addons/bus/jobs/result_id.h"

#include "test.h"

#define DUE_MS INT64_C(1800000000000)
#define DAY_MS (24 * 3600 * 1000)

static enum result_absence explain(const struct ulid *id, const char *owner, int64_t kept_since_ms,
                                   int64_t oldest_job_ms)
{
    return result_id_explain_absence(id, bytes_str(owner),
                                     (struct result_horizon){kept_since_ms, oldest_job_ms});
}

static void only_its_owner_knows_an_id(void **state)
{
    (void)state;
    struct ulid id = result_id_make(bytes_str("shop"), DUE_MS, 42, (struct job_origin){0});

    assert_int_equal(ulid_ms(&id), DUE_MS);
    assert_int_equal(explain(&id, "shop", 0, 0), RESULT_PENDING);
    assert_int_equal(explain(&id, "shop-staging", 0, 0), RESULT_UNKNOWN);
    for (size_t i = 0; i < sizeof(id.b); i++) {
        struct ulid mistyped = id;

        mistyped.b[i] ^= 1;
        assert_int_equal(explain(&mistyped, "shop", 0, 0), RESULT_UNKNOWN);
    }
}

static void an_old_id_has_expired_unless_its_job_may_still_wait(void **state)
{
    (void)state;
    struct ulid id = result_id_make(bytes_str("shop"), DUE_MS, 42, (struct job_origin){0});

    assert_int_equal(explain(&id, "shop", DUE_MS, 0), RESULT_PENDING);
    assert_int_equal(explain(&id, "shop", DUE_MS + 1, 0), RESULT_EXPIRED);
    assert_int_equal(explain(&id, "shop", DUE_MS + DAY_MS, DUE_MS + 5), RESULT_PENDING);
    assert_int_equal(explain(&id, "shop", DUE_MS + DAY_MS, DUE_MS + DAY_MS), RESULT_EXPIRED);
}

static void an_id_may_name_its_origin(void **state)
{
    (void)state;
    struct job_origin mail = {result_id_hash_queue("shop:mail"), true};
    struct ulid id = result_id_make(bytes_str("shop"), DUE_MS, 42, mail);
    struct ulid plain = result_id_make(bytes_str("shop"), DUE_MS, 42, (struct job_origin){0});
    struct job_origin found = result_id_origin(&id, bytes_str("shop"));

    assert_true(found.queue == mail.queue && found.is_delayed);
    assert_int_equal(explain(&id, "shop", 0, 0), RESULT_PENDING);
    assert_int_equal(explain(&id, "shop-staging", 0, 0), RESULT_UNKNOWN);
    assert_int_equal(result_id_origin(&plain, bytes_str("shop")).queue, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_its_owner_knows_an_id),
        cmocka_unit_test(an_id_may_name_its_origin),
        cmocka_unit_test(an_old_id_has_expired_unless_its_job_may_still_wait),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
