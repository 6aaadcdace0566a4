#include "core/control/commands/release_record.h"

#include "core/control/catalog/name_refs.h"
#include "core/control/catalog/versions.h"
#include "core/control/commands/desired_state.h"
#include "core/control/commands/new_version.h"
#include "core/control/commands/rehearsal_gate.h"
#include "core/control/commands/release_drift.h"
#include "core/control/commands/release_revert.h"
#include "core/control/commands/spec_ownership.h"
#include "core/control/control_internal.h"
#include "core/control/placement/assessment.h"
#include "core/control/stacks/release_changes.h"
#include "core/control/stacks/stack_rows.h"
#include "core/wire/text.h"
#include "lib/base/plant.h"

#include <assert.h>

static const struct catalog *catalog_of(const struct release_draft *d)
{
    return &d->cmd->control->context.catalog;
}

static const struct service_spec *requested_spec(const struct release_draft *d, struct bytes name)
{
    return d->request ? spec_ownership_find_spec(d->request, name) : NULL;
}

static bool is_going_back(const struct release_draft *d)
{
    return !d->request || d->cmd->meta.rollback_target.len;
}

static struct release_service *find_entry(const struct release_draft *d, struct bytes name)
{
    for (uint32_t k = 0; k < d->row.services_n; k++) {
        if (bytes_equal(d->services[k].name, name))
            return &d->services[k];
    }
    return NULL;
}

/* Returns NULL for a service that releases do not cover, such as the container of `kith run`. */
static const struct service *find_member(const struct release_draft *d, struct bytes name)
{
    const struct service *s = catalog_find_current(catalog_of(d), name);

    if (!s || !service_exists(catalog_of(d), s))
        return NULL;
    const struct service_spec *spec = target_spec(catalog_of(d), s);

    return bytes_equal(spec->stack.name, d->row.stack) && !spec->container.attached ? s : NULL;
}

static void note_current_state(struct release_service *e, const struct service *s)
{
    e->id = s->id;
    e->version = s->row.spec;
    e->count = s->count.count;
    e->restart_stamp = s->row.restart_stamp;
}

static void store_release(const struct release_draft *d, struct release_row *row)
{
    struct cmd_txn *cmd = d->cmd;

    row->hlc = state_next_stamp(cmd->turn->state);
    release_put(&cmd->control->context, cmd->turn, row);
}

/* ---- before the writes ---- */

/* Whether a release has added the service, and has not succeeded. */
static bool is_unreleased(const struct release_draft *d, const struct service *s)
{
    const struct state *state = d->cmd->turn->state;
    const struct release_service *live = release_find_service(d->live, s->row.name);

    if (!d->live || (live && live->role != RELEASE_ROLE_REMOVED))
        return false;
    struct ulid command = version_command(state, &s->id, &s->row.spec);

    return release_read(state, d->row.stack, &command, &d->cmd->mem) != NULL;
}

static void add_existing_service(struct release_draft *d, const struct service *s)
{
    struct release_service *e = &d->services[d->row.services_n++];
    const struct release_service *last = release_find_service(d->predecessor, s->row.name);
    const struct instance *i;

    *e = (struct release_service){
        .name = arena_bytes(&d->cmd->mem, s->row.name),
        .role = RELEASE_ROLE_UNTOUCHED,
        .previous_version = s->row.spec,
        .previous_count = s->count.count,
        .was_stopped =
            s->row.desired == DESIRED_STOPPED &&
            !release_was_stopped_as_stray(d->cmd->turn->state, d->row.stack, s, &d->cmd->mem),
        .on_rollback = last ? last->on_rollback : ON_ROLLBACK_DEFAULT,
        .built = last && last->built};
    note_current_state(e, s);
    INSTANCES_FOREACH (i, service_instances(s)) {
        uint32_t exits = instance_decode(i, &d->cmd->mem)->exits;

        e->previous_exits = exits > e->previous_exits ? exits : e->previous_exits;
    }
    /* A standby cluster has the services without their releases. */
    if (s->row.migrates_for >= d->row.order)
        d->row.order = s->row.migrates_for + 1;
    if (is_unreleased(d, s))
        e->previous_version = (struct ulid){0};
}

