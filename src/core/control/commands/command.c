#include "core/control/commands/command.h"

#include "core/control/catalog/data_upgrade.h"
#include "core/control/catalog/replicas.h"
#include "core/control/catalog/service_data.h"
#include "core/control/catalog/tags.h"
#include "core/control/catalog/transition.h"
#include "core/control/commands/bus_twins.h"
#include "core/control/commands/deploy.h"
#include "core/control/commands/desired_state.h"
#include "core/control/commands/new_version.h"
#include "core/control/commands/overcommit.h"
#include "core/control/commands/rehearsal_gate.h"
#include "core/control/commands/relocation.h"
#include "core/control/commands/rename.h"
#include "core/control/commands/resize.h"
#include "core/control/commands/restart_instance.h"
#include "core/control/commands/revert.h"
#include "core/control/commands/rollback_data.h"
#include "core/control/commands/spec_ownership.h"
#include "core/control/commands/stale_rows.h"
#include "core/control/commands/validate.h"
#include "core/control/commands/write_conflicts.h"
#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/control/network/spec_isolation.h"
#include "core/control/services/edges.h"
#include "core/control/services/gateway_status.h"
#include "core/control/services/references.h"
#include "core/wire/handlers.h"
#include "core/wire/image_reference.h"
#include "core/wire/route_rules.h"

/* The row of table cluster that makes all daemons exit. */
#define HALT_KEY     "halt"
#define WARNINGS_MAX 4u /* Per response to an apply; `kith debug refs` lists all. */

/* -- apply -- */

/* Returns the count to apply. An autoscaled service keeps its current count, clamped to the new bounds. */
static uint32_t count_to_apply(const struct service *s, const struct service_spec *spec)
{
    uint32_t current = s->has_count ? s->count.count : spec->count;

    if (!spec->scale.max)
        return spec->count;
    return current < spec->scale.min   ? spec->scale.min
           : current > spec->scale.max ? spec->scale.max
                                       : current;
}

static void apply_to_existing(struct cmd_txn *cmd, const struct service *s,
                              const struct service_spec *requested, const struct ulid *spec_id)
{
    const struct service_spec *current = target_spec(&cmd->control->context.catalog, s);
    struct service_spec inherited = new_version_inherit(cmd, s, requested), *spec = &inherited;
    uint32_t count = count_to_apply(s, spec);
    bool same_count =
        s->has_count && s->count.count == count && s->count.every_host == spec->every_host;
    bool same_spec = current && ulid_is_zero(&cmd->snapshot) && !cmd->upgrade &&
                     new_version_specs_equal(current, spec);
    struct ulid id = s->id, applied = service_applied_version(s);
    struct service_row row = s->row;

    cmd_txn_report(cmd, same_spec && same_count ? "unchanged" : "changed", spec->name);
    if (!same_count)
        cmd_txn_put_count(cmd, &id, count, spec->every_host);
    row.name = spec->name;
    if (!same_spec)
        new_version_apply(cmd, s, spec, spec_id);
    else if (!ulid_equal(&applied, &row.spec))
        /* The running version is the result of an automatic rollback. */
        cmd_txn_put_service(cmd, &id, &row);
}

/* `snapshot` is zero for the other services of the stack, whose later code needs the later data too. */
static void apply_with_data(struct cmd_txn *cmd, const struct service *s,
                            const struct service_spec *spec, const struct ulid *spec_id,
                            const struct ulid *snapshot)
{
    cmd->snapshot = *snapshot;
    apply_to_existing(cmd, s, spec, spec_id);
    if (ulid_equal(&s->row.spec, spec_id))
        rollback_data_mark_good(cmd, &s->id, spec_id);
    cmd->snapshot = (struct ulid){0};
    cmd->undo_log.why_irreversible =
        "it has replaced data: use `kith release rollback --with-data` again";
}

static bool names_service(struct bytes name, const struct service_spec *spec)
{
    return bytes_equal(name, spec->name) || (name.len && bytes_equal(name, spec->stack.service));
}

