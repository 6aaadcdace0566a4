#include "core/control/commands/revert.h"

#include "core/control/catalog/versions.h"
#include "core/control/commands/command_history.h"
#include "core/control/commands/deploy.h"
#include "core/control/commands/desired_state.h"
#include "core/control/commands/new_version.h"
#include "core/control/commands/relocation.h"
#include "core/control/commands/rename.h"
#include "core/control/commands/validate.h"
#include "core/control/control_internal.h"
#include "core/control/services/references.h"
#include "core/control/stacks/stack_contents.h"

struct revert_plan {
    struct cmd_txn *cmd;
    const struct catalog *catalog;
    struct undo_log changes;
    bool force;
    bool skip_changed; /* Skip values that were changed again since the command. */
    const struct command_row *command;
    const struct release_row *undone_release; /* NULL if the command made none. */
    struct release_draft release;
};

/* The state of a value that the command changed: as the command set it, back at the old value, or neither. */
enum value_state { VALUE_AS_SET, VALUE_REVERTED, VALUE_CHANGED };

/* ---- collecting the changes ---- */

/* Adds the command's changes to the list. Returns false, with the reason in rv->cmd->text, if the command cannot be
 * undone. */
static bool collect_changes(struct revert_plan *rv, const struct command_row *command)
{
    if (command->no_undo_reason.len) {
        buf_printf(&rv->cmd->text, "it cannot be undone: " BYTES_FMT,
                   BYTES_ARG(command->no_undo_reason));
        return false;
    }
    for (uint32_t k = 0; k < command->changes_n; k++)
        undo_log_add(&rv->changes, &command->changes[k]);
    if (rv->changes.why_irreversible)
        buf_printf(&rv->cmd->text, "it cannot be undone: %s", rv->changes.why_irreversible);
    return !rv->changes.why_irreversible;
}

/* Collects the steps' changes in order of execution, which may differ from their order in the batch. */
static bool collect_step_changes(struct revert_plan *rv, const struct ulid *batch, uint32_t count)
{
    struct cmd_txn *cmd = rv->cmd;
    struct command_row *steps = arena_array(&cmd->mem, count, sizeof(*steps));
    uint32_t n = 0;

    for (uint32_t k = 0; k < count; k++) {
        struct ulid id = cmd_txn_derive_id(batch, DERIVED_STEP, k);
        struct command_row step;
        uint32_t at = n;

        if (!command_read(cmd->turn->state, &id, &step, &cmd->mem))
            continue;
        for (n++; at > 0 && steps[at - 1].at_ms > step.at_ms; at--)
            steps[at] = steps[at - 1];
        steps[at] = step;
    }
    for (uint32_t k = 0; k < n; k++) {
        if (!collect_changes(rv, &steps[k]))
            return false;
    }
    return true;
}

static const struct property_change *
find_alteration(const struct revert_plan *rv, const struct ulid *of, enum property_kind aspect)
{
    for (uint32_t k = 0; k < rv->changes.count; k++) {
        if (rv->changes.items[k].property == aspect &&
            ulid_equal(&rv->changes.items[k].subject, of))
            return &rv->changes.items[k];
    }
    return NULL;
}

static bool is_removal(const struct property_change *a)
{
    return a && a->property == PROPERTY_KIND_DESIRED && a->to.number == DESIRED_REMOVED;
}

static const struct service *service_of(const struct revert_plan *rv,
                                        const struct property_change *a)
{
    const struct service *s = catalog_get(rv->catalog, &a->subject);

    return s && s->has_row ? s : NULL;
}

/* Whether another alteration subsumes this one: a created service is removed whole, and a deleted service is
 * recreated whole. */
static bool is_subsumed(const struct revert_plan *rv, const struct property_change *a)
{
    if (a->property == PROPERTY_KIND_CREATED || a->property == PROPERTY_KIND_DRAINED)
        return false;
    return find_alteration(rv, &a->subject, PROPERTY_KIND_CREATED) ||
           ((a->property == PROPERTY_KIND_COUNT || a->property == PROPERTY_KIND_NAME) &&
            !service_of(rv, a) &&
            is_removal(find_alteration(rv, &a->subject, PROPERTY_KIND_DESIRED)));
}

