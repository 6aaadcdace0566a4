#include "client/admin/recovery.h"
#include "core/wire/gen/stack.h"
#include "core/wire/gen/volume.h"
#include "fake_daemon.h"

#include <string.h>

#include "test.h"

/* The stack has two services with lost data. The first one fits on no host. */
static struct backup_info slots[2];
static bool refuses_holds;

static struct backup_info *slot_of(struct bytes name)
{
    return &slots[bytes_equal_str(name, "small")];
}

static enum kith_client_result respond_to_change(enum wire_kind kind, const void *request)
{
    if (kind == WIRE_HOLD_FOR_RESTORE) {
        const struct hold_for_restore *hold = request;

        if (refuses_holds)
            return fake_daemon_refuse(FAIL_CODE_REJECTED, "the data disk is not mounted");
        if (hold->service.len)
            slot_of(hold->service)->held = !hold->release;
    } else if (kind == WIRE_RESTORE_BACKUP) {
        const struct restore_backup *restore = request;
        struct backup_info *slot = slot_of(restore->service);

        assert_true(slot->held && !slot->settling && ulid_is_zero(&slot->request));
        slot->request = restore->id;
        slot->outcome = BACKUP_OUTCOME_SUCCEEDED;
    } else if (kind == WIRE_CHANGE) {
        struct backup_info *slot = slot_of(((const struct change *)request)->service);

        slot->lost_directory = false;
        slot->settling = slot == slots;
        return fake_daemon_reply(WIRE_CHANGED, &(struct changed){0});
    } else if (kind == WIRE_CHANGE_VOLUME) {
        return fake_daemon_refuse(FAIL_CODE_REJECTED, "no host can run everything that mounts it");
    }
    return fake_daemon_reply(WIRE_DONE, &(struct done){0});
}

static enum kith_client_result respond(enum wire_kind kind, const void *request)
{
    const struct stack_service services[] = {{.service = slots[0].service},
                                             {.service = slots[1].service}};
    const struct stack_info stack = {.services = services, .services_n = 2};
    const struct snapshot_info snapshot = {.slot = bytes_str("0")};
    const struct get_backups *get = request;

    if (kind == WIRE_GET_INFO) /* so the procedure runs in the client */
        return fake_daemon_reply(WIRE_INFO, &(struct info){.version = bytes_str("0.4.0")});
    if (kind == WIRE_GET_STACKS)
        return fake_daemon_reply(WIRE_STACK_LIST,
                                 &(struct stack_list){.stacks = &stack, .stacks_n = 1});
    if (kind == WIRE_GET_SNAPSHOTS)
        return fake_daemon_reply(WIRE_SNAPSHOT_LIST, &(struct snapshot_list){&snapshot, 1});
    if (kind == WIRE_GET_VOLUMES)
        return fake_daemon_reply(WIRE_VOLUME_LIST, &(struct volume_list){0});
    if (kind == WIRE_GET_BACKUPS)
        return fake_daemon_reply(WIRE_BACKUP_LIST, &(struct backup_list){slot_of(get->service),
                                                                         get->service.len ? 1 : 2});
    return respond_to_change(kind, request);
}

static int ignore_result(void *user, struct bytes result)
{
    (void)user;
    (void)result;
    return KITH_DONE;
}

static const char *restore_lost(int expected_status)
{
    struct operation_client c = {.conn = fake_daemon_start(respond), .print = ignore_result};
    struct start_restore request = {.stack = bytes_str("shop"), .lost = true, .timeout_ms = 1};

    assert_int_equal(recovery_restore(&c, &request), expected_status);
    return fake_daemon_stop();
}

static void a_service_without_a_host_blocks_no_other(void **state)
{
    (void)state;
    for (int has_volume = 0; has_volume < 2; has_volume++) {
        slots[0] = slots[1] = (struct backup_info){
            .service = bytes_str("small"), .slot = bytes_str("0"), .lost_directory = true};
        slots[0].service = bytes_str("large");
        slots[0].lost_volume = bytes_str(has_volume ? "rows" : "");
        assert_non_null(strstr(restore_lost(KITH_FAILED), "large/0"));
        assert_int_equal(slots[1].outcome, BACKUP_OUTCOME_SUCCEEDED);
        assert_true(slots[0].held && !slots[1].held);

        slots[0] =
            (struct backup_info){.service = slots[0].service, .slot = slots[0].slot, .held = true};
        restore_lost(KITH_DONE);
        assert_int_equal(slots[0].outcome, BACKUP_OUTCOME_SUCCEEDED);
        assert_false(slots[0].held);
    }
}

static void a_refused_recovery_claims_no_hold(void **state)
{
    (void)state;
    slots[0] = slots[1] = (struct backup_info){
        .service = bytes_str("small"), .slot = bytes_str("0"), .lost_directory = true};
    refuses_holds = true;
    const char *output = restore_lost(KITH_FAILED);

    refuses_holds = false;
    assert_non_null(strstr(output, "not mounted"));
    assert_null(strstr(output, "nothing starts"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_service_without_a_host_blocks_no_other),
        cmocka_unit_test(a_refused_recovery_claims_no_hold),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
