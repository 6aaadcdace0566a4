#include "core/control/operations/restore_plan.h"

#include "core/control/catalog/service_data.h"
#include "core/wire/gen/stack.h"
#include "core/wire/gen/volume.h"

void restore_plan_init(struct operation *op, const struct start_restore *request)
{
    struct operation_row *row = &op->row;

    row->kind = request->lost ? OPERATION_KIND_RECOVERY : OPERATION_KIND_RESTORE;
    row->stack = request->stack;
    row->service = request->service;
    row->slot = request->slot;
    row->from = request->from;
    row->snapshot = request->snapshot;
    row->at_ms = request->at_ms;
    row->timeout_ms = request->timeout_ms;
    if (!row->stack.len == !row->service.len)
        operation_fail(op, "give either a stack or a service");
    if (row->stack.len && (row->slot.len || row->from.len || row->snapshot.len))
        operation_fail(op, "`slot`, `from` and `snapshot` need a service");
    if (row->snapshot.len && row->at_ms)
        operation_fail(op, "give a snapshot or a time, not both");
}

static bool is_in_stack(const struct stack_list *found, struct bytes service)
{
    for (uint32_t k = 0; found->stacks_n && k < found->stacks->services_n; k++) {
        if (bytes_equal(found->stacks->services[k].service, service))
            return true;
    }
    return false;
}

const struct backup_list *restore_plan_list_slots(struct operation *op)
{
    const struct operation_row *row = &op->row;
    const struct backup_list *all =
        operation_call(op, WIRE_GET_BACKUPS, &(struct get_backups){row->service});
    const struct stack_list *stack =
        row->service.len ? NULL
                         : operation_call(op, WIRE_GET_STACKS, &(struct get_stacks){row->stack});

    if (!all || (!row->service.len && !stack))
        return NULL;
    struct backup_info *selected = arena_array(op->mem, all->backups_n + 1, sizeof(*selected));
    struct backup_list *ret = arena_alloc(op->mem, sizeof(*ret));

    ret->backups = selected;
    for (uint32_t k = 0; k < all->backups_n; k++) {
        const struct backup_info *info = &all->backups[k];

        if ((!stack || is_in_stack(stack, info->service)) &&
            (!info->slot.len || !row->slot.len || bytes_equal(info->slot, row->slot)))
            selected[ret->backups_n++] = *info;
    }
    if (ret->backups_n)
        return ret;
    if (stack)
        operation_fail(op,
                       "there is no stack " BYTES_FMT " with backups: `kith backups` lists them",
                       BYTES_ARG(row->stack));
    else
        operation_fail(op, BYTES_FMT " has no such data: `kith backups` lists the slots",
                       BYTES_ARG(row->service));
    return NULL;
}

void restore_plan_warn_of_no_data(struct operation *op, struct bytes service)
{
    operation_log(op, OPERATION_LEVEL_PROGRESS,
                  "warning: " BYTES_FMT
                  " has no storage before its first run: restore it afterwards",
                  BYTES_ARG(service));
}

static const struct volume_info *find_volume(struct operation *op, struct bytes name)
{
    const struct volume_list *found =
        operation_call(op, WIRE_GET_VOLUMES, &(struct get_volumes){.name = name});

    return found && found->volumes_n ? found->volumes : NULL;
}

static uint32_t count_users(const struct backup_list *slots, struct bytes lost_volume)
{
    uint32_t count = 0;

    for (uint32_t k = 0; slots && k < slots->backups_n; k++)
        count += bytes_equal(slots->backups[k].lost_volume, lost_volume);
    return count;
}

static void check_replaceable(struct operation *op, const struct backup_list *selected,
                              struct bytes volume)
{
    const struct backup_list *all = operation_call(op, WIRE_GET_BACKUPS, &(struct get_backups){0});
    const struct volume_info *v = find_volume(op, volume);

    if (count_users(all, volume) > count_users(selected, volume))
        operation_fail(
            op,
            "other services with backups have volumes that are tied to " BYTES_FMT
            ": restore them together by `kith restore -p STACK --lost`, or each after `kith volume move --empty`",
            BYTES_ARG(volume));
    for (uint32_t k = 0; v && k < v->copies_n; k++) {
        if (v->copies[k].up && v->copies[k].time_ms)
            operation_fail(
                op, BYTES_FMT " has a standby copy: first run `kith volume promote " BYTES_FMT "`",
                BYTES_ARG(v->copies[k].host), BYTES_ARG(volume));
    }
}

