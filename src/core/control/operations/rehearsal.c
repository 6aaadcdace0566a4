#include "core/control/operations/rehearsal.h"

#include "core/control/catalog/restore_holds.h"
#include "core/control/commands/deploy.h"
#include "core/control/commands/desired_state.h"
#include "core/control/control_internal.h"
#include "core/control/host/lifecycle.h"
#include "core/control/operations/cloned_volumes.h"
#include "core/control/operations/operation_rows.h"
#include "core/control/operations/stack_drill.h"
#include "core/control/placement/assessment.h"
#include "core/control/placement/version_check.h"
#include "core/control/stacks/start_order.h"
#include "core/wire/text.h"

#include <string.h>

#define SIGNAL_KILL       9
#define STABLE_MS         5000   /* a program may pass its first check, and then crash */
#define OUTPUT_TIMEOUT_MS 15000  /* for all services together */
#define OUTPUT_BYTES      32768u /* the same, apart from the service that has failed */

/* The numbers are stored. */
enum step { STEP_RECEIVE, STEP_CLONE, STEP_RUN, STEP_SAVE_OUTPUT, STEP_REMOVE };

static const struct service *find_copy(const struct control *c, const struct operation_row *row,
                                       uint32_t k)
{
    const struct service *s = catalog_find(&c->context.catalog, row->rehearsal.services[k].service);

    return s && s->has_row ? s : NULL;
}

static struct rehearsed_service *edit_services(struct operation *op)
{
    struct rehearsal_progress *p = &op->row.rehearsal;
    struct rehearsed_service *copy = arena_array(op->mem, p->services_n, sizeof(*copy));

    for (uint32_t k = 0; k < p->services_n; k++)
        copy[k] = p->services[k];
    p->services = copy;
    return copy;
}

/* No command is recorded, because its undo would bring the copies back. Returns the number of copies. */
static uint32_t set_desired(struct control *c, struct turn *t, const struct operation_row *row,
                            enum desired desired)
{
    struct cmd_txn cmd = {.control = c, .turn = t, .id = row->id};
    uint32_t count = 0;

    for (uint32_t k = 0; k < row->rehearsal.services_n; k++) {
        const struct service *s = find_copy(c, row, k);

        count += s != NULL;
        if (s && s->row.desired != desired && s->row.desired != DESIRED_REMOVED) {
            struct ulid id = s->id;

            desired_state_set(&cmd, &id, desired);
        }
    }
    cmd_txn_deinit(&cmd);
    return count;
}

/* Returns NULL if no instance has started. */
static const struct instance *find_last_started(const struct service *s)
{
    const struct instance *i, *last = NULL;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (instance_started_ms(i) > (last ? instance_started_ms(last) : 0))
            last = i;
    }
    return last;
}

/* ---- running ---- */

/* A host that has taken over may have the operation before the services. */
static bool has_all_copies(const struct operation *op)
{
    for (uint32_t k = 0; k < op->row.rehearsal.services_n; k++) {
        const struct service *s = find_copy(op->control, &op->row, k);

        if (!s || !service_exists(&op->control->context.catalog, s))
            return false;
    }
    return true;
}

static void record_result(struct operation *op, struct rehearsed_service *entry,
                          const struct service *s, enum rehearsal_result result)
{
    const struct instance *i =
        entry->migration && entry->result != result ? find_last_started(s) : NULL;
    const struct instance_row *run = i ? instance_decode(i, op->mem) : NULL;

    entry->result = result;
    if (!run || !run->done || run->ended_ms < run->started_ms)
        return;
    entry->duration_ms = run->ended_ms - run->started_ms;
    operation_log(
        op, OPERATION_LEVEL_PROGRESS, "the migration " BYTES_FMT " %s after %lld.%lld s",
        BYTES_ARG(entry->name), result == REHEARSAL_RESULT_PASSED ? "completed" : "failed",
        (long long)(entry->duration_ms / 1000), (long long)(entry->duration_ms % 1000 / 100));
}

/* Returns for how long the condition has held. */
static int64_t track_condition(int64_t *since_ms, bool holds, int64_t now_ms)
{
    if (!holds || !*since_ms)
        *since_ms = holds ? now_ms : 0;
    return holds ? now_ms - *since_ms : 0;
}

/* In production it would be an update, and be rolled back by now. A first version has no such limit. */
static bool is_overdue(const struct operation *op, const struct service *s)
{
    const struct catalog *c = &op->control->context.catalog;
    const struct instance *i = find_last_started(s);
    int64_t timeout_ms = version_check_timeout_us(target_spec(c, s)) / KITH_MS;

    return i && op->now_ms - op->row.step_ms > timeout_ms &&
           op->now_ms - instance_started_ms(i) > timeout_ms && !service_count_healthy(c, s);
}

