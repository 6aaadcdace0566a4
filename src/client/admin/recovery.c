#include "client/admin/recovery.h"

#include "core/control/operations/drill_operation.h"
#include "core/control/operations/restore_operation.h"
#include "core/control/operations/restore_plan.h"
#include "core/wire/gen/stack.h"

static int send_hold(struct connection *conn, struct hold_for_restore request)
{
    int status;

    (void)connection_request(conn, WIRE_HOLD_FOR_RESTORE, &request, WIRE_DONE, &status);
    return status;
}

int recovery_release(struct backup_client *b, struct backup_selection selection)
{
    int status = send_hold(b->conn, (struct hold_for_restore){.stack = selection.stack,
                                                              .service = selection.service,
                                                              .slot = selection.slot,
                                                              .release = true});
    const struct stack_list *found =
        status || !selection.stack.len
            ? NULL
            : connection_request(b->conn, WIRE_GET_STACKS, &(struct get_stacks){selection.stack},
                                 WIRE_STACK_LIST, &status);

    for (uint32_t i = 0; found && found->stacks_n && !status && i < found->stacks->services_n; i++)
        status =
            send_hold(b->conn, (struct hold_for_restore){
                                   .service = found->stacks->services[i].service, .release = true});
    return status;
}

int recovery_restore(struct operation_client *c, const struct start_restore *request)
{
    if (operation_client_is_supported(c))
        return operation_client_start(c, WIRE_START_RESTORE, request, &request->id);
    struct arena mem = {0};
    struct operation op = operation_client_draft(c, &mem);

    restore_plan_init(&op, request);
    restore_plan_select(&op);
    int status =
        operation_client_run(c, &op, request->lost ? &recovery_procedure : &restore_procedure);

    arena_deinit(&mem);
    return status;
}

/* ---- drills ---- */

static bool has_majority(struct operation *op)
{
    const struct member_list *list =
        operation_call(op, WIRE_GET_MEMBERS, &(struct get_members){.all = true});
    uint32_t voters = 0, alive = 0;

    for (uint32_t i = 0; list && i < list->members_n; i++) {
        voters += list->members[i].is_voter;
        alive += list->members[i].is_voter && list->members[i].state == MEMBER_STATE_ALIVE;
    }
    return !voters || 2 * alive > voters;
}

int recovery_drill(struct operation_client *c, const struct start_drill *request)
{
    if (operation_client_is_supported(c))
        return operation_client_start(c, WIRE_START_DRILL, request, &request->id);
    struct arena mem = {0};
    struct operation op = operation_client_draft(c, &mem);
    const struct services *found =
        operation_call(&op, WIRE_GET_SERVICES, &(struct get_services){.service = request->service});

    if (found && found->services_n && found->services->spec) {
        struct service_spec original = *found->services->spec;

        original.name = found->services->name;
        drill_operation_plan(&op, request, &original, has_majority(&op));
    } else {
        operation_fail(&op, BYTES_FMT " is not a service that you may read",
                       BYTES_ARG(request->service));
    }
    int status = operation_client_run(c, &op, &drill_procedure);

    arena_deinit(&mem);
    return status;
}

/* ---- a deploy from backups ---- */

int recovery_check_deploy(struct connection *conn, struct bytes stack,
                          const struct service_spec *specs, uint32_t count)
{
    struct operation_client c = {.conn = conn};
    struct operation op = operation_client_draft(&c, conn->mem);

    op.row.stack = stack;
    restore_plan_check_deploy(&op, specs, count);
    return operation_client_report_plan(&c, &op);
}

/* For an older daemon. After a failure, the hold stays if the stack may have been created. */
static const struct changed *hold_and_apply(struct connection *conn, const struct apply *request,
                                            int *ret_status)
{
    struct bytes stack = request->deployment->stack;

    *ret_status = send_hold(conn, (struct hold_for_restore){.stack = stack});
    if (*ret_status != KITH_DONE)
        return NULL;
    const struct changed *accepted =
        connection_request(conn, WIRE_APPLY, request, WIRE_CHANGED, ret_status);

    if (accepted || conn->is_broken)
        return accepted;
    const struct stack_list *found = connection_query(
        conn, WIRE_GET_STACKS, &(struct get_stacks){stack}, WIRE_STACK_LIST, CONN_TIMEOUT_MS);

    if (found && !(found->stacks_n && found->stacks->services_n))
        (void)send_hold(conn, (struct hold_for_restore){.stack = stack, .release = true});
    return NULL;
}

const struct changed *recovery_deploy(struct connection *conn, const struct apply *request,
                                      int *ret_status)
{
    struct operation_client c = {.conn = conn};
    struct deploy_restored whole = {.apply = *request,
                                    .timeout_ms = operation_client_timeout_ms(&c)};

    return operation_client_is_supported(&c)
               ? connection_request(conn, WIRE_DEPLOY_RESTORED, &whole, WIRE_CHANGED, ret_status)
               : hold_and_apply(conn, request, ret_status);
}

int recovery_await_deploy(struct connection *conn, const struct apply *request)
{
    struct operation_client c = {.conn = conn};
    struct start_restore held = {.stack = request->deployment->stack,
                                 .lost = true,
                                 .timeout_ms = operation_client_timeout_ms(&c)};
    int status = operation_client_is_supported(&c) ? operation_client_follow(&c, &request->id)
                                                   : recovery_restore(&c, &held);

    if (status == KITH_DONE)
        kith_progress(
            "if these backups are from a cluster that is gone, continue them by `kith backups adopt -p " BYTES_FMT
            "`",
            BYTES_ARG(held.stack));
    return status;
}
