#include "core/control/commands/desire.h"

#include "core/control/catalog/mentions.h"
#include "core/control/catalog/names.h"
#include "core/control/commands/relocation.h"
#include "core/control/commands/validate.h"
#include "core/control/control_internal.h"
#include "core/control/placement/hold.h"
#include "core/control/placement/removal.h"

uint64_t desire_next_restart_stamp(const struct draft *cmd, const struct service *s)
{
    uint64_t stamp = 0;

    for (unsigned k = 0; k < 8; k++)
        stamp = stamp << 8 | cmd->id.b[k];
    return stamp > s->row.restart_stamp ? stamp : s->row.restart_stamp + 1;
}

void desire_set_state(struct draft *cmd, const struct ulid *id, enum desired desired)
{
    const struct service *s = catalog_get(&cmd->control->context.catalog, id);
    struct service_row row = s->row;

    row.name = arena_bytes(&cmd->mem, s->row.name);
    row.spec = service_applied_version(s);
    if (desired == DESIRED_RUNNING && row.desired != DESIRED_RUNNING)
        row.restart_stamp = desire_next_restart_stamp(cmd, s);
    row.desired = desired;
    draft_put_service(cmd, id, &row);
}

void desire_create_service(struct draft *cmd, const struct service_spec *spec,
                           const struct ulid *id, const struct ulid *spec_id, enum desired desired)
{
    struct service_row row = {.name = spec->name, .spec = *spec_id, .desired = desired};
    struct service_spec own = *spec;

    /* Never adopt another service's data. deploy.c names the directory for stacks. */
    if (!own.stack.name.len)
        own.folder = (struct bytes){0};
    draft_put_spec(cmd, id, spec_id, &own);
    draft_put_count(cmd, id, spec->count, spec->every_host);
    draft_put_name(cmd, spec->name, id, /* renamed= */ false);
    draft_put_service(cmd, id, &row);
    draft_report(cmd, "created", spec->name);
}

/* ---- stop and remove ---- */

/* Returns the number of data directories dropped. */
static uint32_t purge_data(struct draft *cmd, struct bytes name)
{
    uint32_t dirs = relocation_drop_all(cmd, name);

    if (dirs) {
        buf_printf(&cmd->text, " with %u data director%s", dirs, dirs == 1 ? "y" : "ies");
        cmd->altered.irreversible = "it removed data";
    }
    return dirs;
}

/* Returns a service that was created with the same name during a partition and lost the name, or NULL. Services that
 * were renamed to this name are excluded, because they have their own history. */
static const struct service *find_duplicate(const struct catalog *c, struct bytes name)
{
    const struct mention *m = mentions_first(c, name);

    while (m && !(bytes_equal(m->service->row.name, name) && service_is_alias(c, m->service) &&
                  !names_next_of_renamed(c, &m->service->id, &(struct bytes){0})))
        m = mentions_next(m);
    return m ? m->service : NULL;
}

/* The duplicates would become active once the name is free. */
static void remove_duplicates(struct draft *cmd, struct bytes name)
{
    const struct catalog *c = &cmd->control->context.catalog;

    for (const struct service *duplicate = find_duplicate(c, name), *next; duplicate;
         duplicate = next) {
        desire_remove_now(cmd, duplicate);
        next = find_duplicate(c, name);
        /* The deletion failed, as it does while this host's clock is ahead. */
        if (next == duplicate)
            break;
    }
}

/* Tells the user where a renamed service's data stays. After the removal, the data cannot be found by the service's
 * last name. */
static void report_data_dir(struct draft *cmd, const struct ulid *id, struct bytes name)
{
    const struct catalog *c = &cmd->control->context.catalog;
    const struct service_spec *spec = service_spec(c, catalog_get(c, id));

    if (spec && hold_tracks_data(spec) && !spec->stack.name.len &&
        !bytes_equal(spec_data_dir(spec), name))
        buf_printf(&cmd->text,
                   " (its data stays under its original name: `kith rm --purge " BYTES_FMT "`)",
                   BYTES_ARG(spec_data_dir(spec)));
}

