#include "core/control/operations/restore_operation.h"

#include "core/control/operations/restore_plan.h"
#include "core/control/operations/slot_restore.h"
#include "core/wire/gen/volume.h"

#define INTERRUPTION_MAX_MS (INT64_C(15) * 60 * 1000)

/* The numbers are stored. A restore in place skips the second and the third. */
enum step { STEP_CHECK, STEP_HOLD, STEP_REPLACE, STEP_RESTORE };

/* Finds the first slot in this state. */
static bool find_in_state(const struct operation_row *row, enum slot_restore_state state,
                          uint32_t *ret_index)
{
    for (*ret_index = 0; *ret_index < row->slots_n; ++*ret_index) {
        if (row->slots[*ret_index].state == state)
            return true;
    }
    return false;
}

static uint32_t count_restored(const struct operation_row *row)
{
    uint32_t count = 0;

    for (uint32_t k = 0; k < row->slots_n; k++)
        count += row->slots[k].state == SLOT_RESTORE_STATE_RESTORED;
    return count;
}

static const char *name_slot(const struct operation *op, const struct slot_restore *slot)
{
    return arena_printf(op->mem, BYTES_FMT "%s" BYTES_FMT, BYTES_ARG(slot->service),
                        slot->slot.len ? "/" : "", BYTES_ARG(slot->slot));
}

/* The arguments that select the same data in a command. */
static const char *format_target(const struct operation *op)
{
    return op->row.service.len ? arena_str(op->mem, op->row.service)
                               : arena_printf(op->mem, "-p " BYTES_FMT, BYTES_ARG(op->row.stack));
}

/* ---- finding the backups ---- */

static const struct snapshot_info *find_backup(const struct operation_row *row,
                                               const struct snapshot_list *all, struct bytes slot)
{
    for (uint32_t k = all->snapshots_n; k-- > 0;) {
        const struct snapshot_info *s = &all->snapshots[k];
        bool matches =
            row->snapshot.len
                ? bytes_starts(s->id, row->snapshot) || bytes_starts(row->snapshot, s->id)
                : bytes_equal(s->slot, slot) && (!row->at_ms || s->time_ms <= row->at_ms);

        if (matches && s->slot.len)
            return s;
    }
    return NULL;
}

/* A scheduled backup of the present data may become the newest meanwhile, so the slot keeps the one that the cluster
 * made last. If the dates name another, as after a wrong clock, only the slot's host can choose. */
static void choose_backup(struct operation *op, struct slot_restore *slot,
                          const struct snapshot_list *all)
{
    const struct snapshot_info *found = find_backup(&op->row, all, slot->slot);

    if (!found || op->row.snapshot.len || op->row.at_ms || !bytes_equal(found->id, slot->snapshot))
        slot->snapshot = (struct bytes){0};
    if (!op->row.snapshot.len && all->snapshots_n && !all->snapshots->slot.len)
        operation_fail(
            op,
            "the snapshot " BYTES_FMT " of " BYTES_FMT
            " is unreadable, and may be the newest, so nothing was changed: choose another with --snapshot",
            BYTES_ARG(all->snapshots->id), BYTES_ARG(slot->service));
    else if (!found)
        operation_fail(
            op, "%s has no such backup, so nothing was changed: `kith backups ls` lists them",
            name_slot(op, slot));
    else if (slot->snapshot.len && found->suspension.snapshot.len && !found->suspension.reverted)
        operation_fail(op,
                       "the newest backup of %s is of data that have emptied since " BYTES_FMT
                       ", so nothing was changed: choose one with --snapshot or --at",
                       name_slot(op, slot), BYTES_ARG(found->suspension.snapshot));
}

static void check_next_backup(struct operation *op, enum slot_restore_state next_state,
                              enum step next_step)
{
    uint32_t index;

    if (!find_in_state(&op->row, SLOT_RESTORE_STATE_UNCHECKED, &index)) {
        operation_enter_step(op, next_step);
        return;
    }
    struct slot_restore *slot = slot_restore_edit(op, index);
    const struct snapshot_list *all = operation_call(
        op, WIRE_GET_SNAPSHOTS, &(struct get_snapshots){slot->service, op->row.from});