/* A plain volume or directory that is missing from a live host can be restored in place. */
static bool needs_new_storage(struct operation *op, const struct backup_info *info)
{
    if (info->state == BACKUP_STATE_UNAVAILABLE)
        return restore_plan_is_lost(info);
    if (!info->lost_volume.len)
        return false;
    const struct volume_info *v = find_volume(op, info->lost_volume);

    return !v || !ulid_is_zero(&v->set);
}

/* Its host would refuse too, but only after the slots before it are restored. */
static void check_window(struct operation *op, const struct backup_info *info)
{
    int64_t at_ms = op->row.at_ms - op->row.at_ms % 1000;
    bool is_covered = !at_ms || op->row.from.len || !info->windows_n;

    for (uint32_t k = 0; k < info->windows_n; k++)
        is_covered |= info->windows[k].from_ms <= at_ms && at_ms <= info->windows[k].until_ms;
    if (!is_covered)
        operation_fail(op,
                       "that time is outside the window of " BYTES_FMT
                       ", so nothing was changed: `kith backups -o wide` shows it",
                       BYTES_ARG(info->service));
}

static bool select_in_place(struct operation *op, const struct backup_info *info)
{
    if (info->held || needs_new_storage(op, info))
        operation_fail(op,
                       "the data of " BYTES_FMT
                       " %s, so nothing was changed: --lost restores only such data",
                       BYTES_ARG(info->service),
                       info->held ? "wait for a restore" : "have lost their host or pool");
    if (!info->slot.len)
        restore_plan_warn_of_no_data(op, info->service);
    return info->slot.len > 0;
}

void restore_plan_select(struct operation *op)
{
    const struct backup_list *all = op->row.error.len ? NULL : restore_plan_list_slots(op);
    bool is_recovery = op->row.kind == OPERATION_KIND_RECOVERY;
    uint32_t held = 0;

    if (!all) {
        operation_fail(op, "cannot list the backups: try again");
        return;
    }
    struct slot_restore *slots = arena_array(op->mem, all->backups_n, sizeof(*slots));

    op->row.slots = slots;
    for (uint32_t k = 0; k < all->backups_n; k++) {
        const struct backup_info *info = &all->backups[k];

        if (is_recovery && info->lost_volume.len)
            check_replaceable(op, all, info->lost_volume);
        if (!is_recovery || restore_plan_is_lost(info))
            check_window(op, info);
        if (is_recovery ? restore_plan_is_lost(info) : select_in_place(op, info))
            slots[op->row.slots_n++] =
                (struct slot_restore){.service = info->service,
                                      .slot = info->slot,
                                      .snapshot = info->snapshot,
                                      .lost_volume = info->lost_volume,
                                      .lost_directory = info->lost_directory};
        else
            held += info->held;
    }
    if (op->row.slots_n + held > 1 && op->row.snapshot.len)
        operation_fail(op, "a snapshot has the data of one slot: write SERVICE/SLOT");
    if (is_recovery && !op->row.slots_n && !held)
        operation_fail(
            op,
            "none of these data are lost or wait for a restore, so nothing was changed. Data that have a standby copy continue with `kith volume promote`");
}

/* A --restore that stays in a script must not replace the data at each deploy. */
void restore_plan_check_deploy(struct operation *op, const struct service_spec *specs,
                               uint32_t count)
{
    const struct stack_list *found =
        operation_call(op, WIRE_GET_STACKS, &(struct get_stacks){op->row.stack});
    bool has_backups = false;

    if (found && found->stacks_n && found->stacks->services_n)
        operation_fail(op,
                       "--restore is for a first deploy, and the stack " BYTES_FMT
                       " exists: deploy without it, or see `kith restore --help`",
                       BYTES_ARG(op->row.stack));
    for (uint32_t k = 0; k < count; k++) {
        if (!specs[k].backup)
            continue;
        has_backups = true;
        SERVICE_DATA_FOREACH (item, &specs[k], DATA_VOLUMES) {
            if (find_volume(op, item.source))
                operation_fail(op,
                               "--restore would replace the data in the volume " BYTES_FMT
                               ": deploy without it, or see `kith restore --help`",
                               BYTES_ARG(item.source));
        }
    }
    if (!has_backups)
        operation_fail(op, "--restore needs a service with `backup`");
}
