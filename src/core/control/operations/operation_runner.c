#include "core/control/operations/operation_runner.h"

#include "core/control/catalog/service_status.h"
#include "core/control/control_internal.h"
#include "core/control/operations/clone_operation.h"
#include "core/control/operations/drill_operation.h"
#include "core/control/operations/operation_calls.h"
#include "core/control/operations/operation_rows.h"
#include "core/control/operations/operation_status.h"
#include "core/control/operations/reboot_host.h"
#include "core/control/operations/reboot_operation.h"
#include "core/control/operations/reboot_window.h"
#include "core/control/operations/rehearsal.h"
#include "core/control/operations/restore_operation.h"
#include "core/control/operations/stack_drill.h"
#include "core/state/cluster_time.h"
#include "core/state/journal.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"

#define STEP_INTERVAL     (20 * KITH_MS)  /* after a change */
#define POLL_INTERVAL     (200 * KITH_MS) /* on a coordinator */
#define WATCH_INTERVAL    KITH_SEC        /* on the other hosts, and during a long wait */
#define ABSENCE_MS        10000           /* without a poll: this host was suspended */
#define CATCH_UP_TIME     (5 * KITH_SEC)  /* the pause after an absence */
#define HEARTBEAT_MS      60000           /* an unchanged row is written again */
#define SCHEDULE_INTERVAL (5 * KITH_SEC)
#define ENDED_KEEP        16u /* for each kind and subject */
#define OPEN_MAX          64u
#define DRAFT_MAX         (STATE_VALUE_MAX / 2) /* bytes; the rest is for the log and the progress */

static const struct operation_procedure *const procedures[] = {
    [OPERATION_KIND_RESTORE] = &restore_procedure,
    [OPERATION_KIND_RECOVERY] = &recovery_procedure,
    [OPERATION_KIND_DRILL] = &drill_procedure,
    [OPERATION_KIND_CLONE] = &clone_procedure,
    [OPERATION_KIND_REHEARSAL] = &rehearsal_procedure,
    [OPERATION_KIND_REBOOT] = &reboot_procedure,
};

struct operation_runner {
    struct operation_calls calls;
    kith_time poll_us;         /* KITH_NEVER while no operation is open */
    int64_t polled_ms;         /* by the wall clock, which also counts a suspension; 0 while idle */
    kith_time absent_until_us; /* no operation advances before this time */
    kith_time minority_until_us; /* the same for those that need a majority */
    int64_t resumed_ms;          /* the end of the last pause, which restarts the timeouts */
    kith_time schedule_us;       /* when the schedules are next checked */
};

struct operation_runner *operation_runner_new(void)
{
    return mem_alloc(sizeof(struct operation_runner));
}

void operation_runner_free(struct operation_runner *r)
{
    operation_calls_deinit(&r->calls);
    mem_free(r);
}

static struct operation bind_row(struct control *c, struct turn *t, const struct operation_row *row,
                                 struct arena *mem)
{
    return (struct operation){.row = *row,
                              .now_ms = cluster_time_now(t->state) / KITH_MS,
                              .mem = mem,
                              .send = operation_calls_send,
                              .user = &c->operations->calls,
                              .control = c,
                              .turn = t};
}

static void add_journal_entry(const struct operation *op, const char *what)
{
    const struct operation_row *row = &op->row;

    journal_add(op->turn->journal, op->now_ms, "operation",
                row->service.len ? row->service : row->stack, "%s %s: %s",
                operation_kind_name(row->kind), ulid_text(&row->id).s, what);
}

/* ---- starting ---- */

struct operation operation_runner_draft(struct control *c, struct turn *t,
                                        const struct incoming *in, const struct ulid *id,
                                        struct arena *mem)
{
    struct operation_row row = {
        .id = ulid_is_zero(id) ? turn_ulid(t) : *id,
        .author = arena_bytes(mem, wire_text_clip(in->who.name, OPERATION_ROW_AUTHOR_MAX)),
        .coordinator = c->context.self,
        .needs_majority = quorum_has_majority(quorum_of(&c->context.catalog))};
    struct operation op = bind_row(c, t, &row, mem);

    op.row.started_ms = op.row.updated_ms = op.row.step_ms = op.now_ms;
    return op;
}

struct operation operation_runner_draft_scheduled(struct control *c, struct turn *t,
                                                  struct arena *mem)
{
    return operation_runner_draft(c, t, &(struct incoming){.who.name = bytes_str("schedule")},
                                  &(struct ulid){0}, mem);
}

static bool is_restore(const struct operation_row *row)
{
    return row->kind == OPERATION_KIND_RESTORE || row->kind == OPERATION_KIND_RECOVERY;
}

/* An empty name selects everything. */
static bool names_overlap(struct bytes a, struct bytes b)
{
    return !a.len || !b.len || bytes_equal(a, b);
}

