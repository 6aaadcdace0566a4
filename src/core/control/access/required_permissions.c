#include "core/control/access/required_permissions.h"

#include "core/control/catalog/copy_rows.h"
#include "core/control/catalog/restore_drill.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/snapshot_rows.h"
#include "core/control/catalog/versions.h"
#include "core/control/commands/batches.h"
#include "core/control/commands/command_history.h"
#include "core/control/commands/release_rollback.h"
#include "core/control/commands/validate.h"
#include "core/control/control_internal.h"
#include "core/control/operations/clone_operation.h"
#include "core/control/operations/operation_rows.h"
#include "core/control/requests/find_instance.h"
#include "core/control/requests/retained_requests.h"
#include "core/control/services/bus.h"
#include "core/control/services/bus_series.h"
#include "core/control/stacks/stack_rows.h"
#include "core/wire/frame.h"
#include "core/wire/gen/batch.h"
#include "core/wire/gen/bridge.h"
#include "core/wire/gen/flag.h"
#include "core/wire/gen/health.h"
#include "core/wire/gen/holder.h"
#include "core/wire/gen/image.h"
#include "core/wire/gen/push.h"
#include "core/wire/gen/secret.h"
#include "core/wire/gen/source.h"
#include "core/wire/image_reference.h"

#include <string.h>

static void append_need(struct needs *n, enum access_permission permission,
                        struct access_object object)
{
    if (n->count == n->capacity) {
        struct access_rule *previous = n->items;
        struct need_cause *causes = n->causes;

        n->capacity = n->capacity ? 4 * n->capacity : 4;
        n->items = arena_array(&n->mem, n->capacity, sizeof(*n->items));
        n->causes = arena_array(&n->mem, n->capacity, sizeof(*n->causes));
        if (previous) {
            memcpy(n->items, previous, n->count * sizeof(*previous));
            memcpy(n->causes, causes, n->count * sizeof(*causes));
        }
    }
    n->causes[n->count] = n->cause;
    n->items[n->count++] = (struct access_rule){permission, object};
}

/* For `read` and `run`, also requires the permission on the service's current name, so that a previous name or an id
 * cannot bypass its rules. `write` is exempt, because instances keep reporting under the name that they were started
 * with. */
void needs_add(struct needs *n, enum access_permission permission, struct access_object object)
{
    bool guarded = object.kind == OBJECT_KIND_SERVICE && !object.prefix &&
                   (permission == ACCESS_PERMISSION_READ || permission == ACCESS_PERMISSION_RUN);
    const struct service *s =
        guarded ? catalog_resolve(&n->control->context.catalog, object.name) : NULL;

    append_need(n, permission, object);
    if (s && !bytes_equal(s->row.name, object.name))
        append_need(n, permission, authority_object(OBJECT_KIND_SERVICE, s->row.name));
}

void needs_add_owner(struct needs *n, enum object_kind kind, struct bytes name)
{
    n->cause.is_owner = true;
    needs_add(n, ACCESS_PERMISSION_RUN, authority_object(kind, name));
    n->cause.is_owner = false;
}

void needs_add_this_host(struct needs *n, enum access_permission permission, enum object_kind kind)
{
    const struct context *c = &n->control->context;

    needs_add(n, permission, authority_object(kind, node_name(&c->catalog, &c->self)));
}

/* ---- resolving user-supplied names ---- */

/* Returns the text before the first slash, and sets *rest to the text after it. */
static struct bytes split_at_slash(struct bytes text, struct bytes *rest)
{
    const uint8_t *slash = text.len ? memchr(text.data, '/', text.len) : NULL;
    size_t len = slash ? (size_t)(slash - text.data) : text.len;

    *rest = slash ? bytes_of(slash + 1, text.len - len - 1) : (struct bytes){0};
    return bytes_of(text.data, len);
}

/* Resolves SERVICE, SERVICE/SLOT or an instance id to a service name. */
static struct bytes resolve_service_name(const struct needs *n, struct bytes what)
{
    const struct instance *i = find_instance(&n->control->context, what);
    struct failed_instance failed;
    struct bytes slot;
    const struct service *s = i ? i->service : NULL;

