#include "core/control/commands/revert.h"

#include "core/control/catalog/versions.h"
#include "core/control/commands/command_history.h"
#include "core/control/commands/desire.h"
#include "core/control/commands/relocation.h"
#include "core/control/commands/rename.h"
#include "core/control/commands/revise.h"
#include "core/control/commands/validate.h"
#include "core/control/control_internal.h"
#include "core/control/services/references.h"

struct reverting {
    struct draft *draft;
    const struct catalog *catalog;
    struct altered all;
    bool force;
    bool skip_changed; /* Skip values that were changed again since the command. */
    const struct command_row *command;
};

/* The state of a value that the command changed: as the command set it, back at the old value, or neither. */
enum value_state { VALUE_AS_SET, VALUE_REVERTED, VALUE_CHANGED };

/* ---- collecting the changes ---- */

/* Adds the command's changes to the list. Returns false, with the reason in the draft's text, if the command cannot
 * be undone. Its row then has the reason in `lasting`. */
static bool collect_changes(struct reverting *v, const struct command_row *command)
{
    if (command->lasting.len) {
        buf_printf(&v->draft->text, "it cannot be undone: " BYTES_FMT, BYTES_ARG(command->lasting));
        return false;
    }
    for (uint32_t k = 0; k < command->altered_n; k++)
        altered_add(&v->all, &command->altered[k]);
    if (v->all.irreversible)
        buf_printf(&v->draft->text, "it cannot be undone: %s", v->all.irreversible);
    return !v->all.irreversible;
}

/* Collects the steps' changes in order of execution, which may differ from their order in the batch. */
static bool collect_step_changes(struct reverting *v, const struct ulid *batch, uint32_t count)
{
    struct draft *r = v->draft;
    struct command_row *steps = arena_array(&r->mem, count, sizeof(*steps));
    uint32_t n = 0;

    for (uint32_t k = 0; k < count; k++) {
        struct ulid id = draft_derive(batch, DERIVED_STEP, k);
        struct command_row step;
        uint32_t at = n;

        if (!command_read(r->turn->state, &id, &step, &r->mem))
            continue;
        for (n++; at > 0 && steps[at - 1].at_ms > step.at_ms; at--)
            steps[at] = steps[at - 1];
        steps[at] = step;
    }
    for (uint32_t k = 0; k < n; k++) {
        if (!collect_changes(v, &steps[k]))
            return false;
    }
    return true;
}

static const struct alteration *find_alteration(const struct reverting *v, const struct ulid *of,
                                                enum aspect aspect)
{
    for (uint32_t k = 0; k < v->all.count; k++) {
        if (v->all.items[k].aspect == aspect && ulid_equal(&v->all.items[k].of, of))
            return &v->all.items[k];
    }
    return NULL;
}

static bool is_removal(const struct alteration *a)
{
    return a && a->aspect == ASPECT_DESIRED && a->to.number == DESIRED_REMOVED;
}

static const struct service *service_of(const struct reverting *v, const struct alteration *a)
{
    const struct service *s = catalog_get(v->catalog, &a->of);

    return s && s->known ? s : NULL;
}

/* Whether another alteration subsumes this one: a created service is removed whole, and a deleted service is
 * recreated whole. */
static bool is_covered(const struct reverting *v, const struct alteration *a)
{
    if (a->aspect == ASPECT_CREATED || a->aspect == ASPECT_DRAINED)
        return false;
    return find_alteration(v, &a->of, ASPECT_CREATED) ||
           ((a->aspect == ASPECT_COUNT || a->aspect == ASPECT_NAME) && !service_of(v, a) &&
            is_removal(find_alteration(v, &a->of, ASPECT_DESIRED)));
}

/* ---- comparing with the current state ---- */

