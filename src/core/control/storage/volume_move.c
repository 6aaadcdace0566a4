#include "core/control/storage/volume_move.h"

#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/inventory_rows.h"
#include "core/control/catalog/service_data.h"
#include "core/control/catalog/service_status.h"
#include "core/control/host/preflight.h"
#include "core/control/host/slot_handover.h"
#include "core/control/host/slot_migration.h"
#include "core/control/host/volume_mounts.h"
#include "core/control/placement/slot_data.h"
#include "core/control/storage/blobs.h"
#include "core/control/storage/copy_home.h"
#include "core/control/storage/copy_standby.h"
#include "core/control/storage/copy_verify.h"
#include "core/control/storage/pool_ops.h"
#include "core/control/storage/snapshot_fetch.h"
#include "core/control/storage/stored_rows.h"
#include "core/wire/fault_text.h"

/* Prefixes of the volume notes that make a drain back off before retrying. */
#define NOTE_CANCELLED "the move to "
#define NOTE_DRAINED   "its host is drained, but "

#define TARGET_FAULT_WAIT (30 * KITH_SEC) /* the transfer itself can stall a slow disk */
#define FETCH_ATTEMPTS    3 /* the home may delete a snapshot just as it is requested */

static bool is_same_move(const struct volume *v, const struct volume *first)
{
    return volume_is_moving(v) && ulid_equal(&v->move, &first->move);
}

/* Iterates over the volumes in the same move as `first`. */
#define MOVE_FOREACH(v, w, first)                                                                  \
    VOLUMES_FOREACH (v, w)                                                                         \
        if (is_same_move(v, first))

static struct bytes host_name(const struct volume_ctx *w, const struct ulid *node)
{
    return node_display_name(&w->context->catalog, node);
}

static struct volume_group group_of(struct volume_ctx *w, const struct volume *v)
{
    return volumes_group(&w->context->catalog, v->name, &w->draft.mem);
}

static void set_state(struct volume_ctx *w, const struct volume *first, enum volume_state state)
{
    const struct volume *v;

    MOVE_FOREACH (v, w, first)
        volume_draft_edit(&w->draft, v)->state = state;
}

/* ---- starting and cancelling a move ---- */

static bool can_move(struct volume_ctx *w, const struct volume_group *group, const struct ulid *to,
                     struct buf *why)
{
    const struct service *unplaceable = volume_ctx_find_unplaceable(w, group, to);

    for (uint32_t k = 0; k < group->names_n && !why->len; k++) {
        const struct volume *v = volumes_find(w->draft.base, group->names[k]);

        if (v && v->state != VOLUME_STATE_READY)
            buf_printf(why, "the volume " BYTES_FMT " is %s: wait until it is ready",
                       BYTES_ARG(v->name), volume_state_name(v->state));
        else if (v && v->incoming.len)
            buf_printf(why,
                       "the volume " BYTES_FMT " is being synced: wait until that has finished",
                       BYTES_ARG(v->name));
        else if (v && !volume_is_pooled(v) &&
                 inventory_find_fault(w->turn->state, &v->home, &v->id))
            buf_printf(why, "the volume " BYTES_FMT " %s: see `kith volume adopt --help`",
                       BYTES_ARG(v->name),
                       data_fault_text(inventory_find_fault(w->turn->state, &v->home, &v->id)));
        else if (v && inventory_find_fault(w->turn->state, &v->home, &v->id) == DATA_FAULT_FOREIGN)
            buf_printf(why,
                       "the volume " BYTES_FMT " " FAULT_TEXT_UNLINKED
                       ": see `kith volume adopt --help`",
                       BYTES_ARG(v->name));
        else if (v && v->leftovers_n + 3 > VOLUME_LEFTOVERS_MAX_ITEMS)
            buf_printf(why, "too many lost hosts have a copy of " BYTES_FMT ": `kith host rm` them",
                       BYTES_ARG(v->name));
    }
    if (!why->len &&
        (!node_is_alive(&w->context->catalog, to) || drains_has(&w->context->drains, to)))
        buf_printf(why, BYTES_FMT " is down or drained", BYTES_ARG(host_name(w, to)));
    if (!why->len && unplaceable)
        buf_printf(
            why, BYTES_FMT " cannot run " BYTES_FMT ": `kith debug why-not " BYTES_FMT "` says why",
            BYTES_ARG(host_name(w, to)), BYTES_ARG(unplaceable->row.name),
            BYTES_ARG(unplaceable->row.name));
    return !why->len;
}

