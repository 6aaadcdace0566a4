#include "client/admin/recovery.h"

#include "client/admin/volume_changes.h"
#include "core/control/requests/backup_requests.h"
#include "core/wire/gen/stack.h"

#define STORAGE_TIMEOUT_MS 300000
#define LIST_TIMEOUT_MS    ((int)(BACKUP_READ_TIMEOUT / KITH_MS) + CONN_TIMEOUT_MS)

static int send_hold(struct connection *conn, struct hold_for_restore request)
{
    int status;

    (void)connection_request(conn, WIRE_HOLD_FOR_RESTORE, &request, WIRE_DONE, &status);
    return status;
}

int recovery_hold_new_stack(struct connection *conn, struct bytes stack)
{
    return send_hold(conn, (struct hold_for_restore){.stack = stack});
}

void recovery_abandon_new_stack(struct connection *conn, struct bytes stack)
{
    const struct stack_list *found =
        conn->is_broken ? NULL
                        : connection_query(conn, WIRE_GET_STACKS, &(struct get_stacks){stack},
                                           WIRE_STACK_LIST, CONN_TIMEOUT_MS);

    if (found && !(found->stacks_n && found->stacks->services_n))
        (void)send_hold(conn, (struct hold_for_restore){.stack = stack, .release = true});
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

/* ---- checks before anything changes ---- */

static bool is_lost(const struct backup_info *info)
{
    return info->lost_volume.len || info->lost_directory;
}

static int check_has_backup(struct backup_client *b, const struct backup_info *info,
                            const struct restore_backup *source)
{
    int status;
    const struct snapshot_list *all = connection_request_long(
        b->conn, WIRE_GET_SNAPSHOTS, &(struct get_snapshots){info->service, source->from},
        WIRE_SNAPSHOT_LIST, LIST_TIMEOUT_MS, &status);

    if (!all)
        return status;
    for (uint32_t i = 0; i < all->snapshots_n; i++) {
        const struct snapshot_info *s = &all->snapshots[i];

        if (!s->slot.len && !source->snapshot.len) /* unreadable ones come first */
            return kith_failed(
                "the snapshot " BYTES_FMT " of " BYTES_FMT
                " is unreadable, and may be the newest, so nothing was changed: choose another with --snapshot",
                BYTES_ARG(s->id), BYTES_ARG(info->service));
        if (!s->slot.len)
            continue;
        if (source->snapshot.len
                ? bytes_starts(s->id, source->snapshot) || bytes_starts(source->snapshot, s->id)
                : bytes_equal(s->slot, info->slot) &&
                      (!source->at_ms || s->time_ms <= source->at_ms))
            return KITH_DONE;
    }
    return kith_failed(BYTES_FMT
                       "/" BYTES_FMT
                       " has no such backup, so nothing was changed: `kith backups ls` lists them",
                       BYTES_ARG(info->service), BYTES_ARG(info->slot));
}

static int check_has_no_copy(struct backup_client *b, struct bytes volume)
{
    int status;
    const struct volume_info *v = volume_find(b->conn, volume, &status);

    for (uint32_t i = 0; v && i < v->copies_n; i++) {
        if (v->copies[i].up && v->copies[i].time_ms)
            return kith_failed(BYTES_FMT
                               " has a standby copy: first run `kith volume promote " BYTES_FMT "`",
                               BYTES_ARG(v->copies[i].host), BYTES_ARG(volume));
    }
    return status;
}

/* Counts among the first `n` slots. */
static uint32_t count_users(const struct backup_list *slots, uint32_t n, struct bytes lost_volume)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < n; i++)
        count += bytes_equal(slots->backups[i].lost_volume, lost_volume);
    return count;
}

static int check_replaceable(struct backup_client *b, const struct backup_list *slots,
                             struct bytes volume)
{
    struct backup_list all;
    int status = backup_client_list(b, (struct backup_selection){0}, &all);

    if (count_users(&all, all.backups_n, volume) > count_users(slots, slots->backups_n, volume))
        return kith_failed(
            "other services with backups have volumes that are tied to " BYTES_FMT
            ": restore them together by `kith restore -p STACK --lost`, or each after `kith volume move --empty`",
            BYTES_ARG(volume));
    return status ? status : check_has_no_copy(b, volume);
}

