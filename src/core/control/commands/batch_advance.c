#include "core/control/commands/batch_advance.h"

#include "core/control/catalog/service_status.h"
#include "core/control/commands/batches.h"
#include "core/control/commands/cmd_txn.h"
#include "core/control/commands/command_history.h"
#include "core/control/commands/decision.h"
#include "core/control/commands/dry_run.h"
#include "core/control/commands/revert.h"
#include "core/control/control_internal.h"

#include <string.h>

/* Once the records reach this size, further steps wait for the next decision. */
#define DECISION_FULL_BYTES 65536u
#define EVENT_ENDED         2u /* Event number; 0 is proposed and 1 is accepted. */
#define TOO_MANY_CHANGES    "it makes more changes than a batch allows"
/* Starts the reason of a step that ends because another step failed. */
#define SKIPPED_PREFIX "left out: "

/* A failure found in a dry run that is then discarded. The second attempt records it before any other step starts. */
struct early_failure {
    bool found;
    uint32_t step; /* Index of the failed step, or the batch's steps_n if the undo failed. */
    enum command_state state;
    struct bytes why;
};

/* One attempt to compute the next decision for a batch. `step_states` holds values of enum command_state, in which
 * every state above COMMAND_STATE_DONE is a failure. */
struct batch_attempt {
    const struct context *context;
    struct turn *turn;
    const struct batch_row *row;
    const struct submit_batch *batch;
    uint8_t step_states[SUBMIT_BATCH_STEPS_MAX_ITEMS];
    struct dry_run dry_run;
    bool has_dry_run;  /* The dry run is initialized, so there is something to decide. */
    bool started_step; /* A step was executed in the dry run. */
    bool finished;
    struct early_failure failure;
    struct arena *mem;
};

static struct dry_run *ensure_dry_run(struct batch_attempt *x)
{
    if (!x->has_dry_run)
        dry_run_init(&x->dry_run, x->context, x->turn);
    x->has_dry_run = true;
    return &x->dry_run;
}

static size_t bytes_written(struct batch_attempt *x)
{
    const struct bytes *records;
    size_t bytes = 0;

    if (x->has_dry_run &&
        dry_run_records(&x->dry_run, &records, &bytes) > DECISION_ROW_RECORDS_MAX_ITEMS)
        return SIZE_MAX;
    return bytes;
}

static void record_final_state(struct batch_attempt *x, const struct ulid *id,
                               enum command_state state, struct bytes why)
{
    struct dry_run *r = ensure_dry_run(x);

    cmd_txn_write_event(&r->control->context, &r->turn, id, EVENT_ENDED, state, why);
}

static bool is_past_deadline(const struct batch_attempt *x, uint32_t k)
{
    return x->turn->wall_us / KITH_MS >= batch_deadline_ms(x->row, k);
}

/* Returns the first step that ended without taking effect, or steps_n. */
static uint32_t first_failure(const struct batch_attempt *x)
{
    uint32_t k = 0;

    while (k < x->batch->steps_n && x->step_states[k] <= COMMAND_STATE_DONE)
        k++;
    return k;
}

static bool needs_undo(const struct batch_attempt *x)
{
    return x->batch->on_failure == ON_FAILURE_UNDO && first_failure(x) < x->batch->steps_n;
}

/* ---- running steps ---- */

/* A step that applies a run-once service is done only when that service has completed, as for its dependents. */
static enum command_state one_shot_state(const struct batch_attempt *x,
                                         const struct batch_step *step, struct bytes *why)
{
    const struct catalog *c = &x->context->catalog;

    for (uint32_t k = 0; k < step->specs_n; k++) {
        const struct service *s = catalog_find_current(c, step->specs[k].name);

        if (!s || s->is_job || !service_is_one_shot(c, s))
            continue;
        if (service_count_done(s, /* succeeded= */ false) >
            service_count_done(s, /* succeeded= */ true)) {
            *why = bytes_str("its one-time run has failed");
            return COMMAND_STATE_FAILED;
        }
        if (service_count_done(s, /* succeeded= */ true) < service_desired_count(c, s))
            return COMMAND_STATE_RUNNING;
    }
    return COMMAND_STATE_DONE;
}