    if (!s && version_find_failed(n->turn->state, what, &failed))
        s = catalog_get(&n->control->context.catalog, &failed.service);
    return s ? s->row.name : split_at_slash(what, &slot);
}

static struct bytes resolve_node_name(const struct needs *n, struct bytes name_or_id)
{
    const struct member *m = members_find(n->control->context.catalog.members, name_or_id);

    return m && m->row ? m->row->name : name_or_id;
}

/* ---- services ---- */

/* The functions with this signature are named by `permission` in proto/. Each adds the permissions that its decoded
 * request needs. */
static void apply(struct needs *n, const void *request)
{
    const struct apply *r = request;

    needs_add_apply(n, r);
    needs_add_outside_release(n, r);
    if (!r->specs_n) /* even a rejected apply is recorded */
        NEED_ALL(RUN, SERVICE);
}

/* It also runs the services of the stack that the request omits. */
static void start_rehearsal(struct needs *n, const void *request)
{
    const struct start_rehearsal *r = request;

    apply(n,
          &(struct apply){.specs = r->specs, .specs_n = r->specs_n, .deployment = &r->deployment});
    NEED(RUN, STACK, r->deployment.stack);
}

static void plan(struct needs *n, const void *request)
{
    const struct get_plan *r = request;

    apply(n,
          &(struct apply){.specs = r->specs, .specs_n = r->specs_n, .deployment = &r->deployment});
}

/* A snapshot includes all volumes of the copy set: the volumes that are replicated together. */
static void require_for_copy_set(struct needs *n, const struct volume *v)
{
    const struct volumes *all = &n->control->context.catalog.volumes;

    for (uint32_t k = 0; v && k < all->count; k++) {
        if (copy_set_has(v, &all->items[k]))
            needs_add_volume(n, all->items[k].name, (struct bytes){0});
    }
}

static void require_for_data_rollback(struct needs *n, struct bytes service)
{
    const struct catalog *c = &n->control->context.catalog;
    const struct service *s = catalog_find(c, service);

    if (n->in_batch) /* earlier steps of the batch may change the volumes */
        NEED_ALL(RUN, ANY);
    else if (s)
        require_for_copy_set(n, snapshot_volume_of(c, target_spec(c, s)));
}

static void change(struct needs *n, const void *request)
{
    const struct change *r = request;

    switch (r->kind) {
    case COMMAND_KIND_DRAIN:
    case COMMAND_KIND_UNDRAIN:
        NEED(RUN, NODE, resolve_node_name(n, r->node));
        return;
    case COMMAND_KIND_REBALANCE:
        NEED_ALL(RUN, CLUSTER);
        return;
    case COMMAND_KIND_SCALE:
    case COMMAND_KIND_STOP:
    case COMMAND_KIND_START:
    case COMMAND_KIND_RESTART:
    case COMMAND_KIND_RM:
    case COMMAND_KIND_ROLLBACK:
    case COMMAND_KIND_MOVE:
    case COMMAND_KIND_DROP_DATA:
    case COMMAND_KIND_RESIZE:
        NEED(RUN, SERVICE, r->service);
        if (r->cascade)
            NEED_ALL(RUN, SERVICE);
        if (r->kind == COMMAND_KIND_ROLLBACK)
            needs_add_rollback(n, r->service, &r->version);
        if (r->with_data)
            require_for_data_rollback(n, r->service);
        return;
    case COMMAND_KIND_RENAME:
        NEED(RUN, SERVICE, r->service);
        NEED(RUN, SERVICE, r->name);
        if (bytes_starts(r->name, bytes_str(SYSTEM_SERVICE_PREFIX)))
            NEED_ALL(RUN, ANY);
        return;
    default: /* stop_all, undo, collect and migrate, which may affect any row */
        NEED_ALL(RUN, ANY);
    }
}