/* ---- comparing with the current state ---- */

static bool runs_same_spec(const struct revert_plan *rv, const struct service *s,
                           const struct ulid *version)
{
    const struct service_spec *spec =
        version_spec(rv->cmd->turn->state, &s->id, version, &rv->cmd->mem);

    return spec && service_has_spec(s) && new_version_matches_current(rv->cmd, s, spec);
}

/* Whether the version is running or was rolled back automatically, so that no different one was applied since. */
static bool is_last_applied(const struct revert_plan *rv, const struct service *s,
                            const struct ulid *version)
{
    struct ulid applied = service_applied_version(s);

    return ulid_equal(&applied, version) || runs_same_spec(rv, s, version);
}

static enum value_state classify_value(bool is_reverted, bool is_as_set)
{
    return is_reverted ? VALUE_REVERTED : is_as_set ? VALUE_AS_SET : VALUE_CHANGED;
}

static enum value_state value_state_of(const struct revert_plan *rv,
                                       const struct property_change *a)
{
    const struct service *s = service_of(rv, a);

    if (a->property == PROPERTY_KIND_DRAINED)
        return classify_value(drains_has(&rv->cmd->control->context.drains, &a->subject) ==
                                  a->from.number,
                              /* is_as_set= */ true);
    if (!s)
        return classify_value(a->property == PROPERTY_KIND_CREATED, is_removal(a));
    const struct property_change *version_change =
        find_alteration(rv, &a->subject, PROPERTY_KIND_VERSION);

    switch (a->property) {
    case PROPERTY_KIND_CREATED:
        return classify_value(
            s->row.desired == DESIRED_REMOVED,
            runs_same_spec(rv, s, &a->to.id) ||
                (version_change && is_last_applied(rv, s, &version_change->to.id)));
    case PROPERTY_KIND_COUNT:
        return classify_value(undo_log_count_of(s) == a->from.number,
                              undo_log_count_of(s) == a->to.number);
    case PROPERTY_KIND_DESIRED:
        return classify_value(s->row.desired == a->from.number, s->row.desired == a->to.number);
    case PROPERTY_KIND_VERSION:
        return classify_value(runs_same_spec(rv, s, &a->from.id),
                              is_last_applied(rv, s, &a->to.id));
    default:
        return classify_value(bytes_equal(s->row.name, a->from.text),
                              bytes_equal(s->row.name, a->to.text));
    }
}

static bool is_skipped(const struct revert_plan *rv, const struct property_change *a)
{
    return rv->skip_changed && service_of(rv, a) && !is_subsumed(rv, a) &&
           value_state_of(rv, a) == VALUE_CHANGED;
}

static bool needs_revert(const struct revert_plan *rv, const struct property_change *a)
{
    return !is_subsumed(rv, a) && value_state_of(rv, a) != VALUE_REVERTED && !is_skipped(rv, a);
}

/* ---- validation ---- */

/* Without `force`, a service may be stopped or removed only if this undo also reverts all of its dependents. */
static bool may_stop_or_remove(const struct revert_plan *rv, const struct service *s, bool remove)
{
    struct graph_ids dependents = validate_list_dependents(rv->catalog, s, remove, &rv->cmd->mem);

    for (size_t k = 0; k < dependents.count && !rv->force; k++) {
        const struct ulid *dependent = &dependents.ids[k];

        if (find_alteration(rv, dependent, PROPERTY_KIND_CREATED) ||
            find_alteration(rv, dependent, remove ? PROPERTY_KIND_VERSION : PROPERTY_KIND_DESIRED))
            continue;
        buf_printf(
            &rv->cmd->text,
            BYTES_FMT " is needed by " BYTES_FMT ": stop or remove that first, or use --force",
            BYTES_ARG(s->row.name), BYTES_ARG(catalog_get(rv->catalog, dependent)->row.name));
        return false;
    }
    return true;
}

