#include "client/diagnose/host_checks.h"

#include <string.h>

#include "test.h"

static enum finding_level firewall_level(const char *chains)
{
    struct findings f = {0};

    host_check_chains(&f, &(struct config){.port_base = 7000}, chains);
    enum finding_level level = f.items[0].level;

    if (level == FINDING_WARNING)
        assert_true(bytes_starts(f.items[0].advice, bytes_str("Allow TCP 7000, 7001 and ")));
    findings_deinit(&f);
    return level;
}

static void only_the_policy_of_an_input_chain_counts(void **state)
{
    (void)state;
    assert_int_equal(firewall_level(NULL), FINDING_SKIPPED);
    assert_int_equal(firewall_level("type filter hook input priority 0; policy accept;\n"
                                    "type filter hook forward priority 0; policy drop;\n"),
                     FINDING_OK);
    assert_int_equal(firewall_level("type filter hook input priority 0; policy drop;\n"),
                     FINDING_WARNING);
}

static void a_missing_data_directory_is_checked_at_its_parent(void **state)
{
    (void)state;
    struct findings f = {0};

    host_check_disk(&f, "/no-such-directory/kith");
    assert_true(bytes_starts(f.items[0].text, bytes_str("/no-such-directory/kith has ")));
    host_check_disk(&f, "/dev/null/kith");
    assert_true(bytes_starts(f.items[f.count - 1].text, bytes_str("cannot use /dev/null/kith")));
    findings_deinit(&f);
}

static void a_clock_that_differs_from_the_cluster_fails(void **state)
{
    (void)state;
    struct findings f = {0};

    host_check_clock(&f, &(struct info){.clock_offset_ms = -90000});
    assert_int_equal(f.failures, 1);
    assert_true(bytes_equal_str(f.items[0].text, "it differs from the other hosts by -90 s"));
    findings_deinit(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_policy_of_an_input_chain_counts),
        cmocka_unit_test(a_missing_data_directory_is_checked_at_its_parent),
        cmocka_unit_test(a_clock_that_differs_from_the_cluster_fails),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