bool volume_move_begin(struct volume_ctx *w, const struct volume *v,
                       const struct volume_move_plan *plan, struct buf *why)
{
    struct volume_group group = group_of(w, v);
    struct ulid target = plan->to;

    if (ulid_is_zero(&target) &&
        !(copy_status_find_best(&w->context->catalog, w->turn, v, &target) &&
          volume_ctx_is_candidate(w, &group, &v->home, &target)) &&
        !volume_ctx_choose_host(w, &group, &v->home, &target)) {
        buf_str(
            why,
            "no other host can run everything that mounts it: `kith debug why-not SERVICE` says why");
        return false;
    }
    if (!can_move(w, &group, &target, why))
        return false;
    for (uint32_t k = 0; k < group.names_n; k++) {
        const struct volume *member = volumes_find(w->draft.base, group.names[k]);

        if (!member || !ulid_equal(&member->home, &v->home))
            continue;
        struct volume *next = volume_draft_edit(&w->draft, member);

        next->state = VOLUME_STATE_COPYING;
        next->move = plan->id;
        next->urgent = plan->urgent;
        next->attempts_left = plan->attempts_left;
        next->target = target;
        next->moved_back = false;
        next->note = (struct bytes){0};
    }
    volume_draft_close(&w->draft);
    return true;
}

static void end_move(struct volume_ctx *w, const struct volume *v, const struct ulid *leftover_host)
{
    struct volume *next = volume_draft_edit(&w->draft, v);

    volume_draft_set_leftover(&w->draft, next, leftover_host, /* on= */ true);
    next->state = VOLUME_STATE_READY;
    next->target = next->previous = (struct ulid){0};
    next->healthy_before_n = 0;
}

void volume_move_cancel(struct volume_ctx *w, const struct volume *first, const char *why)
{
    const struct volume *v;

    MOVE_FOREACH (v, w, first) {
        end_move(w, v, &v->target);
        volume_ctx_set_note(w, v, NOTE_CANCELLED BYTES_FMT " was cancelled: %s",
                            BYTES_ARG(host_name(w, &v->target)), why);
    }
}

static bool is_pinned_by_host_path(struct volume_ctx *w, const struct volume *v, struct buf *why)
{
    struct volume_group group = group_of(w, v);

    for (uint32_t k = 0; k < group.services_n && !why->len; k++) {
        struct bytes path =
            service_data_find_pinning_path(startable_spec(&w->context->catalog, group.services[k]));

        if (path.len)
            buf_printf(why, BYTES_FMT " also writes to the host's " BYTES_FMT,
                       BYTES_ARG(group.services[k]->row.name), BYTES_ARG(path));
    }
    return why->len > 0;
}

static void drain_volume(struct volume_ctx *w, const struct volume *v)
{
    struct task *retry_timer = tasks_get(w->tasks, w->turn, TASK_WAIT_TIMER, &v->id, &v->move);
    struct ulid id;
    struct buf why = {0};
    bool has_failed = bytes_starts(v->note, bytes_str(NOTE_CANCELLED)) ||
                      bytes_starts(v->note, bytes_str(NOTE_DRAINED));

    if (w->draft.new_items ||
        (has_failed &&
         !volume_ctx_check_deadline(w, retry_timer->updated_us + (retry_timer->run_count
                                                                      ? VOLUME_DRAIN_POLL
                                                                      : VOLUME_DRAIN_RETRY))))
        return;
    id = turn_ulid(w->turn);
    if (is_pinned_by_host_path(w, v, &why) ||
        !volume_move_begin(w, v, &(struct volume_move_plan){.id = id}, &why)) {
        task_end(retry_timer, w->turn, /* bytes= */ 0, buf_bytes(&why));
        (void)volume_ctx_check_deadline(w, retry_timer->updated_us + VOLUME_DRAIN_POLL);
        volume_ctx_set_note(w, v, NOTE_DRAINED "%s", buf_cstr(&why));
    }
    buf_deinit(&why);
}

/* Whether all rows that this host had at the first call are on disk. */
static bool ensure_flushed(struct volume_ctx *w, const struct volume *first)
{
    struct task *task = tasks_get(w->tasks, w->turn, TASK_FLUSH_ROWS, &first->id, &first->move);

    if (task->state == TASK_NEW)
        task_set_running(task, preflight_start(w->context, w->turn, /* spec= */ NULL));
    return task->state == TASK_DONE || task->state == TASK_FAILED;
}

/* Returns whether the task has succeeded. Cancels the move if it has failed. */
static bool check_task_or_cancel(struct volume_ctx *w, const struct volume *first,
                                 struct task *task, struct bytes subject)
{
    if (task->state == TASK_FAILED)
        volume_move_cancel(w, first,
                           arena_printf(&w->draft.mem, BYTES_FMT ": %s", BYTES_ARG(subject),
                                        buf_cstr(&task->error)));
    return task->state == TASK_DONE;
}