/* A name that another service has is available if that service is being removed, or if this undo removes it. */
static bool may_have_name(const struct revert_plan *rv, struct bytes name)
{
    const struct service *other = catalog_find_current(rv->catalog, name);

    if (!other)
        return rename_is_name_free(rv->cmd, name, /* taker= */ NULL);
    if (other->row.desired == DESIRED_REMOVED ||
        find_alteration(rv, &other->id, PROPERTY_KIND_CREATED))
        return true;
    buf_printf(&rv->cmd->text,
               "the name " BYTES_FMT " belongs to another service now: was this already undone?",
               BYTES_ARG(name));
    return false;
}

/* Returns the original name of a removed service, which the same batch may have renamed first. */
static struct bytes original_name(const struct revert_plan *rv,
                                  const struct property_change *removal)
{
    const struct property_change *renamed =
        find_alteration(rv, &removal->subject, PROPERTY_KIND_NAME);

    return (renamed ? renamed : removal)->from.text;
}

static bool may_revert_deleted(const struct revert_plan *rv, const struct property_change *a)
{
    if (is_removal(a))
        return may_have_name(rv, original_name(rv, a)) &&
               !cmd_txn_is_standby_service(rv->cmd, original_name(rv, a));
    buf_printf(&rv->cmd->text, "the service %s that it changed has been removed",
               ulid_text(&a->subject).s);
    return false;
}

static bool may_revert(const struct revert_plan *rv, const struct property_change *a)
{
    struct cmd_txn *cmd = rv->cmd;
    const struct service *s = service_of(rv, a);

    if (a->property == PROPERTY_KIND_DRAINED)
        return true;
    if (!s)
        return may_revert_deleted(rv, a);
    if (cmd_txn_is_standby_service(cmd, s->row.name))
        return false;
    if (s->row.desired == DESIRED_REMOVED &&
        !is_removal(find_alteration(rv, &a->subject, PROPERTY_KIND_DESIRED))) {
        buf_printf(&cmd->text, BYTES_FMT " is being removed", BYTES_ARG(s->row.name));
        return false;
    }
    if (value_state_of(rv, a) == VALUE_CHANGED && !rv->force) {
        struct ulid last = version_last_change(cmd->turn->state, &s->id).command;

        buf_printf(&cmd->text,
                   BYTES_FMT " has changed since then, last by %s: undo that first, or use --force",
                   BYTES_ARG(s->row.name), ulid_text(&last).s);
        return false;
    }
    if (a->property == PROPERTY_KIND_VERSION &&
        !version_spec(cmd->turn->state, &s->id, &a->from.id, &cmd->mem)) {
        buf_printf(&cmd->text, "the previous version of " BYTES_FMT " is no longer kept",
                   BYTES_ARG(s->row.name));
        return false;
    }
    if (a->property == PROPERTY_KIND_NAME)
        return catalog_find(rv->catalog, a->from.text) == s ? rename_validate(cmd, s, a->from.text)
                                                            : may_have_name(rv, a->from.text);
    if (a->property == PROPERTY_KIND_CREATED)
        return may_stop_or_remove(rv, s, /* remove= */ true);
    return a->property != PROPERTY_KIND_DESIRED || a->from.number != DESIRED_STOPPED ||
           may_stop_or_remove(rv, s, /* remove= */ false);
}

/* Whether the cluster still has all that the restored version needs. Always true with `force`. */
static bool has_contents(const struct revert_plan *rv, const struct property_change *a)
{
    struct cmd_txn *cmd = rv->cmd;
    const struct service_spec *spec = NULL;
    struct service_spec removed;
    struct wire_error err;

    if (a->property == PROPERTY_KIND_VERSION)
        spec = version_spec(cmd->turn->state, &a->subject, &a->from.id, &cmd->mem);
    else if (is_removal(a) && service_spec_decode(&removed, a->removed, &cmd->mem, &err) == 0)
        spec = &removed;
    return rv->force || !spec ||
           !stack_contents_describe_missing(rv->catalog, cmd->turn->state, spec, &cmd->text);
}

