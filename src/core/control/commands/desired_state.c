#include "core/control/commands/desired_state.h"

#include "core/control/catalog/name_refs.h"
#include "core/control/catalog/service_names.h"
#include "core/control/commands/relocation.h"
#include "core/control/commands/validate.h"
#include "core/control/control_internal.h"
#include "core/control/placement/removal.h"
#include "core/control/placement/slot_data.h"

uint64_t desired_state_restart_stamp(const struct cmd_txn *cmd, const struct service *s)
{
    uint64_t stamp = 0;

    for (unsigned k = 0; k < 8; k++)
        stamp = stamp << 8 | cmd->id.b[k];
    return stamp > s->row.restart_stamp ? stamp : s->row.restart_stamp + 1;
}

void desired_state_set(struct cmd_txn *cmd, const struct ulid *id, enum desired desired)
{
    const struct service *s = catalog_get(&cmd->control->context.catalog, id);
    struct service_row row = s->row;

    row.name = arena_bytes(&cmd->mem, s->row.name);
    row.spec = service_applied_version(s);
    if (desired == DESIRED_RUNNING && row.desired != DESIRED_RUNNING)
        row.restart_stamp = desired_state_restart_stamp(cmd, s);
    row.desired = desired;
    cmd_txn_put_service(cmd, id, &row);
}

void desired_state_add_service(struct cmd_txn *cmd, const struct service_spec *spec,
                               const struct ulid *id, const struct ulid *spec_id,
                               enum desired desired)
{
    struct service_row row = {.name = spec->name, .spec = *spec_id, .desired = desired};
    struct service_spec new_spec = *spec;

    /* Never adopt another service's data. deploy.c names the directory for stacks. */
    if (!new_spec.stack.name.len)
        new_spec.dir_name = (struct bytes){0};
    cmd_txn_put_spec(cmd, id, spec_id, &new_spec);
    cmd_txn_put_count(cmd, id, spec->count, spec->every_host);
    cmd_txn_put_name(cmd, spec->name, id, /* renamed= */ false);
    cmd_txn_put_service(cmd, id, &row);
    cmd_txn_report(cmd, "created", spec->name);
}

/* ---- stop and remove ---- */

/* Returns the number of data directories dropped. */
static uint32_t purge_data(struct cmd_txn *cmd, struct bytes name)
{
    uint32_t dirs = relocation_drop_all_data(cmd, name);

    if (dirs) {
        buf_printf(&cmd->text, " with %u data director%s", dirs, dirs == 1 ? "y" : "ies");
        cmd->undo_log.why_irreversible = "it removed data";
    }
    return dirs;
}

/* Returns a service that was created with the same name during a partition and lost the name, or NULL. Services that
 * were renamed to this name are excluded, because they have their own history. */
static const struct service *find_duplicate(const struct catalog *c, struct bytes name)
{
    const struct name_ref *m = name_refs_first(c, name);

    while (m && !(bytes_equal(m->service->row.name, name) && service_is_alias(c, m->service) &&
                  !service_names_next(c, &m->service->id, &(struct bytes){0})))
        m = name_refs_next(m);
    return m ? m->service : NULL;
}

/* The duplicates would become active once the name is free. */
static void remove_duplicates(struct cmd_txn *cmd, struct bytes name)
{
    const struct catalog *c = &cmd->control->context.catalog;

    for (const struct service *duplicate = find_duplicate(c, name), *next; duplicate;
         duplicate = next) {
        desired_state_force_remove(cmd, duplicate);
        next = find_duplicate(c, name);
        /* The deletion failed, as it does while this host's clock is ahead. */
        if (next == duplicate)
            break;
    }
}

void desired_state_remove(struct cmd_txn *cmd, struct ulid id)
{
    remove_duplicates(
        cmd, arena_bytes(&cmd->mem, catalog_get(&cmd->control->context.catalog, &id)->row.name));
    desired_state_set(cmd, &id, DESIRED_REMOVED);
}

/* Tells the user where a renamed service's data stays. After the removal, the data cannot be found by the service's
 * last name. */
static void report_data_dir(struct cmd_txn *cmd, const struct ulid *id, struct bytes name)
{
    const struct catalog *c = &cmd->control->context.catalog;
    const struct service_spec *spec = target_spec(c, catalog_get(c, id));

    if (spec && slot_data_is_tracked(spec) && !spec->stack.name.len &&
        !bytes_equal(spec_data_dir(spec), name))
        buf_printf(&cmd->text,
                   " (its data stays under its original name: `kith service rm --purge " BYTES_FMT
                   "`)",
                   BYTES_ARG(spec_data_dir(spec)));
}

