#include "metrics/analysis/slo.h"

#include "test.h"

static void a_service_gets_its_own_series_and_its_share_of_the_hosts(void **state)
{
    (void)state;
    struct pair cost = {bytes_str("cost"), bytes_str("30.00")};
    struct member_info hosts[] = {{.id = {{1}}, .tags = &cost, .tags_n = 1}, {.id = {{2}}}};
    struct instance_info instances[] = {{.service = bytes_str("web"), .node = {{1}}},
                                        {.service = bytes_str("web"), .node = {{2}}},
                                        {.service = bytes_str("web2"), .node = {{1}}},
                                        {.service = bytes_str("web2"), .node = {{1}}}};
    struct history_values_series series[] = {{.series = bytes_str("service/web/available"),
                                              .values = (uint64_t[]){100001, 50001},
                                              .values_n = 2},
                                             {.series = bytes_str("service/web2/available"),
                                              .values = (uint64_t[]){1, 1},
                                              .values_n = 2}};
    const struct history_values *response =
        &(struct history_values){.series = series, .series_n = 2};
    struct slo_input input = {.members = &(struct member_list){.members = hosts, .members_n = 2},
                              .instances =
                                  &(struct instances){.instances = instances, .instances_n = 4},
                              .spans[SLA_DAY] = {&response, 1}};
    struct arena mem = {0};
    struct sla_service row = slo_evaluate(
        &input, bytes_str("web"), &(struct service_spec){.sla.available_ppm = 999000}, &mem);

    assert_int_equal(row.cost_cents, 1000);
    assert_int_equal(row.available[SLA_DAY].attained_ppm, 750000);
    assert_true(row.available[SLA_DAY].budget_left_ms < 0);
    assert_int_equal(row.available[SLA_WEEK].attained_ppm, SLA_UNKNOWN);
    assert_int_equal(row.latency[SLA_DAY].attained_ppm, SLA_UNKNOWN);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_service_gets_its_own_series_and_its_share_of_the_hosts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