    if (!all)
        return;
    choose_backup(op, slot, all);
    slot->state = next_state;
    operation_enter_step(op, STEP_CHECK);
}

/* ---- a restore in place ---- */

static void restore_next(struct operation *op)
{
    uint32_t index = count_restored(&op->row);

    if (index == op->row.slots_n) {
        operation_succeed(op);
        return;
    }
    const char *result = slot_restore_advance(op, index);
    const struct slot_restore *slot = &op->row.slots[index];

    if (result && slot->state == SLOT_RESTORE_STATE_RESTORED)
        operation_log(op, OPERATION_LEVEL_RESULT, "%s: %s", name_slot(op, slot), result);
    else if (result)
        operation_fail(op, "%s: %s", name_slot(op, slot), result);
}

static void advance_restore(struct operation *op)
{
    if (op->row.updated_ms < op->now_ms - INTERRUPTION_MAX_MS &&
        count_restored(&op->row) < op->row.slots_n) {
        operation_enter_step(op, STEP_RESTORE); /* its client is gone, so the status reports it */
        operation_fail(op, "it was interrupted for too long, and would now discard newer writes");
    } else if (op->row.step == STEP_CHECK) {
        check_next_backup(op, SLOT_RESTORE_STATE_WAITING, STEP_RESTORE);
    } else {
        restore_next(op);
    }
}

static bool finish_restore(struct operation *op)
{
    struct operation_row *row = &op->row;

    if (row->step == STEP_RESTORE && count_restored(row) < row->slots_n)
        row->remedy = bytes_str(arena_printf(
            op->mem,
            "It has confirmed %u of %u slots: see `kith cluster operations %s`, and repeat `kith restore %s%s`, with --at if there are newer backups.",
            count_restored(row), row->slots_n, ulid_text(&row->id).s, format_target(op),
            row->service.len ? "" : " --all"));
    return true;
}

const struct operation_procedure restore_procedure = {advance_restore, finish_restore};

/* ---- a recovery ---- */

/* The host of a lost slot may return with its data, above all while the operation is paused. Fails such a slot. */
static bool skip_if_returned(struct operation *op, const struct backup_list *all,
                             struct slot_restore *slot)
{
    for (uint32_t k = 0; all && k < all->backups_n; k++) {
        const struct backup_info *info = &all->backups[k];

        if (!bytes_equal(info->service, slot->service) || !bytes_equal(info->slot, slot->slot) ||
            info->held || restore_plan_is_lost(info))
            continue;
        slot->state = SLOT_RESTORE_STATE_FAILED;
        operation_log(op, OPERATION_LEVEL_ERROR, "%s is no longer lost, and keeps its data",
                      name_slot(op, slot));
        return true;
    }
    return false;
}

static bool hold_slot(struct operation *op, const struct slot_restore *slot)
{
    struct hold_for_restore request = {.service = slot->service, .slot = slot->slot};

    return operation_call(op, WIRE_HOLD_FOR_RESTORE, &request) != NULL;
}

static void release_slot(struct operation *op, const struct slot_restore *slot)
{
    struct hold_for_restore request = {
        .service = slot->service, .slot = slot->slot, .release = true};

    (void)operation_try(op, WIRE_HOLD_FOR_RESTORE, &request);
}

/* All come before the first replacement, which also empties the volumes that are tied to it. */
static void hold_lost(struct operation *op)
{
    const struct backup_list *all = restore_plan_list_slots(op);

    if (!all)
        return;
    struct slot_restore *slots = op->row.slots_n ? slot_restore_edit(op, 0) : NULL;

    for (uint32_t k = 0; k < op->row.slots_n; k++) {
        if (slots[k].state == SLOT_RESTORE_STATE_LOST && !skip_if_returned(op, all, &slots[k]) &&
            !hold_slot(op, &slots[k]))
            return;
    }
    operation_enter_step(op, STEP_REPLACE);
}

static void fail_without_storage(struct operation *op, struct slot_restore *slot, struct bytes why)
{
    slot->state = SLOT_RESTORE_STATE_FAILED;
    operation_log(op, OPERATION_LEVEL_ERROR,
                  "%s got no new storage%s" BYTES_FMT ". `kith debug why-not " BYTES_FMT
                  "` shows where it fits",
                  name_slot(op, slot), why.len ? ": " : "", BYTES_ARG(why),
                  BYTES_ARG(slot->service));
}