/* A cancelled restore is no obstacle, even if no host is left to end it. */
static bool conflicts_with(const struct operation *op, const struct operation_row *other)
{
    const struct operation_row *row = &op->row;

    if (!bytes_equal(row->stack, other->stack) || !names_overlap(row->service, other->service) ||
        !names_overlap(row->slot, other->slot))
        return false;
    if (is_restore(row) && is_restore(other))
        return !operation_rows_find_cancel(op->turn->state, &other->id, op->mem);
    return row->kind == other->kind &&
           ((row->kind != OPERATION_KIND_CLONE && row->kind != OPERATION_KIND_REHEARSAL) ||
            other->state == OPERATION_STATE_RUNNING);
}

static void check_admission(struct operation *op)
{
    struct operation_rows open =
        operation_rows_list(op->turn->state, /* open_only= */ true, op->mem);
    struct buf encoded = {0};

    for (const struct operation_row *other = open.items; other < open.items + open.count; other++) {
        if (conflicts_with(op, other))
            operation_fail(
                op, "%s is under way: wait for it, or run `kith cluster operations cancel %s`",
                operation_describe(other->kind, other->stack, other->service, op->mem),
                ulid_text(&other->id).s);
    }
    if (state_get_any(op->turn->state, TABLE_ID_OPERATION, ulid_bytes(&op->row.id)))
        operation_fail(op, "this id was used for another operation: use a new one");
    if (open.count >= OPEN_MAX && !is_restore(&op->row))
        operation_fail(op, "%u operations are under way: see `kith cluster operations`",
                       open.count);
    wire_encode_unchecked(&encoded, &operation_row_struct, &op->row);
    if (encoded.len > DRAFT_MAX ||
        wire_check(&operation_row_struct, &op->row, &(struct wire_error){0}))
        operation_fail(op, "this is too large for one operation: select fewer services");
    buf_deinit(&encoded);
}

static void prune_history(const struct operation *op)
{
    struct operation_rows all =
        operation_rows_list(op->turn->state, /* open_only= */ false, op->mem);

    for (uint32_t k = all.count, newer = 0; k-- > 0;) {
        const struct operation_row *row = &all.items[k];

        if (!operation_is_open(row->state) && operation_rows_are_alike(row, &op->row) &&
            ++newer >= ENDED_KEEP &&
            !operation_status_describe(&op->control->context.catalog, all, row, op->mem)
                 .problem.len)
            operation_rows_delete(op->turn, &row->id);
    }
}

bool operation_runner_try_start(struct operation *op)
{
    const struct context *c = &op->control->context;

    check_admission(op);
    if (op->row.error.len)
        return false;
    if (c->halting || c->leaving || state_is_clock_ahead(op->turn->state) ||
        operation_rows_put(op->turn, &op->row)) {
        op->row.error_code = FAIL_CODE_NOT_READY;
        operation_fail(op, "this host is stopping, or its clock is ahead: use another host");
        return false;
    }
    prune_history(op);
    add_journal_entry(op, "started");
    return true;
}

bool operation_runner_start(struct operation *op, const struct incoming *in)
{
    const struct operation_row *row = &op->row;

    if (operation_runner_try_start(op))
        return true;
    turn_fail(op->turn, in, row->error_code ? row->error_code : FAIL_CODE_REJECTED, BYTES_FMT,
              BYTES_ARG(row->error));
    return false;
}

void operation_runner_start_scheduled(struct control *c, struct turn *t)
{
    const struct catalog *catalog = &c->context.catalog;
    struct operation_runner *r = c->operations;

    if (t->now_us < r->schedule_us)
        return;
    r->schedule_us = t->now_us + SCHEDULE_INTERVAL;
    /* A host that has just started may not know of an open operation yet. */
    if (r->poll_us != KITH_NEVER || t->now_us < c->context.started_us + CATCH_UP_TIME ||
        (members_alive_count(catalog->members) > 1 && !c->context.caught_up) ||
        !coordinator_is_self(catalog, &(struct ulid){0}) ||
        !quorum_has_majority(quorum_of(catalog)))
        return;
    if (!reboot_window_start_due(c, t) && catalog->with_backup_n)
        stack_drill_start_due(c, t);
}

/* ---- coordinating ---- */

static bool can_coordinate(const struct catalog *c, const struct member *m)
{
    return m && m->row && m->row->feature_level >= FEATURE_OPERATIONS &&
           m->state != MEMBER_STATE_DEAD && node_is_alive(c, &m->id) &&
           !stalled_nodes_has(&c->stalled_nodes, c->members, &m->id);
}

static bool is_successor(const struct catalog *c, const struct operation_row *row)
{
    const struct member *m = members_first(c->members);

    if (can_coordinate(c, members_get(c->members, &row->coordinator)))
        return false;
    while (m && !can_coordinate(c, m))
        m = members_next(c->members, m);
    return m && ulid_equal(&m->id, &c->self);
}

