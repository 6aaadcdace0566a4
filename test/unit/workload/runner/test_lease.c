#include "core/wire/effect.h"
#include "lib/os/clock.h"
#include "workload/runner/lease.h"
#include "workload/runtime/rundir.h"

#include "test.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define GRACE (1 * KITH_HOUR) /* longer than any run of this test */

static char dir[] = "/tmp/kith-lease-XXXXXX";

/* As if the timer had fired. `until_us` 0: kithd has written nothing. */
static enum run_lease_action look(struct run_lease_watch *l, kith_time until_us, kith_time grace_us)
{
    struct buf out = {0};

    if (until_us)
        run_lease_encode(&out, &(struct run_lease){.until_us = until_us});
    assert_int_equal(rundir_write(dir, "lease", until_us ? buf_bytes(&out) : bytes_str(""),
                                  /* sync= */ false),
                     0);
    buf_deinit(&out);
    l->until_us = clock_boot_us();
    return run_lease_check(l, dir, grace_us);
}

static void test_an_unlimited_lease_goes_on_until_it_gets_an_end(void **state)
{
    (void)state;
    kith_time end_us = clock_boot_us() + KITH_HOUR;
    struct run_lease_watch l;

    assert_true(run_lease_begin(&l, LEASE_UNLIMITED));
    assert_true(l.fd >= 0 && l.until_us <= clock_boot_us() + RUN_LEASE_POLL);
    assert_int_equal(look(&l, 0, GRACE), RUN_LEASE_NO_ACTION);
    assert_int_equal(look(&l, LEASE_UNLIMITED, GRACE), RUN_LEASE_NO_ACTION);
    assert_true(l.until_us <= clock_boot_us() + RUN_LEASE_POLL);
    assert_int_equal(look(&l, end_us, GRACE), RUN_LEASE_NO_ACTION);
    assert_int_equal(l.until_us, end_us);
    assert_int_equal(look(&l, 0, GRACE), RUN_LEASE_EXPIRED);
    assert_int_equal(look(&l, LEASE_UNLIMITED, 0), RUN_LEASE_KILL);
    close(l.fd);
}

static void test_a_lease_can_become_unlimited(void **state)
{
    (void)state;
    struct run_lease_watch l;

    assert_true(run_lease_begin(&l, clock_boot_us() + KITH_HOUR));
    assert_int_equal(look(&l, LEASE_UNLIMITED, GRACE), RUN_LEASE_NO_ACTION);
    assert_true(l.unlimited);
    close(l.fd);
}

static void test_the_grace_counts_from_an_end_that_is_read_late(void **state)
{
    (void)state;
    kith_time end_us = clock_boot_us() - KITH_MS;
    struct run_lease_watch l;

    assert_true(run_lease_begin(&l, LEASE_UNLIMITED));
    assert_int_equal(look(&l, end_us, GRACE), RUN_LEASE_EXPIRED);
    assert_int_equal(l.until_us, end_us + GRACE);
    close(l.fd);
    assert_true(run_lease_begin(&l, LEASE_UNLIMITED));
    assert_int_equal(look(&l, end_us, KITH_MS), RUN_LEASE_KILL);
    close(l.fd);
}

static int make_dir(void **state)
{
    (void)state;
    return mkdtemp(dir) ? 0 : -1;
}

static int remove_dir(void **state)
{
    (void)state;
    char path[sizeof(dir) + sizeof("/lease")];

    snprintf(path, sizeof(path), "%s/lease", dir);
    return unlink(path) | rmdir(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_unlimited_lease_goes_on_until_it_gets_an_end),
        cmocka_unit_test(test_a_lease_can_become_unlimited),
        cmocka_unit_test(test_the_grace_counts_from_an_end_that_is_read_late),
    };

    return cmocka_run_group_tests(tests, make_dir, remove_dir);
}
