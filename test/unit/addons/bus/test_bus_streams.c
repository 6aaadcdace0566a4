#include "addons/bus/queues/bus_streams.h"
#include "test.h"

static bool has_priorities(const char *name, json_t *subjects)
{
    json_t *info = json_pack("{s:{s:s, s:o}}", "config", "name", name, "subjects", subjects);
    bool has = bus_has_priorities(info);

    json_decref(info);
    return has;
}

static void priorities_are_recognized_by_the_subjects(void **state)
{
    (void)state;
    assert_true(has_priorities("jobs", bus_ranked_subjects("jobs")));
    assert_false(has_priorities("jobs", bus_ranked_subjects("mail")));
    assert_false(has_priorities("jobs", json_pack("[s, s]", "jobs", "jobs.>")));
    assert_false(bus_has_priorities(NULL));
}

static void the_limit_of_a_name_excludes_its_cluster(void **state)
{
    struct arena mem = {0};

    (void)state;
    assert_int_equal(bus_check_name(arena_printf(&mem, "%064d@eu", 0)), KITH_DONE);
    assert_int_equal(bus_check_name(arena_printf(&mem, "%065d", 0)), KITH_USAGE);
    assert_int_equal(bus_check_name("orders.new"), KITH_USAGE);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(priorities_are_recognized_by_the_subjects),
        cmocka_unit_test(the_limit_of_a_name_excludes_its_cluster),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
