#include "daemon/telemetry/otlp_metrics.h"

#include "test.h"

static void a_large_report_is_split_without_loss(void **state)
{
    (void)state;
    enum { INSTANCES = METRICS_REPORT_INSTANCES_MAX_ITEMS };
    struct arena mem = {0};
    struct instance_metrics *all = arena_array(&mem, INSTANCES, sizeof *all);
    struct otlp_metrics left = {0};
    struct buf out = {0};
    uint64_t total = 0, requests = 0;

    for (size_t i = 0; i < INSTANCES; i++)
        all[i] = (struct instance_metrics){
            .service = bytes_str("web"), .slot = bytes_str("0"), .measured = true};
    left.families_n = metric_families_list(
        &left.families, &(struct metrics_report){.instances = all, .instances_n = INSTANCES}, &mem);
    for (uint64_t points;
         (points = otlp_metrics_encode(&out, &left, &(struct effect_telemetry){0})) > 0;
         buf_reset(&out)) {
        assert_true(out.len < OTLP_REQUEST_BYTES + 1024);
        total += points;
        requests++;
    }
    assert_int_equal(total, 3 * INSTANCES + 1); /* health, restarts and CPU time; omitted objects */
    assert_true(requests > 1);
    buf_deinit(&out);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_large_report_is_split_without_loss),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
