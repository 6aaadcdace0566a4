#include "client/admin/history_query.h"
#include "fake_daemon.h"

#include "test.h"

static const struct member_info hosts[] = {{.id = {{1}}, .state = MEMBER_STATE_ALIVE},
                                           {.id = {{2}}, .state = MEMBER_STATE_ALIVE}};

/* web/0 has moved from the second host to the first. */
static enum kith_client_result respond_with_history(const struct get_history *query)
{
    bool is_first = bytes_equal_str(query->node, ulid_text(&hosts[0].id).s);
    bool has_series =
        bytes_equal_str(query->series[0], "instance/web/0/cpu") ||
        (bytes_equal_str(query->node, "h1") && bytes_equal_str(query->series[0], "kith/rows"));
    struct history_values_series series = {.series = query->series[0],
                                           .values =
                                               is_first ? (uint64_t[]){0, 8} : (uint64_t[]){4, 0},
                                           .values_n = 2};

    return fake_daemon_reply(WIRE_HISTORY_VALUES, &(struct history_values){.step_ms = 10,
                                                                           .steps = 2,
                                                                           .series = &series,
                                                                           .series_n = has_series});
}

static enum kith_client_result respond(enum wire_kind kind, const void *request)
{
    struct instance_info web = {.id = {{9}}, .node = hosts[0].id, .node_state = MEMBER_STATE_ALIVE};

    if (kind == WIRE_GET_HISTORY)
        return respond_with_history(request);
    if (kind == WIRE_GET_MEMBERS)
        return fake_daemon_reply(WIRE_MEMBER_LIST,
                                 &(struct member_list){.members = hosts, .members_n = 2});
    if (!bytes_equal_str(((const struct get_instances *)request)->service, "web"))
        return fake_daemon_refuse(FAIL_CODE_NOT_FOUND, "there is no such service");
    return fake_daemon_reply(WIRE_INSTANCES,
                             &(struct instances){.instances = &web, .instances_n = 1});
}

static struct history_values find_metric(struct connection *conn, const char *subject,
                                         const char *metric)
{
    struct history_values found;

    assert_int_equal(history_query_find(&found, conn,
                                        history_parse_selector(subject, metric, conn->mem),
                                        (struct get_history){0}),
                     KITH_DONE);
    return found;
}

static void a_slot_includes_the_host_that_it_has_moved_from(void **state)
{
    (void)state;
    struct history_values found = find_metric(fake_daemon_start(respond), "web/0", "cpu");

    assert_int_equal(found.series_n, 1);
    assert_int_equal(found.series[0].values[0], 4);
    assert_int_equal(found.series[0].values[1], 8);
    assert_string_equal(fake_daemon_stop(), "");
}

static void a_subject_that_is_no_service_is_a_host(void **state)
{
    (void)state;
    struct connection *conn = fake_daemon_start(respond);

    assert_int_equal(find_metric(conn, "h1", "rows").series_n, 1);
    assert_int_equal(find_metric(conn, "h1", "nothing").series_n, 0);
    assert_string_equal(fake_daemon_stop(), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slot_includes_the_host_that_it_has_moved_from),
        cmocka_unit_test(a_subject_that_is_no_service_is_a_host),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
