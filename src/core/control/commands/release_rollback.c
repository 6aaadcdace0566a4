#include "core/control/commands/release_rollback.h"

#include "core/control/catalog/copy_rows.h"
#include "core/control/catalog/name_refs.h"
#include "core/control/catalog/service_data.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/snapshot_rows.h"
#include "core/control/catalog/stack_holds.h"
#include "core/control/catalog/versions.h"
#include "core/control/commands/deploy.h"
#include "core/control/commands/new_version.h"
#include "core/control/commands/release_data.h"
#include "core/control/commands/release_drift.h"
#include "core/control/commands/release_revert.h"
#include "core/control/commands/rollback_data.h"
#include "core/control/commands/spec_ownership.h"
#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/control/stacks/bundles.h"
#include "core/control/stacks/stack_contents.h"
#include "core/control/stacks/stack_rows.h"
#include "core/control/stacks/start_order.h"
#include "core/wire/gen/request_handlers.h"
#include "core/wire/route_lookup.h"
#include "core/wire/text.h"
#include "lib/base/name_syntax.h"

#include <assert.h>

struct planner {
    struct release_rollback *plan;
    const struct context *context;
    const struct turn *turn;
    const struct roll_back_release *request;
    const struct releases *all;
    const struct release_row *newest, *target;
    struct service_spec *specs;
    struct arena *mem;
};

static bool have_same_versions(const struct release_row *a, const struct release_row *b)
{
    for (uint32_t k = 0; k < a->services_n; k++) {
        const struct release_service *e = &a->services[k],
                                     *other = release_find_service(b, e->name);

        if (e->role != RELEASE_ROLE_REMOVED && (!other || other->role == RELEASE_ROLE_REMOVED ||
                                                !ulid_equal(&e->version, &other->version)))
            return false;
    }
    return true;
}

/* After a failure that is the live release: the user may not have seen the automatic rollback. */
static const struct release_row *find_default_target(const struct releases *all)
{
    for (uint32_t k = 1; k < all->count; k++) {
        const struct release_row *r = &all->items[k], *newest = all->items;

        if (r->stage == RELEASE_STAGE_LIVE &&
            (newest->stage != RELEASE_STAGE_LIVE || !have_same_versions(r, newest) ||
             !have_same_versions(newest, r)))
            return r;
    }
    return NULL;
}

static struct bytes kept_name(const struct planner *p, uint32_t index)
{
    struct bytes word = p->request->keep[index];

    return release_find_service(p->newest, word) ? word
                                                 : stack_full_name(p->mem, p->request->stack, word);
}

static bool is_kept(const struct planner *p, struct bytes name)
{
    for (uint32_t k = 0; k < p->request->keep_n; k++) {
        if (bytes_equal(kept_name(p, k), name))
            return true;
    }
    return false;
}

static void add_note(const struct planner *p, const struct service_spec *spec, const char *text)
{
    p->plan->notes =
        bytes_str(arena_printf(p->mem, BYTES_FMT ", " BYTES_FMT " %s", BYTES_ARG(p->plan->notes),
                               BYTES_ARG(spec->stack.service), text));
}

static bool is_skipped(const struct planner *p, const struct release_service *e,
                       const struct service *s)
{
    const struct release_service *now = release_find_service(p->newest, e->name);
    const struct catalog *c = &p->context->catalog;

    return (now ? now : e)->on_rollback != ON_ROLLBACK_REVERT &&
           (e->role == RELEASE_ROLE_MIGRATION || e->role == RELEASE_ROLE_SKIPPED ||
            (s && (name_refs_is_migration(c, s) || start_order_is_finished_task(c, s))));
}

static const char *describe_missing(const struct planner *p, const struct service_spec *spec)
{
    struct buf why = {0};
    bool missing =
        stack_contents_describe_missing(&p->context->catalog, p->turn->state, spec, &why);
    const char *ret = missing ? arena_str(p->mem, buf_bytes(&why)) : NULL;

    buf_deinit(&why);
    return ret;
}

