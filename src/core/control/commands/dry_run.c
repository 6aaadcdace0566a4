#include "core/control/commands/dry_run.h"

#include "core/control/catalog/versions.h"
#include "core/control/commands/batches.h"
#include "core/control/commands/cmd_txn.h"
#include "core/control/commands/command_history.h"
#include "core/control/commands/relocation.h"
#include "core/control/control_internal.h"
#include "core/state/cordon_rows.h"
#include "core/state/journal.h"
#include "core/state/merge.h"
#include "core/wire/frame.h"

/* ---- copying the state ---- */

static void copy_table(struct dry_run *r, enum table_id table)
{
    struct row row = {0};

    while (state_walk(r->real_state, table, &row))
        (void)state_load(r->turn.state, row.record);
}

/* Includes tombstones, because a rewritten row must get a higher version than its tombstone. */
static void copy_with_tombstones(struct dry_run *r, enum table_id table, const char *prefix)
{
    const struct row *row = state_first_any(r->real_state, table, bytes_str(prefix));

    for (; row; row = state_next_any(r->real_state, row, bytes_str(prefix)))
        (void)state_load(r->turn.state, row->record);
}

static void index_copied_rows(struct dry_run *r)
{
    struct context *c = &r->control->context;
    struct state *state = r->turn.state;
    struct row row = {0};

    while (state_walk(state, TABLE_ID_NAME, &row))
        catalog_apply_row(&c->catalog, state, &row, r->turn.now_us);
    for (row = (struct row){0}; state_walk(state, TABLE_ID_SERVICE, &row);)
        catalog_apply_row(&c->catalog, state, &row, r->turn.now_us);
    for (row = (struct row){0}; state_walk(state, TABLE_ID_CLUSTER, &row);)
        relocation_on_row(r->control, &r->turn, &row);
    for (row = (struct row){0}; state_walk(state, TABLE_ID_ALERT, &row);)
        quarantines_on_row(&c->quarantines, state, row.key);
}

void dry_run_init(struct dry_run *r, const struct context *real, const struct turn *t)
{
    static const enum table_id tables[] = {TABLE_ID_SERVICE, TABLE_ID_SPEC,   TABLE_ID_VERSION,
                                           TABLE_ID_COUNT,   TABLE_ID_REALM,  TABLE_ID_DATA,
                                           TABLE_ID_BATCH,   TABLE_ID_SECRET, TABLE_ID_ROLE,
                                           TABLE_ID_STACK,   TABLE_ID_IMAGE,  TABLE_ID_STORED};
    struct state_config config = {.cluster = t->post->cluster,
                                  .self = real->self,
                                  .incarnation = state_incarnation(t->state)};

    *r = (struct dry_run){
        .real_context = real, .real_state = t->state, .turn = *t, .post = *t->post};
    r->turn.state = state_new(&config);
    r->turn.journal = journal_new();
    r->turn.out = &r->out;
    r->turn.post = &r->post;
    r->control = control_new(real->catalog.members);
    r->control->context.self = r->control->context.catalog.self = real->self;
    state_begin_step(r->turn.state, t->wall_us, t->now_us);
    for (size_t k = 0; k < sizeof(tables) / sizeof(tables[0]); k++)
        copy_table(r, tables[k]);
    copy_with_tombstones(r, TABLE_ID_NAME, "");
    copy_with_tombstones(r, TABLE_ID_CLUSTER, DRAINED_PREFIX);
    copy_with_tombstones(r, TABLE_ID_ALERT, QUARANTINE_PREFIX);
    index_copied_rows(r);
    (void)volumes_load(&r->control->context.catalog.volumes, t->state);
}

void dry_run_deinit(struct dry_run *r)
{
    control_free(r->control);
    state_free(r->turn.state);
    journal_free(r->turn.journal);
    effects_deinit(&r->out);
    arena_deinit(&r->mem);
}

/* Does nothing if the copy already has a row or tombstone with that key. */
static void copy_row(struct dry_run *r, struct content *content)
{
    struct row row;

    content_read(content, &row);
    if (state_get_any(r->turn.state, row.table, row.key) || state_load(r->turn.state, row.record))
        return;
    catalog_apply_row(&r->control->context.catalog, r->turn.state,
                      state_get(r->turn.state, row.table, row.key), r->turn.now_us);
}