/* Whether the dependency graph has no cycle once the previous versions are restored. Always true with `force`. */
static bool stays_acyclic(const struct revert_plan *rv)
{
    struct cmd_txn *cmd = rv->cmd;
    struct service_spec *specs = arena_array(&cmd->mem, rv->changes.count, sizeof(*specs));
    struct ulid *ids = arena_array(&cmd->mem, rv->changes.count, sizeof(*ids));
    uint32_t n = 0;

    for (uint32_t k = 0; k < rv->changes.count; k++) {
        const struct property_change *a = &rv->changes.items[k];
        const struct service *s = service_of(rv, a);
        const struct service_spec *previous = NULL;

        if (!s || !needs_revert(rv, a) ||
            (a->property != PROPERTY_KIND_VERSION && a->property != PROPERTY_KIND_CREATED))
            continue;
        if (a->property == PROPERTY_KIND_VERSION)
            previous = version_spec(cmd->turn->state, &s->id, &a->from.id, &cmd->mem);
        specs[n] = previous ? *previous : (struct service_spec){0};
        specs[n].name = s->row.name;
        ids[n++] = s->id;
    }
    return rv->force || new_version_is_acyclic(cmd, specs, ids, n);
}

/* ---- reverting ---- */

/* Deletes the name's current owner immediately; it is due for removal anyway. */
static void evict_name_owner(const struct revert_plan *rv, struct bytes name,
                             const struct ulid *taker)
{
    const struct service *other = catalog_find_current(rv->catalog, name);

    if (other && !ulid_equal(&other->id, taker))
        desired_state_force_remove(rv->cmd, other);
}

/* The service's rows are deleted, so this creates a new service from the recorded specification. */
static void recreate_service(struct revert_plan *rv, const struct property_change *a,
                             uint32_t number)
{
    struct cmd_txn *cmd = rv->cmd;
    struct ulid id = cmd_txn_derive_id(&cmd->id, DERIVED_SERVICE, number);
    struct ulid spec_id = cmd_txn_derive_id(&cmd->id, DERIVED_SPEC, number);
    const struct property_change *count = find_alteration(rv, &a->subject, PROPERTY_KIND_COUNT);
    struct service_spec spec;
    struct wire_error err;

    if (service_spec_decode(&spec, a->removed, &cmd->mem, &err))
        return;
    if (count && count->from.number != UNDO_LOG_EVERY_HOST)
        spec.count = count->from.number;
    spec.name = original_name(rv, a);
    evict_name_owner(rv, spec.name, &id);
    cmd_txn_add_service(cmd, &id);
    desired_state_add_service(cmd, &spec, &id, &spec_id, (enum desired)a->from.number);
    deploy_rejoin_stack(cmd, &id, &spec);
}

static void reapply_version(struct cmd_txn *cmd, const struct service *s,
                            const struct ulid *version, uint32_t number)
{
    const struct service_spec *previous =
        version_spec(cmd->turn->state, &s->id, version, &cmd->mem);
    struct ulid spec_id = cmd_txn_derive_id(&cmd->id, DERIVED_SPEC, number);

    if (previous) {
        struct service_spec spec = new_version_inherit(cmd, s, previous);

        new_version_derive(cmd, s, version, &spec, &spec_id);
    }
}

static void revert_count(struct cmd_txn *cmd, const struct service *s, uint32_t count)
{
    struct ulid id = s->id;
    bool every_host = count == UNDO_LOG_EVERY_HOST;

    cmd_txn_report(cmd, "scales", s->row.name);
    buf_printf(&cmd->text, every_host ? " back to one on every host" : " back to %u", count);
    cmd_txn_put_count(cmd, &id, every_host ? 0 : count, every_host);
}