static int check_lost(struct backup_client *b, const struct backup_list *slots,
                      const struct restore_backup *source)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < slots->backups_n; i++) {
        const struct backup_info *info = &slots->backups[i];

        count += is_lost(info) || info->held;
        if ((info->lost_volume.len && check_replaceable(b, slots, info->lost_volume)) ||
            (is_lost(info) && check_has_backup(b, info, source)))
            return KITH_FAILED;
    }
    if (count > 1 && source->snapshot.len)
        return kith_failed("a snapshot has the data of one slot: write SERVICE/SLOT");
    return count
               ? KITH_DONE
               : kith_failed(
                     "none of these data are lost or wait for a restore, so nothing was changed. Data that have a standby copy continue with `kith volume promote`");
}

/* ---- new storage ---- */

/* The progress of recovery_restore_lost(). */
struct recovery {
    struct backup_client *client;
    struct backup_selection selection;
    struct restore_backup source;
    struct buf finished; /* array of struct backup_info: restored, or given up */
    bool has_failed;
};

static bool is_finished(const struct recovery *r, const struct backup_info *info)
{
    const struct backup_info *all = (const void *)r->finished.data;

    for (size_t i = 0; i < r->finished.len / sizeof(*all); i++) {
        if (bytes_equal(all[i].service, info->service) && bytes_equal(all[i].slot, info->slot))
            return true;
    }
    return false;
}

static void finish_slot(struct recovery *r, const struct backup_info *info, int status)
{
    buf_append(&r->finished, info, sizeof(*info));
    r->has_failed |= status != KITH_DONE;
}

static void report_no_storage(const struct backup_info *info, const char *problem)
{
    kith_progress(BYTES_FMT "%s" BYTES_FMT " %s: `kith why-not " BYTES_FMT "` shows where it fits",
                  BYTES_ARG(info->service), info->slot.len ? "/" : "", BYTES_ARG(info->slot),
                  problem, BYTES_ARG(info->service));
}

static int hold_lost(struct connection *conn, const struct backup_list *slots, bool *ret_any_held)
{
    int status = KITH_DONE;

    *ret_any_held = false;
    for (const struct backup_info *info = slots->backups; info < slots->backups + slots->backups_n;
         info++) {
        if (!status && is_lost(info))
            status = send_hold(
                conn, (struct hold_for_restore){.service = info->service, .slot = info->slot});
        *ret_any_held |= info->held || (!status && is_lost(info));
    }
    return status;
}

/* Tied volumes are replaced once, for their first user. */
static int replace_volume(struct recovery *r, const struct backup_list *slots, uint32_t i)
{
    struct bytes name = slots->backups[i].lost_volume;

    for (uint32_t k = 0; k < i; k++) {
        if (bytes_equal(slots->backups[k].lost_volume, name))
            return is_finished(r, &slots->backups[k]) ? KITH_FAILED : KITH_DONE;
    }
    return volume_move(r->client->conn,
                       (struct change_volume){.action = VOLUME_ACTION_REPLACE, .name = name});
}

static void replace_lost(struct recovery *r, const struct backup_list *slots)
{
    for (uint32_t i = 0; i < slots->backups_n; i++) {
        const struct backup_info *info = &slots->backups[i];
        struct change move = {.id = connection_new_id(),
                              .kind = COMMAND_KIND_MOVE,
                              .service = info->service,
                              .slot = info->slot,
                              .empty = true};
        int status = info->lost_volume.len ? replace_volume(r, slots, i) : KITH_DONE;

        if (!status && info->lost_directory)
            (void)connection_request(r->client->conn, WIRE_CHANGE, &move, WIRE_CHANGED, &status);
        if (status) {
            report_no_storage(info, "got no new storage");
            finish_slot(r, info, status);
        }
    }
}

/* ---- restoring ---- */

static int restore_slot(struct backup_client *b, const struct backup_info *info,
                        struct restore_backup source)
{
    if (!info->slot.len) {
        kith_progress("warning: " BYTES_FMT
                      " has no storage before its first run: restore it afterwards",
                      BYTES_ARG(info->service));
        return KITH_DONE;
    }
    source.service = info->service;
    source.slot = info->slot;
    return backup_client_restore(b, source);
}

/* The slot starts without waiting for the others, unless its whole stack is held or its volumes are tied to theirs. */
static void restore_and_release(struct recovery *r, const struct backup_info *info)
{
    struct hold_for_restore release = {
        .service = info->service, .slot = info->slot, .release = true};
    int status = restore_slot(r->client, info, r->source);

    if (status == KITH_DONE && info->slot.len)
        (void)connection_query(r->client->conn, WIRE_HOLD_FOR_RESTORE, &release, WIRE_DONE,
                               CONN_TIMEOUT_MS);
    finish_slot(r, info, status);
}

