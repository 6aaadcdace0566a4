#include "core/control/operations/drill_operation.h"

#include "core/control/catalog/restore_drill.h"
#include "core/control/catalog/service_data.h"
#include "core/control/operations/slot_restore.h"
#include "core/wire/gen/volume.h"

#include <string.h>

#define VOLUME_PROPOSAL_MS 1000 /* how long a volume may appear after its service is gone */

/* The numbers are stored. Storage exists only once an instance has started. That first instance is stopped, so that
 * its health is not attributed to the restored data. */
enum step {
    STEP_CLEAR,
    STEP_CREATE,
    STEP_AWAIT_STORAGE,
    STEP_AWAIT_STOP,
    STEP_RESTORE,
    STEP_START,
    STEP_AWAIT_HEALTH,
    STEP_REMOVE_VOLUMES,
};

void drill_operation_plan(struct operation *op, const struct start_drill *request,
                          const struct service_spec *original, bool has_majority)
{
    struct service_spec *scratch = arena_alloc(op->mem, sizeof(*scratch));
    struct operation_row *row = &op->row;
    const char *why = !original->backup && !request->from.len
                          ? "it has no backups"
                          : restore_drill_build_spec(scratch, original, &row->id, op->mem);

    row->kind = OPERATION_KIND_DRILL;
    row->stack = original->stack.name;
    row->service = original->name;
    row->from = request->from.len ? request->from : original->name;
    row->snapshot = request->snapshot;
    row->at_ms = request->at_ms;
    row->timeout_ms = request->timeout_ms;
    row->scratch = scratch;
    if (why) {
        operation_fail(op, "cannot drill " BYTES_FMT ": %s", BYTES_ARG(original->name), why);
    } else if (row->snapshot.len && row->at_ms) {
        operation_fail(op, "give a snapshot or a time, not both");
    } else if (!has_majority && service_data_has(scratch, DATA_VOLUMES)) {
        row->error_code = FAIL_CODE_NO_MAJORITY;
        operation_fail(op, "a drill needs a majority of the voters: see `kith members`");
    }
}

static bool change_service(struct operation *op, struct bytes service, enum command_kind kind)
{
    bool removes = kind == COMMAND_KIND_RM;
    struct change request = {.id = operation_derive_id(&op->row, arena_str(op->mem, service), kind),
                             .kind = kind,
                             .service = service,
                             .force = removes,
                             .purge = removes};

    return operation_call(op, WIRE_CHANGE, &request) != NULL;
}

/* ---- removal ---- */

/* A killed client of an earlier release may have left scratch services of the same origin, so all are removed. */
static bool remove_services(struct operation *op)
{
    const struct services *all = operation_call(op, WIRE_GET_SERVICES, &(struct get_services){0});

    for (uint32_t k = 0; all && k < all->services_n; k++) {
        struct get_services request = {.service = all->services[k].name};
        const struct services *one = restore_drill_name_matches(request.service, op->mem)
                                         ? operation_try(op, WIRE_GET_SERVICES, &request).response
                                         : NULL;
        const struct service_spec *spec = one && one->services_n ? one->services->spec : NULL;

        if (spec && bytes_equal(restore_drill_origin(spec), op->row.service) &&
            bytes_equal(spec->stack.name, op->row.stack) &&
            !change_service(op, request.service, COMMAND_KIND_RM))
            return false;
    }
    return all != NULL;
}

/* The name alone does not prove that a volume belongs to the caller. */
static bool is_scratch_volume(const struct operation *op, const struct volume_info *v)
{
    return bytes_starts(v->name, restore_drill_prefix(op->row.scratch, op->mem)) &&
           bytes_equal(v->stack, op->row.stack) &&
           (v->stack.len || restore_drill_is_scratch_name(v->owner));
}

static bool remove_volumes(struct operation *op)
{
    const struct volume_list *all =
        operation_call(op, WIRE_GET_VOLUMES, &(struct get_volumes){.stack = op->row.stack});

    for (uint32_t k = 0; all && k < all->volumes_n; k++) {
        const struct volume_info *v = &all->volumes[k];
        struct change_volume request = {.action = VOLUME_ACTION_REMOVE, .name = v->name};

        if (v->state != VOLUME_STATE_REMOVING && is_scratch_volume(op, v) &&
            !operation_call(op, WIRE_CHANGE_VOLUME, &request))
            return false;
    }
    return all != NULL;
}

static bool clean_up_drill(struct operation *op)
{
    if (!op->row.scratch)
        return true;
    if (op->row.step != STEP_REMOVE_VOLUMES) {
        if (remove_services(op))
            operation_enter_step(op, STEP_REMOVE_VOLUMES);
        return false;
    }
    bool may_get_volumes = !op->row.slots_n && service_data_has(op->row.scratch, DATA_VOLUMES) &&
                           op->row.step_ms > op->now_ms - VOLUME_PROPOSAL_MS;

    if (may_get_volumes || !remove_volumes(op))
        return false;
    op->row.scratch = NULL;
    return true;
}