static bool runs_same_spec(const struct reverting *v, const struct service *s,
                           const struct ulid *version)
{
    const struct service_spec *spec =
        version_spec(v->draft->turn->state, &s->id, version, &v->draft->mem);

    return spec && service_has_spec(s) && revise_matches_current(v->draft, s, spec);
}

/* Whether the version is running or was rolled back automatically, so that no different one was applied since. */
static bool is_last_applied(const struct reverting *v, const struct service *s,
                            const struct ulid *version)
{
    struct ulid applied = service_applied(s);

    return ulid_equal(&applied, version) || runs_same_spec(v, s, version);
}

static enum value_state classify_value(bool is_reverted, bool is_as_set)
{
    return is_reverted ? VALUE_REVERTED : is_as_set ? VALUE_AS_SET : VALUE_CHANGED;
}

static enum value_state value_state_of(const struct reverting *v, const struct alteration *a)
{
    const struct service *s = service_of(v, a);

    if (a->aspect == ASPECT_DRAINED)
        return classify_value(drains_has(&v->draft->control->context.drains, &a->of) ==
                                  a->from.number,
                              /* is_as_set= */ true);
    if (!s)
        return classify_value(a->aspect == ASPECT_CREATED, is_removal(a));
    const struct alteration *later = find_alteration(v, &a->of, ASPECT_VERSION);

    switch (a->aspect) {
    case ASPECT_CREATED:
        return classify_value(s->row.desired == DESIRED_REMOVED,
                              runs_same_spec(v, s, &a->to.id) ||
                                  (later && is_last_applied(v, s, &later->to.id)));
    case ASPECT_COUNT:
        return classify_value(altered_count_of(s) == a->from.number,
                              altered_count_of(s) == a->to.number);
    case ASPECT_DESIRED:
        return classify_value(s->row.desired == a->from.number, s->row.desired == a->to.number);
    case ASPECT_VERSION:
        return classify_value(runs_same_spec(v, s, &a->from.id), is_last_applied(v, s, &a->to.id));
    default:
        return classify_value(bytes_equal(s->row.name, a->from.text),
                              bytes_equal(s->row.name, a->to.text));
    }
}

static bool is_skipped(const struct reverting *v, const struct alteration *a)
{
    return v->skip_changed && service_of(v, a) && !is_covered(v, a) &&
           value_state_of(v, a) == VALUE_CHANGED;
}

static bool needs_revert(const struct reverting *v, const struct alteration *a)
{
    return !is_covered(v, a) && value_state_of(v, a) != VALUE_REVERTED && !is_skipped(v, a);
}

/* ---- validation ---- */

/* Without `force`, a service may be stopped or removed only if this undo also reverts all of its dependents. */
static bool may_stop_or_remove(const struct reverting *v, const struct service *s, bool remove)
{
    struct graph_ids dependents = validate_dependents(v->catalog, s, remove, &v->draft->mem);

    for (size_t k = 0; k < dependents.count && !v->force; k++) {
        const struct ulid *dependent = &dependents.ids[k];

        if (find_alteration(v, dependent, ASPECT_CREATED) ||
            find_alteration(v, dependent, remove ? ASPECT_VERSION : ASPECT_DESIRED))
            continue;
        buf_printf(&v->draft->text,
                   BYTES_FMT " is needed by " BYTES_FMT
                             ": stop or remove that first, or use --force",
                   BYTES_ARG(s->row.name), BYTES_ARG(catalog_get(v->catalog, dependent)->row.name));
        return false;
    }
    return true;
}

/* A name that another service has is available if that service is being removed, or if this undo removes it. */
static bool may_have_name(const struct reverting *v, struct bytes name)
{
    const struct service *other = catalog_named(v->catalog, name);

    if (!other)
        return rename_is_free(v->draft, name, /* taker= */ NULL);
    if (other->row.desired == DESIRED_REMOVED || find_alteration(v, &other->id, ASPECT_CREATED))
        return true;
    buf_printf(&v->draft->text,
               "the name " BYTES_FMT " belongs to another service now: was this already undone?",
               BYTES_ARG(name));
    return false;
}