static void stop_or_remove_one(struct draft *cmd, struct ulid id, const struct change *request)
{
    struct context *c = &cmd->control->context;
    struct bytes name = arena_bytes(&cmd->mem, catalog_get(&c->catalog, &id)->row.name);
    bool remove = request->kind == COMMAND_KIND_RM;

    draft_report(cmd, remove ? "removes" : "stops", name);
    if (remove && request->purge)
        (void)purge_data(cmd, name);
    else if (remove)
        report_data_dir(cmd, &id, name);
    if (remove)
        remove_duplicates(cmd, name);
    desire_set_state(cmd, &id, remove ? DESIRED_REMOVED : DESIRED_STOPPED);
    if (remove && request->force)
        removal_delete_service(c, cmd->turn, &id, name);
}

static void print_dependents(struct draft *cmd, struct graph_ids dependents)
{
    size_t named = 0;

    for (size_t k = 0; k < dependents.count; k++) {
        struct bytes name =
            catalog_get(&cmd->control->context.catalog, &dependents.ids[k])->row.name;

        if (validate_is_allowed(cmd->in->permissions, ACCESS_RIGHT_SEE, name))
            buf_printf(&cmd->text, "%s " BYTES_FMT, named++ ? "," : "", BYTES_ARG(name));
    }
    if (named < dependents.count)
        buf_printf(&cmd->text, "%s services that you may not see", named ? " and" : "");
}

static bool is_blocked(const struct draft *cmd, const struct service *s,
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

bool desire_stop_or_remove(struct draft *cmd, const struct service *s, const struct change *request)
{
    bool remove = request->kind == COMMAND_KIND_RM;
    struct graph_ids dependents =
        validate_list_dependents(&cmd->control->context.catalog, s, remove, &cmd->mem);
    struct ulid id = s->id;

    if (!request->cascade && !(remove && request->force) && is_blocked(cmd, s, dependents)) {
        buf_str(&cmd->text, "needed by");
        print_dependents(cmd, dependents);
        buf_str(&cmd->text, ": stop or remove these first, or include them with --cascade");
        return false;
    }
    for (size_t k = 0; request->cascade && k < dependents.count; k++) {
        if (cmd->services_n + 1 < COMMAND_ROW_SERVICES_MAX_ITEMS)
            draft_add_service(cmd, &dependents.ids[k]);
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
static bool force_remove_leftovers(struct draft *cmd, struct bytes name_or_id)
{
    struct context *c = &cmd->control->context;
    struct ulid id;
    bool named = names_find(&c->catalog.names, name_or_id, &id);

    if (!named && (ulid_parse(&id, name_or_id) || !catalog_get(&c->catalog, &id)))
        return false;
    const struct service *s = catalog_get(&c->catalog, &id);
    struct bytes name = s && s->known ? arena_bytes(&cmd->mem, s->row.name) : name_or_id;

    draft_add_service(cmd, &id);
    draft_report(cmd, "removes all remaining rows of", name_or_id);
    cmd->altered.irreversible = "it removed rows that belonged to no valid service";
    removal_delete_service(c, cmd->turn, &id, name);
    return true;
}

bool desire_remove_leftovers(struct draft *cmd, const struct change *request)
{
    bool forced = request->force && force_remove_leftovers(cmd, request->service);

    if (!forced)
        draft_report(cmd, "removes what is left of", request->service);
    return (request->purge && purge_data(cmd, request->service) > 0) || forced;
}

void desire_remove_now(struct draft *cmd, const struct service *s)
{
    struct ulid id = s->id;

    removal_delete_service(&cmd->control->context, cmd->turn, &id,
                           arena_bytes(&cmd->mem, s->row.name));
}
