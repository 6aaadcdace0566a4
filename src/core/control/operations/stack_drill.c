#include "core/control/operations/stack_drill.h"

#include "core/control/catalog/backup_rows.h"
#include "core/control/catalog/name_refs.h"
#include "core/control/catalog/realm_rows.h"
#include "core/control/catalog/restore_drill.h"
#include "core/control/catalog/restore_holds.h"
#include "core/control/catalog/service_data.h"
#include "core/control/control_internal.h"
#include "core/control/operations/operation_rows.h"
#include "core/control/operations/operation_runner.h"
#include "core/control/operations/rehearsal.h"
#include "core/control/operations/scratch_stack.h"
#include "core/control/operations/slot_restore.h"
#include "core/control/placement/backup_scope.h"
#include "core/control/stacks/drill_schedule.h"
#include "core/control/stacks/release_rows.h"
#include "core/state/cluster_time.h"

#include <string.h>

/* ---- planning ---- */

static bool has_health_check(const struct service_spec *spec)
{
    return spec->check.kind != CHECK_KIND_NONE || spec->startup || spec->liveness;
}

static void add_slots(struct operation *op, const struct service_spec *copy,
                      const struct service_spec *from)
{
    uint32_t count = service_data_has_directory(from) ? copy->count : 1;

    for (uint32_t k = 0; k < count; k++)
        (void)slot_restore_add(
            op, (struct slot_restore){.service = copy->name,
                                      .slot = bytes_str(arena_printf(op->mem, "%u", k)),
                                      .from = from->name,
                                      .state = SLOT_RESTORE_STATE_WAITING});
    if (!has_health_check(from))
        operation_log(op, OPERATION_LEVEL_PROGRESS,
                      "note: " BYTES_FMT " has no health check, so it only has to keep running",
                      BYTES_ARG(from->stack.service));
}

static void plan_data(struct operation *op, struct service_spec *copy,
                      const struct service_spec *from, bool is_migration)
{
    struct mount_spec *mounts = arena_array(op->mem, from->container.mounts_n, sizeof(*mounts));

    for (uint32_t k = 0; k < from->container.mounts_n; k++) {
        struct mount_spec *m = &mounts[k];

        *m = from->container.mounts[k];
        m->read_only |= m->kind == MOUNT_KIND_HOST; /* the time zone may lack :ro */
        if (m->kind != MOUNT_KIND_VOLUME)
            continue;
        m->must_exist = false;
        m->volume =
            bytes_str(arena_printf(op->mem, BYTES_FMT "_" BYTES_FMT, BYTES_ARG(op->row.clone.stack),
                                   BYTES_ARG(backup_volume_dir_name(from, m->volume, op->mem))));
    }
    copy->container.mounts = mounts;
    copy->data = from->data;
    if (from->backup) {
        copy->count = copy->count ? copy->count : 1;
        add_slots(op, copy, from);
    } else if (!is_migration && spec_is_stateful(from)) {
        operation_log(op, OPERATION_LEVEL_PROGRESS, "note: " BYTES_FMT " has no backup of its own",
                      BYTES_ARG(from->stack.service));
    }
}

static void add_service(struct scratch_stack *scratch, const struct service *s)
{
    struct operation *op = scratch->op;
    const struct catalog *c = &op->control->context.catalog;
    const struct service_spec *spec = serving_spec(c, s);

    if (!spec || spec->container.attached || restore_drill_origin(spec).len ||
        (!spec->backup && !service_is_active(c, s)))
        return;
    const char *why = spec->backup ? NULL : rehearsal_spec_refuse(spec, op->mem);

    if (why)
        operation_log(op, OPERATION_LEVEL_PROGRESS,
                      "note: " BYTES_FMT " is left out, because it %s",
                      BYTES_ARG(spec->stack.service), why);
    else
        scratch_stack_add(scratch, spec, /* bundle= */ NULL);
}

static void check_members(struct operation *op, const struct rehearsal_members *all)
{
    bool has_backup = false, has_check = false;

    for (uint32_t k = 0; k < all->count; k++) {
        has_backup |= all->specs[k].backup != NULL;
        has_check |= has_health_check(&all->specs[k]);
    }
    if (!has_backup)
        operation_fail(op, "none of its services has a backup");
    if (!has_check)
        operation_fail(op,
                       "none of its services has a health check, so a drill cannot tell whether "
                       "the data are usable: add one");
}

