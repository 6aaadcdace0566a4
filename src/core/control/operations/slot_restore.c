#include "core/control/operations/slot_restore.h"

#include "lib/base/rehearsal_names.h"

#include <assert.h>

#define INTERRUPTIONS_MAX 5u

static struct slot_restore *copy_slots(struct operation *op)
{
    struct slot_restore *slots = arena_array(op->mem, op->row.slots_n + 1, sizeof(*slots));

    for (uint32_t k = 0; k < op->row.slots_n; k++)
        slots[k] = op->row.slots[k];
    op->row.slots = slots;
    return slots;
}

struct slot_restore *slot_restore_edit(struct operation *op, uint32_t index)
{
    assert(index < op->row.slots_n);
    return &copy_slots(op)[index];
}

bool slot_restore_add(struct operation *op, struct slot_restore slot)
{
    if (op->row.slots_n == OPERATION_ROW_SLOTS_MAX_ITEMS) {
        operation_fail(op, "one operation restores at most %u slots", op->row.slots_n);
        return false;
    }
    struct slot_restore *slots = copy_slots(op);

    slots[op->row.slots_n++] = slot;
    return true;
}

static const char *finish_slot(struct operation *op, struct slot_restore *slot,
                               enum slot_restore_state state, struct bytes result)
{
    slot->state = state;
    operation_enter_step(op, op->row.step);
    return arena_str(op->mem, result);
}

static const char *fail_slot(struct operation *op, struct slot_restore *slot, const char *why)
{
    return finish_slot(op, slot, SLOT_RESTORE_STATE_FAILED, bytes_str(why));
}

static const char *wait_or_fail(struct operation *op, struct slot_restore *slot, const char *why)
{
    operation_wait(op, BYTES_FMT "/" BYTES_FMT ": %s", BYTES_ARG(slot->service),
                   BYTES_ARG(slot->slot), why);
    return operation_has_timed_out(op) ? fail_slot(op, slot, why) : NULL;
}

static struct ulid derive_request_id(const struct operation *op, const struct slot_restore *slot)
{
    const char *purpose = arena_printf(op->mem, "restore " BYTES_FMT "/" BYTES_FMT,
                                       BYTES_ARG(slot->service), BYTES_ARG(slot->slot));

    return operation_derive_id(&op->row, purpose, slot->attempts);
}

static const char *send_request(struct operation *op, struct slot_restore *slot)
{
    const struct operation_row *row = &op->row;
    struct restore_backup request = {.id = derive_request_id(op, slot),
                                     .service = slot->service,
                                     .slot = slot->slot,
                                     .from = slot->from.len ? slot->from : row->from,
                                     .snapshot =
                                         slot->snapshot.len ? slot->snapshot : row->snapshot,
                                     .at_ms = row->at_ms};
    struct operation_reply reply = operation_try(op, WIRE_RESTORE_BACKUP, &request);
    const struct done *done = reply.response;

    if (reply.refusal)
        return finish_slot(op, slot, SLOT_RESTORE_STATE_FAILED, reply.refusal->text);
    if (done && done->warning.len)
        operation_log(op, OPERATION_LEVEL_PROGRESS, "warning: " BYTES_FMT,
                      BYTES_ARG(done->warning));
    return NULL;
}

static const char *request_restore(struct operation *op, struct slot_restore *slot,
                                   const struct backup_info *info)
{
    if (slot->state == SLOT_RESTORE_STATE_WAITING) {
        slot->state = SLOT_RESTORE_STATE_REQUESTED;
        slot->previous = info->request;
        return NULL;
    }
    if (!ulid_equal(&info->request, &slot->previous))
        return fail_slot(
            op, slot,
            "its host has accepted another request, so the result of this one is unknown");
    if (op->row.kind == OPERATION_KIND_RECOVERY && !info->held)
        return fail_slot(op, slot, "it no longer waits for a restore");
    if (info->state == BACKUP_STATE_RESTORING)
        return wait_or_fail(op, slot, "its host has not opened the data and accepted the request");
    return send_request(op, slot);
}

static const char *take_outcome(struct operation *op, struct slot_restore *slot,
                                const struct backup_info *info)
{
    if (info->outcome == BACKUP_OUTCOME_SUCCEEDED)
        return finish_slot(op, slot, SLOT_RESTORE_STATE_RESTORED, info->result);
    if (!info->interrupted || slot->attempts == INTERRUPTIONS_MAX)
        return finish_slot(op, slot, SLOT_RESTORE_STATE_FAILED, info->result);
    slot->attempts++;
    slot->state = SLOT_RESTORE_STATE_WAITING;
    operation_log(op, OPERATION_LEVEL_PROGRESS,
                  BYTES_FMT "/" BYTES_FMT ": the download was interrupted, and starts again",
                  BYTES_ARG(slot->service), BYTES_ARG(slot->slot));
    operation_enter_step(op, op->row.step);
    return NULL;
}

static const char *follow_status(struct operation *op, struct slot_restore *slot,
                                 const struct backup_info *info)
{
    struct ulid id = derive_request_id(op, slot);
    bool is_accepted = ulid_equal(&info->request, &id);

    if (is_accepted && info->outcome != BACKUP_OUTCOME_PENDING)
        return take_outcome(op, slot, info);
    if (info->state == BACKUP_STATE_UNAVAILABLE && rehearsal_name_matches(slot->service))
        return wait_or_fail(op, slot, "the host of this copy is down");
    if (info->state == BACKUP_STATE_UNAVAILABLE)
        return wait_or_fail(
            op, slot,
            "its host is down. When it is back, `kith backups -o wide` shows whether it has replaced the data");
    if (!is_accepted)
        return request_restore(op, slot, info);
    operation_wait(op, BYTES_FMT "/" BYTES_FMT " is being restored", BYTES_ARG(slot->service),
                   BYTES_ARG(slot->slot));
    operation_extend_timeout(op);
    return NULL;
}

const char *slot_restore_advance(struct operation *op, uint32_t index)
{
    struct slot_restore *slot = slot_restore_edit(op, index);
    struct operation_reply reply =
        operation_try(op, WIRE_GET_BACKUPS, &(struct get_backups){slot->service});
    const struct backup_list *all = reply.response;

    if (reply.refusal)
        return finish_slot(op, slot, SLOT_RESTORE_STATE_FAILED, reply.refusal->text);
    for (uint32_t k = 0; all && k < all->backups_n; k++) {
        if (bytes_equal(all->backups[k].slot, slot->slot))
            return follow_status(op, slot, &all->backups[k]);
    }
    return wait_or_fail(op, slot, "its data have no location");
}