static enum data_upgrade choose_upgrade(const struct cmd_txn *cmd, const struct apply *request,
                                        const struct service *s, const struct service_spec *spec)
{
    for (uint32_t k = 0; s && k < request->upgrade_data_n; k++) {
        if (names_service(request->upgrade_data[k], spec) &&
            data_upgrade_is_possible(cmd->turn->state, s, spec))
            return DATA_UPGRADE_CONVERT;
    }
    return DATA_UPGRADE_NONE;
}

/* Returns false, with the reason in cmd->text, if `upgrade_data` names a service that the request lacks, or if a host
 * would start the new image without an upgrade. */
static bool check_upgrades(struct cmd_txn *cmd, const struct apply *request)
{
    if (request->upgrade_data_n &&
        members_feature_level(cmd->control->context.catalog.members) < FEATURE_DATA_UPGRADE) {
        buf_str(&cmd->text, "hosts with an earlier version of Kith do not support --upgrade-data: "
                            "upgrade them first");
        return false;
    }
    for (uint32_t k = 0; k < request->upgrade_data_n; k++) {
        struct bytes name = request->upgrade_data[k];
        bool is_known = false;

        for (uint32_t j = 0; j < request->specs_n; j++)
            is_known |= names_service(name, &request->specs[j]);
        if (!is_known) {
            buf_printf(&cmd->text,
                       "--upgrade-data names " BYTES_FMT ", which is not among the services",
                       BYTES_ARG(name));
            return false;
        }
        cmd_txn_add_arg(cmd, "upgrade_data", name);
    }
    return true;
}

static void apply_all(struct cmd_txn *cmd, const struct apply *request)
{
    for (uint32_t k = 0; k < request->specs_n; k++) {
        const struct service_spec *spec = &request->specs[k];
        struct ulid spec_id = cmd_txn_derive_id(&cmd->id, DERIVED_SPEC, k);
        struct service *s = catalog_find_current(&cmd->control->context.catalog, spec->name);

        cmd->upgrade = choose_upgrade(cmd, request, s, spec);
        if (s && cmd->meta.snapshots)
            apply_with_data(cmd, s, spec, &spec_id, &cmd->meta.snapshots[k]);
        else if (s)
            apply_to_existing(cmd, s, spec, &spec_id);
        else
            desired_state_add_service(cmd, spec, &cmd->services[k], &spec_id, DESIRED_RUNNING);
    }
    cmd->upgrade = DATA_UPGRADE_NONE;
}

/* Returns false, with the reason in cmd->text, if one of the service names is unavailable. */
static bool are_names_available(struct cmd_txn *cmd, const struct apply *request)
{
    for (uint32_t k = 0; k < request->specs_n; k++) {
        if (cmd_txn_is_standby_service(cmd, request->specs[k].name) ||
            !rename_is_name_free(cmd, request->specs[k].name, /* taker= */ NULL))
            return false;
    }
    return true;
}

/* Warns about a reference to a renamed or missing service. Returns true if it added a warning. */
static bool warn_of_reference(struct cmd_txn *cmd, const struct service_spec *spec,
                              const struct reference *ref)
{
    const struct catalog *c = &cmd->control->context.catalog;
    const struct service *target = catalog_find(c, ref->name);

    if (target ? bytes_equal(target->row.name, ref->name) ||
                     !validate_has_permission(cmd->in->permissions, ACCESS_PERMISSION_SEE,
                                              target->row.name)
               : ref->may_be_tag || ref->optional)
        return false;
    buf_printf(&cmd->text, "; warning: " BYTES_FMT " has " BYTES_FMT " under `%s:`, which ",
               BYTES_ARG(spec->name), BYTES_ARG(ref->name), ref->field_name);
    if (target) {
        buf_printf(&cmd->text, "was renamed to " BYTES_FMT, BYTES_ARG(target->row.name));
        return true;
    }
    struct bytes suggestion = references_suggest_name(c, ref->name, &cmd->mem);

    buf_str(&cmd->text, "does not exist yet");
    if (suggestion.len && !bytes_equal(suggestion, spec->name) &&
        validate_has_permission(cmd->in->permissions, ACCESS_PERMISSION_SEE, suggestion))
        buf_printf(&cmd->text, " (did you mean " BYTES_FMT "?)", BYTES_ARG(suggestion));
    return true;
}