static enum progress_phase assess_copy(struct operation *op, struct rehearsed_service *entry,
                                       const struct service *s, struct ranking *ranking)
{
    const struct catalog *c = &op->control->context.catalog;
    int64_t blocked_ms = op->row.rehearsal.blocked_ms;

    /* The host that has stopped it sends a cancellation with the reason. */
    if (!s || !service_is_active(c, s)) {
        if (blocked_ms && op->now_ms - blocked_ms > STABLE_MS)
            operation_fail(op, "the copy of " BYTES_FMT " was stopped or removed",
                           BYTES_ARG(entry->name));
        return PROGRESS_PHASE_BLOCKED;
    }
    struct assessment a = assessment_make(c, op->turn, s, ranking);

    if (a.blocker == BLOCKER_DEPENDENCY) /* the dependency reports its own failure */
        a.phase = PROGRESS_PHASE_PROGRESSING;
    if (a.blocker == BLOCKER_INSTANCES && !entry->migration && is_overdue(op, s)) {
        a.phase = PROGRESS_PHASE_FAILED;
        a.problem = "has not become healthy in time";
    }
    if (a.phase == PROGRESS_PHASE_FAILED || (a.phase == PROGRESS_PHASE_BLOCKED && blocked_ms &&
                                             op->now_ms - blocked_ms >= a.timeout_us / KITH_MS)) {
        record_result(op, entry, s, REHEARSAL_RESULT_FAILED);
        operation_fail(op, "the %s failed: " BYTES_FMT " %s", operation_kind_name(op->row.kind),
                       BYTES_ARG(entry->name), a.problem);
    } else if (a.phase == PROGRESS_PHASE_COMPLETE &&
               (!entry->migration || start_order_has_completed(c, s))) {
        record_result(op, entry, s, REHEARSAL_RESULT_PASSED);
    } else {
        entry->result = REHEARSAL_RESULT_PENDING;
        return a.phase == PROGRESS_PHASE_BLOCKED && a.timeout_us != KITH_NEVER
                   ? a.phase
                   : PROGRESS_PHASE_PROGRESSING;
    }
    return a.phase;
}

static void assess_copies(struct operation *op)
{
    struct rehearsal_progress *p = &op->row.rehearsal;
    struct rehearsed_service *entries = edit_services(op);
    struct ranking ranking = {.mem = op->mem};
    struct buf pending = {0};
    bool is_blocked = false;

    for (uint32_t k = 0; k < p->services_n && !op->row.error.len; k++) {
        enum progress_phase phase =
            assess_copy(op, &entries[k], find_copy(op->control, &op->row, k), &ranking);

        is_blocked |= phase == PROGRESS_PHASE_BLOCKED;
        if (phase != PROGRESS_PHASE_COMPLETE)
            buf_printf(&pending, "%s" BYTES_FMT, pending.len ? ", " : "",
                       BYTES_ARG(entries[k].name));
    }
    (void)track_condition(&p->blocked_ms, is_blocked, op->now_ms);
    if (track_condition(&p->ready_ms, !pending.len, op->now_ms) >= STABLE_MS)
        operation_succeed(op);
    else if (pending.len && op->now_ms - op->row.step_ms >= op->row.timeout_ms)
        operation_fail(op, "the %s has timed out. Not ready: %s", operation_kind_name(op->row.kind),
                       buf_cstr(&pending));
    else
        operation_wait(op, "waiting for %s",
                       pending.len ? buf_cstr(&pending) : "the services to stay healthy");
    buf_deinit(&pending);
}

/* Storage exists only once an instance is placed. The hold keeps that from starting. */
static void restore_copies(struct operation *op)
{
    if (op->row.step == STEP_RECEIVE && stack_drill_hold(op)) {
        (void)set_desired(op->control, op->turn, &op->row, DESIRED_RUNNING);
        operation_enter_step(op, STEP_CLONE);
    } else if (op->row.step == STEP_CLONE && stack_drill_restore(op)) {
        operation_log(op, OPERATION_LEVEL_PROGRESS, "starting the services as the stack " BYTES_FMT,
                      BYTES_ARG(op->row.clone.stack));
        operation_enter_step(op, STEP_RUN);
    }
}