/* Returns the original name of a removed service, which the same batch may have renamed first. */
static struct bytes original_name(const struct reverting *v, const struct alteration *removal)
{
    const struct alteration *renamed = find_alteration(v, &removal->of, ASPECT_NAME);

    return (renamed ? renamed : removal)->from.text;
}

static bool may_revert_gone(const struct reverting *v, const struct alteration *a)
{
    if (is_removal(a))
        return may_have_name(v, original_name(v, a)) &&
               !draft_is_remote(v->draft, original_name(v, a));
    buf_printf(&v->draft->text, "the service %s that it changed has been removed",
               ulid_text(&a->of).s);
    return false;
}

static bool may_revert(const struct reverting *v, const struct alteration *a)
{
    struct draft *r = v->draft;
    const struct service *s = service_of(v, a);

    if (a->aspect == ASPECT_DRAINED)
        return true;
    if (!s)
        return may_revert_gone(v, a);
    if (draft_is_remote(r, s->row.name))
        return false;
    if (s->row.desired == DESIRED_REMOVED &&
        !is_removal(find_alteration(v, &a->of, ASPECT_DESIRED))) {
        buf_printf(&r->text, BYTES_FMT " is being removed", BYTES_ARG(s->row.name));
        return false;
    }
    if (value_state_of(v, a) == VALUE_CHANGED && !v->force) {
        struct ulid last = version_last_change(r->turn->state, &s->id).command;

        buf_printf(&r->text,
                   BYTES_FMT " has changed since then, last by %s: undo that first, or use --force",
                   BYTES_ARG(s->row.name), ulid_text(&last).s);
        return false;
    }
    if (a->aspect == ASPECT_VERSION &&
        !version_spec(r->turn->state, &s->id, &a->from.id, &r->mem)) {
        buf_printf(&r->text, "the previous version of " BYTES_FMT " is no longer kept",
                   BYTES_ARG(s->row.name));
        return false;
    }
    if (a->aspect == ASPECT_NAME)
        return catalog_find(v->catalog, a->from.text) == s ? rename_validate(r, s, a->from.text)
                                                           : may_have_name(v, a->from.text);
    if (a->aspect == ASPECT_CREATED)
        return may_stop_or_remove(v, s, /* remove= */ true);
    return a->aspect != ASPECT_DESIRED || a->from.number != DESIRED_STOPPED ||
           may_stop_or_remove(v, s, /* remove= */ false);
}

static bool stays_acyclic(const struct reverting *v)
{
    struct draft *r = v->draft;
    struct service_spec *specs = arena_array(&r->mem, v->all.count, sizeof(*specs));
    struct ulid *ids = arena_array(&r->mem, v->all.count, sizeof(*ids));
    uint32_t n = 0;

    for (uint32_t k = 0; k < v->all.count; k++) {
        const struct alteration *a = &v->all.items[k];
        const struct service *s = service_of(v, a);
        const struct service_spec *previous = NULL;

        if (!s || !needs_revert(v, a) ||
            (a->aspect != ASPECT_VERSION && a->aspect != ASPECT_CREATED))
            continue;
        if (a->aspect == ASPECT_VERSION)
            previous = version_spec(r->turn->state, &s->id, &a->from.id, &r->mem);
        specs[n] = previous ? *previous : (struct service_spec){0};
        specs[n].name = s->row.name;
        ids[n++] = s->id;
    }
    return v->force || revise_is_acyclic(r, specs, ids, n);
}

/* ---- reverting ---- */

/* Deletes the name's current owner immediately; it is due for removal anyway. */
static void free_name(const struct reverting *v, struct bytes name, const struct ulid *taker)
{
    const struct service *other = catalog_named(v->catalog, name);

    if (other && !ulid_equal(&other->id, taker))
        desire_remove_now(v->draft, other);
}