/* Warns about a dependency that is ignored. Returns true if it added a warning. */
static bool warn_of_ignored_edge(struct cmd_txn *cmd, const struct service *s, struct edge_view e)
{
    if (!e.ignored)
        return false;
    buf_printf(&cmd->text,
               "; warning: the dependency of " BYTES_FMT " on " BYTES_FMT " is ignored: ",
               BYTES_ARG(s->row.name), BYTES_ARG(e.name));
    edges_explain_ignored(&cmd->text, &cmd->control->context.catalog, s, e.to);
    return true;
}

static void warn_of_references(struct cmd_txn *cmd, const struct apply *request)
{
    const struct catalog *c = &cmd->control->context.catalog;
    uint32_t warnings = 0;
    struct reference ref;

    for (uint32_t k = 0; k < request->specs_n; k++) {
        const struct service_spec *spec = &request->specs[k];
        const struct service *s = catalog_find_current(c, spec->name);
        uint32_t at = 0;

        while (warnings < WARNINGS_MAX && references_next(spec, &at, &ref))
            warnings += warn_of_reference(cmd, spec, &ref);
        for (uint32_t j = 0; s && warnings < WARNINGS_MAX && j < spec->needs_n; j++)
            warnings += warn_of_ignored_edge(cmd, s, edges_at(c, s, spec, j));
    }
}

/* Returns NULL if the request loses nothing at that feature level. */
static const char *describe_missing_safeguard(const struct apply *request, uint32_t level)
{
    for (uint32_t k = 0; level < FEATURE_IMAGES && k < request->specs_n; k++) {
        if (request->specs[k].container.image.len)
            return "image tags are not pinned";
    }
    if (level < FEATURE_VERSIONS)
        return "failed updates are not rolled back";
    return request->deployment && level < FEATURE_RELEASES ? "deploys make no releases" : NULL;
}

/* Names a host whose old release turns off a safeguard for the whole cluster. A dead host counts too. */
static void warn_of_old_host(struct cmd_txn *cmd, const struct apply *request)
{
    const struct member *m = members_find_oldest_release(cmd->control->context.catalog.members);
    const char *missing = m ? describe_missing_safeguard(request, m->row->feature_level) : NULL;

    if (missing)
        buf_printf(&cmd->text,
                   "; warning: %s until the host " BYTES_FMT " is upgraded or forgotten", missing,
                   BYTES_ARG(m->row->name));
}

static void warn_of_overcommit(struct cmd_txn *cmd, const struct apply *request,
                               const char *const *phrases)
{
    for (uint32_t k = 0, warnings = 0; k < request->specs_n && warnings < WARNINGS_MAX; k++) {
        if (!phrases[k])
            continue;
        buf_printf(&cmd->text, "; warning: " BYTES_FMT " %s", BYTES_ARG(request->specs[k].name),
                   phrases[k]);
        warnings++;
    }
}

/* The plan of a stack has these among its notes. */
static void warn_of_omitted_data(struct cmd_txn *cmd, const struct apply *request)
{
    for (uint32_t k = 0; !request->deployment && k < request->specs_n; k++) {
        for (enum data_operation op = 0; op < DATA_OPERATIONS; op++) {
            if (service_data_is_configured(&request->specs[k], op))
                service_data_warn(&cmd->text, &request->specs[k], op, /* more_kinds= */ 0);
        }
    }
}

/* Returns the first port other than that of `mesh` to which a route without a protocol forwards, or nothing. */
static struct bytes find_other_routed_port(const struct mesh_spec *m)
{
    for (uint32_t k = 0; k < m->routes_n; k++) {
        const struct route_spec *r = &m->routes[k];

        if (r->port.len && !bytes_equal(r->port, m->port) && !r->protocol &&
            !route_always_redirects(r))
            return r->port;
    }
    return (struct bytes){0};
}

/* The other port may well use the same protocol, so this is no error. */
static void warn_of_protocols(struct cmd_txn *cmd, const struct apply *request)
{
    for (uint32_t k = 0, warnings = 0; k < request->specs_n && warnings < WARNINGS_MAX; k++) {
        const struct mesh_spec *m = &request->specs[k].mesh;
        struct bytes port = m->http2 || m->https ? find_other_routed_port(m) : (struct bytes){0};

        if (!port.len)
            continue;
        buf_printf(&cmd->text,
                   "; warning: the routes of " BYTES_FMT
                   " use %s for all ports, so they fail if " BYTES_FMT " or " BYTES_FMT
                   " serves only plain HTTP/1.1%s",
                   BYTES_ARG(request->specs[k].name), m->http2 ? "HTTP/2" : "HTTPS",
                   BYTES_ARG(m->port), BYTES_ARG(port),
                   m->http2 ? ": give each route a protocol" : "");
        warnings++;
    }
}