/* ---- on the home ---- */

static void cancel_if_snapshot_failed(struct volume_ctx *w, const struct volume *first)
{
    const struct volume *v;

    MOVE_FOREACH (v, w, first) {
        if (volume_is_pooled(v))
            (void)check_task_or_cancel(w, first, copy_home_move_task(w, v), v->name);
    }
}

/* A target with such a disk cannot report that its transfer has failed. A missing copy is only fetched again. */
static const char *find_lasting_target_fault(struct volume_ctx *w, const struct volume *first)
{
    const char *fault =
        copy_status_find_disk_fault(&w->context->catalog, first, &first->target, &w->draft.mem);

    if (!fault || bytes_equal_str(bytes_str(fault), FAULT_TEXT_SET_MISSING))
        return NULL;
    const struct task *timer =
        tasks_get(w->tasks, w->turn, TASK_WAIT_TIMER, &first->target, &first->move);

    return volume_ctx_check_deadline(w, timer->updated_us + TARGET_FAULT_WAIT) ? fault : NULL;
}

static void advance_on_source(struct volume_ctx *w, const struct volume *first)
{
    const struct catalog *c = &w->context->catalog;
    const struct volume *v;

    if (!node_is_alive(c, &first->target) &&
        (first->state != VOLUME_STATE_COPYING || !node_is_restarting(c, &first->target))) {
        volume_move_cancel(w, first, "that host is down");
        return;
    }
    const char *why = copy_status_find_ahead(c, first) ? "the data went back in time"
                                                       : find_lasting_target_fault(w, first);

    if (why) {
        volume_move_cancel(w, first, why);
        return;
    }
    if (first->state == VOLUME_STATE_STOPPED)
        cancel_if_snapshot_failed(w, first);
    if (first->state != VOLUME_STATE_STOPPING || w->context->data_lock.for_retained ||
        !ensure_flushed(w, first))
        return;
    MOVE_FOREACH (v, w, first) {
        if (volume_mounts_in_use(w->instances, v->name))
            return;
    }
    set_state(w, first, VOLUME_STATE_STOPPED);
}

/* ---- on the target ---- */

static bool preflight_services(struct volume_ctx *w, const struct volume *first,
                               const struct volume_group *group)
{
    const struct catalog *c = &w->context->catalog;
    bool all_done = true;

    for (uint32_t k = 0; k < group->services_n; k++) {
        const struct service *s = group->services[k];
        const struct service_spec *spec = startable_spec(c, s);

        if (!service_is_active(c, s))
            continue;
        struct task *task = tasks_get(w->tasks, w->turn, TASK_PREFLIGHT, &s->id, &first->move);

        if (task->state == TASK_NEW)
            task_set_running(task, preflight_start(w->context, w->turn, spec));
        all_done &= check_task_or_cancel(w, first, task, s->row.name);
        all_done &= blobs_ensure_all(w->blobs, w->context, w->turn, spec);
    }
    return all_done;
}

static void record_healthy_services(struct volume_ctx *w, const struct volume *first,
                                    const struct volume_group *group)
{
    struct ulid *ids = arena_array(&w->draft.mem, VOLUME_HEALTHY_BEFORE_MAX_ITEMS, sizeof(*ids));
    struct volume *next = volume_draft_edit(&w->draft, first);

    next->healthy_before = ids;
    next->healthy_before_n = 0;
    for (uint32_t k = 0;
         k < group->services_n && next->healthy_before_n < VOLUME_HEALTHY_BEFORE_MAX_ITEMS; k++) {
        const struct service *s = group->services[k];

        if (!service_is_one_shot(&w->context->catalog, s) && !s->is_job &&
            service_count_healthy(&w->context->catalog, s))
            ids[next->healthy_before_n++] = s->id;
    }
}

/* A copy set is transferred as snapshots, by copy_standby.c. After repeated failures, cancels the move and returns
 * NULL. */
static const struct task *check_fetch_task(struct volume_ctx *w, const struct volume *first,
                                           const struct volume *v)
{
    struct task *task = copy_standby_fetch_task(w, v);

    if (task->failures < FETCH_ATTEMPTS)
        return task;
    volume_move_cancel(w, first, buf_cstr(&task->error));
    return NULL;
}

static bool is_nearly_fetched(struct volume_ctx *w, const struct volume *first,
                              const struct volume *v)
{
    const struct task *task = check_fetch_task(w, first, v);

    return task && task->run_count && !task->failures &&
           (task->bytes <= MIGRATION_SMALL_PASS || task->run_count >= MIGRATION_PASSES_MAX);
}