/* The service's rows are deleted, so this creates a new service from the recorded specification. */
static void recreate_service(struct reverting *v, const struct alteration *a, uint32_t number)
{
    struct draft *r = v->draft;
    struct ulid id = draft_derive(&r->id, DERIVED_SERVICE, number);
    struct ulid spec_id = draft_derive(&r->id, DERIVED_SPEC, number);
    const struct alteration *count = find_alteration(v, &a->of, ASPECT_COUNT);
    struct service_spec spec;
    struct wire_error err;

    if (service_spec_decode(&spec, a->removed, &r->mem, &err))
        return;
    if (count && count->from.number != ALTERED_EVERY_HOST)
        spec.count = count->from.number;
    spec.name = original_name(v, a);
    free_name(v, spec.name, &id);
    draft_service(r, &id);
    desire_create(r, &spec, &id, &spec_id, (enum desired)a->from.number);
}

static void reapply_version(struct draft *r, const struct service *s, const struct ulid *version,
                            uint32_t number)
{
    const struct service_spec *previous = version_spec(r->turn->state, &s->id, version, &r->mem);
    struct ulid spec_id = draft_derive(&r->id, DERIVED_SPEC, number);

    if (previous) {
        struct service_spec spec = revise_inherit(r, s, previous);

        revise_service(r, s, &spec, &spec_id);
    }
}

static void revert_count(struct draft *r, const struct service *s, uint32_t count)
{
    struct ulid id = s->id;
    bool every_host = count == ALTERED_EVERY_HOST;

    draft_report(r, "scales", s->row.name);
    buf_printf(&r->text, every_host ? " back to one on every host" : " back to %u", count);
    draft_put_count(r, &id, every_host ? 0 : count, every_host);
}

static void revert_desired(struct draft *r, const struct service *s, const struct alteration *a,
                           uint32_t number)
{
    struct ulid id = s->id, version = s->row.spec;

    /* The coordinator may be deleting the rows. Rewritten rows survive that (removal.h). */
    if (is_removal(a)) {
        draft_put_count(r, &id, s->count.count, s->count.every_host);
        reapply_version(r, s, &version, number);
    }
    draft_report(r,
                 is_removal(a)                       ? "keeps"
                 : a->from.number == DESIRED_RUNNING ? "starts"
                                                     : "stops",
                 s->row.name);
    desire_set(r, &id, (enum desired)a->from.number);
}

/* Whether a version that was applied after the command refers to this name. */
static bool is_referenced_since(const struct reverting *v, struct bytes name)
{
    const struct service *s;

    SERVICES_FOREACH(s, v->catalog)
    {
        const struct service_spec *spec = service_spec(v->catalog, s);

        if (spec && references_have(spec, name) &&
            version_applied_us(v->draft->turn->state, &s->id, &s->row.spec) / KITH_MS >
                v->command->at_ms)
            return true;
    }
    return false;
}

/* Also deletes a name that this command introduced, unless a later version of some service refers to it. */
static void revert_name(const struct reverting *v, const struct service *s,
                        const struct alteration *a)
{
    struct draft *r = v->draft;

    free_name(v, a->from.text, &a->of);
    rename_service(r, s, a->from.text);
    if (a->to.number == RENAME_NEW_NAME && catalog_find(v->catalog, a->to.text) == s &&
        !is_referenced_since(v, a->to.text))
        (void)context_delete(&r->control->context, r->turn, TABLE_ID_NAME, a->to.text,
                             /* major= */ 0);
}