/* Returns a host that runs the service although `spec` excludes it, or NULL. */
static const struct member *find_excluded_host(const struct catalog *c,
                                               const struct service_spec *spec)
{
    const struct service *s = catalog_find_current(c, spec->name);
    struct placement *p;

    if (!s || s->is_job || !spec->require_n || spec->every_host)
        return NULL;
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        const struct member *m = members_get(c->members, &p->row.node);
        const struct instance *i = catalog_placed_instance(c, p);

        if (m && m->row && i && instance_is_running(c, i) && !placement_is_moving(p) &&
            service_wants_slot(c, s, &p->slot) && !tags_allow_service(m, spec))
            return m;
    }
    return NULL;
}

/* Constraints apply only when a slot is placed, so a release can succeed without meeting them. */
static void warn_of_constraints(struct cmd_txn *cmd, const struct apply *request)
{
    for (uint32_t k = 0, warnings = 0; k < request->specs_n && warnings < WARNINGS_MAX; k++) {
        const struct service_spec *spec = &request->specs[k];
        const struct member *m = find_excluded_host(&cmd->control->context.catalog, spec);

        if (!m)
            continue;
        const struct volume *v = volumes_find_pinning(&cmd->control->context.catalog, spec);

        buf_printf(
            &cmd->text,
            "; warning: " BYTES_FMT " runs on " BYTES_FMT
            ", which its placement constraints exclude. They move no running instance: use `kith %s move " BYTES_FMT
            "`",
            BYTES_ARG(spec->name), BYTES_ARG(m->row->name), v ? "volume" : "instance",
            BYTES_ARG(v ? v->name : spec->name));
        warnings++;
    }
}

static void warn_of_twins(struct cmd_txn *cmd, const struct apply *request)
{
    struct arena mem = {0};

    for (uint32_t k = 0, warnings = 0; k < request->specs_n && warnings < WARNINGS_MAX; k++) {
        const char *warning =
            bus_twins_warning(&cmd->control->context.catalog, &request->specs[k], &mem);

        if (warning)
            buf_printf(&cmd->text, "; warning: " BYTES_FMT " %s", BYTES_ARG(request->specs[k].name),
                       warning);
        warnings += warning != NULL;
    }
    arena_deinit(&mem);
}

/* A function with a path is refused instead. Earlier releases accepted this for the others. */
static void warn_of_escaped_refs(struct cmd_txn *cmd, const struct apply *request)
{
    for (uint32_t k = 0, warnings = 0; k < request->specs_n; k++) {
        for (uint32_t i = 0; i < request->specs[k].functions_n && warnings < WARNINGS_MAX; i++) {
            const struct function_spec *f = &request->specs[k].functions[i];
            const char *problem = handler_find_escaped_ref(f->input, f->output);

            if (problem)
                buf_printf(&cmd->text, "; warning: " BYTES_FMT ": %s", BYTES_ARG(f->name), problem);
            warnings += problem != NULL;
        }
    }
}

static void warn_of_missing_bus(struct cmd_txn *cmd, const struct apply *request)
{
    const char *problem = gateway_bus_problem(&cmd->control->context.catalog);

    for (uint32_t k = 0; problem && k < request->specs_n; k++) {
        if (handlers_need_gateway(&request->specs[k])) {
            buf_printf(&cmd->text, "; warning: " BYTES_FMT ": %s",
                       BYTES_ARG(request->specs[k].name), problem);
            return;
        }
    }
}