static void run_live_passes(struct volume_ctx *w, const struct volume *first)
{
    struct volume_group group = group_of(w, first);
    const struct volume *v;
    bool all_done = true;

    if (!preflight_services(w, first, &group))
        return;
    MOVE_FOREACH (v, w, first) {
        if (volume_is_pooled(v)) {
            all_done &= is_nearly_fetched(w, first, v);
            all_done &= v->urgent || copy_verify_allows_move(w, v);
            continue;
        }
        struct task *task = tasks_get(w->tasks, w->turn, TASK_COPY, &v->id, &v->move);

        if (task->state == TASK_NEW ||
            (task->state == TASK_DONE && task->bytes > MIGRATION_SMALL_PASS &&
             task->run_count < MIGRATION_PASSES_MAX))
            volume_ctx_start_pass(w, task, v, DATA_PASS_LIVE);
        all_done &= check_task_or_cancel(w, first, task, v->name);
    }
    if (!all_done)
        return;
    if (!first->urgent) /* there is no way back */
        record_healthy_services(w, first, &group);
    set_state(w, first, VOLUME_STATE_STOPPING);
}

/* Runs the last pass, and returns true once the data is here. Consensus may commit the change of home while this
 * host crashes without learning so. The stored row then prevents it from copying again over what has become the live
 * volume. */
static bool finish_transfer(struct volume_ctx *w, const struct volume *first,
                            const struct volume *v)
{
    struct stored_row row;

    if (volume_is_pooled(v)) {
        struct copy_row own = pool_ops_read_row(w, &w->context->self, &v->pool.set);

        return check_fetch_task(w, first, v) && ulid_equal(&own.snapshot.move, &v->move);
    }
    if (stored_rows_read(w->turn, &w->context->self, ulid_bytes(&v->id), &row) &&
        ulid_equal(&row.move, &v->move))
        return true;
    struct task *task = tasks_get(w->tasks, w->turn, TASK_COPY_LAST, &v->id, &v->move);

    if (task->state == TASK_NEW)
        volume_ctx_start_pass(w, task, v, DATA_PASS_LAST);
    if (!check_task_or_cancel(w, first, task, v->name))
        return false;
    if (!stored_rows_read(w->turn, &v->home, ulid_bytes(&v->id), &row))
        row.bytes = 0;
    stored_rows_write(w->context, w->turn, ulid_bytes(&v->id),
                      &(struct stored_row){.bytes = row.bytes, .move = v->move});
    return true;
}

static void run_final_pass(struct volume_ctx *w, const struct volume *first)
{
    const struct volume *v;
    bool all_done = true;

    MOVE_FOREACH (v, w, first)
        all_done &= finish_transfer(w, first, v);
    if (!all_done || !ensure_flushed(w, first))
        return;
    MOVE_FOREACH (v, w, first) {
        struct volume *next = volume_draft_edit(&w->draft, v);

        next->state = VOLUME_STATE_STARTING;
        next->previous = v->home;
        next->home = v->target;
        next->target = (struct ulid){0};
        if (!volume_is_pooled(v))
            continue;
        next->pool.base = pool_ops_read_row(w, &v->target, &v->pool.set).snapshot.id;
        next->pool.superseded = v->pool.generation;
        next->pool.generation = v->move;
        next->pool.sync = (struct sync_record){.volume = v->pool.sync.volume};
        next->pool.base_session = next->pool.replaced = (struct ulid){0};
        next->pool.term = copy_fence_of(&w->context->catalog, &v->target);
        pool_ops_swap_standby(w, &next->pool, &v->home, &v->target);
    }
}

static void advance_on_target(struct volume_ctx *w, const struct volume *first)
{
    const struct volume *v;

    MOVE_FOREACH (v, w, first) {
        if (volume_has_leftover_on(v, &w->context->self))
            return; /* a copy from an earlier move is still being deleted */
    }
    if (first->state == VOLUME_STATE_COPYING && w->context->leaving)
        volume_move_cancel(w, first, "that host is shutting down");
    else if (first->state == VOLUME_STATE_COPYING)
        run_live_passes(w, first);
    else if (first->state == VOLUME_STATE_STOPPED)
        run_final_pass(w, first);
}

/* ---- on the new home ---- */

enum start_outcome { OUTCOME_HEALTHY, OUTCOME_PENDING, OUTCOME_FAILED };

static enum start_outcome get_start_outcome(const struct volume_ctx *w, const struct service *s,
                                            struct bytes *ret_why)
{
    enum start_outcome ret = OUTCOME_PENDING;
    struct local_instance *i;