static void release_rollback(struct needs *n, const void *request)
{
    const struct roll_back_release *r = request;
    struct release_rollback plan;

    NEED(RUN, STACK, r->stack);
    if (r->with_data)
        needs_add_beyond_release(n, r->stack, r->stack, "replacing its data");
    if (release_rollback_prepare(&plan, &n->control->context, n->turn, r, &n->mem))
        return;
    apply(n, &plan.request);
    for (uint32_t k = 0; plan.snapshots && k < plan.request.specs_n; k++) {
        if (!ulid_is_zero(&plan.snapshots[k]))
            require_for_data_rollback(n, plan.request.specs[k].name);
    }
}

/* It restores the previous versions, which may have what an administrator's deploy has taken away. */
static void release_cancel(struct needs *n, const void *request)
{
    const struct cancel_release *r = request;
    const struct release_row *open = release_read_newest(n->turn->state, r->stack, &n->mem);

    NEED(RUN, STACK, r->stack);
    if (!open || !release_is_open(open))
        return;
    struct service_spec *specs = arena_array(&n->mem, open->services_n, sizeof(*specs));
    struct apply restored = {.specs = specs};

    for (uint32_t k = 0; k < open->services_n; k++) {
        const struct release_service *e = &open->services[k];
        const struct service_spec *spec =
            version_spec(n->turn->state, &e->id, &e->previous_version, &n->mem);

        if (spec && (e->role == RELEASE_ROLE_REMOVED || release_service_is_changed(e)))
            specs[restored.specs_n++] = *spec;
    }
    needs_add_apply(n, &restored);
}

/* The service gets this name only during the batch, so the fields that the rollback would restore cannot be checked
 * now. */
static void require_for_late_rollback(struct needs *n, struct bytes service)
{
    n->cause = (struct need_cause){
        .service = service,
        .reason = "a rollback under a name that it gets only later: roll back after the batch"};
    NEED_ALL(RUN, ANY);
    n->cause = (struct need_cause){0};
}

static void batch(struct needs *n, const void *request)
{
    const struct submit_batch *r = request;

    n->in_batch = true;
    for (uint32_t i = 0; i < r->steps_n; i++) {
        const struct batch_step *step = &r->steps[i];

        if (step->change)
            change(n, step->change);
        else
            apply(n, &(struct apply){.specs = step->specs, .specs_n = step->specs_n});
        if (step->change && step->change->kind == COMMAND_KIND_ROLLBACK &&
            !batch_step_service(&n->control->context.catalog, r, i))
            require_for_late_rollback(n, step->change->service);
    }
    if (!r->steps_n)
        NEED_ALL(RUN, SERVICE);
}

/* A cancellation may undo any command of the batch. */
static void batch_cancellation(struct needs *n, const void *request)
{
    const struct cancel_batch *r = request;
    struct batch_row row;

    if (batch_read(n->turn->state, &r->batch, &row, &n->mem))
        batch(n, &row.batch);
    else
        NEED_ALL(SEE, CLUSTER);
}

/* `kith instance move --wait` follows its command, which names only the service and hosts. */
static void commands(struct needs *n, const void *request)
{
    const struct get_commands *r = request;
    const struct service *s = NULL;
    struct command_row row;

    if (command_read(n->turn->state, &r->id, &row, &n->mem) && row.kind == COMMAND_KIND_MOVE &&
        row.services_n == 1)
        s = catalog_get(&n->control->context.catalog, &row.services[0]);
    if (s && s->has_row && validate_has_permission(n->caller, ACCESS_PERMISSION_RUN, s->row.name))
        NEED(RUN, SERVICE, s->row.name);
    else
        NEED_ALL(SEE, CLUSTER);
}

/* Hosts of an earlier release ignore the stack of a request. */
static void add_log_owner(struct needs *n, struct bytes service, struct bytes stack)
{
    if (!service.len)
        NEED_ALL(READ, SERVICE);
    else if (!stack.len ||
             members_feature_level(n->control->context.catalog.members) < FEATURE_STACK_LOGS)
        NEED(READ, SERVICE, service);
    if (stack.len)
        NEED(READ, STACK, stack);
}

