#include "core/mesh/mesh_traffic.h"

#include "test.h"

static void note(struct mesh_service *s, const char *line, uint32_t lines)
{
    struct request r;

    assert_int_equal(request_read(&r, bytes_str(line)), 0);
    mesh_traffic_record(&s->stats, &r, lines);
}

static void origins_are_counted_apart(void **state)
{
    (void)state;
    struct mesh_service s = {0};
    struct mesh_traffic list[2];

    note(&s, "web web <NOSRV> 0 CH 0 0 us 0 0", 1); /* only announces a request that waits */
    assert_int_equal(mesh_traffic_list(list, &s), 0);
    note(&s, "web web - 200 -- 0 1000 us 0 1 _", 1);
    note(&s, "web web - 204 -- 2 1001 us 0 2 shop", 1);
    note(&s, "web web - 999 -- 0 20000000 us 0 3 _", 1);
    note(&s, "web web <NOSRV> 503 SC 0 - us 0 4 _in", 1);
    assert_int_equal(mesh_traffic_list(list, &s), 2);
    assert_true(!list[0].ingress && list[0].responses[2] == 2 && list[0].responses[0] == 1 &&
                list[0].retries == 2);
    assert_true(list[0].buckets[0] == 1 && list[0].buckets[1] == 1 &&
                list[0].buckets[LATENCY_BUCKETS - 1] == 1);
    assert_int_equal(list[0].sum_us, 20002001);
    assert_true(list[1].ingress && list[1].responses[5] == 1 && list[1].errors == 1 &&
                list[1].sum_us == 0);
}

static void lost_lines_are_counted_and_late_ones_are_not(void **state)
{
    (void)state;
    struct mesh_service s = {0};
    struct mesh_traffic list[2];

    note(&s, "web web - 200 -- 0 9 us 0 5 _", 5);
    note(&s, "web web - 200 -- 0 9 us 0 4 _", 0);
    mesh_traffic_end_window(&s.stats);
    assert_int_equal(mesh_traffic_list(list, &s), 1);
    assert_int_equal(list[0].responses[2], 2);
    assert_int_equal(list[0].unlogged, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(origins_are_counted_apart),
        cmocka_unit_test(lost_lines_are_counted_and_late_ones_are_not),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