/* Returns a held slot that has its storage, or NULL. *ret_waiting is then one that has none, or NULL. */
static const struct backup_info *find_ready(const struct recovery *r,
                                            const struct backup_list *slots,
                                            const struct backup_info **ret_waiting)
{
    *ret_waiting = NULL;
    for (uint32_t i = 0; i < slots->backups_n; i++) {
        const struct backup_info *info = &slots->backups[i];

        if (!info->held || is_finished(r, info))
            continue;
        if (!info->settling && !is_lost(info))
            return info;
        *ret_waiting = info;
    }
    return NULL;
}

/* Restores each slot once it has storage. It continues after a failure, so that one slot never blocks another. */
static int restore_held(struct recovery *r)
{
    kith_time timeout_us = connection_timeout_ms(r->client->conn, STORAGE_TIMEOUT_MS) * KITH_MS;
    kith_time began_us = clock_now_us();
    bool is_reported = false;
    struct backup_list slots;

    while (backup_client_list(r->client, r->selection, &slots) == KITH_DONE) {
        const struct backup_info *waiting, *ready = find_ready(r, &slots, &waiting);

        if (ready) {
            restore_and_release(r, ready);
            began_us = clock_now_us();
        } else if (!waiting) {
            return r->has_failed ? KITH_FAILED : KITH_DONE;
        } else if (clock_now_us() - began_us >= timeout_us) {
            report_no_storage(waiting, "got no new storage");
            finish_slot(r, waiting, KITH_FAILED);
        } else if (!is_reported && clock_now_us() - began_us >= BACKUP_PROGRESS_DELAY) {
            report_no_storage(waiting, "waits for its new storage");
            is_reported = true;
        } else {
            connection_pause();
        }
    }
    return KITH_FAILED;
}

int recovery_restore_lost(struct backup_client *b, struct backup_selection selection,
                          struct restore_backup source)
{
    struct recovery r = {.client = b, .selection = selection, .source = source};
    struct backup_list slots;

    if (backup_client_list(b, selection, &slots) || check_lost(b, &slots, &source))
        return KITH_FAILED;
    b->conn->change_accepted = true;
    bool is_any_held;
    int status = hold_lost(b->conn, &slots, &is_any_held);

    if (!is_any_held)
        return KITH_FAILED;
    if (status == KITH_DONE) {
        replace_lost(&r, &slots);
        status = restore_held(&r);
    }
    buf_deinit(&r.finished);
    if (status == KITH_DONE)
        return recovery_release(b, selection);
    const char *target = selection.stack.len
                             ? arena_printf(&b->mem, "-p " BYTES_FMT, BYTES_ARG(selection.stack))
                             : arena_str(&b->mem, selection.service);

    kith_progress(
        "nothing starts on the remaining data until `kith restore %s --lost` succeeds, or `kith backups release %s` accepts them as they are",
        target, target);
    return KITH_FAILED;
}

/* A plain volume or directory that is missing from a live host can be restored in place. */
static bool needs_new_storage(struct backup_client *b, const struct backup_info *info)
{
    int status;

    if (info->state == BACKUP_STATE_UNAVAILABLE)
        return is_lost(info);
    if (!info->lost_volume.len)
        return false;
    const struct volume_info *v = volume_find(b->conn, info->lost_volume, &status);

    return !v || !ulid_is_zero(&v->set);
}

int recovery_restore_stack(struct backup_client *b, struct bytes stack,
                           struct restore_backup source)
{
    struct backup_selection selection = {.stack = stack};
    struct backup_list slots;
    int status = backup_client_list(b, selection, &slots);

    for (uint32_t i = 0; !status && i < slots.backups_n; i++) {
        const struct backup_info *info = &slots.backups[i];

        if (needs_new_storage(b, info) || info->held)
            return kith_failed("the data of " BYTES_FMT
                               " %s, so nothing was changed: --lost restores only such data",
                               BYTES_ARG(info->service),
                               info->held ? "wait for a restore" : "have lost their host or pool");
        if (info->slot.len)
            status = check_has_backup(b, info, &source);
    }
    for (uint32_t i = 0; !status && i < slots.backups_n; i++)
        status = restore_slot(b, &slots.backups[i], source);
    return status;
}