/* For a service that was removed or renamed: whether a later release has opened its data with another image. */
static bool was_upgraded_since(const struct planner *p, const struct service_spec *earlier)
{
    for (const struct release_row *r = p->newest; r < p->target; r++) {
        for (uint32_t k = 0; k < r->services_n; k++) {
            const struct release_service *e = &r->services[k];
            const struct service_spec *later =
                version_spec(p->turn->state, &e->id, &e->version, p->mem);

            if (later &&
                (bytes_equal(e->name, earlier->name) ||
                 (!release_find_service(p->target, e->name) &&
                  containers_write_same_data(&later->container, &earlier->container))) &&
                release_is_downgrade(p->turn->state, r, later, earlier))
                return true;
        }
    }
    return false;
}

/* `spec` may be NULL. */
static bool mounts_copy_set(const struct planner *p, const struct service_spec *spec,
                            const struct volume *v)
{
    const struct volume *own = spec ? snapshot_volume_of(&p->context->catalog, spec) : NULL;

    return own && copy_set_has(v, own);
}

static bool is_restored(const struct planner *p, uint32_t index)
{
    return p->plan->snapshots && !ulid_is_zero(&p->plan->snapshots[index]);
}

static bool restores_copy_set(const struct planner *p, const struct volume *v)
{
    for (uint32_t k = 0; k < p->plan->request.specs_n; k++) {
        if (is_restored(p, k) && mounts_copy_set(p, &p->specs[k], v))
            return true;
    }
    return false;
}

/* A data service stays upgraded when its release fails, so even the first snapshot may be too new for `earlier`. */
static bool is_from_later_image(const struct planner *p, const struct release_data *data,
                                const struct service_spec *current,
                                const struct service_spec *earlier)
{
    const struct release_service *e = release_find_service(data->changed_by, earlier->name);
    const struct service_spec *writer = NULL;

    if (e)
        writer = version_spec(
            p->turn->state, &e->id,
            ulid_equal(&data->snapshot->service, &e->id) ? &data->snapshot->version : &e->version,
            p->mem);
    return release_is_downgrade(p->turn->state, p->newest, writer ? writer : current, earlier);
}

static bool was_restored(const struct planner *p, const struct volume *v,
                         const struct ulid *snapshot)
{
    const struct snapshot_location *all;
    uint32_t count = snapshots_of_volume(&all, p->turn->state, &v->id, p->mem);

    for (uint32_t k = 0; k < count; k++) {
        if (all[k].snapshot->state == SNAPSHOT_STATE_READY &&
            ulid_equal(&all[k].snapshot->source, snapshot))
            return true;
    }
    return false;
}

/* Chooses the snapshot for the next specification of the plan. Returns why the data cannot go back, or NULL. */
static const char *plan_data(const struct planner *p, const struct service_spec *current,
                             const struct service_spec *earlier)
{
    const struct catalog *c = &p->context->catalog;
    const struct volume *v = snapshot_volume_of(c, earlier);
    struct release_data data =
        v ? release_data_find(c, p->turn->state, p->all, p->target, v, p->mem)
          : (struct release_data){0};

    if (!data.changed_by || restores_copy_set(p, v))
        return NULL;
    for (uint32_t k = 0; k < p->request->keep_n; k++) {
        const struct service *kept = catalog_find_current(c, kept_name(p, k));

        if (kept && mounts_copy_set(p, target_spec(c, kept), v))
            return "they are restored together with those of a service in --keep";
    }
    const char *release = releases_name(p->all, data.changed_by, p->mem);

    if (!data.snapshot)
        return arena_printf(
            p->mem,
            "no snapshot is left from before release %s: see `kith volume snapshots " BYTES_FMT "`",
            release, BYTES_ARG(v->name));
    if (!p->request->release.len && data.changed_by->stage == RELEASE_STAGE_FAILED &&
        p->newest->stage == RELEASE_STAGE_LIVE && was_restored(p, v, &data.snapshot->id))
        return arena_printf(
            p->mem,
            "they have already returned to before release %s: name the release to discard the newer writes too",
            release);
    if (!mounts_copy_set(p, current, v))
        return "it does not mount them now: roll back without data first";
    if (!p->request->downgrade && is_from_later_image(p, &data, current, earlier))
        return "their snapshot is from a later image: use it anyway with --downgrade";
    p->plan->snapshots[p->plan->request.specs_n] = data.snapshot->id;
    add_note(p, earlier,
             arena_printf(p->mem, "returns to its data from before release %s", release));
    if (data.failed_migration)
        add_note(p, earlier,
                 arena_printf(
                     p->mem,
                     "keeps what migrations have changed before that, beginning with release %s",
                     releases_name(p->all, data.failed_migration, p->mem)));
    uint32_t pruned = release_data_find_pruned(p->all, p->target, data.changed_by);

    if (pruned)
        add_note(
            p, earlier,
            arena_printf(p->mem,
                         "keeps what a failed migration of the pruned release %u may have changed",
                         pruned));
    return snapshot_why_blocked(c, p->turn->state, v, &data.snapshot->id, p->mem);
}

