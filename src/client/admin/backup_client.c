#include "client/admin/backup_client.h"

#include "core/control/catalog/backup_rows.h"
#include "core/wire/gen/stack.h"

#include <limits.h>

#define DOWN_US (2 * BACKUP_CLIENT_TIMEOUT) /* by then the unreachable host has aborted, too */

static bool matches_target(const struct backup_info *info, struct backup_selection target)
{
    return !target.slot.len || bytes_equal(info->slot, target.slot);
}

/* Returns why this slot will never report an outcome for the request, or NULL if it has or still may. `timed_out`:
 * the time for its host to accept the request has passed. */
static const char *lost_reason(const struct backup_info *info, const struct ulid *id,
                               bool timed_out)
{
    if (ulid_equal(&info->request, id) && info->outcome != BACKUP_OUTCOME_PENDING)
        return NULL;
    if (info->state == BACKUP_STATE_UNAVAILABLE)
        return "its host is down. A restore is cancelled, unless it was already replacing the data; `kith backups -o wide` shows which when the host is back";
    return timed_out && !ulid_equal(&info->request, id)
               ? "its host has not accepted the request, or a later one has replaced it"
               : NULL;
}

static bool has_finished(const struct backup_list *all, struct backup_selection target,
                         const struct ulid *id, bool timed_out)
{
    for (uint32_t i = 0; i < all->backups_n; i++) {
        const struct backup_info *info = &all->backups[i];

        if (matches_target(info, target) && !lost_reason(info, id, timed_out) &&
            (!ulid_equal(&info->request, id) || info->outcome == BACKUP_OUTCOME_PENDING))
            return false;
    }
    return true;
}

static bool has_lost_host(const struct backup_list *all, struct backup_selection target,
                          const struct ulid *id)
{
    for (uint32_t i = 0; i < all->backups_n; i++) {
        if (matches_target(&all->backups[i], target) &&
            lost_reason(&all->backups[i], id, /* timed_out= */ false))
            return true;
    }
    return false;
}

static void report_unaccepted(const struct backup_list *all, struct backup_selection target,
                              const struct ulid *id)
{
    for (uint32_t i = 0; i < all->backups_n; i++) {
        const struct backup_info *info = &all->backups[i];

        if (matches_target(info, target) && !ulid_equal(&info->request, id))
            kith_progress(BYTES_FMT
                          "/" BYTES_FMT
                          ": waiting for its host to open the data and accept the request",
                          BYTES_ARG(info->service), BYTES_ARG(info->slot));
    }
}

static int report_outcomes(struct backup_client *b, const struct backup_list *all,
                           struct backup_selection target, const struct ulid *id)
{
    int status = KITH_DONE;
    bool any = false;

    for (uint32_t i = 0; i < all->backups_n; i++) {
        const struct backup_info *info = &all->backups[i];
        const char *lost = lost_reason(info, id, /* timed_out= */ true);

        if (!matches_target(info, target))
            continue;
        const char *text = arena_printf(b->conn->mem, BYTES_FMT "/" BYTES_FMT ": " BYTES_FMT,
                                        BYTES_ARG(info->service), BYTES_ARG(info->slot),
                                        BYTES_ARG(lost ? bytes_str(lost) : info->result));

        any = true;
        if (lost || info->outcome == BACKUP_OUTCOME_FAILED)
            status = kith_failed("%s", text);
        else if (b->print(b->user, bytes_str(text)) != KITH_DONE)
            status = KITH_FAILED;
    }
    if (!any)
        return kith_failed("the data of " BYTES_FMT " have gone meanwhile",
                           BYTES_ARG(target.service));
    return status;
}

static int request_and_wait(struct backup_client *b, enum wire_kind kind, const void *request,
                            struct backup_selection target, const struct ulid *id)
{
    kith_time began_us = clock_now_us(), last_up_us = began_us;
    int status, timeout_ms = connection_timeout_ms(b->conn, INT_MAX);
    bool is_reported = false;
    const struct done *accepted = connection_request(b->conn, kind, request, WIRE_DONE, &status);

