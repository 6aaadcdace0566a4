#include "metrics/analysis/top.h"

#include <string.h>

#include "test.h"

static void add_instance(struct top *t, const char *host, const char *series, uint64_t percent)
{
    uint64_t values[] = {1, percent * 1000 + 1, 0};
    struct history_values_series one = {
        .series = bytes_str(series), .values = values, .values_n = 3};

    top_add_host(t, bytes_str(host), &(struct history_values){.series = &one, .series_n = 1});
}

static void the_busiest_instance_is_first_with_its_latest_value(void **state)
{
    (void)state;
    struct member_info members[] = {{.name = bytes_str("h2"), .state = MEMBER_STATE_ALIVE},
                                    {.name = bytes_str("gone"), .state = MEMBER_STATE_DEAD},
                                    {.name = bytes_str("h1"), .state = MEMBER_STATE_ALIVE}};
    struct buf out = {0};
    struct top t;

    top_init(&t, &(struct member_list){.members = members, .members_n = 3});
    add_instance(&t, "h1", "instance/db/0/cpu", 5);
    add_instance(&t, "h2", "instance/web/0/cpu", 40);
    top_add_host(&t, bytes_str("h3"), NULL);
    top_print(&out, &t, /* host_rows= */ 9, /* instance_rows= */ 1);
    const char *text = buf_cstr(&out);

    assert_int_equal(t.hosts_n, 2);
    assert_true(bytes_equal_str(t.hosts[0].name, "h1"));
    assert_non_null(strstr(text, "web/0"));
    assert_null(strstr(text, "db/0"));
    assert_null(strstr(text, "REQUESTS"));
    assert_non_null(strstr(text, "1 hosts keep no history"));
    json_t *json = top_json(&t);
    const json_t *first = json_array_get(json_object_get(json, "instances"), 0);

    assert_float_equal(json_real_value(json_object_get(first, "cpu")), 40, 0);
    assert_true(json_is_null(json_object_get(first, "memory_bytes")));
    json_decref(json);
    buf_deinit(&out);
    top_deinit(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_busiest_instance_is_first_with_its_latest_value),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