static void track_running_step(struct batch_attempt *x, uint32_t k)
{
    struct ulid id = cmd_txn_derive_id(&x->batch->id, DERIVED_STEP, k);
    struct bytes why;
    enum command_state state = cmd_tracker_outcome(x->context, x->turn->state, &id, &why);

    if (state == COMMAND_STATE_DONE || state == COMMAND_STATE_RUNNING) {
        enum command_state one_shot = one_shot_state(x, &x->batch->steps[k], &why);

        state = one_shot == COMMAND_STATE_DONE ? state : one_shot;
    }
    bool permanent = false;
    struct bytes blocker =
        state == COMMAND_STATE_RUNNING
            ? cmd_tracker_find_blocker(x->context, x->turn->state, &id, &permanent, x->mem)
            : (struct bytes){0};

    if (permanent)
        why = blocker;
    else if (state == COMMAND_STATE_RUNNING && x->row->cancelled)
        why = bytes_str("it had started when the batch was cancelled");
    else if (state == COMMAND_STATE_RUNNING && is_past_deadline(x, k))
        why = bytes_str(
            arena_printf(x->mem, "it started, but did not take effect by its deadline%s" BYTES_FMT,
                         blocker.len ? ": " : "", BYTES_ARG(blocker)));
    else if (state == COMMAND_STATE_RUNNING && needs_undo(x))
        why = bytes_str(SKIPPED_PREFIX "it had started when another command failed");
    else if (state == COMMAND_STATE_RUNNING)
        return;
    x->step_states[k] = (uint8_t)(state == COMMAND_STATE_DONE ? state : COMMAND_STATE_FAILED);
    record_final_state(x, &id, x->step_states[k], why);
}

/* ---- waiting steps ---- */

static enum command_state external_command_state(const struct batch_attempt *x,
                                                 const struct ulid *id)
{
    struct arena mem = {0};
    struct command_info info;
    struct bytes why;
    bool found = command_read_info(x->context, x->turn->state, id, &info, &mem);

    arena_deinit(&mem);
    if (!found)
        return COMMAND_STATE_PROPOSED;
    if (info.state != COMMAND_STATE_ACCEPTED || info.kind == COMMAND_KIND_BATCH)
        return info.state;
    /* The host that accepted the command may have stopped tracking it. */
    return cmd_tracker_outcome(x->context, x->turn->state, id, &why);
}

/* Returns DONE if all dependencies of step k are done. Otherwise returns the state and name of one that is not,
 * preferring a failed one. */
static enum command_state dependency_state(struct batch_attempt *x, uint32_t k,
                                           const char **ret_name)
{
    const struct batch_step *step = &x->batch->steps[k];
    enum command_state ret = COMMAND_STATE_DONE;

    for (uint32_t j = 0; j < step->after_n + step->depends_n && ret <= COMMAND_STATE_DONE; j++) {
        const struct ulid *external = j < step->after_n ? NULL : &step->depends[j - step->after_n];
        uint32_t sibling = external ? 0 : batch_find_step(x->batch, step->after[j]);
        enum command_state state =
            external ? external_command_state(x, external) : x->step_states[sibling];

        if (state == COMMAND_STATE_DONE)
            continue;
        ret = state;
        *ret_name = external ? arena_printf(x->mem, "the command %s", ulid_text(external).s)
                             : batch_describe_step(x->batch, sibling, x->mem);
    }
    return ret;
}

static void set_early_failure(struct batch_attempt *x, uint32_t k, enum command_state state,
                              struct bytes why)
{
    x->failure = (struct early_failure){true, k, state, arena_bytes(x->mem, why)};
}

/* In an all-or-nothing batch, discards the steps started in this decision, so that they need no undo. */
static void record_failure(struct batch_attempt *x, uint32_t k, enum command_state state,
                           struct bytes why)
{
    x->step_states[k] = (uint8_t)state;
    if (x->started_step && x->batch->on_failure == ON_FAILURE_UNDO)
        set_early_failure(x, k, state, why);
}

static void skip_step(struct batch_attempt *x, uint32_t k, enum command_state state,
                      const char *why)
{
    dry_run_skip(ensure_dry_run(x), x->row, k, state, bytes_str(why));
    record_failure(x, k, state, bytes_str(why));
}