static void revert_one(struct reverting *v, const struct alteration *a, uint32_t number)
{
    struct draft *r = v->draft;
    const struct service *s = service_of(v, a);

    if (a->aspect == ASPECT_DRAINED) {
        draft_report(r, a->from.number ? "drains" : "undrains",
                     node_display_name(v->catalog, &a->of));
        relocation_set_drain(r, &a->of, a->from.number);
        return;
    }
    if (!s) {
        recreate_service(v, a, number);
        return;
    }
    draft_service(r, &a->of);
    switch (a->aspect) {
    case ASPECT_CREATED:
        draft_report(r, "removes", s->row.name);
        desire_set(r, &a->of, DESIRED_REMOVED);
        break;
    case ASPECT_COUNT:
        revert_count(r, s, a->from.number);
        break;
    case ASPECT_DESIRED:
        revert_desired(r, s, a, number);
        break;
    case ASPECT_VERSION:
        draft_report(r, "takes", s->row.name);
        buf_str(&r->text, " back to ");
        version_describe(&r->text, r->turn->state, &s->id, &a->from.id);
        reapply_version(r, s, &a->from.id, number);
        break;
    default:
        revert_name(v, s, a);
    }
}

/* Skips values that were changed since, unless nothing would be left to undo: then the refusal is more informative. */
static void enable_skipping(struct reverting *v)
{
    bool some = false;

    v->skip_changed = true;
    for (uint32_t k = 0; k < v->all.count; k++)
        some = some || needs_revert(v, &v->all.items[k]);
    v->skip_changed = some;
}

static void print_skipped(const struct reverting *v)
{
    struct buf *text = &v->draft->text;

    for (uint32_t k = 0; k < v->all.count; k++) {
        if (is_skipped(v, &v->all.items[k]))
            buf_printf(text, "%s " BYTES_FMT, text->len ? "," : REVERT_EXCEPT,
                       BYTES_ARG(service_of(v, &v->all.items[k])->row.name));
    }
    if (text->len)
        buf_str(text, "; everything else is undone");
}

/* Returns false, with the reason in the draft's text, if the undo is refused. */
static bool revert_all(struct reverting *v, const struct command_row *command)
{
    struct ulid own = draft_derive(&v->draft->meta.cause, DERIVED_UNDO, 0);
    uint32_t due = 0;

    v->command = command;
    if (ulid_equal(&v->draft->id, &own))
        enable_skipping(v);
    for (uint32_t k = 0; k < v->all.count; k++) {
        if (!needs_revert(v, &v->all.items[k]))
            continue;
        if (!may_revert(v, &v->all.items[k]))
            return false;
        due++;
    }
    if (!due) {
        buf_str(&v->draft->text, REVERT_NOTHING ": ");
        if (v->all.count)
            buf_str(&v->draft->text, "all of its changes are already reverted");
        else
            buf_printf(&v->draft->text, "this %s changed no count, version, name or state",
                       command_kind_name(command->kind));
        return false;
    }
    if (!stays_acyclic(v))
        return false;
    print_skipped(v);
    for (uint32_t k = v->all.count; k-- > 0;) {
        if (needs_revert(v, &v->all.items[k]))
            revert_one(v, &v->all.items[k], k);
    }
    return true;
}

void revert_command(struct draft *r, const struct ulid *id, bool force)
{
    struct reverting v = {.draft = r, .catalog = &r->control->context.catalog, .force = force};
    struct command_row command;

    if (!command_read(r->turn->state, id, &command, &r->mem)) {
        turn_fail(r->turn, r->in, FAIL_CODE_NOT_FOUND,
                  "there is no command %s: `kith commands` lists those of the last 30 days",
                  ulid_text(id).s);
        return;
    }
    bool open = state_get(r->turn->state, TABLE_ID_BATCH, ulid_bytes(id)) != NULL;

    r->meta.cause = *id;
    if (open)
        buf_str(&r->text,
                "the batch is still in progress: it finishes by its deadline at the latest");
    if (!open && collect_changes(&v, &command) && collect_step_changes(&v, id, command.steps) &&
        revert_all(&v, &command))
        draft_accept(r);
    else
        draft_reject(r, (struct bytes){0});
    altered_deinit(&v.all);
}