static void revert_desired_state(struct cmd_txn *cmd, const struct service *s,
                                 const struct property_change *a, uint32_t number)
{
    struct ulid id = s->id, version = s->row.spec;

    /* The coordinator may be deleting the rows. Rewritten rows survive that (removal.h). */
    if (is_removal(a)) {
        cmd_txn_put_count(cmd, &id, s->count.count, s->count.every_host);
        reapply_version(cmd, s, &version, number);
    }
    cmd_txn_report(cmd,
                   is_removal(a)                       ? "keeps"
                   : a->from.number == DESIRED_RUNNING ? "starts"
                                                       : "stops",
                   s->row.name);
    desired_state_set(cmd, &id, (enum desired)a->from.number);
}

/* Whether a version that was applied after the command refers to this name. */
static bool is_referenced_since(const struct revert_plan *rv, struct bytes name)
{
    const struct service *s;

    SERVICES_FOREACH(s, rv->catalog)
    {
        const struct service_spec *spec = target_spec(rv->catalog, s);

        if (spec && references_use_name(spec, name) &&
            version_applied_us(rv->cmd->turn->state, &s->id, &s->row.spec) / KITH_MS >
                rv->command->at_ms)
            return true;
    }
    return false;
}

/* Also deletes a name that this command introduced, unless a later version of some service refers to it. */
static void revert_name(const struct revert_plan *rv, const struct service *s,
                        const struct property_change *a)
{
    struct cmd_txn *cmd = rv->cmd;

    evict_name_owner(rv, a->from.text, &a->subject);
    rename_service(cmd, s, a->from.text);
    if (a->to.number == RENAME_NEW_NAME && catalog_find(rv->catalog, a->to.text) == s &&
        !is_referenced_since(rv, a->to.text))
        (void)context_delete(&cmd->control->context, cmd->turn, TABLE_ID_NAME, a->to.text,
                             /* major= */ 0);
}

static void revert_one(struct revert_plan *rv, const struct property_change *a, uint32_t number)
{
    struct cmd_txn *cmd = rv->cmd;
    const struct service *s = service_of(rv, a);

    if (a->property == PROPERTY_KIND_DRAINED) {
        cmd_txn_report(cmd, a->from.number ? "drains" : "undrains",
                       node_display_name(rv->catalog, &a->subject));
        relocation_set_drain(cmd, &a->subject, a->from.number);
        return;
    }
    if (!s) {
        recreate_service(rv, a, number);
        return;
    }
    cmd_txn_add_service(cmd, &a->subject);
    switch (a->property) {
    case PROPERTY_KIND_CREATED:
        cmd_txn_report(cmd, "removes", s->row.name);
        desired_state_set(cmd, &a->subject, DESIRED_REMOVED);
        break;
    case PROPERTY_KIND_COUNT:
        revert_count(cmd, s, a->from.number);
        break;
    case PROPERTY_KIND_DESIRED:
        revert_desired_state(cmd, s, a, number);
        break;
    case PROPERTY_KIND_VERSION:
        if (rv->release.row.fallback && s->row.migrates_for) {
            cmd_txn_report(cmd, "skips the migration", s->row.name);
            break;
        }
        cmd_txn_report(cmd, "takes", s->row.name);
        buf_str(&cmd->text, " back to ");
        version_describe(&cmd->text, cmd->turn->state, &s->id, &a->from.id);
        reapply_version(cmd, s, &a->from.id, number);
        break;
    default:
        revert_name(rv, s, a);
    }
}

/* Skips values that were changed since, unless nothing would be left to undo: then the refusal is more informative. */
static void enable_skipping(struct revert_plan *rv)
{
    bool any_left = false;

    rv->skip_changed = true;
    for (uint32_t k = 0; k < rv->changes.count; k++)
        any_left = any_left || needs_revert(rv, &rv->changes.items[k]);
    rv->skip_changed = any_left;
}