static void note_unrestored_data(const struct planner *p)
{
    for (uint32_t k = 0; k < p->target->services_n; k++) {
        const struct release_service *e = &p->target->services[k];
        const struct service_spec *spec = version_spec(p->turn->state, &e->id, &e->version, p->mem);

        if (!spec || e->role == RELEASE_ROLE_REMOVED || !service_data_outlives_version(spec))
            continue;
        const struct volume *v = snapshot_volume_of(&p->context->catalog, spec);

        if (!v || !restores_copy_set(p, v))
            add_note(p, spec, v ? "keeps its data" : "keeps its data, which have no snapshots");
    }
}

static void note_replaced_data(const struct planner *p)
{
    for (uint32_t k = 0; k < p->plan->request.specs_n; k++) {
        if (is_restored(p, k))
            p->plan->notes =
                bytes_str(arena_printf(p->mem, BYTES_FMT " (%s)", BYTES_ARG(p->plan->notes),
                                       rollback_data_describe(&p->context->catalog, &p->specs[k],
                                                              &p->plan->snapshots[k], p->mem)));
    }
}

static const char *check_restore(const struct planner *p)
{
    bool has_snapshots = false;

    if (start_order_is_migrating(&p->context->catalog, p->request->stack))
        return "a migration is running: wait for it, or stop it with `kith release cancel`";
    for (uint32_t k = 0; k < p->plan->request.specs_n; k++) {
        if (is_restored(p, k))
            return NULL;
    }
    for (uint32_t k = 0; k < p->target->services_n; k++) {
        const struct catalog *c = &p->context->catalog;
        const struct service *s = catalog_find_current(c, p->target->services[k].name);
        const struct service_spec *spec = s ? target_spec(c, s) : NULL;
        const struct volume *v = spec ? snapshot_volume_of(c, spec) : NULL;

        if (v && !node_is_alive(c, &v->home))
            return arena_printf(
                p->mem,
                "the snapshots of " BYTES_FMT " are on " BYTES_FMT
                ", which is unreachable: wait for it, or roll back without --with-data",
                BYTES_ARG(v->name), BYTES_ARG(node_display_name(c, &v->home)));
        has_snapshots |= v != NULL;
    }
    if (has_snapshots)
        return "no later release has taken a snapshot yet: see `kith volume snapshots`, or roll back without --with-data";
    return "no later release has taken a snapshot: they need `x-kith: {data: {snapshots: N}}`";
}

static bool has_earlier_data(const struct planner *p, const struct service_spec *earlier)
{
    const struct catalog *c = &p->context->catalog;
    const struct volume *v = snapshot_volume_of(c, earlier);

    return v && release_data_find(c, p->turn->state, p->all, p->target, v, p->mem).snapshot;
}

