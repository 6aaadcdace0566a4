#include "core/control/operations/cloned_volumes.h"

#include "core/wire/gen/snapshot.h"
#include "core/wire/gen/volume.h"

static struct ulid derive_volume_id(const struct operation_row *row, uint32_t index)
{
    return operation_derive_id(row, "clone", index);
}

bool cloned_volumes_has_id(const struct operation_row *row, uint32_t index, const struct ulid *id)
{
    struct ulid own = derive_volume_id(row, index);

    return ulid_equal(&own, id);
}

static struct ulid derive_snapshot_id(const struct operation_row *row,
                                      const struct cloned_volume *v)
{
    return operation_derive_id(row, ulid_text(&v->set).s, /* index= */ 0);
}

static const struct volume_list *list_named(struct operation *op, struct bytes name)
{
    return operation_call(op, WIRE_GET_VOLUMES, &(struct get_volumes){.name = name});
}

/* Returns false, and fails the operation after its timeout, while the volume's host is down. */
static bool await_host(struct operation *op, const struct volume_info *v)
{
    if (v->host_state == MEMBER_STATE_ALIVE || v->host_state == MEMBER_STATE_SUSPECT)
        return true;
    const char *text = arena_printf(op->mem, BYTES_FMT " is on " BYTES_FMT ", which is down",
                                    BYTES_ARG(v->name), BYTES_ARG(v->host));

    operation_wait(op, "%s", text);
    if (operation_has_timed_out(op))
        operation_fail(op, "%s", text);
    return false;
}

/* The permissions were checked for the planned volume, and not for one that has taken its name since. */
static bool await_source(struct operation *op, const struct cloned_volume *v)
{
    const struct volume_list *found = list_named(op, v->source);

    if (!found)
        return false;
    if (found->volumes_n && ulid_equal(&found->volumes->set, &v->set))
        return await_host(op, found->volumes);
    operation_fail(op, BYTES_FMT " was removed or replaced meanwhile", BYTES_ARG(v->source));
    return false;
}

/* For the other volumes of a set, the request is a repetition. */
static bool take_snapshot(struct operation *op, const struct cloned_volume *v)
{
    struct change_volume_snapshot request = {.id = derive_snapshot_id(&op->row, v),
                                             .volume = v->source};

    return await_source(op, v) && operation_call(op, WIRE_CHANGE_VOLUME_SNAPSHOT, &request);
}

static bool await_copy(struct operation *op, const struct volume_info *clone)
{
    if (clone->state != VOLUME_STATE_CREATING)
        return true;
    if (clone->note.len) {
        operation_fail(op, "cannot create " BYTES_FMT ": " BYTES_FMT, BYTES_ARG(clone->name),
                       BYTES_ARG(clone->note));
    } else if (await_host(op, clone)) {
        operation_wait(op, "the data of " BYTES_FMT " are being copied", BYTES_ARG(clone->name));
        operation_extend_timeout(op);
    }
    return false;
}

static bool create_clone(struct operation *op, uint32_t index)
{
    const struct cloned_volume *v = &op->row.clone.volumes[index];
    const struct volume_list *found = list_named(op, v->name);
    struct change_volume request = {.id = derive_volume_id(&op->row, index),
                                    .name = v->name,
                                    .stack = op->row.clone.stack,
                                    .from = v->source,
                                    .snapshot = derive_snapshot_id(&op->row, v),
                                    .anonymous = v->anonymous,
                                    .pooled = v->pooled};

    if (found && found->volumes_n && ulid_equal(&found->volumes->id, &request.id))
        return await_copy(op, found->volumes);
    if (found && await_source(op, v))
        (void)operation_call(op, WIRE_CHANGE_VOLUME, &request);
    return false;
}

bool cloned_volumes_create(struct operation *op)
{
    struct clone_plan *plan = &op->row.clone;

    if (plan->volumes_done >= plan->volumes_n)
        return true;
    if (plan->snapshots_done < plan->volumes_n) {
        if (!take_snapshot(op, &plan->volumes[plan->snapshots_done]))
            return false;
        plan->snapshots_done++;
    } else {
        if (!create_clone(op, plan->volumes_done))
            return false;
        plan->volumes_done++;
    }
    operation_enter_step(op, op->row.step);
    return false;
}

/* It ignores snapshots_done, because a previous coordinator may have got further than its row says. */
bool cloned_volumes_remove_snapshots(struct operation *op)
{
    struct clone_plan *plan = &op->row.clone;

    for (; plan->snapshots_removed < plan->volumes_n; plan->snapshots_removed++) {
        const struct cloned_volume *v = &plan->volumes[plan->snapshots_removed];
        struct change_volume_snapshot request = {.action = SNAPSHOT_ACTION_REMOVE,
                                                 .volume = v->source,
                                                 .snapshot = derive_snapshot_id(&op->row, v)};
        struct operation_reply reply = operation_try(op, WIRE_CHANGE_VOLUME_SNAPSHOT, &request);

        /* A snapshot that is following its volume is on two hosts, so one removal may not suffice. */
        if (!reply.refusal)
            return false;
        if (reply.refusal->code != FAIL_CODE_NOT_FOUND) {
            operation_wait(op, BYTES_FMT, BYTES_ARG(reply.refusal->text));
            return false;
        }
    }
    return true;
}

bool cloned_volumes_remove(struct operation *op)
{
    for (uint32_t k = 0; k < op->row.clone.volumes_n; k++) {
        struct change_volume request = {.action = VOLUME_ACTION_REMOVE,
                                        .name = op->row.clone.volumes[k].name};
        const struct volume_list *found = list_named(op, request.name);

        if (!found)
            return false;
        if (found->volumes_n && cloned_volumes_has_id(&op->row, k, &found->volumes->id)) {
            (void)operation_call(op, WIRE_CHANGE_VOLUME, &request);
            return false;
        }
    }
    return true;
}