    if (!s || !service_desired_count(&w->context->catalog, s))
        return OUTCOME_HEALTHY;
    TREE_FOREACH_FROM(i, local_tree, local_instances_first(w->instances))
    {
        if (!ulid_equal(&i->service, &s->id))
            continue;
        if (i->started_ok && i->phase == PHASE_UP)
            return OUTCOME_HEALTHY;
        if (ret != OUTCOME_FAILED)
            *ret_why = buf_bytes(&i->reason);
        if (slot_handover_cannot_run(i))
            ret = OUTCOME_FAILED;
    }
    return ret;
}

static void move_back(struct volume_ctx *w, const struct volume *first,
                      const struct service *failed, struct bytes why)
{
    struct ulid id = turn_ulid(w->turn);
    const struct volume *v;

    MOVE_FOREACH (v, w, first) {
        struct volume *next = volume_draft_edit(&w->draft, v);

        next->state = VOLUME_STATE_STOPPING;
        next->move = id;
        next->target = v->previous;
        next->previous = (struct ulid){0};
        next->healthy_before_n = 0;
        next->moved_back = true;
        volume_ctx_set_note(w, v,
                            "moved back, because " BYTES_FMT " did not become healthy on " BYTES_FMT
                            "%s" BYTES_FMT,
                            BYTES_ARG(failed->row.name), BYTES_ARG(host_name(w, &v->home)),
                            why.len ? ": " : "", BYTES_ARG(why));
    }
}

/* The previous home may be retired as soon as a planned move has ended. */
static bool awaits_snapshots(struct volume_ctx *w, const struct volume *first)
{
    const struct volume *v;

    MOVE_FOREACH (v, w, first) {
        if (!v->urgent && snapshot_fetch_is_pending(w, v) &&
            !copy_status_has_home_failed(&w->context->catalog, v))
            return true;
    }
    return false;
}

/* Ends the move once the previously healthy services are healthy on this host. After a failure or timeout, moves
 * back if the previous home is alive. */
static void await_services(struct volume_ctx *w, const struct volume *first)
{
    const struct catalog *c = &w->context->catalog;
    kith_time until_us =
        tasks_get(w->tasks, w->turn, TASK_WAIT_TIMER, &first->id, &first->move)->updated_us +
        VOLUME_START_TIMEOUT;
    const struct service *unhealthy = NULL;
    struct bytes unhealthy_why = {0};
    const struct volume *v;

    for (uint32_t k = 0; k < first->healthy_before_n; k++) {
        const struct service *s = catalog_get(c, &first->healthy_before[k]);
        struct bytes why = {0};
        enum start_outcome outcome = get_start_outcome(w, s, &why);

        if (outcome == OUTCOME_HEALTHY)
            continue;
        unhealthy = s;
        unhealthy_why = why;
        until_us += (kith_time)startable_spec(c, s)->check.start_period_ms * KITH_MS;
        if (outcome == OUTCOME_FAILED) {
            until_us = 0;
            break;
        }
    }
    if (unhealthy && !volume_ctx_check_deadline(w, until_us))
        return;
    if (unhealthy && node_is_alive(c, &first->previous)) {
        move_back(w, first, unhealthy, unhealthy_why);
        return;
    }
    if (awaits_snapshots(w, first)) {
        if (first->healthy_before_n) /* a later restart is no reason to move back */
            volume_draft_edit(&w->draft, first)->healthy_before_n = 0;
        return;
    }
    MOVE_FOREACH (v, w, first)
        end_move(w, v, &v->previous);
}

static bool is_first_of_move(const struct volume_ctx *w, const struct volume *v)
{
    const struct volume *earlier = w->draft.base->items;

    while (!is_same_move(earlier, v))
        earlier++;
    return earlier == v;
}

void volume_move_reconcile(struct volume_ctx *w)
{
    const struct ulid *self = &w->context->self;
    const struct volume *v;

    VOLUMES_FOREACH (v, w) {
        bool is_home = ulid_equal(&v->home, self);

        if (is_home && v->state == VOLUME_STATE_READY && !v->moved_back &&
            drains_has(&w->context->drains, self) &&
            !inventory_is_abandoned(&w->context->catalog, v))
            drain_volume(w, v);
        if (!volume_is_moving(v) || !is_first_of_move(w, v))
            continue;
        if (is_home && v->state == VOLUME_STATE_STARTING)
            await_services(w, v);
        else if (is_home)
            advance_on_source(w, v);
        else if (ulid_equal(&v->target, self))
            advance_on_target(w, v);
    }
}