/* Returns why the service cannot go back, or NULL. */
static const char *plan_service(const struct planner *p, const struct release_service *e)
{
    const struct service *s = catalog_find_current(&p->context->catalog, e->name);
    const struct service_spec *current =
        s ? version_spec(p->turn->state, &s->id, &s->row.spec, p->mem) : NULL;
    const struct service_spec *earlier = version_spec(p->turn->state, &e->id, &e->version, p->mem);

    if (is_skipped(p, e, s)) {
        if (current)
            add_note(p, current, "does not run again");
        return NULL;
    }
    if (!earlier)
        return arena_printf(
            p->mem, "its version of " BYTES_FMT " is no longer kept: deploy its commit instead",
            BYTES_ARG(e->name));
    const char *why = p->plan->snapshots ? plan_data(p, current, earlier) : NULL;

    if (why)
        return arena_printf(p->mem, "the data of " BYTES_FMT " cannot go back: %s",
                            BYTES_ARG(earlier->stack.service), why);
    if (!p->request->downgrade && !is_restored(p, p->plan->request.specs_n) &&
        (current ? release_is_downgrade(p->turn->state, p->newest, current, earlier)
                 : was_upgraded_since(p, earlier)))
        return arena_printf(
            p->mem,
            "the earlier image of " BYTES_FMT " may not be able to read its data: leave "
            "it with --keep " BYTES_FMT ", %sor take it back with --downgrade",
            BYTES_ARG(earlier->stack.service), BYTES_ARG(earlier->stack.service),
            has_earlier_data(p, earlier) ? "restore its snapshot with --with-data, " : "");
    struct service_spec *spec = &p->specs[p->plan->request.specs_n++];

    *spec = *earlier;
    /* A partial deploy may have found the service on the version of a failed release. */
    if (e->role == RELEASE_ROLE_UNTOUCHED)
        release_drift_undo_protection(&p->context->catalog, spec, p->mem);
    if (current && new_version_keep_protection(&p->context->catalog, spec, s, p->mem))
        add_note(p, spec, "keeps its current settings for backups, copies and snapshots");
    if (current && ((current->backup && !spec->backup) || (current->copies && !spec->copies)))
        add_note(p, spec, "has other volumes in that release, and loses its backups or copies");
    const char *exposed =
        current ? route_lookup_exposed(&current->mesh, &spec->mesh, p->mem) : NULL;

    if (exposed)
        add_note(p, spec, arena_printf(p->mem, "drops protection of %s", exposed));
    return current && new_version_specs_equal(current, spec) ? NULL : describe_missing(p, spec);
}

/* A migration that was removed since does not return, so nothing may wait for it. */
static void drop_missing_dependencies(const struct planner *p, struct service_spec *spec)
{
    struct start_dependency *kept = arena_array(p->mem, spec->depends_on_n, sizeof(*kept));
    uint32_t n = 0;

    for (uint32_t k = 0; k < spec->depends_on_n; k++) {
        const struct start_dependency *d = &spec->depends_on[k];
        const struct service *s = catalog_find(&p->context->catalog, d->service);

        if (d->optional || (s && s->row.desired != DESIRED_REMOVED) ||
            spec_ownership_find_spec(&p->plan->request, d->service))
            kept[n++] = *d;
    }
    spec->depends_on = kept;
    spec->depends_on_n = n;
}

/* Only the services that later releases have added are orphans. */
static void plan_deployment(const struct planner *p)
{
    const struct catalog *c = &p->context->catalog;
    struct stack_names names =
        stack_list_owned(p->turn->state, STACK_SERVICE, p->request->stack, p->mem);
    struct bytes *inactive = arena_array(p->mem, names.count, sizeof(*inactive));
    struct deployment *d = arena_alloc(p->mem, sizeof(*d));
    struct stack_row stack;

    (void)stack_row_get(p->turn->state, STACK_ITSELF, p->request->stack, &stack, p->mem);
    *d = (struct deployment){.stack = p->request->stack,
                             .origin = stack.origin,
                             .remove_orphans = true,
                             .inactive = inactive,
                             .images = stack.images,
                             .images_n = stack.images_n,
                             .commit = p->target->commit,
                             .repeats = p->target->id,
                             .user = p->request->user};
    for (uint32_t k = 0; k < names.count; k++) {
        const struct release_service *then = release_find_service(p->target, names.items[k]);
        const struct service *s = catalog_find_current(c, names.items[k]);

        if (s && service_has_spec(s) &&
            ((then && then->role != RELEASE_ROLE_REMOVED) || is_kept(p, names.items[k]) ||
             (!release_find_service(p->newest, names.items[k]) &&
              !release_is_stray(c, p->turn->state, s))))
            inactive[d->inactive_n++] = arena_bytes(p->mem, target_spec(c, s)->stack.service);
    }
    p->plan->request.deployment = p->plan->deployment = d;
}