static void plan_drill(struct scratch_stack *scratch)
{
    struct operation *op = scratch->op;
    const struct context *c = &op->control->context;
    struct stack_names deployed =
        deploy_list_services(c, op->turn, op->row.stack, /* request= */ NULL, op->mem);
    const char *read_only = realm_why_stack_is_read_only(op->turn->state, op->row.stack, op->mem);

    if (members_feature_level(c->catalog.members) < FEATURE_UNATTENDED)
        operation_fail(op, "some hosts run a version without drills of stacks: upgrade them first");
    if (read_only || !deployed.count)
        operation_fail(op, "%s", read_only ? read_only : "it is not deployed");
    if (!quorum_has_majority(quorum_of(&c->catalog)))
        operation_fail(op, "a drill needs a majority of the voters: see `kith members`");
    for (uint32_t k = 0; k < deployed.count && !op->row.error.len; k++)
        add_service(scratch, catalog_find_current(&c->catalog, deployed.items[k]));
    check_members(op, &scratch->members);
    scratch_stack_plan(scratch, plan_data);
}

bool stack_drill_start(struct operation *op, struct bytes stack, uint32_t timeout_ms)
{
    struct scratch_stack *scratch = arena_alloc(op->mem, sizeof(*scratch));

    op->row.kind = OPERATION_KIND_DRILL;
    op->row.stack = stack;
    op->row.timeout_ms = timeout_ms ? timeout_ms : REHEARSAL_TIMEOUT_MS;
    scratch_stack_init(scratch, op);
    plan_drill(scratch);
    bool has_started = operation_runner_try_start(op);

    if (has_started)
        scratch_stack_write(scratch);
    scratch_stack_deinit(scratch);
    return has_started;
}

/* ---- the schedule ---- */

static bool has_all_backups(const struct context *c, const struct turn *t, struct bytes stack,
                            struct arena *mem)
{
    struct stack_names deployed = deploy_list_services(c, t, stack, /* request= */ NULL, mem);
    const struct backup_scope *scopes;

    for (uint32_t k = 0; k < deployed.count; k++) {
        const struct service *s = catalog_find_current(&c->catalog, deployed.items[k]);

        if (s->has_backup && (!backup_list_scopes(&scopes, &c->catalog, s, mem) ||
                              !backup_status_of(t->state, &s->id, &scopes->slot, mem).saved_ms))
            return false;
    }
    return true;
}

static bool is_any_host_down(const struct members *members)
{
    const struct member *m = members_first(members);

    while (m && !member_is_missing(m))
        m = members_next(members, m);
    return m || members_dead_count(members);
}

/* While a host is down, the others have better things to do. But a drill does not wait for it for long. */
static bool is_due(const struct context *c, const struct turn *t, struct bytes stack,
                   struct arena *mem)
{
    const struct drill_status *status = drill_schedule_describe(&c->catalog, stack, mem);
    const struct release_row *newest = release_read_newest(t->state, stack, mem);
    int64_t delay_ms = is_any_host_down(c->catalog.members) ? DRILL_SCHEDULE_DAY_MS / 2 : 0;

    return status && status->next_ms &&
           status->next_ms <= cluster_time_now(t->state) / KITH_MS - delay_ms &&
           !(newest && release_is_open(newest)) &&
           !realm_why_stack_is_read_only(t->state, stack, mem) && has_all_backups(c, t, stack, mem);
}

static struct bytes find_due_stack(const struct context *c, const struct turn *t, struct arena *mem)
{
    const struct service *s;

    SERVICES_FOREACH(s, &c->catalog)
    {
        const struct service_spec *spec = s->has_backup ? serving_spec(&c->catalog, s) : NULL;

        if (spec && spec->backup && spec->backup->drill_ms && is_due(c, t, spec->stack.name, mem))
            return arena_bytes(mem, spec->stack.name);
    }
    return (struct bytes){0};
}