static void execute_apply(struct cmd_txn *cmd, const struct apply *request)
{
    struct validate_error why = {0};
    struct deploy d = {0};

    if (are_names_available(cmd, request) && check_upgrades(cmd, request) &&
        deploy_prepare(&d, &cmd->control->context, cmd->turn, cmd->in->permissions, request,
                       cmd->services, &cmd->mem, &why) &&
        deploy_write_stacks(cmd, &d, &why)) {
        struct release_draft release = release_draft_begin(
            cmd, request->deployment ? request->deployment->stack : (struct bytes){0}, &d.request);
        const char **overcommits =
            overcommit_predict(&cmd->control->context.catalog, &d.request, &cmd->mem);

        buf_append(&cmd->text, cmd->meta.notes.data, cmd->meta.notes.len);
        apply_all(cmd, &d.request);
        deploy_finish(cmd, &d, &release);
        release_draft_commit(&release);
        warn_of_omitted_data(cmd, request);
        warn_of_references(cmd, request);
        warn_of_protocols(cmd, request);
        warn_of_escaped_refs(cmd, &d.request);
        warn_of_twins(cmd, &d.request);
        warn_of_constraints(cmd, &d.request);
        warn_of_missing_bus(cmd, &d.request);
        warn_of_old_host(cmd, request);
        if (!request->deployment ||
            cmd->meta.rollback_target.len) /* a deploy has that in its plan */
            warn_of_overcommit(cmd, &d.request, overcommits);
        cmd_txn_accept(cmd);
    } else {
        if (why.service.len)
            buf_printf(&cmd->text, BYTES_FMT ": ", BYTES_ARG(why.service));
        buf_append(&cmd->text, why.text.data, why.text.len);
        cmd->services_n = 0; /* The new services were not created. */
        cmd_txn_reject(cmd, why.service);
    }
    deploy_deinit(&d);
    buf_deinit(&why.text);
}

/* Returns false after rejecting the command. A rollback runs no migration, and must not wait. */
static bool check_rehearsal(struct cmd_txn *cmd, const struct apply *request)
{
    if (request->deployment && request->deployment->skip_rehearsal)
        cmd_txn_add_arg(cmd, "skip_rehearsal", bytes_str("true"));
    if (cmd->meta.rollback_target.len ||
        !rehearsal_gate_blocks(&cmd->control->context, cmd->turn, request, &cmd->mem))
        return true;
    buf_str(
        &cmd->text,
        "the stack requires a rehearsal, and this release has not passed one: rehearse it first, or use --skip-rehearsal");
    cmd->services_n = 0;
    cmd_txn_reject(cmd, (struct bytes){0});
    return false;
}

static void set_meta(struct cmd_txn *cmd, const struct command_meta *meta, const struct ulid *cause)
{
    cmd->meta = *meta;
    if (ulid_is_zero(&meta->cause))
        cmd->meta.cause = *cause;
    if (meta->step_name.len)
        cmd_txn_add_arg(cmd, "step", meta->step_name);
}

void command_run_apply(struct control *c, struct turn *t, const struct incoming *in,
                       const struct apply *request, const struct command_meta *meta)
{
    struct cmd_txn cmd;

    cmd_txn_begin(&cmd, c, t, in, &request->id, COMMAND_KIND_APPLY, &request->ack,
                  request->specs_n);
    set_meta(&cmd, meta, &request->cause);
    if (request->deployment) {
        cmd.meta.user = request->deployment->user;
        cmd_txn_add_arg(&cmd, "stack", request->deployment->stack);
    }
    for (uint32_t k = 0; k < request->specs_n; k++) {
        const struct service *s = catalog_find_current(&c->context.catalog, request->specs[k].name);
        struct ulid id = s ? s->id : cmd_txn_derive_id(&cmd.id, DERIVED_SERVICE, k);

        cmd_txn_add_service(&cmd, &id);
        cmd_txn_add_arg(&cmd, "service", request->specs[k].name);
        if (request->specs[k].container.image.len)
            cmd_txn_add_arg(&cmd, "image",
                            image_reference_strip_login(
                                image_reference_of(&request->specs[k].container, &cmd.mem)));
    }
    struct apply confined = *request;

    confined.specs = spec_isolation_apply(&c->context.catalog, t, in, request->specs,
                                          request->specs_n, &cmd.mem);
    confined.specs = spec_ownership_record(
        &(struct spec_ownership){
            .catalog = &c->context.catalog, .turn = t, .who = in->permissions, .mem = &cmd.mem},
        confined.specs, confined.specs_n);
    if (cmd_txn_admit(&cmd) && check_rehearsal(&cmd, request))
        execute_apply(&cmd, &confined);
    cmd_txn_deinit(&cmd);
}