/* The counts alone do not tell, because a service in a crash loop has its instances between two crashes. */
static bool are_all_working(const struct release_draft *d)
{
    struct ranking ranking = {.mem = &d->cmd->mem};

    for (uint32_t k = 0; k < d->row.services_n; k++) {
        const struct service *s = catalog_get(catalog_of(d), &d->services[k].id);
        struct assessment a = assessment_of_target(catalog_of(d), d->cmd->turn, s, &ranking);

        if (!assessment_is_rolled_out(&a))
            return false;
    }
    return true;
}

/* A stack from before releases, or one that has recovered from a failure, needs a release to return to. */
static void adopt_running_stack(struct release_draft *d)
{
    struct cmd_txn *cmd = d->cmd;
    struct release_row row = d->row;
    struct stack_row source = {0};

    row.id = cmd_txn_derive_id(&cmd->id, DERIVED_RELEASE, 0);
    row.description = bytes_str("found running");
    row.stage = RELEASE_STAGE_LIVE;
    source.inherited = d->predecessor && sources_get(&source, cmd->turn->state, row.stack,
                                                     &d->predecessor->id, &cmd->mem);
    source.name = row.stack;
    source.requires_rehearsal = rehearsal_gate_is_on(cmd->turn->state, row.stack, &cmd->mem);
    if (source.inherited || source.requires_rehearsal)
        sources_put(&cmd->control->context, cmd->turn, &row.id, &source);
    store_release(d, &row);
    d->row.fallback = d->row.number++;
    d->row.fallback_order = d->row.order++;
    for (uint32_t k = 0; k < row.services_n; k++)
        d->services[k].previous_version = d->services[k].version;
}

static void take_over_unfinished(struct release_draft *d)
{
    assert(d->services);
    for (uint32_t k = 0; k < d->predecessor->services_n; k++) {
        const struct release_service *last = &d->predecessor->services[k];
        struct release_service *e = find_entry(d, last->name);
        bool stays_removed =
            last->role == RELEASE_ROLE_REMOVED && !requested_spec(d, last->name) && d->request;

        if (!e && last->role == RELEASE_ROLE_REMOVED)
            d->services[d->row.services_n++] = *last;
        if (!e || !ulid_equal(&e->version, &last->version))
            continue;
        e->previous_version = last->previous_version;
        e->previous_count = last->previous_count;
        e->was_stopped = last->was_stopped;
        if (stays_removed || (last->role != RELEASE_ROLE_REMOVED &&
                              service_is_active(catalog_of(d), catalog_get(catalog_of(d), &e->id))))
            e->role = last->role;
    }
}

/* An automatic rollback goes to the version that was written before the bad one. So that it keeps the backups and
 * copies that this deploy adds, that is the current version with them. */
static void write_protected_fallback(struct release_draft *d, struct release_service *e,
                                     const struct service_spec *next)
{
    struct service_spec fallback = *target_spec(catalog_of(d), catalog_get(catalog_of(d), &e->id));

    if (PLANTED(PLANT_ROLLBACK_DROPS_BACKUP) ||
        !new_version_keep_additions(catalog_of(d), &fallback, next, &d->cmd->mem))
        return;
    e->previous_version =
        cmd_txn_derive_id(&d->cmd->id, DERIVED_RELEASE, 1 + (uint32_t)(e - d->services));
    cmd_txn_put_spec(d->cmd, &e->id, &e->previous_version, &fallback);
}

/* Whether the request has every migration that its services require. */
static bool has_own_migrations(const struct release_draft *d)
{
    for (uint32_t k = 0; k < d->request->specs_n; k++) {
        const struct service_spec *spec = &d->request->specs[k];

        for (uint32_t j = 0; j < spec->depends_on_n; j++) {
            const struct start_dependency *on = &spec->depends_on[j];

            if (on->condition == START_CONDITION_COMPLETED && !on->optional &&
                !requested_spec(d, on->service))
                return false;
        }
    }
    return true;
}

