#include "client/admin/shutdown.h"
#include "fake_daemon.h"

#include <string.h>

#include "test.h"

static unsigned polls;

/* One instance stops at every second poll. The first one is on a dead host, and never does. */
static enum kith_client_result respond(enum wire_kind kind, const void *request)
{
    static const char *const services[] = {"lost", "db", "web", "web"};
    struct instance_info all[4];

    (void)request;
    assert_int_equal(kind, WIRE_GET_INSTANCES);
    for (unsigned i = 0; i < 4; i++)
        all[i] = (struct instance_info){.id = {{9}},
                                        .service = bytes_str(services[i]),
                                        .state = INSTANCE_STATE_STOPPING,
                                        .node_state = i ? MEMBER_STATE_ALIVE : MEMBER_STATE_DEAD};
    return fake_daemon_reply(WIRE_INSTANCES,
                             &(struct instances){.instances = all, .instances_n = 4 - polls++ / 2});
}

static void each_change_is_reported_once(void **state)
{
    (void)state;
    polls = 0;
    assert_int_equal(shutdown_await_services(fake_daemon_start(respond), INT64_MAX), KITH_DONE);
    assert_string_equal(fake_daemon_stop(), "3 instances left: db, web\n"
                                            "2 instances left: db, web\n"
                                            "1 instance left: db\n"
                                            "every service is stopped\n");
}

static void a_timeout_names_what_is_left(void **state)
{
    (void)state;
    polls = 0;
    assert_int_equal(shutdown_await_services(fake_daemon_start(respond), 0), KITH_FAILED);
    assert_non_null(strstr(fake_daemon_stop(), "stopped in time: 3 instances left: db, web;"));
}

static enum kith_client_result list_only_volumes(enum wire_kind kind, const void *request)
{
    struct volume_info db = {.id = {{2}},
                             .name = bytes_str("db"),
                             .host = bytes_str("a"),
                             .home = {{1}},
                             .state = VOLUME_STATE_READY};

    (void)request;
    if (kind != WIRE_GET_VOLUMES)
        return fake_daemon_refuse(FAIL_CODE_BAD_REQUEST, "unknown request");
    return fake_daemon_reply(WIRE_VOLUME_LIST,
                             &(struct volume_list){.volumes = &db, .volumes_n = 1});
}

static void volumes_count_although_the_data_query_fails(void **state)
{
    (void)state;
    uint32_t waiting = shutdown_warn_of_data(fake_daemon_start(list_only_volumes), "a");

    assert_non_null(strstr(fake_daemon_stop(), "the volume db"));
    assert_int_equal(waiting, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_change_is_reported_once),
        cmocka_unit_test(a_timeout_names_what_is_left),
        cmocka_unit_test(volumes_count_although_the_data_query_fails),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