void command_apply(struct control *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct apply request;
    struct wire_error err;

    if (apply_decode(&request, in->payload, &mem, &err))
        reply_malformed(t, in, &err);
    else
        command_run_apply(c, t, in, &request, &(struct command_meta){0});
    arena_deinit(&mem);
}

/* -- change -- */

/* Returns the service's autoscaling settings, or NULL if its count is fixed. */
static const struct scale_spec *autoscaling_of(const struct cmd_txn *cmd, const struct service *s)
{
    const struct service_spec *spec = target_spec(&cmd->control->context.catalog, s);

    return spec && spec->scale.max ? &spec->scale : NULL;
}

static bool has_directory_volume(const struct cmd_txn *cmd, const struct service *s)
{
    const struct catalog *c = &cmd->control->context.catalog;
    const struct service_spec *spec = target_spec(c, s);

    return spec_pools_directory(spec) || volumes_directory_of(&c->volumes, spec);
}

static bool scale_service(struct cmd_txn *cmd, const struct service *s,
                          const struct change *request)
{
    const struct scale_spec *scaling = autoscaling_of(cmd, s);
    struct ulid id = s->id;

    if (service_is_per_host(s)) {
        buf_str(&cmd->text, "it runs once on every host: its count cannot be set");
        return false;
    }
    if (request->count > VALIDATE_COUNT_MAX) {
        buf_printf(&cmd->text, "a count is at most %u", VALIDATE_COUNT_MAX);
        return false;
    }
    if (request->count > 1 && has_directory_volume(cmd, s)) {
        buf_str(
            &cmd->text,
            s->replicated && !spec_pools_directory(target_spec(&cmd->control->context.catalog, s))
                ? REPLICAS_ONE_DIRECTORY_TEXT
                : "its data directory has copies or snapshots, which support only one replica: remove those keys first");
        return false;
    }
    if (scaling && (request->count < scaling->min || request->count > scaling->max)) {
        buf_printf(
            &cmd->text,
            "`scale:` in its file allows %u to %u instances, so autoscaling would revert a count of %u",
            scaling->min, scaling->max, request->count);
        return false;
    }
    buf_printf(&cmd->text, BYTES_FMT ": from %u to %u", BYTES_ARG(request->service),
               s->has_count ? service_count_in_effect(s).count : 0, request->count);
    if (request->why.len)
        buf_printf(&cmd->text, ", " BYTES_FMT, BYTES_ARG(request->why));
    else if (scaling)
        buf_str(&cmd->text, "; autoscaling continues from this count");
    cmd_txn_put_count(cmd, &id, request->count, /* every_host= */ false);
    return true;
}

static bool restart_service(struct cmd_txn *cmd, const struct service *s,
                            const struct change *request)
{
    struct ulid id = s->id;
    struct service_row row = s->row;

    if (request->slot.len)
        return restart_instance_in_slot(cmd, s, request);
    if (s->row.desired != DESIRED_RUNNING) {
        buf_str(&cmd->text, "it is stopped: start it");
        return false;
    }
    row.name = request->service;
    row.spec = service_applied_version(s);
    row.healthy_baseline = new_version_health_baseline(cmd, s);
    row.restart_stamp = desired_state_restart_stamp(cmd, s);
    row.forced = row.migrates_for != 0;
    cmd_txn_report(cmd, "restarts", request->service);
    restart_instance_warn(cmd, s);
    cmd_txn_put_service(cmd, &id, &row);
    return true;
}

static bool start_service(struct cmd_txn *cmd, const struct service *s,
                          const struct change *request)
{
    const struct service_spec *spec = target_spec(&cmd->control->context.catalog, s);
    struct ulid id = s->id;

    cmd_txn_report(cmd, s->row.desired == DESIRED_RUNNING ? "not stopped:" : "starts",
                   request->service);
    for (uint32_t k = 0; spec && k < spec->needs_n; k++) {
        const struct service *need = catalog_find(&cmd->control->context.catalog, spec->needs[k]);

        if (!need || !service_is_active(&cmd->control->context.catalog, need))
            buf_printf(&cmd->text, "; it waits for " BYTES_FMT ", which is stopped",
                       BYTES_ARG(spec->needs[k]));
    }
    desired_state_set(cmd, &id, DESIRED_RUNNING);
    return true;
}

