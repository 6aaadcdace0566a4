/* A drill against a daemon that runs no operations. */
#include "client/admin/recovery.h"
#include "fake_daemon.h"

#include <string.h>

#include "test.h"

static struct arena mem;
static struct service_spec scratch;
static struct ulid restore_id;
static sig_atomic_t interrupted;
static struct buf changes; /* in the order of their requests */
static bool exists, runs, interrupts_at_apply;
static enum backup_outcome outcome;

static enum kith_client_result list_services(const struct get_services *request)
{
    struct service_spec db = {.name = bytes_str("db"),
                              .container.image = bytes_str("postgres"),
                              .check.kind = CHECK_KIND_TCP};
    bool is_origin = bytes_equal_str(request->service, "db");
    struct service_info one = {.name = is_origin ? db.name : scratch.name,
                               .spec = is_origin ? &db : &scratch};

    return fake_daemon_reply(
        WIRE_SERVICES, &(struct services){.services = &one, .services_n = is_origin || exists});
}

static enum kith_client_result apply_change(const char *name, bool then_exists, bool then_runs)
{
    buf_printf(&changes, "%s ", name);
    exists = then_exists;
    runs = then_runs;
    return fake_daemon_reply(WIRE_CHANGED, &(struct changed){0});
}

static enum kith_client_result respond(enum wire_kind kind, const void *request)
{
    const struct change *change = request;
    struct backup_info backup = {
        .request = restore_id, .outcome = outcome, .result = bytes_str("snapshot 1; details")};

    switch (kind) {
    case WIRE_GET_SERVICES:
        return list_services(request);
    case WIRE_GET_INFO:
        return fake_daemon_reply(WIRE_INFO, &(struct info){.version = bytes_str("0.4.0")});
    case WIRE_APPLY:
        wire_copy(&mem, &service_spec_struct, &scratch, ((const struct apply *)request)->specs);
        interrupted = interrupts_at_apply;
        return apply_change("apply", true, true);
    case WIRE_CHANGE:
        assert_true(bytes_equal(change->service, scratch.name));
        return apply_change(command_kind_name(change->kind), change->kind != COMMAND_KIND_RM,
                            change->kind == COMMAND_KIND_START);
    case WIRE_RESTORE_BACKUP:
        assert_true(bytes_equal(((const struct restore_backup *)request)->service, scratch.name));
        restore_id = ((const struct restore_backup *)request)->id;
        buf_str(&changes, "restore ");
        return fake_daemon_reply(WIRE_DONE, &(struct done){0});
    case WIRE_GET_ROLLOUT:
        return fake_daemon_reply(
            WIRE_ROLLOUT, &(struct rollout){.settled = true, .desired = runs, .healthy = runs});
    case WIRE_GET_BACKUPS:
        return fake_daemon_reply(WIRE_BACKUP_LIST,
                                 &(struct backup_list){.backups = &backup, .backups_n = 1});
    case WIRE_GET_VOLUMES:
        return fake_daemon_reply(WIRE_VOLUME_LIST, &(struct volume_list){0});
    case WIRE_GET_MEMBERS:
        return fake_daemon_reply(WIRE_MEMBER_LIST, &(struct member_list){0});
    default:
        return KITH_CLIENT_TIMEOUT;
    }
}

static void run_drill(bool interrupts, int expected_status, const char *expected_changes,
                      const char *expected_text)
{
    struct operation_client c = {.conn = fake_daemon_start(respond), .interrupted = &interrupted};
    struct start_drill request = {.service = bytes_str("db"), .from = bytes_str("db")};

    interrupted = 0;
    interrupts_at_apply = interrupts;
    assert_int_equal(recovery_drill(&c, &request), expected_status);
    assert_non_null(strstr(fake_daemon_stop(), expected_text));
    assert_string_equal(buf_cstr(&changes), expected_changes);
    buf_deinit(&changes);
    arena_deinit(&mem);
}

static void the_scratch_service_is_stopped_for_the_restore_and_then_removed(void **state)
{
    (void)state;
    outcome = BACKUP_OUTCOME_SUCCEEDED;
    run_drill(false, KITH_DONE, "apply stop restore start rm ",
              "the drill passed: snapshot 1, and db became healthy");
}

static void scratch_service_is_removed_after_failure_or_interruption(void **state)
{
    (void)state;
    outcome = BACKUP_OUTCOME_FAILED;
    run_drill(false, KITH_FAILED, "apply stop restore rm ",
              "the drill failed: snapshot 1; details");
    run_drill(true, KITH_FAILED, "apply rm ", "the drill was interrupted");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_scratch_service_is_stopped_for_the_restore_and_then_removed),
        cmocka_unit_test(scratch_service_is_removed_after_failure_or_interruption),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