static void advance_rehearsal(struct operation *op)
{
    if (op->row.kind == OPERATION_KIND_DRILL && stack_drill_cancel_if_obsolete(op))
        return;
    if (op->row.step == STEP_RUN) {
        assess_copies(op);
    } else if (!has_all_copies(op)) {
        operation_wait(op, "waiting for the services of " BYTES_FMT,
                       BYTES_ARG(op->row.clone.stack));
        if (op->now_ms - op->row.step_ms > OPERATION_TIMEOUT_MS)
            operation_fail(op, "the %s's services were lost or removed",
                           operation_kind_name(op->row.kind));
    } else if (op->row.kind == OPERATION_KIND_DRILL) {
        restore_copies(op);
    } else if (op->row.step == STEP_RECEIVE) {
        operation_enter_step(op, STEP_CLONE);
    } else if (cloned_volumes_create(op) && cloned_volumes_remove_snapshots(op)) {
        operation_log(op, OPERATION_LEVEL_PROGRESS, "starting the release as the stack " BYTES_FMT,
                      BYTES_ARG(op->row.clone.stack));
        (void)set_desired(op->control, op->turn, &op->row, DESIRED_RUNNING);
        operation_enter_step(op, STEP_RUN);
    }
}

/* ---- cleaning up ---- */

/* The other services fail before a host is known to be down, so the first error may blame a good release. */
static void name_lost_host(struct operation *op, uint32_t k, const struct ulid *host)
{
    if (op->row.error.len)
        operation_log(op, OPERATION_LEVEL_PROGRESS,
                      "warning: the host " BYTES_FMT " went down while it ran " BYTES_FMT ", so %s",
                      BYTES_ARG(node_name(&op->control->context.catalog, host)),
                      BYTES_ARG(op->row.rehearsal.services[k].name),
                      op->row.kind == OPERATION_KIND_DRILL
                          ? "the backups may not be at fault: repeat the drill"
                          : "the release may not be at fault: repeat the rehearsal");
}

static bool has_lost_host(const struct operation *op)
{
    const struct catalog *c = &op->control->context.catalog;
    bool is_lost = false;

    for (uint32_t k = 0; k < op->row.rehearsal.services_n; k++) {
        const struct service *s = find_copy(op->control, &op->row, k);
        const struct instance *i = s ? find_last_started(s) : NULL;

        is_lost |= i && !node_is_alive(c, instance_node(i));
    }
    for (const struct volume *v = c->volumes.items; v < c->volumes.items + c->volumes.count; v++)
        is_lost |= bytes_equal(v->stack, op->row.clone.stack) && !node_is_alive(c, &v->home);
    return is_lost;
}

/* A tail of `max` bytes begins within a line. */
static struct bytes keep_whole_lines(struct bytes tail, size_t max)
{
    const uint8_t *end = tail.len >= max ? memchr(tail.data, '\n', tail.len - 1) : NULL;

    return end ? bytes_of(end + 1, tail.len - (size_t)(end + 1 - tail.data)) : tail;
}

/* Returns false while the response is due. */
static bool save_output(struct operation *op, uint32_t k)
{
    const struct rehearsal_progress *p = &op->row.rehearsal;
    const struct service *s = find_copy(op->control, &op->row, k);
    const struct instance *i = s ? find_last_started(s) : NULL;
    uint32_t max = OUTPUT_BYTES / p->services_n;

    if (!i)
        return true;
    if (!node_is_alive(&op->control->context.catalog, instance_node(i))) {
        name_lost_host(op, k, instance_node(i));
        return true;
    }
    if (max > REHEARSED_SERVICE_OUTPUT_MAX || p->services[k].result == REHEARSAL_RESULT_FAILED)
        max = REHEARSED_SERVICE_OUTPUT_MAX;
    struct ulid_text id = ulid_text(instance_id(i));
    struct operation_reply reply = operation_try(
        op, WIRE_GET_LOGS, &(struct get_logs){.instance = bytes_str(id.s), .tail_bytes = max});
    const struct logs *logs = reply.response;

    if (logs)
        edit_services(op)[k].output =
            wire_text_sanitize(op->mem, keep_whole_lines(logs->data, max), max);
    else if (!reply.refusal && op->now_ms - op->row.step_ms < OUTPUT_TIMEOUT_MS)
        return false;
    else
        operation_log(op, OPERATION_LEVEL_PROGRESS, "warning: cannot read the output of " BYTES_FMT,
                      BYTES_ARG(p->services[k].name));
    return true;
}