/* If the request names a host, that host checks that the output belongs to the named service. An earlier release
 * does not check, but serves only the instances that the cluster lists. */
static void logs(struct needs *n, const void *request)
{
    const struct get_logs *r = request;
    struct bytes service = resolve_service_name(n, r->instance);
    bool is_listed = !bytes_equal(service, r->instance);

    if (ulid_is_zero(&r->node) || is_listed)
        NEED(READ, SERVICE, service);
    if (!ulid_is_zero(&r->node))
        add_log_owner(n, r->service, r->stack);
}

static void stored_logs(struct needs *n, const void *request)
{
    const struct list_logs *r = request;
    struct bytes slot;
    struct ulid instance;

    add_log_owner(n, log_list_parse_target(&n->control->context, r->target, &slot, &instance),
                  r->stack);
}

static void exec(struct needs *n, const void *request)
{
    const struct exec *r = request;

    if (r->dashboard) /* the HTTP server checks the token of each request in the stream */
        return;
    if (r->daemon) /* a permission on a service that happens to be named kithd must not suffice */
        NEED_ALL(RUN, AGENT);
    else
        NEED(RUN, SERVICE, resolve_service_name(n, r->instance));
    if (r->connect)
        needs_add_port_forward(n, r->instance, r->connect);
    if (r->command)
        needs_add_exec_command(n, r->instance, r->command);
}

static void check_now(struct needs *n, const void *request)
{
    NEED(WRITE, SERVICE, resolve_service_name(n, ((const struct check_now *)request)->target));
}

/* The full list is filtered instead. A request for one service gets an explicit refusal. */
static void services(struct needs *n, const void *request)
{
    struct bytes name = ((const struct get_services *)request)->service;
    const struct service *s = catalog_resolve(&n->control->context.catalog, name);

    if (name.len)
        NEED(SEE, SERVICE, s ? s->row.name : name);
}

static void why(struct needs *n, const void *request)
{
    NEED(SEE, SERVICE, resolve_service_name(n, ((const struct get_why *)request)->target));
}

/* The health score of a host or of the cluster reveals information about all services. */
static void health(struct needs *n, const void *request)
{
    const struct catalog *catalog = &n->control->context.catalog;
    struct bytes subject = ((const struct get_health *)request)->subject;

    if (!subject.len ||
        (!catalog_find(catalog, subject) && members_find(catalog->members, subject)))
        NEED_ALL(SEE, CLUSTER);
    else
        NEED(SEE, SERVICE, resolve_service_name(n, subject));
}

static void history(struct needs *n, const void *request)
{
    const struct get_history *r = request;

    for (uint32_t i = 0; i < r->series_n; i++) {
        struct bytes rest, kind = split_at_slash(r->series[i], &rest),
                           name = split_at_slash(rest, &rest);
        bool bus = bus_series_matches(r->series[i]),
             is_exact = name.len && !memchr(name.data, '*', name.len);
        enum object_kind object_kind = bus ? OBJECT_KIND_STREAM : OBJECT_KIND_SERVICE;

        if (bus || bytes_equal_str(kind, "service") || bytes_equal_str(kind, "instance"))
            needs_add(n, ACCESS_PERMISSION_SEE,
                      is_exact ? authority_object(object_kind, name)
                               : authority_wildcard(object_kind));
        else
            NEED_ALL(SEE, CLUSTER);
        if (bytes_equal_str(kind, "*") &&
            catalog_find(&n->control->context.catalog, bytes_str(BUS_SERVICE)))
            NEED_ALL(SEE, STREAM);
    }
    if (!r->series_n)
        NEED_ALL(SEE, CLUSTER);
}

/* With a service, the response holds that service's permanent bus key. Without one it holds the unrestricted key,
 * which a token holder never receives. */