static void stop_or_remove_one(struct cmd_txn *cmd, struct ulid id, const struct change *request)
{
    struct context *c = &cmd->control->context;
    struct bytes name = arena_bytes(&cmd->mem, catalog_get(&c->catalog, &id)->row.name);
    bool remove = request->kind == COMMAND_KIND_RM;

    cmd_txn_report(cmd, remove ? "removes" : "stops", name);
    if (remove && request->purge)
        (void)purge_data(cmd, name);
    else if (remove)
        report_data_dir(cmd, &id, name);
    if (remove)
        desired_state_remove(cmd, id);
    else
        desired_state_set(cmd, &id, DESIRED_STOPPED);
    if (remove && request->force)
        removal_delete_service(c, cmd->turn, &id, name);
}

static void print_dependents(struct cmd_txn *cmd, struct graph_ids dependents)
{
    size_t printed = 0;

    for (size_t k = 0; k < dependents.count; k++) {
        struct bytes name =
            catalog_get(&cmd->control->context.catalog, &dependents.ids[k])->row.name;

        if (validate_has_permission(cmd->in->permissions, ACCESS_PERMISSION_SEE, name))
            buf_printf(&cmd->text, "%s " BYTES_FMT, printed++ ? "," : "", BYTES_ARG(name));
    }
    if (printed < dependents.count)
        buf_printf(&cmd->text, "%s services that you may not see", printed ? " and" : "");
}

static bool has_blocking_dependent(const struct cmd_txn *cmd, const struct service *s,
                                   struct graph_ids dependents)
{
    const struct catalog *c = &cmd->control->context.catalog;

    for (size_t k = 0; k < dependents.count; k++) {
        if (validate_dependent_blocks(c, cmd->in->permissions, catalog_get(c, &dependents.ids[k]),
                                      s))
            return true;
    }
    return false;
}

bool desired_state_stop_or_remove(struct cmd_txn *cmd, const struct service *s,
                                  const struct change *request)
{
    bool remove = request->kind == COMMAND_KIND_RM;
    struct graph_ids dependents =
        validate_list_dependents(&cmd->control->context.catalog, s, remove, &cmd->mem);
    struct ulid id = s->id;

    if (!request->cascade && !(remove && request->force) &&
        has_blocking_dependent(cmd, s, dependents)) {
        buf_str(&cmd->text, "needed by");
        print_dependents(cmd, dependents);
        buf_str(&cmd->text, ": stop or remove these first, or include them with --cascade");
        return false;
    }
    for (size_t k = 0; request->cascade && k < dependents.count; k++) {
        if (cmd->services_n + 1 < COMMAND_ROW_SERVICES_MAX_ITEMS)
            cmd_txn_add_service(cmd, &dependents.ids[k]);
        stop_or_remove_one(cmd, dependents.ids[k], request);
    }
    stop_or_remove_one(cmd, id, request);
    if (dependents.count && !request->cascade) {
        buf_str(&cmd->text, "; warning: it is still needed by");
        print_dependents(cmd, dependents);
    }
    return true;
}

/* Deletes a duplicate service, a name without a service, or rows that this version cannot read. */
static bool force_remove_leftovers(struct cmd_txn *cmd, struct bytes name_or_id)
{
    struct context *c = &cmd->control->context;
    struct ulid id;
    bool found_by_name = service_names_find(&c->catalog.names, name_or_id, &id);

    if (!found_by_name && (ulid_parse(&id, name_or_id) || !catalog_get(&c->catalog, &id)))
        return false;
    const struct service *s = catalog_get(&c->catalog, &id);
    struct bytes name = s && s->has_row ? arena_bytes(&cmd->mem, s->row.name) : name_or_id;

    cmd_txn_add_service(cmd, &id);
    cmd_txn_report(cmd, "removes all remaining rows of", name_or_id);
    cmd->undo_log.why_irreversible = "it removed rows that belonged to no valid service";
    removal_delete_service(c, cmd->turn, &id, name);
    return true;
}

bool desired_state_remove_leftovers(struct cmd_txn *cmd, const struct change *request)
{
    bool forced = request->force && force_remove_leftovers(cmd, request->service);

    if (!forced)
        cmd_txn_report(cmd, "removes what is left of", request->service);
    return (request->purge && purge_data(cmd, request->service) > 0) || forced;
}

void desired_state_force_remove(struct cmd_txn *cmd, const struct service *s)
{
    struct ulid id = s->id;

    removal_delete_service(&cmd->control->context, cmd->turn, &id,
                           arena_bytes(&cmd->mem, s->row.name));
}