static bool change_service(struct cmd_txn *cmd, const struct service *s,
                           const struct change *request)
{
    bool forced = request->kind == COMMAND_KIND_RM && (request->force || request->purge);

    if (!bytes_equal(s->row.name, request->service)) {
        buf_printf(&cmd->text, BYTES_FMT " was renamed to " BYTES_FMT ": use that name",
                   BYTES_ARG(request->service), BYTES_ARG(s->row.name));
        return false;
    }
    if (s->row.desired == DESIRED_REMOVED && !forced) {
        buf_str(&cmd->text, "it is being removed");
        return false;
    }
    if (s->is_job &&
        (request->kind == COMMAND_KIND_SCALE || request->kind == COMMAND_KIND_RESTART)) {
        buf_str(&cmd->text, "it is a job, which runs on its schedule: `kith run` starts a run now");
        return false;
    }
    switch (request->kind) {
    case COMMAND_KIND_SCALE:
        return scale_service(cmd, s, request);
    case COMMAND_KIND_STOP:
    case COMMAND_KIND_RM:
        return desired_state_stop_or_remove(cmd, s, request);
    case COMMAND_KIND_START:
        return start_service(cmd, s, request);
    case COMMAND_KIND_RESTART:
        return restart_service(cmd, s, request);
    case COMMAND_KIND_ROLLBACK:
        return new_version_roll_back(cmd, s, &request->version, request->with_data);
    case COMMAND_KIND_RENAME:
        if (!rename_validate(cmd, s, request->name))
            return false;
        rename_service(cmd, s, request->name);
        return true;
    case COMMAND_KIND_RESIZE:
        return resize_service(cmd, s, request);
    default:
        buf_str(&cmd->text, "this operation does not apply to a service");
        return false;
    }
}

static void write_halt_row(struct cmd_txn *cmd)
{
    struct halt_row row = {.command = cmd->id, .at_ms = cmd->turn->wall_us / KITH_MS};
    struct buf value = {0};

    halt_row_encode(&value, &row);
    (void)context_put(&cmd->control->context, cmd->turn, TABLE_ID_CLUSTER, bytes_str(HALT_KEY),
                      buf_bytes(&value),
                      /* major= */ 0);
    buf_deinit(&value);
}

static void stop_all(struct cmd_txn *cmd, const struct change *request)
{
    struct service *s;

    if (request->daemons) {
        buf_str(&cmd->text,
                "the cluster is stopping: all services, dependents first, then the daemons");
        write_halt_row(cmd);
        return;
    }
    buf_str(&cmd->text, "stops all services, dependents first");
    SERVICES_FOREACH(s, &cmd->control->context.catalog)
    {
        struct ulid id = s->id;

        if (!service_is_active(&cmd->control->context.catalog, s))
            continue;
        if (cmd->services_n < COMMAND_ROW_SERVICES_MAX_ITEMS)
            cmd_txn_add_service(cmd, &id);
        desired_state_set(cmd, &id, DESIRED_STOPPED);
    }
}

/* Returns false, without executing the request, if change_service() is responsible for it. */
static bool execute_cluster_change(struct cmd_txn *cmd, const struct change *request)
{
    switch (request->kind) {
    case COMMAND_KIND_STOP_ALL:
        stop_all(cmd, request);
        cmd_txn_accept(cmd);
        return true;
    case COMMAND_KIND_UNDO:
        if (ulid_is_zero(&request->command))
            write_conflicts_restore(cmd, request->conflict);
        else
            revert_command(cmd, &request->command, request->force);
        return true;
    case COMMAND_KIND_COLLECT:
        stale_rows_collect(cmd);
        return true;
    case COMMAND_KIND_MIGRATE:
        rename_migrate_references(cmd);
        return true;
    default:
        return relocation_execute(cmd, request);
    }
}