/* Copies a service's placements and instances. With `host`, copies only the placements on that host. */
static void copy_slots(struct dry_run *r, const struct service *real, const struct ulid *host)
{
    struct placement *p;
    const struct instance *i;

    if (!real)
        return;
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(real))
    {
        if (!host || ulid_equal(&p->row.node, host))
            copy_row(r, p->content);
    }
    INSTANCES_FOREACH (i, service_instances(host ? NULL : real))
        copy_row(r, i->content);
}

/* Copies a command's row and its services' slots. Returns its number of steps. */
static uint32_t copy_command(struct dry_run *r, const struct ulid *id)
{
    const struct row *row = state_get(r->real_state, TABLE_ID_COMMAND, ulid_bytes(id));
    struct command_row command;

    if (!row || !command_read(r->real_state, id, &command, &r->mem))
        return 0;
    (void)state_load(r->turn.state, row->record);
    for (uint32_t k = 0; k < command.services_n; k++)
        copy_slots(r, catalog_get(&r->real_context->catalog, &command.services[k]),
                   /* host= */ NULL);
    return command.steps;
}

static void copy_for_change(struct dry_run *r, const struct change *change)
{
    const struct catalog *real = &r->real_context->catalog;
    const struct member *host = change->node.len ? members_find(real->members, change->node) : NULL;
    const struct service *s = catalog_find(&r->control->context.catalog, change->service);
    uint32_t steps = change->kind == COMMAND_KIND_UNDO ? copy_command(r, &change->command) : 0;

    copy_slots(r, s ? catalog_get(real, &s->id) : NULL, /* host= */ NULL);
    for (uint32_t k = 0; k < steps; k++) {
        struct ulid id = cmd_txn_derive_id(&change->command, DERIVED_STEP, k);

        (void)copy_command(r, &id);
    }
    if (!host)
        return;
    SERVICES_FOREACH(s, real)
    copy_slots(r, s, &host->id);
}

/* ---- commands ---- */

/* Consumes the response to the last command. Returns true if the command was accepted. */
static bool consume_response(struct dry_run *r, struct bytes *ret_text)
{
    const struct effect *e = r->out.count ? &r->out.items[r->out.count - 1] : NULL;
    struct changed changed;
    struct failed failed;
    struct wire_error err;
    struct frame frame;
    bool has_frame =
        e && e->kind == EFFECT_REPLY &&
        !frame_unpack(&frame, arena_bytes(&r->mem, e->reply.frame), &r->post.cluster, &err);
    bool accepted = has_frame && frame.envelope.kind == WIRE_CHANGED &&
                    !changed_decode(&changed, frame.payload, &r->mem, &err);

    if (accepted)
        *ret_text = changed.text;
    else if (has_frame && !failed_decode(&failed, frame.payload, &r->mem, &err))
        *ret_text = failed.text;
    else
        *ret_text = bytes_str("there was no response");
    effects_reset(&r->out);
    return accepted;
}

static void submit_step(struct dry_run *r, const struct batch_row *batch,
                        const struct batch_step *step, const struct ulid *id,
                        const struct command_meta *meta)
{
    struct incoming in = {.who = {.kind = batch->author_kind, .name = batch->author},
                          .envelope = &r->envelope,
                          .route = 1};

    r->envelope.trace = batch->trace;
    if (step->change) {
        struct change change = *step->change;

        change.id = *id;
        change.ack = (struct ack){0};
        command_run_change(r->control, &r->turn, &in, &change, meta);
    } else {
        struct apply apply = {.id = *id, .specs = step->specs, .specs_n = step->specs_n};

        command_run_apply(r->control, &r->turn, &in, &apply, meta);
    }
}

/* Converts the step names under `after` to command ids. */
static struct command_meta make_step_meta(struct dry_run *r, const struct batch_row *batch,
                                          uint32_t k)
{
    const struct batch_step *step = &batch->batch.steps[k];
    struct ulid *depends = arena_array(&r->mem, step->after_n + step->depends_n, sizeof(*depends));
    struct command_meta ret = {
        .cause = batch->batch.id, .depends = depends, .step_name = step->name};

    for (uint32_t j = 0; j < step->after_n; j++)
        depends[ret.depends_n++] = cmd_txn_derive_id(
            &batch->batch.id, DERIVED_STEP, batch_find_step(&batch->batch, step->after[j]));
    for (uint32_t j = 0; j < step->depends_n; j++)
        depends[ret.depends_n++] = step->depends[j];
    return ret;
}

