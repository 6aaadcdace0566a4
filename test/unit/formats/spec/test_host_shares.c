#include "formats/spec/host_shares.h"
#include "test.h"

static int parse(struct host_shares *ret, const char *reserve, const char *overcommit)
{
    struct config config = {.reserve = bytes_str(reserve), .overcommit = bytes_str(overcommit)};
    struct arena mem = {0};
    struct buf why = {0};
    int result = host_shares_read(ret, &config, &mem, &why);

    assert_int_equal(why.len > 0, result != 0);
    buf_deinit(&why);
    arena_deinit(&mem);
    return result;
}

static void the_reserve_is_subtracted_before_the_overcommit(void **state)
{
    struct resources capacity = {.cpu_millis = 4000, .memory_bytes = 1000};
    struct host_shares shares;

    (void)state;
    assert_int_equal(parse(&shares, "cpu=1,memory=1GiB", "cpu=2"), 0);
    struct resources claimable = host_shares_apply(&shares, &capacity, 1 << 30);

    assert_int_equal(capacity.cpu_millis, 3000);
    assert_int_equal(claimable.cpu_millis, 6000);
    assert_int_equal(capacity.memory_bytes, 1); /* 0 would mean unknown */
    assert_int_equal(claimable.disk_bytes, 0);  /* not counted without a factor */
}

static void factors_are_bounded(void **state)
{
    struct host_shares shares;

    (void)state;
    assert_int_equal(parse(&shares, "", "cpu=10,memory=1.2,disk=1.1"), 0);
    assert_int_equal(parse(&shares, "", "memory=1.3"), 1);
    assert_int_equal(parse(&shares, "", "cpu=0.9"), 1);
    assert_int_equal(parse(&shares, "gpu=1", ""), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_reserve_is_subtracted_before_the_overcommit),
        cmocka_unit_test(factors_are_bounded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