static void prepare_versions(struct release_draft *d)
{
    for (uint32_t k = 0; k < d->row.services_n; k++) {
        struct release_service *e = &d->services[k];
        const struct service_spec *next = requested_spec(d, e->name);

        if (next && e->role != RELEASE_ROLE_REMOVED && !release_service_is_changed(e))
            write_protected_fallback(d, e, next);
    }
    if (has_own_migrations(d))
        d->cmd->awaited_release = d->row.order;
}

static void read_history(struct release_draft *d)
{
    struct releases all = releases_read(d->cmd->turn->state, d->row.stack, &d->cmd->mem);

    if (all.count) {
        /* Its client may have seen the outcome before its coordinator. */
        release_watch_decide(d->cmd->control, d->cmd->turn, all.items);
        d->predecessor = all.items;
    }
    d->live = releases_find_live(&all);
    d->row.fallback = d->live ? d->live->number : 0;
    d->row.fallback_order = d->live ? d->live->order : 0;
    /* The lowest bits tell the releases of two hosts apart, even if their clocks agree. */
    d->row.order = state_next_stamp(d->cmd->turn->state) + d->row.id.b[sizeof(d->row.id.b) - 1];
    if (all.count && all.items->order >= d->row.order)
        d->row.order = all.items->order + 1;
    d->row.number = 1;
    for (uint32_t k = 0; k < all.count; k++) {
        if (all.items[k].number >= d->row.number)
            d->row.number = all.items[k].number + 1;
    }
}

struct release_draft release_draft_begin(struct cmd_txn *cmd, struct bytes stack,
                                         const struct apply *request)
{
    struct release_draft d = {cmd, request, .row = {.id = cmd->id, .stack = stack}};

    if (!stack.len)
        return d;
    if (members_feature_level(catalog_of(&d)->members) < FEATURE_RELEASES) {
        /* After a downgrade they would act on a stack that has changed without them. */
        releases_delete_all(&cmd->control->context, cmd->turn, stack);
        return d;
    }
    read_history(&d);
    const struct release_row *last = d.predecessor;
    struct stack_names names = stack_list_owned(cmd->turn->state, STACK_SERVICE, stack, &cmd->mem);
    uint32_t capacity = names.count + (last ? last->services_n : 0) +
                        (request ? request->specs_n : COMMAND_ROW_CHANGES_MAX_ITEMS);

    d.row.services = d.services = arena_array(&cmd->mem, capacity, sizeof(*d.services));
    for (uint32_t k = 0; k < names.count; k++) {
        const struct service *s = find_member(&d, names.items[k]);

        if (s)
            add_existing_service(&d, s);
    }
    bool was_left_failed = last && last->stage >= RELEASE_STAGE_FAILING && !last->fallback;

    if (d.row.services_n && d.row.services_n <= RELEASE_ROW_SERVICES_MAX_ITEMS &&
        (!last || (was_left_failed && are_all_working(&d))))
        adopt_running_stack(&d);
    else if (last && (was_left_failed || release_is_open(last)))
        take_over_unfinished(&d);
    if (!is_going_back(&d))
        prepare_versions(&d);
    return d;
}

/* ---- orphans ---- */

static bool may_keep_serving(const struct release_draft *d, const struct service *s)
{
    const struct catalog *c = catalog_of(d);
    const struct service_spec *orphan = target_spec(c, s);
    bool migrates = false;

    if (d->row.fallback && release_orphan_may_overlap(orphan))
        return true;
    for (uint32_t k = 0; k < d->request->specs_n; k++) {
        const struct service_spec *spec = &d->request->specs[k];

        if (name_refs_is_migration(c, catalog_find_current(c, spec->name)))
            migrates = true;
        else if (!release_spec_awaits_migration(spec) &&
                 (containers_write_same_data(&spec->container, &orphan->container) ||
                  (spec->network.mode == NETWORK_MODE_HOST &&
                   orphan->network.mode == NETWORK_MODE_HOST)))
            return false;
    }
    return migrates && d->row.fallback;
}