    if (!accepted)
        return status;
    b->conn->change_accepted = true;
    if (accepted->warning.len)
        kith_progress("warning: " BYTES_FMT, BYTES_ARG(accepted->warning));
    if (b->detach)
        return b->print(b->user, accepted->text);
    do {
        arena_reset(b->conn->mem);
        const struct backup_list *all =
            connection_request(b->conn, WIRE_GET_BACKUPS, &(struct get_backups){target.service},
                               WIRE_BACKUP_LIST, &status);

        if (!all)
            break;
        bool is_down = has_lost_host(all, target, id);

        last_up_us = is_down ? last_up_us : clock_now_us();
        if ((!is_down || clock_now_us() > last_up_us + DOWN_US) &&
            has_finished(all, target, id,
                         clock_now_us() > began_us + BACKUP_REQUEST_TTL_MS * KITH_MS))
            return report_outcomes(b, all, target, id);
        if (!is_reported && clock_now_us() > began_us + BACKUP_PROGRESS_DELAY) {
            report_unaccepted(all, target, id);
            is_reported = true;
        }
        connection_pause();
    } while (clock_now_us() < began_us + timeout_ms * KITH_MS);
    return kith_failed("the request may still be running: `kith backups " BYTES_FMT
                       " -o wide` shows its result",
                       BYTES_ARG(target.service));
}

int backup_client_save(struct backup_client *b, struct start_backup request)
{
    struct backup_selection target = {.service = request.service, .slot = request.slot};

    request.id = connection_new_id();
    return request_and_wait(b, WIRE_START_BACKUP, &request, target, &request.id);
}

int backup_client_restore(struct backup_client *b, struct restore_backup request)
{
    struct backup_selection target = {.service = request.service, .slot = request.slot};

    request.id = connection_new_id();
    return request_and_wait(b, WIRE_RESTORE_BACKUP, &request, target, &request.id);
}

/* Replicas share a repository, so one of them verifies it, and those with a failure to clear. */
static bool is_verified_by_previous(const struct backup_list *slots, uint32_t i)
{
    return i && bytes_equal(slots->backups[i].service, slots->backups[i - 1].service) &&
           !slots->backups[i].verify_error.len;
}

int backup_client_manage(struct backup_client *b, const struct backup_list *slots,
                         struct manage_backups request)
{
    int status = KITH_DONE;

    for (uint32_t i = 0; i < slots->backups_n; i++) {
        struct backup_selection target = {.service = slots->backups[i].service,
                                          .slot = slots->backups[i].slot};

        if (request.action == BACKUP_ACTION_VERIFY && is_verified_by_previous(slots, i))
            continue;
        request.id = connection_new_id();
        request.service = target.service;
        request.slot = target.slot;
        if (request_and_wait(b, WIRE_MANAGE_BACKUPS, &request, target, &request.id) != KITH_DONE)
            status = KITH_FAILED;
    }
    return status;
}

static bool is_in_stack(const struct stack_list *found, struct bytes service)
{
    for (uint32_t i = 0; found->stacks_n && i < found->stacks->services_n; i++) {
        if (bytes_equal(found->stacks->services[i].service, service))
            return true;
    }
    return false;
}

int backup_client_list(struct backup_client *b, struct backup_selection selection,
                       struct backup_list *ret)
{
    int status = KITH_DONE;

    *ret = (struct backup_list){0};
    arena_reset(b->conn->mem);
    const struct stack_list *stack =
        selection.stack.len
            ? connection_request(b->conn, WIRE_GET_STACKS, &(struct get_stacks){selection.stack},
                                 WIRE_STACK_LIST, &status)
            : NULL;
    const struct backup_list *all =
        status ? NULL
               : connection_request(b->conn, WIRE_GET_BACKUPS,
                                    &(struct get_backups){selection.service}, WIRE_BACKUP_LIST,
                                    &status);

    if (!all)
        return status;
    struct backup_info *selected = arena_array(&b->mem, all->backups_n + 1, sizeof(*selected));

    ret->backups = selected;
    for (uint32_t i = 0; i < all->backups_n; i++) {
        const struct backup_info *info = &all->backups[i];

        if ((!stack || is_in_stack(stack, info->service)) &&
            (!info->slot.len || matches_target(info, selection)))
            wire_copy(&b->mem, &backup_info_struct, &selected[ret->backups_n++], info);
    }
    if (!ret->backups_n && stack)
        return kith_failed("there is no stack " BYTES_FMT
                           " with backups: `kith backups` lists them",
                           BYTES_ARG(selection.stack));
    if (!ret->backups_n && selection.service.len)
        return kith_failed(BYTES_FMT " has no such data: `kith backups` lists the slots",
                           BYTES_ARG(selection.service));
    return KITH_DONE;
}