/* Also those that the release has added, and so were not cloned. */
static bool remove_volumes(struct operation *op)
{
    const struct catalog *c = &op->control->context.catalog;
    struct change_volume request = {.id = operation_derive_id(&op->row, "remove stack", 0),
                                    .action = VOLUME_ACTION_REMOVE,
                                    .stack = op->row.clone.stack};

    if (!cloned_volumes_remove(op))
        return false;
    for (uint32_t k = 0; k < c->volumes.count; k++) {
        const struct volume *v = &c->volumes.items[k];

        if (v->state != VOLUME_STATE_REMOVING && bytes_equal(v->stack, request.stack)) {
            (void)operation_try(op, WIRE_CHANGE_VOLUME, &request);
            return false;
        }
    }
    return true;
}

static bool remove_scratch_stack(struct operation *op)
{
    struct cmd_txn cmd = {.control = op->control, .turn = op->turn, .id = op->row.id};

    operation_wait(op, "waiting for the removal of " BYTES_FMT, BYTES_ARG(op->row.clone.stack));
    if (set_desired(op->control, op->turn, &op->row, DESIRED_REMOVED) || !remove_volumes(op))
        return false;
    (void)restore_holds_release(op->turn->state,
                                &(struct restore_hold){.stack = op->row.clone.stack});
    deploy_purge_stack(&cmd, op->row.clone.stack);
    cmd_txn_deinit(&cmd);
    return cloned_volumes_remove_snapshots(op);
}

static bool clean_up_rehearsal(struct operation *op)
{
    struct rehearsal_progress *p = &op->row.rehearsal;

    if (op->row.step < STEP_RUN && !has_all_copies(op))
        op->row.remedy = bytes_str(arena_printf(
            op->mem,
            "if `kith stacks` still lists its stack, run `kith down " BYTES_FMT " --volumes`",
            BYTES_ARG(op->row.clone.stack)));
    if (op->row.step < STEP_SAVE_OUTPUT)
        operation_enter_step(op, STEP_SAVE_OUTPUT);
    if (op->row.step == STEP_REMOVE)
        return remove_scratch_stack(op);
    while (p->outputs_done < p->services_n && save_output(op, p->outputs_done))
        p->outputs_done++;
    if (p->outputs_done < p->services_n)
        return false;
    /* Only now, because the wait for the output of a host that has failed lasts until that is known. */
    if (op->row.kind == OPERATION_KIND_DRILL)
        stack_drill_finish(op, has_lost_host(op));
    operation_enter_step(op, STEP_REMOVE);
    return false;
}

const struct operation_procedure rehearsal_procedure = {advance_rehearsal, clean_up_rehearsal};

/* ---- pressure ---- */

static bool uses_this_host(const struct control *c, const struct operation_row *row)
{
    bool uses = false;

    for (uint32_t k = 0; k < row->clone.volumes_n; k++) {
        const struct volume *v =
            volumes_find(&c->context.catalog.volumes, row->clone.volumes[k].source);

        uses |= v && ulid_equal(&v->home, &c->context.self);
    }
    for (uint32_t k = 0; k < row->rehearsal.services_n; k++) {
        const struct service *s = find_copy(c, row, k);

        uses |= s && service_is_placed_on(s, &c->context.self);
    }
    return uses;
}

/* A regular stop would wait for the dependents on other hosts. */
static void kill_local_copies(const struct control *c, struct turn *t, struct bytes stack)
{
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(&c->local_instances))
    {
        if (i->pid && i->spec && bytes_equal(i->spec->stack.name, stack))
            lifecycle_signal(t, &i->id, SIGNAL_KILL);
    }
}

void rehearsal_on_pressure(struct control *c, struct turn *t, const struct event_pressure *e)
{
    const char *resource = e->memory_short || e->host_oom ? "memory" : NULL;
    struct arena mem = {0};

    for (uint32_t k = 0; k < e->disks_n; k++)
        resource = e->disks[k].tight ? "disk space" : resource;
    if (!resource)
        return;
    struct operation_rows open = operation_rows_list(t->state, /* open_only= */ true, &mem);
    const char *author =
        arena_printf(&mem, BYTES_FMT ", which is short of %s",
                     BYTES_ARG(node_name(&c->context.catalog, &c->context.self)), resource);

    for (uint32_t k = 0; k < open.count; k++) {
        const struct operation_row *row = &open.items[k];

        if (!operation_has_scratch_stack(row) || !uses_this_host(c, row))
            continue;
        kill_local_copies(c, t, row->clone.stack);
        if (row->state != OPERATION_STATE_RUNNING)
            continue;
        if (!operation_rows_find_cancel(t->state, &row->id, &mem))
            (void)operation_rows_cancel(t, &row->id, bytes_str(author));
        (void)set_desired(c, t, row, DESIRED_STOPPED);
    }
    arena_deinit(&mem);
}