static void print_skipped(const struct revert_plan *rv)
{
    struct buf *text = &rv->cmd->text;

    for (uint32_t k = 0; k < rv->changes.count; k++) {
        if (is_skipped(rv, &rv->changes.items[k]))
            buf_printf(text, "%s " BYTES_FMT, text->len ? "," : REVERT_PARTIAL_TEXT,
                       BYTES_ARG(service_of(rv, &rv->changes.items[k])->row.name));
    }
    if (text->len)
        buf_str(text, "; everything else is undone");
}

/* Returns false, with the reason in rv->cmd->text, if the undo is refused. */
static bool revert_all(struct revert_plan *rv, const struct command_row *command)
{
    struct ulid auto_undo_id = cmd_txn_derive_id(&rv->cmd->meta.cause, DERIVED_UNDO, 0);
    uint32_t pending_n = 0;

    rv->command = command;
    if (ulid_equal(&rv->cmd->id, &auto_undo_id))
        enable_skipping(rv);
    for (uint32_t k = 0; k < rv->changes.count; k++) {
        if (!needs_revert(rv, &rv->changes.items[k]))
            continue;
        if (!may_revert(rv, &rv->changes.items[k]) || !has_contents(rv, &rv->changes.items[k]))
            return false;
        pending_n++;
    }
    if (!pending_n) {
        buf_str(&rv->cmd->text, REVERT_NOTHING_TEXT ": ");
        if (rv->changes.count)
            buf_str(&rv->cmd->text, "all of its changes are already reverted");
        else
            buf_printf(&rv->cmd->text, "this %s changed no count, version, name or state",
                       command_kind_name(command->kind));
        /* A script may undo a failed deploy, which the cluster has done already. */
        return rv->undone_release && rv->undone_release->stage == RELEASE_STAGE_FAILED;
    }
    if (!stays_acyclic(rv))
        return false;
    print_skipped(rv);
    if (rv->undone_release) {
        cmd_txn_add_arg(rv->cmd, "stack", rv->undone_release->stack);
        rv->release = release_draft_begin(rv->cmd, rv->undone_release->stack, /* request= */ NULL);
    }
    for (uint32_t k = rv->changes.count; k-- > 0;) {
        if (needs_revert(rv, &rv->changes.items[k]))
            revert_one(rv, &rv->changes.items[k], k);
    }
    release_draft_commit(&rv->release);
    return true;
}

void revert_command(struct cmd_txn *cmd, const struct ulid *id, bool force)
{
    struct revert_plan rv = {.cmd = cmd, .catalog = &cmd->control->context.catalog, .force = force};
    struct command_row command, first;
    struct ulid first_id;

    if (!command_read(cmd->turn->state, id, &command, &cmd->mem)) {
        turn_fail(cmd->turn, cmd->in, FAIL_CODE_NOT_FOUND,
                  "there is no command %s: `kith change ls` lists those of the last 30 days",
                  ulid_text(id).s);
        return;
    }
    if (!command.no_undo_reason.len &&
        ulid_parse(&first_id, command_find_arg(&command, COMMAND_ARG_COMPLETES)) == 0 &&
        command_read(cmd->turn->state, &first_id, &first, &cmd->mem)) {
        id = &first_id;
        command = first;
    }
    bool batch_running = state_get(cmd->turn->state, TABLE_ID_BATCH, ulid_bytes(id)) != NULL;
    struct bytes stack = command_find_arg(&command, "stack");

    if (stack.len)
        rv.undone_release = release_read(cmd->turn->state, stack, id, &cmd->mem);
    cmd->meta.cause = *id;
    if (batch_running)
        buf_str(&cmd->text, "the batch is still in progress: `kith change cancel` ends it");
    if (!batch_running && collect_changes(&rv, &command) &&
        collect_step_changes(&rv, id, command.steps) && revert_all(&rv, &command))
        cmd_txn_accept(cmd);
    else
        cmd_txn_reject(cmd, (struct bytes){0});
    undo_log_deinit(&rv.changes);
}