static void execute_step(struct batch_attempt *x, uint32_t k)
{
    struct bytes text;

    if (!dry_run_step(ensure_dry_run(x), x->row, k, &text)) {
        record_failure(x, k, COMMAND_STATE_REJECTED, text);
        return;
    }
    x->step_states[k] = COMMAND_STATE_RUNNING;
    x->started_step = true;
    if (bytes_written(x) > DECISION_BYTES_MAX)
        set_early_failure(x, k, COMMAND_STATE_REJECTED, bytes_str(TOO_MANY_CHANGES));
}

static void advance_waiting_step(struct batch_attempt *x, uint32_t k)
{
    const char *dependency = NULL;
    enum command_state deps_state = dependency_state(x, k, &dependency);
    uint32_t failure = first_failure(x);

    if (x->row->cancelled)
        skip_step(x, k, COMMAND_STATE_REJECTED, "the batch was cancelled");
    else if (deps_state > COMMAND_STATE_DONE)
        skip_step(x, k, COMMAND_STATE_REJECTED,
                  arena_printf(x->mem, "%sit depends on %s, which did not take effect",
                               failure < x->batch->steps_n ? SKIPPED_PREFIX : "", dependency));
    else if (failure < x->batch->steps_n && x->batch->on_failure != ON_FAILURE_CONTINUE)
        skip_step(x, k, COMMAND_STATE_REJECTED,
                  SKIPPED_PREFIX "another command in its batch failed");
    else if (is_past_deadline(x, k))
        skip_step(
            x, k, COMMAND_STATE_EXPIRED,
            dependency
                ? arena_printf(x->mem, "its deadline passed while it waited for %s", dependency)
                : "its deadline passed before an executor with a majority could start it");
    else if (deps_state == COMMAND_STATE_DONE)
        execute_step(x, k);
}

/* ---- finishing the batch ---- */

/* Appends the reason of the first step that failed on its own account, and returns that step's state. */
static enum command_state print_failure(struct batch_attempt *x, struct buf *text)
{
    for (uint32_t k = first_failure(x); k < x->batch->steps_n; k++) {
        struct ulid id = cmd_txn_derive_id(&x->batch->id, DERIVED_STEP, k);
        struct command_info info;

        if (x->step_states[k] <= COMMAND_STATE_DONE ||
            !command_read_info(x->context, x->turn->state, &id, &info, x->mem))
            continue;
        struct bytes why = command_state_reason(&info);

        if (!bytes_starts(why, bytes_str(SKIPPED_PREFIX))) {
            buf_printf(text, "%s: " BYTES_FMT, batch_describe_step(x->batch, k, x->mem),
                       BYTES_ARG(why));
            return x->step_states[k];
        }
    }
    buf_str(text, "one of its commands did not take effect");
    return COMMAND_STATE_FAILED;
}

static uint32_t count_started(const struct batch_attempt *x)
{
    uint32_t count = 0;

    for (uint32_t k = 0; k < x->batch->steps_n; k++)
        count +=
            x->step_states[k] == COMMAND_STATE_DONE || x->step_states[k] == COMMAND_STATE_FAILED;
    return count;
}

static void undo_all(struct batch_attempt *x, const struct early_failure *prior_failure,
                     struct buf *text)
{
    struct bytes outcome = prior_failure->why;
    bool done = !prior_failure->found && dry_run_undo(ensure_dry_run(x), x->row, &outcome);
    const uint8_t *list_end = bytes_starts(outcome, bytes_str(REVERT_PARTIAL_TEXT))
                                  ? memchr(outcome.data, ';', outcome.len)
                                  : NULL;

    if (done && list_end)
        buf_printf(text, "; the batch was undone, %.*s", (int)(list_end - outcome.data),
                   (const char *)outcome.data);
    else if (done)
        buf_str(text, "; the whole batch was undone");
    else if (bytes_starts(outcome, bytes_str(REVERT_NOTHING_TEXT)))
        buf_str(text, "; nothing has changed");
    else
        buf_printf(text, "; the batch could NOT be undone: " BYTES_FMT, BYTES_ARG(outcome));
    if (bytes_written(x) > DECISION_BYTES_MAX)
        set_early_failure(x, x->batch->steps_n, COMMAND_STATE_FAILED, bytes_str(TOO_MANY_CHANGES));
}