static void bus(struct needs *n, const void *request)
{
    const struct get_bus *r = request;
    const struct catalog *catalog = &n->control->context.catalog;
    const struct service *s = catalog_find(catalog, r->service);
    const struct service_spec *spec = s ? target_spec(catalog, s) : NULL;

    if (spec)
        needs_add_bus_key(n, spec);
    else if (r->service.len || !n->caller->token)
        NEED_ALL(RUN, ANY);
}

static void bus_key(struct needs *n, const void *request)
{
    const struct get_bus_key *r = request;

    for (uint32_t i = 0; i < r->required_n; i++)
        needs_add(n, r->required[i].permission, r->required[i].object);
}

static void change_volume(struct needs *n, const void *request)
{
    const struct change_volume *r = request;

    if (r->anonymous.len) /* in the directory of a process, it could be a link to any path */
        NEED_ALL(RUN, NODE);
    if (r->name.len)
        needs_add_volume(n, r->name, r->stack);
    if (r->from.len) /* a clone exposes the source's data */
        needs_add_volume(n, r->from, (struct bytes){0});
    if (r->stack.len || !r->name.len)
        NEED(RUN, STACK, r->stack);
}

/* A restore is refused unless its target has the same owner. An adoption may expose files of any service. */
static void manage_data(struct needs *n, const void *request)
{
    const struct manage_data *r = request;
    struct retained_info data = {0};

    if (r->action == DATA_ACTION_ACKNOWLEDGE || r->action == DATA_ACTION_THAW) {
        const struct volume *v = volumes_find(&n->control->context.catalog.volumes, r->name);

        if (v)
            data = (struct retained_info){.stack = v->stack, .owner = v->service};
    } else if (r->action == DATA_ACTION_EXPORT && ulid_is_zero(&r->retained)) {
        data = retained_requests_describe_volume(&n->control->context.catalog, r->name, &n->mem);
    } else if (r->action != DATA_ACTION_ADOPT) {
        data = retained_requests_describe(&n->control->context.catalog, &r->retained, &n->mem);
    }
    if (data.stack.len)
        needs_add_owner(n, OBJECT_KIND_STACK, data.stack);
    else if (data.owner.len)
        needs_add_owner(n, OBJECT_KIND_SERVICE, data.owner);
    else
        NEED_ALL(RUN, SERVICE);
}

static void change_volume_snapshot(struct needs *n, const void *request)
{
    const struct change_volume_snapshot *r = request;

    needs_add_volume(n, r->volume, (struct bytes){0});
    require_for_copy_set(n, volumes_find(&n->control->context.catalog.volumes, r->volume));
}

static void get_volume_snapshots(struct needs *n, const void *request)
{
    const struct get_volume_snapshots *r = request;
    const struct volume *v = volumes_find(&n->control->context.catalog.volumes, r->volume);

    if (v && v->stack.len)
        NEED(SEE, STACK, v->stack);
    else if (v && v->service.len)
        NEED(SEE, SERVICE, v->service);
    else
        NEED_ALL(SEE, SERVICE);
}

static void get_backups(struct needs *n, const void *request)
{
    const struct get_backups *r = request;

    if (r->service.len)
        NEED(READ, SERVICE, r->service);
}

/* A previous name resolves to the service's current name. `from` is checked as given, because the repository uses
 * that name. */
static void require_for_backup_source(struct needs *n, enum access_permission permission,
                                      struct bytes service, struct bytes from)
{
    const struct catalog *c = &n->control->context.catalog;
    const struct service *s = catalog_find(c, service);
    struct bytes origin = restore_drill_origin(s ? target_spec(c, s) : NULL);

    needs_add(n, permission, authority_object(OBJECT_KIND_SERVICE, s ? s->row.name : service));
    if (origin.len) /* a restore drill may use the backup target and password of its origin */
        needs_add(n, permission,
                  authority_object(OBJECT_KIND_SERVICE, arena_bytes(&n->mem, origin)));
    if (from.len)
        needs_add(n, permission, authority_object(OBJECT_KIND_SERVICE, from));
}

