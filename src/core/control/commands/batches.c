#include "core/control/commands/batches.h"

#include "core/control/commands/command_history.h"
#include "core/control/commands/desired_state.h"
#include "core/control/commands/dry_run.h"
#include "core/control/commands/spec_ownership.h"
#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/control/network/spec_isolation.h"
#include "core/wire/gen/request_handlers.h"
#include "core/wire/text.h"
#include "lib/base/name_index.h"

bool batch_read(const struct state *state, const struct ulid *id, struct batch_row *ret,
                struct arena *mem)
{
    struct wire_error err;
    struct row row;

    return state_get_into(state, TABLE_ID_BATCH, ulid_bytes(id), &row) &&
           !batch_row_decode(ret, row.value, mem, &err);
}

uint32_t batch_find_step(const struct submit_batch *batch, struct bytes name)
{
    uint32_t k = 0;

    while (k < batch->steps_n && !bytes_equal(batch->steps[k].name, name))
        k++;
    return k;
}

const char *batch_describe_step(const struct submit_batch *batch, uint32_t k, struct arena *mem)
{
    const struct batch_step *step = &batch->steps[k];
    const struct change *change = step->change;
    struct bytes target = change          ? change->service.len ? change->service : change->node
                          : step->specs_n ? step->specs[0].name
                                          : (struct bytes){0};
    const char *what =
        arena_printf(mem, "%s%s" BYTES_FMT, change ? command_kind_name(change->kind) : "apply",
                     target.len ? " " : "", BYTES_ARG(target));

    if (step->name.len)
        return arena_printf(mem, BYTES_FMT " (%s)", BYTES_ARG(step->name), what);
    return batch->steps_n == 1 ? what : arena_printf(mem, "command %u (%s)", k + 1, what);
}

int64_t batch_deadline_ms(const struct batch_row *row, uint32_t k)
{
    uint64_t batch_ms = row->batch.deadline_ms ? row->batch.deadline_ms : BATCH_DEADLINE / KITH_MS;
    uint64_t step_ms = row->batch.steps[k].deadline_ms;

    return row->at_ms + (int64_t)(step_ms ? step_ms : batch_ms);
}

/* ---- validation ---- */

static bool is_batchable(const struct change *change)
{
    switch (change->kind) {
    case COMMAND_KIND_SCALE:
    case COMMAND_KIND_STOP:
    case COMMAND_KIND_START:
    case COMMAND_KIND_RESTART:
    case COMMAND_KIND_RM:
    case COMMAND_KIND_ROLLBACK:
    case COMMAND_KIND_RENAME:
    case COMMAND_KIND_DRAIN:
    case COMMAND_KIND_UNDRAIN:
        return !change->slot.len;
    default:
        return change->kind == COMMAND_KIND_UNDO && !ulid_is_zero(&change->command);
    }
}

/* Returns why step k is invalid, or NULL. Adds the step's name to `earlier`. */
static const char *find_step_error(const struct submit_batch *batch, uint32_t k,
                                   struct name_index *earlier, struct arena *mem)
{
    const struct batch_step *step = &batch->steps[k];

    if (!step->change == !step->specs_n)
        return "it must be either an apply or a change";
    if (step->change && !is_batchable(step->change))
        return "a batch can contain only apply, scale, start, stop, restart, rollback, rename and rm of whole services, drain, undrain and undo";
    if (step->check_version && (step->change ? !step->change->service.len : step->specs_n != 1))
        return "only a command for a single service can expect a version";
    if (step->deadline_ms > BATCH_DEADLINE_MAX / KITH_MS ||
        batch->deadline_ms > BATCH_DEADLINE_MAX / KITH_MS)
        return "a deadline is at most 7 days away";
    for (uint32_t j = 0; j < step->after_n; j++) {
        if (!name_index_find(earlier, step->after[j]))
            return arena_printf(mem,
                                "it comes after " BYTES_FMT ", which is not an earlier command",
                                BYTES_ARG(step->after[j]));
    }
    if (step->name.len && name_index_add(earlier, step->name, step, mem))
        return "another command has this name";
    for (uint32_t j = 0; j < step->depends_n; j++) {
        if (ulid_equal(&step->depends[j], &batch->id))
            return "it depends on its own batch";
    }
    return NULL;
}

static bool validate_batch(struct cmd_txn *cmd, const struct submit_batch *batch)
{
    struct name_index earlier = {0};
    struct row row = {0};
    uint32_t unfinished = 0;

    while (state_walk(cmd->turn->state, TABLE_ID_BATCH, &row))
        unfinished++;
    if (members_feature_level(cmd->control->context.catalog.members) < FEATURE_BATCHES)
        buf_str(&cmd->text, "some hosts run an earlier version: upgrade them first");
    else if (!batch->steps_n)
        buf_str(&cmd->text, "the batch has no commands");
    else if (cmd->in->payload.len > BATCH_BYTES_MAX)
        buf_printf(&cmd->text, "it is over %u KiB: split it", BATCH_BYTES_MAX / 1024);
    else if (unfinished >= BATCHES_MAX)
        buf_printf(&cmd->text, "%u batches are still in progress: wait for one to finish",
                   unfinished);
    for (uint32_t k = 0; k < batch->steps_n && !cmd->text.len; k++) {
        const char *fault = find_step_error(batch, k, &earlier, &cmd->mem);

        if (fault)
            buf_printf(&cmd->text, "%s: %s", batch_describe_step(batch, k, &cmd->mem), fault);
    }
    return !cmd->text.len;
}