void release_draft_remove_orphan(struct release_draft *d, const struct service *s)
{
    struct release_service *e = find_entry(d, s->row.name);
    bool is_migrating = s->row.migrates_for && service_count_running(catalog_of(d), s);
    struct service_row removed = s->row;
    struct ulid id = s->id;

    if (!e || !(is_migrating || may_keep_serving(d, s))) {
        desired_state_remove(d->cmd, id);
        return;
    }
    e->role = RELEASE_ROLE_REMOVED;
    removed.spec = service_applied_version(s);
    removed.desired = DESIRED_REMOVED;
    undo_log_record_service(&d->cmd->undo_log, catalog_of(d), &id, &removed);
}

/* ---- after the writes ---- */

static void assign_role(struct release_draft *d, struct release_service *e, const struct service *s)
{
    const struct service_spec *spec = requested_spec(d, e->name);
    const struct deployment *deployment = spec ? d->request->deployment : NULL;
    bool is_migration = name_refs_is_migration(catalog_of(d), s);

    if (deployment && deployment->policies_n == d->request->specs_n) {
        e->on_rollback = deployment->policies[spec - d->request->specs].on_rollback;
        e->built = deployment->policies[spec - d->request->specs].built;
    }
    if (!spec && is_migration && is_going_back(d) && d->row.fallback)
        e->role = RELEASE_ROLE_SKIPPED;
    else if (spec ||
             (ulid_equal(&s->row.command, &d->cmd->id) && s->row.desired == DESIRED_RUNNING))
        e->role = is_migration ? RELEASE_ROLE_MIGRATION : RELEASE_ROLE_DEPLOYED;
}

static void complete_entry(struct release_draft *d, struct release_service *e)
{
    const struct service *s = find_member(d, e->name);

    if (!s || (e->role == RELEASE_ROLE_REMOVED && d->request && !requested_spec(d, e->name))) {
        e->role = RELEASE_ROLE_REMOVED;
        return;
    }
    if (e->role == RELEASE_ROLE_REMOVED)
        e->role = RELEASE_ROLE_UNTOUCHED;
    if (!ulid_equal(&e->id, &s->id))
        e->previous_version = (struct ulid){0};
    assign_role(d, e, s);
    if (e->role == RELEASE_ROLE_DEPLOYED && s->row.desired == DESIRED_STOPPED) { /* by an undo */
        e->role = RELEASE_ROLE_UNTOUCHED;
        e->was_stopped = true;
    }
    note_current_state(e, s);
    if (e->role == RELEASE_ROLE_SKIPPED)
        release_skip_migration(d->cmd, s, d->row.fallback_order);
    else if (e->role == RELEASE_ROLE_MIGRATION ||
             (e->role == RELEASE_ROLE_DEPLOYED && s->row.migrates_for))
        release_restore_row(d->cmd, &d->row, e, s);
}

static bool repeats_live_release(const struct release_draft *d)
{
    const struct release_row *last = d->predecessor;

    for (uint32_t k = 0; k < d->row.services_n; k++) {
        const struct release_service *e = &d->services[k];
        const struct release_service *before = release_find_service(last, e->name);

        if (!before || e->role == RELEASE_ROLE_MIGRATION || e->role == RELEASE_ROLE_REMOVED ||
            !ulid_equal(&before->version, &e->version) || before->on_rollback != e->on_rollback)
            return false;
    }
    return last && last->stage == RELEASE_STAGE_LIVE && bytes_equal(last->commit, d->row.commit);
}

/* A caller on the local socket has no name of its own, unless it presents a token. */
static struct bytes describe_author(struct cmd_txn *cmd)
{
    if (cmd->in->who.kind != PRINCIPAL_KIND_LOCAL || !cmd->meta.user.len)
        return cmd->in->who.name;
    return bytes_str(arena_printf(&cmd->mem, BYTES_FMT " (unverified)", BYTES_ARG(cmd->meta.user)));
}

/* An undo has the source of the newest release that the stack matches again. */
static bool find_matching_source(const struct release_draft *d, struct stack_row *ret)
{
    const struct state *state = d->cmd->turn->state;
    struct releases all = releases_read_protected(state, d->row.stack, &d->cmd->mem);

    for (const struct release_row *r = all.items; r < all.items + all.count; r++) {
        if (r->stage == RELEASE_STAGE_LIVE &&
            sources_get(ret, state, r->stack, &r->id, &d->cmd->mem) &&
            !release_drift_describe(catalog_of(d), state, r, ret, &d->cmd->mem))
            return true;
    }
    return false;
}