/* The status does not report the hold of a slot that runs again, although it would block the next start. */
static void fail_replacement(struct operation *op, struct slot_restore *slot,
                             const struct failed *refusal)
{
    if (refusal->code == FAIL_CODE_REJECTED &&
        skip_if_returned(op, restore_plan_list_slots(op), slot))
        release_slot(op, slot);
    else
        fail_without_storage(op, slot, refusal->text);
}

/* Slots with tied volumes name the same one, and so send the same request. */
static bool replace_volume(struct operation *op, struct slot_restore *slot)
{
    const char *purpose = arena_printf(op->mem, "replace " BYTES_FMT, BYTES_ARG(slot->lost_volume));
    struct change_volume request = {.id = operation_derive_id(&op->row, purpose, /* index= */ 0),
                                    .action = VOLUME_ACTION_REPLACE,
                                    .name = slot->lost_volume};
    const struct volume_list *found =
        operation_call(op, WIRE_GET_VOLUMES, &(struct get_volumes){.name = request.name});

    if (!found)
        return false;
    if (!found->volumes_n || !ulid_equal(&found->volumes->id, &request.id)) {
        const struct failed *refusal = operation_try(op, WIRE_CHANGE_VOLUME, &request).refusal;

        if (refusal)
            fail_replacement(op, slot, refusal);
        return false;
    }
    const struct volume_info *v = found->volumes;

    if (v->state != VOLUME_STATE_CREATING) {
        operation_log(op, OPERATION_LEVEL_PROGRESS,
                      "%s has new volumes on " BYTES_FMT "; the old ones are kept as NAME.old-ID",
                      name_slot(op, slot), BYTES_ARG(v->host));
        return true;
    }
    if (v->note.len || operation_has_timed_out(op))
        fail_without_storage(op, slot, v->note);
    return false;
}

static bool replace_directory(struct operation *op, struct slot_restore *slot, uint32_t index)
{
    struct change request = {.id = operation_derive_id(&op->row, "move", index),
                             .kind = COMMAND_KIND_MOVE,
                             .service = slot->service,
                             .slot = slot->slot,
                             .empty = true};
    struct operation_reply reply = operation_try(op, WIRE_CHANGE, &request);

    if (reply.refusal)
        fail_replacement(op, slot, reply.refusal);
    return reply.response != NULL;
}

static void replace_next(struct operation *op)
{
    uint32_t index;

    if (!find_in_state(&op->row, SLOT_RESTORE_STATE_LOST, &index)) {
        operation_enter_step(op, STEP_RESTORE);
        return;
    }
    struct slot_restore *slot = slot_restore_edit(op, index);

    if (slot->lost_volume.len && replace_volume(op, slot))
        slot->lost_volume = (struct bytes){0};
    else if (!slot->lost_volume.len &&
             (!slot->lost_directory || replace_directory(op, slot, index)))
        slot->state = SLOT_RESTORE_STATE_WAITING;
    if (slot->state != SLOT_RESTORE_STATE_LOST)
        operation_enter_step(op, STEP_REPLACE);
}

/* The slot starts without waiting for the others, unless its whole stack is held or its volumes are tied to theirs. */
static void restore_and_release(struct operation *op, uint32_t index)
{
    const char *result = slot_restore_advance(op, index);
    const struct slot_restore *slot = &op->row.slots[index];
    bool is_restored = slot->state == SLOT_RESTORE_STATE_RESTORED;

    if (result)
        operation_log(op, is_restored ? OPERATION_LEVEL_RESULT : OPERATION_LEVEL_ERROR, "%s: %s",
                      name_slot(op, slot), result);
    if (is_restored)
        release_slot(op, slot);
}

/* Returns row.slots_n if the slot has no entry. */
static uint32_t find_entry(const struct operation_row *row, const struct backup_info *info)
{
    uint32_t k = 0;

    while (k < row->slots_n && !(bytes_equal(row->slots[k].service, info->service) &&
                                 bytes_equal(row->slots[k].slot, info->slot)))
        k++;
    return k;
}