static void get_snapshots(struct needs *n, const void *request)
{
    const struct get_snapshots *r = request;

    require_for_backup_source(n, ACCESS_PERMISSION_READ, r->service, r->from);
}

/* Other services that mount the same volumes are paused or stopped. */
static void require_for_backup_volumes(struct needs *n, struct bytes service)
{
    const struct catalog *c = &n->control->context.catalog;
    const struct service *s = catalog_find(c, service);
    const struct service_spec *spec = s ? target_spec(c, s) : NULL;

    if (!spec)
        return;
    VOLUME_MOUNTS_FOREACH (m, spec) {
        if (!m->read_only)
            needs_add_volume(n, arena_bytes(&n->mem, m->volume), spec->stack.name);
    }
}

static void start_backup(struct needs *n, const void *request)
{
    const struct start_backup *r = request;

    require_for_backup_source(n, ACCESS_PERMISSION_RUN, r->service, (struct bytes){0});
    require_for_backup_volumes(n, r->service);
}

static void manage_backups(struct needs *n, const void *request)
{
    const struct manage_backups *r = request;

    start_backup(n, &(struct start_backup){.service = r->service});
    /* These lock another cluster, or the holders of the password, out of the repository. */
    if (r->action == BACKUP_ACTION_ADOPT || r->action == BACKUP_ACTION_REKEY)
        NEED_ALL(RUN, NODE);
    if (r->action == BACKUP_ACTION_REKEY)
        NEED_ALL(READ, SERVICE);
}

static void hold_for_restore(struct needs *n, const void *request)
{
    const struct hold_for_restore *r = request;

    if (r->stack.len)
        NEED(RUN, STACK, r->stack);
    else
        start_backup(n, &(struct start_backup){.service = r->service});
}

static void restore_backup(struct needs *n, const void *request)
{
    const struct restore_backup *r = request;

    require_for_backup_source(n, ACCESS_PERMISSION_RUN, r->service, r->from);
    require_for_backup_volumes(n, r->service);
}

static void restore_backup_file(struct needs *n, const void *request)
{
    const struct restore_backup_file *r = request;

    restore_backup(n, &(struct restore_backup){.service = r->service});
}

/* A recovery replaces the tied volumes together. */
static void require_for_restore(struct needs *n, const struct start_restore *r,
                                struct bytes service)
{
    const struct catalog *c = &n->control->context.catalog;
    const struct service *s = r->lost ? catalog_find(c, service) : NULL;
    const struct service_spec *spec = s ? serving_spec(c, s) : NULL;
    const struct mount_spec *m = spec ? volumes_next_mount(spec, NULL) : NULL;
    struct volume_group group = m ? volumes_group(c, m->volume, &n->mem) : (struct volume_group){0};

    restore_backup(n, &(struct restore_backup){.service = service, .from = r->from});
    for (uint32_t k = 0; k < group.names_n; k++) {
        if (volumes_find(&c->volumes, group.names[k]))
            needs_add_volume(n, arena_bytes(&n->mem, group.names[k]), (struct bytes){0});
    }
}

/* An operation's own requests are not checked, so its start needs the permissions of them all. */
static void start_restore(struct needs *n, const void *request)
{
    const struct start_restore *r = request;
    const struct catalog *c = &n->control->context.catalog;
    const struct service *s;

    if (r->service.len) {
        require_for_restore(n, r, r->service);
        return;
    }
    needs_add(n, r->lost ? ACCESS_PERMISSION_RUN : ACCESS_PERMISSION_SEE,
              authority_object(OBJECT_KIND_STACK, r->stack));
    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *spec = s->has_backup ? target_spec(c, s) : NULL;

        /* The ownership row and the specification may arrive at different times. */
        if (spec &&
            (bytes_equal(spec->stack.name, r->stack) ||
             bytes_equal(stack_owner(c->state, STACK_SERVICE, s->row.name, &n->mem), r->stack)))
            require_for_restore(n, r, s->row.name);
    }
}

