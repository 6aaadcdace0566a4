#include "client/admin/stack_clone.h"

#include "core/control/operations/clone_operation.h"

int stack_clone(struct connection *conn, const struct start_clone *request, bool dry_run)
{
    struct operation_client c = {.conn = conn};

    if (bytes_equal(request->from, request->stack))
        return kith_usage_error(
            BYTES_FMT
            " cannot be a clone of itself: name the new stack with -p, such as -p staging",
            BYTES_ARG(request->stack));
    if (!dry_run && operation_client_is_supported(&c))
        return operation_client_start(&c, WIRE_START_CLONE, request, &request->id);
    struct arena mem = {0};
    struct operation op = operation_client_draft(&c, &mem);

    clone_operation_plan(&op, request);
    clone_operation_check_names(&op);
    int status = dry_run ? operation_client_report_plan(&c, &op)
                         : operation_client_run(&c, &op, &clone_procedure);

    arena_deinit(&mem);
    return status;
}
