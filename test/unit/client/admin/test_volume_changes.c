#include "client/admin/volume_changes.h"
#include "fake_daemon.h"

#include <string.h>

#include "test.h"

static struct volume_info volume;
static bool has_majority;
static unsigned removals, resets, polls_until_promoted;

static enum kith_client_result respond(enum wire_kind kind, const void *request)
{
    const struct change_volume *change = request;

    if (kind == WIRE_GET_VOLUMES && polls_until_promoted && !--polls_until_promoted)
        volume.home.b[0]++;
    if (kind == WIRE_GET_VOLUMES)
        return fake_daemon_reply(WIRE_VOLUME_LIST,
                                 &(struct volume_list){.volumes = &volume, .volumes_n = 1});
    if (kind == WIRE_RESET_VOTERS) {
        resets++;
        has_majority = true;
    } else if (!has_majority) {
        return fake_daemon_refuse(FAIL_CODE_NO_MAJORITY, "there is no majority");
    } else if (change->action == VOLUME_ACTION_PROMOTE && !polls_until_promoted) {
        volume.home.b[0]++;
    } else if (change->action == VOLUME_ACTION_REMOVE) {
        removals++;
    }
    return fake_daemon_reply(WIRE_DONE, &(struct done){0});
}

static void a_volume_that_cannot_be_filled_is_removed(void **state)
{
    (void)state;
    volume = (struct volume_info){.name = bytes_str("db"),
                                  .state = VOLUME_STATE_CREATING,
                                  .note = bytes_str("the disk is full")};
    has_majority = true;
    assert_int_equal(
        volume_create(fake_daemon_start(respond), (struct change_volume){.name = volume.name}),
        KITH_FAILED);
    assert_non_null(strstr(fake_daemon_stop(), "cannot create db: the disk is full"));
    assert_int_equal(removals, 1);
}

static void voters_are_reset_only_by_force_and_without_a_majority(void **state)
{
    (void)state;
    struct connection *conn = fake_daemon_start(respond);
    struct change_volume request = {.action = VOLUME_ACTION_PROMOTE, .name = bytes_str("db")};

    volume = (struct volume_info){.name = request.name, .host_state = MEMBER_STATE_DEAD};
    has_majority = false;
    assert_int_equal(volume_promote(conn, request, /* force= */ false), KITH_FAILED);
    assert_int_equal(resets, 0);
    assert_int_equal(volume_promote(conn, request, /* force= */ true), KITH_DONE);
    assert_int_equal(volume_promote(conn, request, /* force= */ true), KITH_DONE);
    assert_int_equal(resets, 1);
    fake_daemon_stop();
}

static void a_promotion_is_awaited_while_a_live_host_has_a_fault(void **state)
{
    (void)state;
    struct connection *conn = fake_daemon_start(respond);
    struct change_volume request = {.action = VOLUME_ACTION_PROMOTE, .name = bytes_str("db")};

    volume = (struct volume_info){.name = request.name,
                                  .host = bytes_str("h1"),
                                  .host_state = MEMBER_STATE_ALIVE,
                                  .problem = bytes_str("h1: its disk is full")};
    has_majority = true;
    polls_until_promoted = 4;
    assert_int_equal(volume_promote(conn, request, /* force= */ false), KITH_DONE);
    volume.problem = (struct bytes){0};
    polls_until_promoted = 100;
    assert_int_equal(volume_promote(conn, request, /* force= */ false), KITH_FAILED);
    request.host = volume.host;
    assert_int_equal(volume_promote(conn, request, /* force= */ false), KITH_DONE);
    fake_daemon_stop();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_volume_that_cannot_be_filled_is_removed),
        cmocka_unit_test(voters_are_reset_only_by_force_and_without_a_majority),
        cmocka_unit_test(a_promotion_is_awaited_while_a_live_host_has_a_fault),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