static void execute_change(struct cmd_txn *cmd, const struct change *request)
{
    const struct service *s = catalog_find(&cmd->control->context.catalog, request->service);

    if (execute_cluster_change(cmd, request))
        return;
    if (!s && request->kind == COMMAND_KIND_RM && desired_state_remove_leftovers(cmd, request)) {
        cmd_txn_accept(cmd);
        return;
    }
    if (!s) {
        turn_fail(cmd->turn, cmd->in, FAIL_CODE_NOT_FOUND, "there is no service " BYTES_FMT,
                  BYTES_ARG(request->service));
        return;
    }
    cmd_txn_add_service(cmd, &s->id);
    if (!cmd_txn_is_standby_service(cmd, request->service) && change_service(cmd, s, request))
        cmd_txn_accept(cmd);
    else
        cmd_txn_reject(cmd, request->service);
}

static void record_id_arg(struct cmd_txn *cmd, const char *name, const struct ulid *id)
{
    cmd_txn_add_arg(cmd, name, arena_bytes(&cmd->mem, bytes_str(ulid_text(id).s)));
}

static void record_args(struct cmd_txn *cmd, const struct change *request)
{
    if (request->service.len)
        cmd_txn_add_arg(cmd, "service", request->service);
    if (request->kind == COMMAND_KIND_SCALE)
        cmd_txn_add_arg(cmd, "count", bytes_str(arena_printf(&cmd->mem, "%u", request->count)));
    if (request->kind == COMMAND_KIND_UNDO && ulid_is_zero(&request->command))
        cmd_txn_add_arg(cmd, "conflict", write_conflicts_format_id(&cmd->mem, request->conflict));
    if (!ulid_is_zero(&request->command))
        record_id_arg(cmd, "command", &request->command);
    if (request->name.len)
        cmd_txn_add_arg(cmd, "name", request->name);
    if (request->slot.len)
        cmd_txn_add_arg(cmd, "slot", request->slot);
    if (request->node.len)
        cmd_txn_add_arg(cmd, "node", request->node);
    if (request->empty)
        cmd_txn_add_arg(cmd, "empty", bytes_str("true"));
    if (request->kind == COMMAND_KIND_DROP_DATA)
        record_id_arg(cmd, "data", &request->lineage);
    if (request->cascade)
        cmd_txn_add_arg(cmd, "cascade", bytes_str("true"));
    if (request->force)
        cmd_txn_add_arg(cmd, "force", bytes_str("true"));
    if (request->purge)
        cmd_txn_add_arg(cmd, "purge", bytes_str("true"));
    if (request->with_data)
        cmd_txn_add_arg(cmd, "with_data", bytes_str("true"));
    if (request->why.len)
        cmd_txn_add_arg(cmd, "why", request->why);
}

/* Returns the kind to record, which members that run older versions must be able to read. */
static enum command_kind recorded_kind(enum command_kind kind, uint32_t feature)
{
    bool is_apply = kind == COMMAND_KIND_RESIZE || kind == COMMAND_KIND_MIGRATE ||
                    (kind == COMMAND_KIND_ROLLBACK && feature < FEATURE_VERSIONS);

    return is_apply ? COMMAND_KIND_APPLY : kind;
}

void command_run_change(struct control *c, struct turn *t, const struct incoming *in,
                        const struct change *request, const struct command_meta *meta)
{
    uint32_t feature = members_feature_level(c->context.catalog.members);
    enum command_kind kind = recorded_kind(request->kind, feature);
    struct cmd_txn cmd;

    if (kind >= COMMAND_KIND_RENAME && feature < FEATURE_BATCHES) {
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  "some hosts run an earlier version: upgrade them first");
        return;
    }
    cmd_txn_begin(&cmd, c, t, in, &request->id, kind, &request->ack,
                  COMMAND_ROW_SERVICES_MAX_ITEMS);
    set_meta(&cmd, meta, &request->cause);
    cmd.meta.user = request->user;
    record_args(&cmd, request);
    if (cmd_txn_admit(&cmd))
        execute_change(&cmd, request);
    cmd_txn_deinit(&cmd);
}

void command_change(struct control *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct change request;
    struct wire_error err;

    if (change_decode(&request, in->payload, &mem, &err))
        reply_malformed(t, in, &err);
    else
        command_run_change(c, t, in, &request, &(struct command_meta){0});
    arena_deinit(&mem);
}