static const char *plan_services(struct planner *p)
{
    const char *why = NULL;

    for (uint32_t k = 0; k < p->request->keep_n; k++) {
        if (!release_find_service(p->newest, kept_name(p, k)) &&
            !release_find_service(p->target, kept_name(p, k)))
            return arena_printf(p->mem, "the stack has no service " BYTES_FMT " to keep",
                                BYTES_ARG(p->request->keep[k]));
    }
    p->plan->request.specs = p->specs =
        arena_array(p->mem, p->target->services_n, sizeof(*p->specs));
    if (p->request->with_data)
        p->plan->snapshots =
            arena_array(p->mem, p->target->services_n, sizeof(*p->plan->snapshots));
    for (uint32_t k = 0; k < p->target->services_n && !why; k++) {
        const struct release_service *e = &p->target->services[k];

        if (e->role != RELEASE_ROLE_REMOVED && !is_kept(p, e->name) &&
            !(e->role == RELEASE_ROLE_UNTOUCHED && e->was_stopped))
            why = plan_service(p, e);
    }
    for (uint32_t k = 0; k < p->plan->request.specs_n; k++)
        drop_missing_dependencies(p, &p->specs[k]);
    if (!why && p->plan->request.specs_n > APPLY_SPECS_MAX_ITEMS)
        return "it has too many services for one deploy";
    return why || p->plan->request.specs_n ? why : "all of its services are kept or skipped";
}

static bool removes_services(const struct planner *p)
{
    for (uint32_t k = 0; k < p->newest->services_n; k++) {
        const struct release_service *now = &p->newest->services[k];
        const struct release_service *then = release_find_service(p->target, now->name);

        if (now->role != RELEASE_ROLE_REMOVED && !is_kept(p, now->name) &&
            (!then || then->role == RELEASE_ROLE_REMOVED))
            return true;
    }
    return false;
}

/* Refuses a plan that changes nothing because it keeps the protection. Reverting that instead would let a repeated
 * rollback delete standby copies. */
static const char *check_effect(const struct planner *p)
{
    const struct catalog *c = &p->context->catalog;
    const struct release_service *differing = NULL;

    assert(p->specs);
    if (p->newest->stage != RELEASE_STAGE_LIVE || removes_services(p))
        return NULL;
    for (uint32_t k = 0; k < p->plan->request.specs_n; k++) {
        const struct service_spec *spec = &p->specs[k];
        const struct service *s = catalog_find_current(c, spec->name);
        const struct release_service *e = release_find_service(p->target, spec->name);

        if (!e || !s || !service_has_spec(s) || deploy_should_restart(c, s) ||
            s->count.count != e->count || !new_version_specs_equal(target_spec(c, s), spec))
            return NULL;
        struct service_spec earlier = *version_spec(p->turn->state, &e->id, &e->version, p->mem);

        if (new_version_keep_protection(c, &earlier, s, p->mem))
            differing = e;
    }
    if (!differing)
        return NULL;
    return arena_printf(p->mem,
                        "only backups, copies or snapshots differ, and this command keeps those: "
                        "deploy the earlier file, or use `kith service rollback " BYTES_FMT " %s`",
                        BYTES_ARG(differing->name), ulid_text(&differing->version).s);
}

const char *release_rollback_prepare(struct release_rollback *ret, const struct context *c,
                                     const struct turn *t, const struct roll_back_release *request,
                                     struct arena *mem)
{
    struct releases all = releases_read(t->state, request->stack, mem);
    struct planner p = {ret, c, t, request, &all, all.items, .mem = mem};

    *ret = (struct release_rollback){.request.id = request->id};
    p.target = request->release.len ? releases_resolve(&all, request->release, mem)
                                    : find_default_target(&all);
    if (!p.target || p.target->stage != RELEASE_STAGE_LIVE)
        return arena_printf(mem, "%s: see `kith releases " BYTES_FMT "`",
                            p.target               ? "that release never succeeded"
                            : request->release.len ? "there is no such release"
                                                   : "there is no earlier successful release",
                            BYTES_ARG(request->stack));
    ret->target = bytes_str(releases_name(&all, p.target, mem));
    ret->notes =
        bytes_str(arena_printf(mem, "rolls back to release " BYTES_FMT, BYTES_ARG(ret->target)));
    const char *why = plan_services(&p);

    if (!why)
        why = request->with_data ? check_restore(&p) : check_effect(&p);
    if (why)
        return arena_printf(mem, "cannot roll back to release " BYTES_FMT ": %s",
                            BYTES_ARG(ret->target), why);
    if (request->with_data)
        note_unrestored_data(&p);
    note_replaced_data(&p);
    plan_deployment(&p);
    return NULL;
}