static bool has_storage(const struct backup_info *info)
{
    return !info->settling && !restore_plan_is_lost(info);
}

/* Returns a held slot that is still to be restored, preferably one that has its storage, or NULL. */
static const struct backup_info *find_held(const struct operation_row *row,
                                           const struct backup_list *all)
{
    const struct backup_info *found = NULL;

    for (uint32_t k = 0; k < all->backups_n && !(found && has_storage(found)); k++) {
        uint32_t index = find_entry(row, &all->backups[k]);

        if (all->backups[k].held &&
            (index == row->slots_n || row->slots[index].state < SLOT_RESTORE_STATE_RESTORED))
            found = &all->backups[k];
    }
    return found;
}

static void begin_held(struct operation *op, const struct backup_info *info)
{
    struct slot_restore entry = {
        .service = info->service, .slot = info->slot, .state = SLOT_RESTORE_STATE_WAITING};
    uint32_t index = find_entry(&op->row, info);

    if (!has_storage(info) && !operation_has_timed_out(op)) {
        operation_wait(op,
                       "%s waits for its new storage: `kith debug why-not " BYTES_FMT
                       "` shows where it fits",
                       name_slot(op, &entry), BYTES_ARG(info->service));
        return;
    }
    if (index == op->row.slots_n && !slot_restore_add(op, entry))
        return;
    if (!has_storage(info)) {
        fail_without_storage(op, slot_restore_edit(op, index), /* why= */ bytes_str(""));
    } else if (info->slot.len) {
        restore_and_release(op, index);
    } else {
        restore_plan_warn_of_no_data(op, info->service);
        slot_restore_edit(op, index)->state = SLOT_RESTORE_STATE_RESTORED;
    }
}

static bool release_all(struct operation *op, const struct backup_list *all)
{
    struct hold_for_restore stack = {.stack = op->row.stack, .release = true};

    if (!op->row.service.len && !operation_call(op, WIRE_HOLD_FOR_RESTORE, &stack))
        return false;
    for (uint32_t k = 0; k < all->backups_n; k++) {
        struct hold_for_restore service = {
            .service = all->backups[k].service, .slot = op->row.slot, .release = true};

        if (!operation_call(op, WIRE_HOLD_FOR_RESTORE, &service))
            return false;
    }
    return true;
}

static void restore_held(struct operation *op)
{
    uint32_t index;

    if (find_in_state(&op->row, SLOT_RESTORE_STATE_REQUESTED, &index)) {
        restore_and_release(op, index);
        return;
    }
    const struct backup_list *all = restore_plan_list_slots(op);

    if (!all)
        return;
    const struct backup_info *held = find_held(&op->row, all);
    uint32_t missing = op->row.slots_n - count_restored(&op->row);

    if (held)
        begin_held(op, held);
    else if (missing)
        operation_fail(op, "%u of %u slots were not restored", missing, op->row.slots_n);
    else if (!op->row.slots_n)
        operation_fail(op, "nothing waits for a restore any more");
    else if (release_all(op, all))
        operation_succeed(op);
}

static void advance_recovery(struct operation *op)
{
    if (op->row.step == STEP_CHECK)
        check_next_backup(op, SLOT_RESTORE_STATE_LOST, STEP_HOLD);
    else if (op->row.step == STEP_HOLD)
        hold_lost(op);
    else if (op->row.step == STEP_REPLACE)
        replace_next(op);
    else
        restore_held(op);
}

/* It sets no remedy, because the status reports the held services for as long as they wait. */
static bool finish_recovery(struct operation *op)
{
    const struct backup_list *all = op->row.error.len ? restore_plan_list_slots(op) : NULL;
    bool is_held = false;

    for (uint32_t k = 0; all && k < all->backups_n; k++)
        is_held |= all->backups[k].held;
    if (is_held)
        operation_log(
            op, OPERATION_LEVEL_PROGRESS,
            "nothing starts on the remaining data until `kith restore %s --lost` succeeds, or `kith instance skip-restore %s` accepts them as they are",
            format_target(op), format_target(op));
    return true;
}

const struct operation_procedure recovery_procedure = {advance_recovery, finish_recovery};