/* ---- binding names to service ids ---- */

/* Whether a step before k renames a service from or to this name. */
static bool is_renamed_earlier(const struct submit_batch *batch, uint32_t k, struct bytes name)
{
    for (uint32_t j = 0; j < k; j++) {
        const struct change *c = batch->steps[j].change;

        if (c && c->kind == COMMAND_KIND_RENAME &&
            (bytes_equal(c->service, name) || bytes_equal(c->name, name)))
            return true;
    }
    return false;
}

const struct service *batch_step_service(const struct catalog *c, const struct submit_batch *batch,
                                         uint32_t k)
{
    const struct change *change = batch->steps[k].change;

    return change && !is_renamed_earlier(batch, k, change->service)
               ? catalog_find_current(c, change->service)
               : NULL;
}

static void bind_names(struct cmd_txn *cmd, struct submit_batch *batch)
{
    struct batch_step *steps = arena_array(&cmd->mem, batch->steps_n, sizeof(*steps));
    struct spec_ownership claims = {.catalog = &cmd->control->context.catalog,
                                    .turn = cmd->turn,
                                    .who = cmd->in->permissions,
                                    .mem = &cmd->mem};

    for (uint32_t k = 0; k < batch->steps_n; k++) {
        const struct service *s = batch_step_service(&cmd->control->context.catalog, batch, k);

        steps[k] = batch->steps[k];
        steps[k].specs = spec_isolation_apply(&cmd->control->context.catalog, cmd->turn, cmd->in,
                                              steps[k].specs, steps[k].specs_n, &cmd->mem);
        steps[k].specs = spec_ownership_record(&claims, steps[k].specs, steps[k].specs_n);
        steps[k].service = s ? s->id : (struct ulid){0};
    }
    batch->steps = steps;
}

/* ---- dry run of all-or-nothing batches ---- */

/* Returns an unfinished command outside the batch that a step depends on, or NULL. */
static const struct ulid *find_pending_dependency(struct cmd_txn *cmd,
                                                  const struct submit_batch *batch, bool *ret_known)
{
    for (uint32_t k = 0; k < batch->steps_n; k++) {
        for (uint32_t j = 0; j < batch->steps[k].depends_n; j++) {
            struct arena mem = {0};
            struct command_info info;

            *ret_known = command_read_info(&cmd->control->context, cmd->turn->state,
                                           &batch->steps[k].depends[j], &info, &mem);
            arena_deinit(&mem);
            if (!*ret_known || info.state != COMMAND_STATE_DONE)
                return &batch->steps[k].depends[j];
        }
    }
    return NULL;
}

/* Deletes the services that a step removes immediately, so that later steps do not see them. */
static void finish_removals(struct dry_run *run, const struct command_row *step)
{
    struct cmd_txn cmd = {.control = run->control, .turn = &run->turn};

    for (uint32_t k = 0; k < step->services_n; k++) {
        const struct service *s = catalog_get(&run->control->context.catalog, &step->services[k]);

        if (s && s->has_row && s->row.desired == DESIRED_REMOVED)
            desired_state_force_remove(&cmd, s);
    }
    cmd_txn_deinit(&cmd);
}

static bool simulate_step(struct cmd_txn *cmd, struct dry_run *run, const struct batch_row *row,
                          uint32_t k)
{
    struct ulid id = cmd_txn_derive_id(&cmd->id, DERIVED_STEP, k);
    const char *name = batch_describe_step(&row->batch, k, &cmd->mem);
    struct command_row step;
    struct bytes text;

    if (!dry_run_step(run, row, k, &text) ||
        !command_read(run->turn.state, &id, &step, &cmd->mem)) {
        buf_printf(&cmd->text, "nothing was done, since %s would be refused: " BYTES_FMT, name,
                   BYTES_ARG(text));
        return false;
    }
    if (step.no_undo_reason.len && row->batch.steps_n > 1) {
        buf_printf(&cmd->text,
                   "nothing was done, since %s could not be undone (" BYTES_FMT
                   "): give the batch `on_failure: stop`",
                   name, BYTES_ARG(step.no_undo_reason));
        return false;
    }
    finish_removals(run, &step);
    return true;
}

static bool simulate_batch(struct cmd_txn *cmd, const struct batch_row *row)
{
    struct dry_run run;
    uint32_t k = 0;

    dry_run_init(&run, &cmd->control->context, cmd->turn);
    while (k < row->batch.steps_n && simulate_step(cmd, &run, row, k))
        k++;
    dry_run_deinit(&run);
    return k == row->batch.steps_n;
}

/* ---- submission ---- */