/* The handlers of this request and the next check their `apply` too. */
static void start_drill(struct needs *n, const void *request)
{
    const struct start_drill *r = request;

    require_for_backup_source(n, ACCESS_PERMISSION_RUN, r->service, r->from);
}

static void deploy_restored(struct needs *n, const void *request)
{
    const struct deployment *d = ((const struct deploy_restored *)request)->apply.deployment;

    NEED(RUN, STACK, d ? d->stack : (struct bytes){0});
}

static void start_clone(struct needs *n, const void *request)
{
    const struct start_clone *r = request;
    const struct volumes *all = &n->control->context.catalog.volumes;

    NEED(RUN, STACK, r->stack);
    NEED(RUN, STACK, r->from);
    for (uint32_t k = 0; k < all->count; k++) {
        const struct volume *v = &all->items[k];
        struct bytes name = bytes_equal(v->stack, r->from)
                                ? clone_operation_name_clone(r, v->name, &n->mem)
                                : (struct bytes){0};

        if (!name.len)
            continue;
        needs_add_volume(n, name, r->stack);
        require_for_copy_set(n, v);
    }
}

static void cancel_operation(struct needs *n, const void *request)
{
    const struct cancel_operation *r = request;
    const struct operation_row *row = operation_rows_find(n->turn->state, &r->id, &n->mem);

    if (!row)
        NEED_ALL(SEE, CLUSTER);
    else if (row->kind == OPERATION_KIND_REBOOT)
        NEED_ALL(RUN, CLUSTER);
    else if (row->kind == OPERATION_KIND_REHEARSAL &&
             authority_only_releases(n->caller, row->stack))
        NEED(READ, STACK, row->stack); /* a deploy token may also start one */
    else if (row->service.len)
        needs_add_owner(n, OBJECT_KIND_SERVICE, row->service);
    else
        needs_add_owner(n, OBJECT_KIND_STACK, row->stack);
}

/* A client that may deploy a service could read its mounts anyway. */
static void inspect_mounts(struct needs *n, const void *request)
{
    const struct inspect_mounts *r = request;

    if (r->spec)
        needs_add_apply(n, &(struct apply){.specs = r->spec, .specs_n = 1});
}

static void place_by_paths(struct needs *n, const void *request)
{
    const struct place_by_paths *r = request;

    needs_add_apply(n, &(struct apply){.specs = r->specs, .specs_n = r->specs_n});
}

static void put_blob(struct needs *n, const void *request)
{
    const struct put_blob *r = request;

    if (r->stack.len)
        NEED(RUN, STACK, r->stack);
    else if (r->service.len)
        NEED(RUN, SERVICE, r->service);
    else
        NEED_ALL(RUN, SERVICE);
}

/* Hosts read images with their own credentials, so resolving an image needs the same permissions as running it. */
static void resolve_images(struct needs *n, const void *request)
{
    const struct resolve_images *r = request;

    put_blob(n, &(struct put_blob){.stack = r->stack, .service = r->service});
    for (uint32_t i = 0; i < r->references_n; i++) {
        if (bytes_starts(r->references[i], bytes_str("oci:")))
            NEED_ALL(RUN, NODE);
    }
}

static void get_pushed(struct needs *n, const void *request)
{
    const struct get_pushed *r = request;

    put_blob(n, &(struct put_blob){.stack = r->stack, .service = r->service});
    for (uint32_t i = 0; i < r->names_n; i++)
        needs_add_pushed_image(n, r->names[i]);
}

/* A cluster-wide tag determines the image for the services of every team. */
static void require_for_image_change(struct needs *n, struct bytes reference)
{
    if (image_reference_owner(reference).name.len) {
        needs_add_pushed_image(n, reference);
        return;
    }
    NEED_ALL(RUN, SERVICE);
    NEED_ALL(RUN, STACK);
}

static void push_image(struct needs *n, const void *request)
{
    require_for_image_change(n, ((const struct push_image *)request)->reference);
}

static void put_layer(struct needs *n, const void *request)
{
    require_for_image_change(n, ((const struct put_layer *)request)->reference);
}