/* ---- the drill ---- */

static void create_scratch(struct operation *op)
{
    struct apply request = {.id = operation_derive_id(&op->row, "apply", /* index= */ 0),
                            .specs = op->row.scratch,
                            .specs_n = 1};

    if (!operation_call(op, WIRE_APPLY, &request))
        return;
    operation_log(op, OPERATION_LEVEL_PROGRESS, "created the scratch service " BYTES_FMT,
                  BYTES_ARG(op->row.scratch->name));
    operation_enter_step(op, STEP_AWAIT_STORAGE);
}

static const struct rollout *get_rollout(struct operation *op)
{
    return operation_call(op, WIRE_GET_ROLLOUT, &(struct get_rollout){op->row.scratch->name});
}

static void wait_or_fail(struct operation *op, const char *what)
{
    const struct rollout *r = operation_has_timed_out(op) ? get_rollout(op) : NULL;

    operation_wait(op, "the scratch instance has not %s yet", what);
    if (r)
        operation_fail(op, "the drill failed: the scratch instance has not %s%s" BYTES_FMT, what,
                       r->waiting_for.len ? ": " : "", BYTES_ARG(r->waiting_for));
}

static bool await_instances(struct operation *op, uint32_t count, const char *what)
{
    const struct rollout *r = get_rollout(op);

    if (r && r->settled && r->desired == count && r->healthy == count)
        return true;
    wait_or_fail(op, what);
    return false;
}

static void await_storage(struct operation *op)
{
    struct bytes name = op->row.scratch->name;
    const struct backup_list *all =
        operation_call(op, WIRE_GET_BACKUPS, &(struct get_backups){name});

    if (!all || !all->backups_n)
        wait_or_fail(op, "started");
    else if (change_service(op, name, COMMAND_KIND_STOP) &&
             slot_restore_add(op, (struct slot_restore){.service = name,
                                                        .slot = all->backups->slot,
                                                        .state = SLOT_RESTORE_STATE_WAITING}))
        operation_enter_step(op, STEP_AWAIT_STOP);
}

static void restore_scratch(struct operation *op)
{
    const char *result = slot_restore_advance(op, 0);

    if (!result)
        return;
    if (op->row.slots->state == SLOT_RESTORE_STATE_FAILED) {
        operation_fail(op, "the drill failed: %s", result);
        return;
    }
    /* The rest is about the former data, which a drill discards. */
    const char *rest = strchr(result, ';');

    op->row.restored = rest ? bytes_of(result, (size_t)(rest - result)) : bytes_str(result);
    operation_log(op, OPERATION_LEVEL_PROGRESS, BYTES_FMT "; starting the scratch instance",
                  BYTES_ARG(op->row.restored));
    operation_enter_step(op, STEP_START);
}

static void judge_scratch(struct operation *op)
{
    const struct service_spec *spec = op->row.scratch;

    if (!await_instances(op, 1, "become healthy on the restored data"))
        return;
    if (spec->check.kind == CHECK_KIND_NONE && !spec->startup && !spec->liveness) {
        operation_fail(op, BYTES_FMT " " RESTORE_DRILL_NO_CHECK, BYTES_ARG(op->row.service));
        return;
    }
    operation_log(op, OPERATION_LEVEL_RESULT,
                  "the drill passed: " BYTES_FMT ", and " BYTES_FMT " became healthy on it",
                  BYTES_ARG(op->row.restored), BYTES_ARG(op->row.service));
    operation_succeed(op);
}

static void advance_drill(struct operation *op)
{
    if (!op->row.scratch || (op->row.step > STEP_AWAIT_STORAGE && !op->row.slots_n)) {
        operation_fail(op, "its record is incomplete");
        return;
    }
    switch (op->row.step) {
    case STEP_CLEAR:
        if (remove_services(op) && remove_volumes(op))
            operation_enter_step(op, STEP_CREATE);
        break;
    case STEP_CREATE:
        create_scratch(op);
        break;
    case STEP_AWAIT_STORAGE:
        await_storage(op);
        break;
    case STEP_AWAIT_STOP:
        if (await_instances(op, 0, "stopped"))
            operation_enter_step(op, STEP_RESTORE);
        break;
    case STEP_RESTORE:
        restore_scratch(op);
        break;
    case STEP_START:
        if (change_service(op, op->row.scratch->name, COMMAND_KIND_START))
            operation_enter_step(op, STEP_AWAIT_HEALTH);
        break;
    default:
        judge_scratch(op);
    }
}

const struct operation_procedure drill_procedure = {advance_drill, clean_up_drill};