static int put_batch_row(struct state *state, const struct batch_row *row)
{
    struct buf value = {0};

    batch_row_encode(&value, row);
    int r = state_put(state, TABLE_ID_BATCH, ulid_bytes(&row->batch.id), buf_bytes(&value),
                      /* major= */ 0, /* expires_ms= */ 0);

    buf_deinit(&value);
    return r;
}

static void record_batch(struct cmd_txn *cmd, const struct batch_row *row)
{
    (void)put_batch_row(cmd->turn->state, row);
    cmd->steps = row->batch.steps_n;
    buf_printf(&cmd->text, "batch %s is accepted, with %u command%s", ulid_text(&cmd->id).s,
               cmd->steps, cmd->steps == 1 ? "" : "s");
}

static void admit_batch(struct cmd_txn *cmd, const struct submit_batch *batch)
{
    struct batch_row row = {.batch = *batch,
                            .author_kind = cmd->in->who.kind,
                            .author = wire_text_clip(cmd->in->who.name, BATCH_ROW_AUTHOR_MAX),
                            .at_ms = cmd->turn->wall_us / KITH_MS,
                            .trace = cmd->trace};
    bool dependency_exists = true;

    row.batch.id = cmd->id;
    if (!validate_batch(
            cmd, &row.batch)) { /* Not recorded: older versions could not read the command row. */
        turn_fail(cmd->turn, cmd->in, FAIL_CODE_REJECTED, "%s", buf_cstr(&cmd->text));
        return;
    }
    bind_names(cmd, &row.batch);
    const struct ulid *dependency = find_pending_dependency(cmd, batch, &dependency_exists);

    /* Skip the dry run while a dependency is pending, because it may create what the steps need. */
    if (batch->on_failure == ON_FAILURE_UNDO && !dependency && !simulate_batch(cmd, &row)) {
        cmd_txn_reject(cmd, (struct bytes){0});
        return;
    }
    record_batch(cmd, &row);
    if (dependency && !dependency_exists)
        buf_printf(&cmd->text, "; warning: it waits for the command %s, which is not known here",
                   ulid_text(dependency).s);
    cmd_txn_accept(cmd);
}

void batch_submit(struct control *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct submit_batch batch;
    struct wire_error err;
    struct cmd_txn cmd;

    if (submit_batch_decode(&batch, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
        arena_deinit(&mem);
        return;
    }
    cmd_txn_begin(&cmd, c, t, in, &batch.id, COMMAND_KIND_BATCH, &batch.ack, /* max= */ 0);
    cmd.meta.cause = batch.cause;
    if (batch.name.len)
        cmd_txn_add_arg(&cmd, "name", batch.name);
    cmd_txn_add_arg(&cmd, "on_failure", bytes_str(on_failure_name(batch.on_failure)));
    if (!cmd_txn_admit(&cmd))
        ; /* The response has been sent. */
    else if (!quorum_has_majority(quorum_of(&c->context.catalog)))
        turn_fail(
            t, in, FAIL_CODE_NO_MAJORITY, "%s",
            quorum_describe(&mem, &c->context.catalog,
                            "a command with conditions needs a majority of the voters: ", ""));
    else
        admit_batch(&cmd, &batch);
    cmd_txn_deinit(&cmd);
    arena_deinit(&mem);
}

/* ---- cancellation ---- */

/* If the executor finishes the batch meanwhile, its deletion of the row wins. */
static void mark_cancelled(struct turn *t, const struct incoming *in, struct batch_row *row)
{
    struct buf out = {0};

    row->cancelled = true;
    done_encode(&out, &(struct done){
                          .text = bytes_str(
                              "the batch is being cancelled: `kith change ls` shows the outcome")});
    if (put_batch_row(t->state, row))
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host cannot write now: use another host");
    else
        turn_reply(t, in, WIRE_DONE, buf_bytes(&out), state_unstored_token(t->state));
    buf_deinit(&out);
}

void batch_cancel(struct control *c, struct turn *t, const struct incoming *in)
{
    const struct catalog *catalog = &c->context.catalog;
    struct arena mem = {0};
    struct cancel_batch request;
    struct wire_error err;
    struct batch_row row;

    if (cancel_batch_decode(&request, in->payload, &mem, &err))
        reply_malformed(t, in, &err);
    else if (!batch_read(t->state, &request.batch, &row, &mem))
        turn_fail(t, in, FAIL_CODE_NOT_FOUND,
                  "no batch %s is in progress: `kith change undo` takes back one that has finished",
                  ulid_text(&request.batch).s);
    else if (members_feature_level(catalog->members) < FEATURE_BATCH_CANCEL)
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  "some hosts run an earlier version: upgrade them first");
    else if (!quorum_has_majority(
                 quorum_of(catalog))) /* the batch may be running on the other side */
        turn_fail(t, in, FAIL_CODE_NO_MAJORITY, "%s",
                  quorum_describe(&mem, catalog,
                                  "cancelling a batch needs a majority of the voters: ", ""));
    else
        mark_cancelled(t, in, &row);
    arena_deinit(&mem);
}