static void finish_batch(struct batch_attempt *x, const struct early_failure *prior_failure)
{
    enum command_state state = COMMAND_STATE_DONE;
    uint32_t started = count_started(x);
    struct buf text = {0};

    /* Uses a higher major version, so that the deletion also wins if a partitioned host accepts the same batch
     * later. */
    (void)state_delete(ensure_dry_run(x)->turn.state, TABLE_ID_BATCH, ulid_bytes(&x->batch->id),
                       /* major= */ 1);
    if (first_failure(x) == x->batch->steps_n) {
        buf_str(&text, "all of its commands are in effect");
    } else {
        bool expired = print_failure(x, &text) == COMMAND_STATE_EXPIRED && !started;

        state = expired ? COMMAND_STATE_EXPIRED : COMMAND_STATE_FAILED;
        if (!started)
            buf_str(&text, "; nothing was done");
        else if (needs_undo(x))
            undo_all(x, prior_failure, &text);
        else
            buf_printf(&text, "; %u of %u were executed, and remain in effect", started,
                       x->batch->steps_n);
    }
    record_final_state(x, &x->batch->id, state, buf_bytes(&text));
    x->finished = true;
    buf_deinit(&text);
}

/* ---- one decision ---- */

/* An undo needs the steps' command rows, which a new executor may not have received yet. Waits for a missing row
 * until one minute after the step's deadline. */
static bool has_all_rows(const struct batch_attempt *x)
{
    for (uint32_t k = 0; k < x->batch->steps_n; k++) {
        struct ulid id = cmd_txn_derive_id(&x->batch->id, DERIVED_STEP, k);

        if (!state_get(x->turn->state, TABLE_ID_COMMAND, ulid_bytes(&id)))
            return x->turn->wall_us / KITH_MS >= batch_deadline_ms(x->row, k) + KITH_MIN / KITH_MS;
    }
    return true;
}

static void advance_batch(struct batch_attempt *x, const struct early_failure *prior_failure)
{
    uint32_t n = x->batch->steps_n, ended = 0;

    if (prior_failure->found && prior_failure->step < n) {
        dry_run_skip(ensure_dry_run(x), x->row, prior_failure->step, prior_failure->state,
                     prior_failure->why);
        x->step_states[prior_failure->step] = (uint8_t)prior_failure->state;
        return;
    }
    for (uint32_t k = 0; k < n; k++) {
        if (x->step_states[k] == COMMAND_STATE_RUNNING)
            track_running_step(x, k);
    }
    for (uint32_t k = 0; k < n && !x->failure.found; k++) {
        if (x->step_states[k] == COMMAND_STATE_PROPOSED && bytes_written(x) < DECISION_FULL_BYTES)
            advance_waiting_step(x, k);
        ended += x->step_states[k] >= COMMAND_STATE_DONE;
    }
    if (ended == n && !x->has_dry_run && has_all_rows(x))
        finish_batch(x, prior_failure);
}

static bool try_propose(struct control *c, struct turn *t, const struct decision_row *last,
                        const struct batch_row *row, struct early_failure *failure,
                        struct arena *mem)
{
    const struct batch_progress *previous = decision_progress(last, &row->batch.id);
    struct batch_attempt x = {
        .context = &c->context, .turn = t, .row = row, .batch = &row->batch, .mem = mem};

    if (previous)
        memcpy(x.step_states, previous->states.data, previous->states.len);
    advance_batch(&x, failure);
    *failure = x.failure;
    if (x.has_dry_run && !x.failure.found) {
        struct batch_progress progress = {
            row->batch.id, bytes_of(x.step_states, x.finished ? 0 : row->batch.steps_n)};
        const struct bytes *records;
        size_t bytes;
        uint32_t records_n = dry_run_records(&x.dry_run, &records, &bytes);

        decision_propose(&c->kv, &c->context, t, last, &progress, records, records_n);
    }
    if (x.has_dry_run)
        dry_run_deinit(&x.dry_run);
    return x.has_dry_run && !x.failure.found;
}

bool batch_advance_propose(struct control *c, struct turn *t, const struct decision_row *last,
                           const struct ulid *batch)
{
    struct early_failure failure = {0};
    struct arena mem = {0};
    struct batch_row row;
    bool proposed =
        batch_read(t->state, batch, &row, &mem) && try_propose(c, t, last, &row, &failure, &mem);

    if (failure.found)
        proposed = try_propose(c, t, last, &row, &failure, &mem);
    arena_deinit(&mem);
    return proposed;
}