/* Returns the step with the current name of its service. If the service is gone, the submitted name stays. */
static struct batch_step resolve_step_service(struct dry_run *r, const struct batch_step *step)
{
    const struct service *s = catalog_get(&r->control->context.catalog, &step->service);
    struct batch_step ret = *step;

    if (step->change && s && s->has_row) {
        struct change *change = arena_alloc(&r->mem, sizeof(*change));

        *change = *step->change;
        change->service = arena_bytes(&r->mem, s->row.name);
        ret.change = change;
    }
    return ret;
}

/* Returns an error message if the service does not have the expected version; otherwise an empty string. */
static struct bytes check_expected_version(struct dry_run *r, const struct batch_step *step)
{
    struct bytes name = step->change ? step->change->service : step->specs[0].name;
    const struct service *s = catalog_find_current(&r->control->context.catalog, name);
    struct ulid current = s ? version_last_change(r->turn.state, &s->id).command : (struct ulid){0};

    if (!step->check_version || (s ? ulid_equal(&current, &step->version) && !ulid_is_zero(&current)
                                   : ulid_is_zero(&step->version)))
        return (struct bytes){0};
    if (!s)
        return bytes_str(arena_printf(&r->mem, "there is no service " BYTES_FMT, BYTES_ARG(name)));
    return bytes_str(
        arena_printf(&r->mem, BYTES_FMT " has the version %s, and %s was expected", BYTES_ARG(name),
                     ulid_text(&current).s,
                     ulid_is_zero(&step->version) ? "none" : ulid_text(&step->version).s));
}

void dry_run_skip(struct dry_run *r, const struct batch_row *batch, uint32_t k,
                  enum command_state state, struct bytes why)
{
    struct ulid id = cmd_txn_derive_id(&batch->batch.id, DERIVED_STEP, k);
    struct command_meta meta = make_step_meta(r, batch, k);

    meta.skip_state = state;
    meta.skip_reason = why;
    submit_step(r, batch, &batch->batch.steps[k], &id, &meta);
    effects_reset(&r->out);
}

bool dry_run_step(struct dry_run *r, const struct batch_row *batch, uint32_t k,
                  struct bytes *ret_text)
{
    struct ulid id = cmd_txn_derive_id(&batch->batch.id, DERIVED_STEP, k);
    struct batch_step step = resolve_step_service(r, &batch->batch.steps[k]);
    struct command_meta meta = make_step_meta(r, batch, k);

    if (step.change)
        copy_for_change(r, step.change);
    for (uint32_t j = 0; j < step.specs_n; j++)
        copy_for_change(r, &(struct change){.service = step.specs[j].name});
    *ret_text = check_expected_version(r, &step);
    if (!ret_text->len) {
        submit_step(r, batch, &step, &id, &meta);
        if (consume_response(r, ret_text))
            return true;
    }
    /* Failures such as "not found" write no command row. */
    if (!state_get(r->turn.state, TABLE_ID_COMMAND, ulid_bytes(&id)))
        dry_run_skip(r, batch, k, COMMAND_STATE_REJECTED, *ret_text);
    return false;
}

bool dry_run_undo(struct dry_run *r, const struct batch_row *batch, struct bytes *ret_text)
{
    struct change change = {.kind = COMMAND_KIND_UNDO, .command = batch->batch.id};
    struct ulid id = cmd_txn_derive_id(&batch->batch.id, DERIVED_UNDO, 0);

    copy_for_change(r, &change);
    submit_step(r, batch, &(struct batch_step){.change = &change}, &id, &(struct command_meta){0});
    return consume_response(r, ret_text);
}

uint32_t dry_run_records(struct dry_run *r, const struct bytes **ret, size_t *ret_bytes)
{
    const struct bytes *all;
    size_t count = state_list_unpushed(r->turn.state, &all);
    struct bytes *kept = arena_array(&r->mem, count, sizeof(*kept));
    struct arena scratch = {0};
    uint32_t n = 0;

    *ret_bytes = 0;
    for (size_t k = 0; k < count; k++) {
        struct row row;

        /* Omit data rows: the copy knows no local processes, and would treat this host's dropped data as already
         * deleted. */
        if (row_read(&row, all[k], &r->post.cluster, &scratch) || row.table == TABLE_ID_DATA)
            continue;
        kept[n++] = all[k];
        *ret_bytes += all[k].len;
    }
    arena_deinit(&scratch);
    *ret = kept;
    return n;
}