static void detect_absence(struct operation_runner *r, const struct context *c,
                           const struct turn *t)
{
    const struct members *members = c->catalog.members;
    int64_t now_ms = cluster_time_now(t->state) / KITH_MS;
    bool has_peers = members_alive_count(members) > 1;

    if (!r->poll_us || (has_peers && !c->caught_up) ||
        (r->polled_ms &&
         (now_ms > r->polled_ms + ABSENCE_MS || now_ms < r->polled_ms - ABSENCE_MS)))
        r->absent_until_us = t->now_us + CATCH_UP_TIME;
    if (!quorum_has_majority(quorum_of(&c->catalog)) ||
        (has_peers && !can_coordinate(&c->catalog, members_get(members, &c->self))))
        r->minority_until_us = t->now_us + CATCH_UP_TIME;
    r->polled_ms = now_ms;
}

/* No request may leave before the row that explains it is on disk. */
static bool is_stored(const struct operation *op)
{
    const struct state *state = op->turn->state;
    const struct row *row = state_get(state, TABLE_ID_OPERATION, ulid_bytes(&op->row.id));

    return row && !state_row_token(state, row);
}

static void run_step(struct operation_runner *r, struct operation *op)
{
    const struct operation_row before = op->row;
    const struct operation_row *cancel =
        operation_rows_find_cancel(op->turn->state, &before.id, op->mem);

    if (before.step_ms > op->now_ms ||
        (before.needs_majority && before.step_ms < r->resumed_ms && r->resumed_ms <= op->now_ms))
        op->row.step_ms = op->now_ms;
    if (cancel && before.state == OPERATION_STATE_RUNNING) {
        op->row.cancelled = true;
        operation_fail(op, "it was cancelled by " BYTES_FMT, BYTES_ARG(cancel->author));
    } else if (!operation_calls_has_earlier(&r->calls, &before)) {
        operation_advance(op, operation_has_scratch_stack(&before) ? &rehearsal_procedure
                                                                   : procedures[before.kind]);
    }
    if (wire_equal(&operation_row_struct, &before, &op->row) &&
        before.updated_ms > op->now_ms - HEARTBEAT_MS)
        return;
    op->row.updated_ms = op->now_ms;
    if (!operation_rows_put(op->turn, &op->row) && !operation_is_open(op->row.state))
        add_journal_entry(op, operation_state_name(op->row.state));
}

/* It keeps updated_ms, by which a procedure knows how long it was interrupted. */
static void take_over(struct operation *op)
{
    op->row.coordinator = op->control->context.self;
    op->row.epoch++;
    op->row.needs_majority = true;
    op->row.step_ms = op->now_ms;
    if (!operation_rows_put(op->turn, &op->row))
        add_journal_entry(op, "taken over");
}

static void coordinate_operation(struct operation_runner *r, struct operation *op)
{
    const struct context *c = &op->control->context;
    kith_time now_us = op->turn->now_us;
    bool is_own = ulid_equal(&op->row.coordinator, &c->self);

    if ((size_t)op->row.kind >= sizeof(procedures) / sizeof(void *) ||
        (!is_own && !is_successor(&c->catalog, &op->row)))
        return;
    if (op->row.step_ms > op->now_ms - HEARTBEAT_MS)
        r->poll_us = now_us + POLL_INTERVAL;
    if (c->halting || c->leaving || state_is_clock_ahead(op->turn->state) ||
        now_us < r->absent_until_us ||
        (now_us < r->minority_until_us && (op->row.needs_majority || !is_own)))
        r->resumed_ms = op->now_ms;
    else if (!is_own)
        take_over(op);
    else if (is_stored(op))
        run_step(r, op);
}

kith_time operation_runner_reconcile(struct control *c, struct turn *t)
{
    struct operation_runner *r = c->operations;

    if (t->now_us < r->poll_us)
        return r->poll_us;
    struct arena mem = {0};
    struct operation_rows open = operation_rows_list(t->state, /* open_only= */ true, &mem);

    if (open.count)
        detect_absence(r, &c->context, t);
    else
        r->polled_ms = 0;
    r->poll_us = open.count ? t->now_us + WATCH_INTERVAL : KITH_NEVER;
    reboot_host_follow_round(&c->context, t, open);
    for (uint32_t k = 0; k < open.count; k++) {
        struct operation op = bind_row(c, t, &open.items[k], &mem);

        coordinate_operation(r, &op);
    }
    arena_deinit(&mem);
    return r->poll_us;
}

void operation_runner_on_row(struct control *c, const struct turn *t, const struct row *row)
{
    if (row->table != TABLE_ID_OPERATION)
        return;
    c->operations->poll_us = kith_time_min(c->operations->poll_us, t->now_us + STEP_INTERVAL);
    c->context.deadline_us = kith_time_min(c->context.deadline_us, c->operations->poll_us);
}

bool operation_runner_count_open(const struct state *state, uint32_t *ret)
{
    struct arena mem = {0};

    if (!state_walk(state, TABLE_ID_OPERATION, &(struct row){0}))
        return false;
    *ret = operation_rows_list(state, /* open_only= */ true, &mem).count;
    arena_deinit(&mem);
    return true;
}

void operation_runner_collect(struct control *c, struct turn *t)
{
    operation_calls_collect(&c->operations->calls, t);
}