void stack_drill_start_due(struct control *c, struct turn *t)
{
    struct arena mem = {0};
    struct bytes stack = find_due_stack(&c->context, t, &mem);

    if (stack.len) {
        struct operation op = operation_runner_draft_scheduled(c, t, &mem);

        if (!stack_drill_start(&op, stack, /* timeout_ms= */ 0) &&
            op.row.error_code != FAIL_CODE_NOT_READY)
            drill_schedule_record(&c->context, t, stack, op.row.error, /* duration_ms= */ 0);
    }
    arena_deinit(&mem);
}

/* ---- the procedure ---- */

/* Returns a service whose backup the drill tests, but that no longer has one. */
static struct bytes find_removed_source(const struct operation *op)
{
    const struct catalog *c = &op->control->context.catalog;

    for (uint32_t k = 0; k < op->row.slots_n; k++) {
        const struct service *s = catalog_find_current(c, op->row.slots[k].from);

        if (!s || !service_exists(c, s) || !s->has_backup)
            return op->row.slots[k].from;
    }
    return (struct bytes){0};
}

bool stack_drill_cancel_if_obsolete(struct operation *op)
{
    struct bytes removed = find_removed_source(op);

    if (removed.len) {
        op->row.cancelled = true;
        operation_fail(op, "it was cancelled, because " BYTES_FMT " or its `backup` was removed",
                       BYTES_ARG(removed));
    }
    return removed.len > 0;
}

bool stack_drill_hold(struct operation *op)
{
    return restore_holds_put(op->turn->state,
                             &(struct restore_hold){.stack = op->row.clone.stack}) == 0;
}

static bool release_hold(struct operation *op)
{
    return restore_holds_release(op->turn->state,
                                 &(struct restore_hold){.stack = op->row.clone.stack}) == 0;
}

bool stack_drill_restore(struct operation *op)
{
    uint32_t k = 0;

    while (k < op->row.slots_n && op->row.slots[k].state == SLOT_RESTORE_STATE_RESTORED)
        k++;
    if (k == op->row.slots_n)
        return release_hold(op);
    const char *result = slot_restore_advance(op, k);
    const struct slot_restore *slot = &op->row.slots[k];

    if (result && slot->state == SLOT_RESTORE_STATE_FAILED)
        operation_fail(op, "the backup of " BYTES_FMT " cannot be restored: %s",
                       BYTES_ARG(slot->from), result);
    else if (result) /* the rest is about the former data, which a drill discards */
        operation_log(op, OPERATION_LEVEL_PROGRESS, BYTES_FMT ": %.*s", BYTES_ARG(slot->from),
                      (int)strcspn(result, ";"), result);
    return false;
}

/* A cancellation says nothing about the backups. But a drill that is due would start again at once, and a host that is
 * always short of memory would cancel every one without an alert. */
static bool has_result(const struct operation *op)
{
    const struct drill_status *status =
        drill_schedule_describe(&op->control->context.catalog, op->row.stack, op->mem);

    return !op->row.cancelled || (status && status->next_ms && status->next_ms <= op->now_ms &&
                                  !find_removed_source(op).len);
}

/* Whether another drill has failed since the last result was stored. */
static bool is_repetition(const struct operation *op)
{
    const struct drill_status *status =
        drill_schedule_describe(&op->control->context.catalog, op->row.stack, op->mem);
    struct operation_rows all =
        operation_rows_list(op->turn->state, /* open_only= */ false, op->mem);

    for (const struct operation_row *row = all.items; row < all.items + all.count; row++) {
        if (operation_rows_are_alike(row, &op->row) && !ulid_equal(&row->id, &op->row.id) &&
            row->error.len && !row->cancelled && row->started_ms > (status ? status->tried_ms : 0))
            return true;
    }
    return false;
}

void stack_drill_finish(struct operation *op, bool has_lost_host)
{
    int64_t duration_ms = op->row.rehearsal.ready_ms - op->row.started_ms;

    /* Without a result, a drill that was due starts again. That happens once, in case the drill brings hosts down. */
    if (!has_result(op) || (op->row.error.len && has_lost_host && !is_repetition(op)))
        return;
    drill_schedule_record(&op->control->context, op->turn, op->row.stack, op->row.error,
                          duration_ms);
    if (!op->row.error.len)
        operation_log(op, OPERATION_LEVEL_RESULT,
                      "the drill passed: " BYTES_FMT " became healthy on its backups after %lld s",
                      BYTES_ARG(op->row.stack), (long long)(duration_ms + 999) / 1000);
}
