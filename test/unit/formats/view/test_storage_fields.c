#include "formats/view/view.h"

#include "core/wire/gen/operation.h"
#include "core/wire/gen/volume.h"
#include "test.h"

#include <jansson.h>
#include <string.h>

static void print(struct buf *out, struct volume_info v, enum view_format format)
{
    v.name = bytes_str("rows");
    v.host = bytes_str("h1");
    v.host_state = MEMBER_STATE_ALIVE;
    v.state = VOLUME_STATE_READY;
    assert_int_equal(view_response(out, WIRE_VOLUME_LIST, &(struct volume_list){&v, 1},
                                   (struct view_style){.format = format}),
                     0);
}

static void assert_table(struct volume_info v, const char *want)
{
    struct buf out = {0};

    print(&out, v, VIEW_TABLE);
    assert_string_equal(buf_cstr(&out), want);
    buf_deinit(&out);
}

static void a_table_without_copies_has_no_columns_for_them(void **state)
{
    (void)state;
    assert_table((struct volume_info){0},
                 "NAME  STACK  HOST  STATE  MOVES TO  SIZE  LAST BACKUP  SERVICES  NOTE\n"
                 "rows  -      h1    ready  -         -     -            -         -\n");
}

static void each_copy_is_shown_with_its_age(void **state)
{
    (void)state;
    const struct copy_info copies[] = {
        {.host = bytes_str("h2"), .up = true, .time_ms = 1, .age_ms = 4000},
        {.host = bytes_str("h3")}};
    struct volume_info v = {.copies = copies,
                            .copies_n = 2,
                            .copies_wanted = 2,
                            .failover = bytes_str("manual"),
                            .retained_on = &copies[1].host,
                            .retained_on_n = 1,
                            .problem = bytes_str("weak")};
    struct buf out = {0};
    json_int_t age_ms;

    assert_table(v, "NAME  STACK  HOST  STATE  MOVES TO  SIZE  LAST BACKUP  "
                    "COPIES                    FAILOVER  ASIDE  SERVICES  PROBLEM  NOTE\n"
                    "rows  -      h1    ready  -         -     -            "
                    "h2 (4s), h3 (none, down)  manual    h3     -         weak     -\n");
    print(&out, v, VIEW_JSON);
    json_t *all = json_loads(buf_cstr(&out), 0, NULL);

    assert_int_equal(
        json_unpack(all, "[{s:[{s:I},{s:n,s:n}]}]", "copies", "age_ms", &age_ms, "age_ms", "time"),
        0);
    assert_int_equal(age_ms, 4000);
    json_decref(all);
    buf_deinit(&out);
}

static void copies_that_are_missing_are_shown(void **state)
{
    (void)state;
    assert_table((struct volume_info){.copies_wanted = 1},
                 "NAME  STACK  HOST  STATE  MOVES TO  SIZE  LAST BACKUP  COPIES  SERVICES  NOTE\n"
                 "rows  -      h1    ready  -         -     -            none    -         -\n");
}

static void a_cancelled_operation_is_not_listed_as_failed(void **state)
{
    (void)state;
    for (int cancelled = 0; cancelled <= 1; cancelled++) {
        struct operation_info op = {.state = OPERATION_STATE_FAILED, .cancelled = cancelled};
        struct buf out = {0};

        assert_int_equal(view_response(&out, WIRE_OPERATION_LIST, &(struct operation_list){&op, 1},
                                       (struct view_style){.format = VIEW_TABLE}),
                         0);
        assert_non_null(strstr(buf_cstr(&out), cancelled ? " cancelled " : " failed "));
        buf_deinit(&out);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cancelled_operation_is_not_listed_as_failed),
        cmocka_unit_test(a_table_without_copies_has_no_columns_for_them),
        cmocka_unit_test(each_copy_is_shown_with_its_age),
        cmocka_unit_test(copies_that_are_missing_are_shown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