/* The bundles are sealed again, because the stack's key may have been rotated. */
static void run_plan(struct control *c, struct turn *t, const struct incoming *in,
                     const struct release_rollback *plan, struct arena *mem)
{
    uint32_t n = plan->request.specs_n, opened = 0;
    struct bundle *bundles = arena_array(mem, n, sizeof(*bundles));

    assert(plan->deployment);
    while (opened < n && !bundles_open(&bundles[opened], &c->context, t->state,
                                       &plan->request.specs[opened], mem))
        opened++;
    plan->deployment->bundles = bundles;
    plan->deployment->bundles_n = n;
    if (opened < n)
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  "this host cannot decrypt the environment that " BYTES_FMT
                  " had: deploy that commit instead",
                  BYTES_ARG(plan->request.specs[opened].name));
    else
        command_run_apply(c, t, in, &plan->request,
                          &(struct command_meta){.rollback_target = plan->target,
                                                 .notes = plan->notes,
                                                 .snapshots = plan->snapshots});
    for (uint32_t k = 0; k < opened; k++)
        bundles_wipe(&bundles[k]);
}

/* As a command, so that the repetition of a rollback that has succeeded gets the first response. */
static void refuse_rollback(struct control *c, struct turn *t, const struct incoming *in,
                            const struct roll_back_release *request, const char *why)
{
    struct cmd_txn cmd;

    cmd_txn_begin(&cmd, c, t, in, &request->id, COMMAND_KIND_APPLY, &(struct ack){0}, /* max= */ 0);
    cmd_txn_add_arg(&cmd, "stack", request->stack);
    if (cmd_txn_admit(&cmd)) {
        buf_str(&cmd.text, why);
        cmd_txn_reject(&cmd, (struct bytes){0});
    }
    cmd_txn_deinit(&cmd);
}

void release_rollback_run(struct control *c, struct turn *t, const struct incoming *in)
{
    struct roll_back_release request;
    struct release_rollback plan;
    struct arena mem = {0};
    struct wire_error err;
    const char *why;

    if (roll_back_release_decode(&request, in->payload, &mem, &err))
        reply_malformed(t, in, &err);
    else if ((why = stack_holds_refuse_release(t->state, request.stack, &mem)) != NULL ||
             (why = release_rollback_prepare(&plan, &c->context, t, &request, &mem)) != NULL)
        refuse_rollback(c, t, in, &request, why);
    else
        run_plan(c, t, in, &plan, &mem);
    arena_deinit(&mem);
}

/* ---- cancel ---- */

static void cancel_newest(struct cmd_txn *cmd, struct bytes stack)
{
    struct release_row *r = release_read_newest(cmd->turn->state, stack, &cmd->mem);

    if (!r || !release_is_open(r)) {
        buf_printf(&cmd->text, "no release is in progress: see `kith releases " BYTES_FMT "`",
                   BYTES_ARG(stack));
        cmd_txn_reject(cmd, (struct bytes){0});
        return;
    }
    struct cmd_txn writes = {.control = cmd->control, .turn = cmd->turn, .id = r->id};

    r->failed_service = (struct bytes){0};
    r->failure = bytes_str(
        arena_printf(&cmd->mem, "cancelled by " BYTES_FMT,
                     BYTES_ARG(wire_text_clip(cmd->in->who.name, RELEASE_ROW_AUTHOR_MAX))));
    r->ended_ms = cmd->turn->wall_us / KITH_MS;
    release_revert(&writes, r);
    cmd_txn_deinit(&writes);
    buf_printf(&cmd->text, "cancelled release %u; ", r->number);
    if (r->fallback)
        buf_printf(&cmd->text, "the stack returns to release %u", r->fallback);
    else
        buf_str(&cmd->text, "there is no release to return to, so only its migrations stop");
    cmd->undo_log.why_irreversible = "it cancelled a release: deploy again";
    cmd_txn_accept(cmd);
}

void release_rollback_cancel(struct control *c, struct turn *t, const struct incoming *in)
{
    struct cancel_release request;
    struct wire_error err;
    struct cmd_txn cmd;

    if (cancel_release_decode(&request, in->payload, /* mem= */ NULL, &err)) {
        reply_malformed(t, in, &err);
        return;
    }
    cmd_txn_begin(&cmd, c, t, in, &request.id, COMMAND_KIND_ROLLBACK, &(struct ack){0},
                  /* max= */ 0);
    cmd_txn_add_arg(&cmd, "stack", request.stack);
    if (cmd_txn_admit(&cmd))
        cancel_newest(&cmd, request.stack);
    cmd_txn_deinit(&cmd);
}