static void untag_image(struct needs *n, const void *request)
{
    require_for_image_change(n, ((const struct untag_image *)request)->reference);
}

/* ---- other requests ---- */

static void put_flags(struct needs *n, const void *request)
{
    const struct put_flags *r = request;

    for (uint32_t i = 0; i < r->flags_n; i++)
        NEED(WRITE, FLAG, r->flags[i].name);
}

/* With `configured_only`, the request asks for the rules as users applied them. That needs `read`, because the
 * receivers' addresses may be secret. */
static void alert_rules(struct needs *n, const void *request)
{
    bool put = ((const struct get_alert_rules *)request)->configured_only;

    needs_add(n, put ? ACCESS_PERMISSION_READ : ACCESS_PERMISSION_SEE,
              authority_wildcard(OBJECT_KIND_CLUSTER));
}

/* Conflicts expose the losing values. */
static void conflicts(struct needs *n, const void *request)
{
    (void)request;
    NEED_ALL(READ, CLUSTER);
    NEED_ALL(READ, KEY);
    NEED_ALL(READ, SERVICE);
    NEED_ALL(READ, FLAG);
    NEED_ALL(SEE, SECRET);
}

/* Any caller may query its own permissions, and revoke its own token. */
static void ask_may(struct needs *n, const void *request)
{
    if (((const struct check_permission *)request)->principal.len)
        NEED_ALL(READ, ACCESS);
}

/* A user who may deploy a stack can read its secret variables, so a copy reveals nothing more. */
static void change_variables(struct needs *n, const void *request)
{
    const struct change_variables *r = request;

    needs_add(n, ACCESS_PERMISSION_RUN, authority_object(OBJECT_KIND_STACK, r->stack));
    if (r->from.len)
        needs_add(n, ACCESS_PERMISSION_RUN, authority_object(OBJECT_KIND_STACK, r->from));
}

static void revoke_token(struct needs *n, const void *request)
{
    if (((const struct revoke_token *)request)->token.len)
        NEED_ALL(GRANT, ACCESS);
}

/* ---- dispatch ---- */

/* The `permission` of a message in proto/. */
struct request_permission {
    enum wire_kind kind;
    enum { SCOPE_NONE, SCOPE_ALL, SCOPE_HOST, SCOPE_NAMED, SCOPE_FUNCTION } scope;
    enum access_permission right;
    enum object_kind object;
    size_t name_at; /* SCOPE_NAMED: the offset of the field that names the object */
    void (*find)(struct needs *n, const void *request); /* SCOPE_FUNCTION */
};

#include "core/wire/gen/permissions.inc"

static enum needs_result read_request(struct needs *n, const struct request_permission *p,
                                      const struct incoming *in, struct wire_error *err)
{
    const struct wire_struct *type = frame_kind(p->kind)->type;
    uint8_t *request = arena_alloc(&n->mem, type->size);

    if (wire_decode(request, type, in->payload, &n->mem, err) != 0)
        return NEEDS_MALFORMED;
    if (p->scope == SCOPE_FUNCTION)
        p->find(n, request);
    else
        needs_add(n, p->right, authority_object(p->object, wire_load_bytes(request + p->name_at)));
    return NEEDS_FOUND;
}

enum needs_result needs_collect(struct needs *n, const struct incoming *in, struct wire_error *err)
{
    const struct request_permission *p = permissions;
    const struct request_permission *end = p + sizeof(permissions) / sizeof(permissions[0]);

    while (p < end && p->kind != in->envelope->kind)
        p++;
    if (p == end) {
        NEED_ALL(GRANT, ANY);
        return NEEDS_UNDECLARED;
    }
    if (p->scope == SCOPE_ALL)
        needs_add(n, p->right, authority_wildcard(p->object));
    else if (p->scope == SCOPE_HOST)
        needs_add_this_host(n, p->right, p->object);
    else if (p->scope != SCOPE_NONE)
        return read_request(n, p, in, err);
    return NEEDS_FOUND;
}