/* A rollback, an undo and an image update leave the requirement as it is. */
static bool requires_rehearsal(const struct release_draft *d)
{
    return d->request && ulid_is_zero(&d->request->deployment->repeats)
               ? d->request->deployment->requires_rehearsal
               : rehearsal_gate_is_on(d->cmd->turn->state, d->row.stack, &d->cmd->mem);
}

/* For the times without a live release. */
static void store_requirement(const struct release_draft *d)
{
    struct cmd_txn *cmd = d->cmd;
    struct stack_row stack;

    if (!d->row.stack.len ||
        !stack_row_get(cmd->turn->state, STACK_ITSELF, d->row.stack, &stack, &cmd->mem) ||
        stack.requires_rehearsal == requires_rehearsal(d))
        return;
    stack.requires_rehearsal = !stack.requires_rehearsal;
    stack_row_put(&cmd->control->context, cmd->turn, STACK_ITSELF, stack.name, &stack);
}

static void store_source(const struct release_draft *d, const struct ulid *release)
{
    bool is_required = requires_rehearsal(d);
    struct stack_row source;

    if (d->source)
        source = *d->source;
    if (d->source || (!d->request && find_matching_source(d, &source))) {
        source.inherited = is_going_back(d);
        if (!source.inherited) {
            source.images = d->request->deployment->images;
            source.images_n = d->request->deployment->images_n;
        }
    } else {
        (void)sources_get(&source, d->cmd->turn->state, d->row.stack, release, &d->cmd->mem);
        if (source.requires_rehearsal == is_required)
            return;
        source.name = d->row.stack;
    }
    source.requires_rehearsal = is_required;
    sources_put(&d->cmd->control->context, d->cmd->turn, release, &source);
}

static const char *describe_kind(const struct apply *request)
{
    if (!request)
        return "undo";
    if (!ulid_is_zero(&request->deployment->repeats))
        return "image update";
    return request->deployment->base.len ? "redeploy" : "deploy";
}

void release_draft_commit(struct release_draft *d)
{
    struct cmd_txn *cmd = d->cmd;
    struct release_row *row = &d->row;

    store_requirement(d);
    if (!row->number)
        return;
    struct stack_names names =
        stack_list_owned(cmd->turn->state, STACK_SERVICE, row->stack, &cmd->mem);

    for (uint32_t k = 0; k < names.count; k++) {
        if (!find_entry(d, names.items[k]) && find_member(d, names.items[k]))
            d->services[row->services_n++] =
                (struct release_service){.name = names.items[k], .role = RELEASE_ROLE_UNTOUCHED};
    }
    for (uint32_t k = 0; k < row->services_n; k++)
        complete_entry(d, &d->services[k]);
    if (cmd->meta.snapshots) /* the later code would not find its schema */
        row->fallback = 0;
    row->author = wire_text_clip(describe_author(cmd), RELEASE_ROW_AUTHOR_MAX);
    row->commit = d->request ? d->request->deployment->commit : (struct bytes){0};
    row->description = bytes_str(describe_kind(d->request));
    if (cmd->meta.rollback_target.len)
        row->description = bytes_str(arena_printf(&cmd->mem, "rollback to " BYTES_FMT "%s",
                                                  BYTES_ARG(cmd->meta.rollback_target),
                                                  cmd->meta.snapshots ? " with data" : ""));
    if (row->services_n > RELEASE_ROW_SERVICES_MAX_ITEMS) {
        buf_printf(&cmd->text, "; warning: a stack of more than %u services has no releases",
                   RELEASE_ROW_SERVICES_MAX_ITEMS);
        releases_delete_all(&cmd->control->context, cmd->turn, row->stack);
    } else if (repeats_live_release(d)) {
        store_source(d, &d->predecessor->id);
    } else {
        release_changes_record(row, &cmd->control->context, cmd->turn->state, &cmd->mem);
        store_source(d, &row->id);
        store_release(d, row);
        releases_prune(&cmd->control->context, cmd->turn, row->stack);
    }
}
