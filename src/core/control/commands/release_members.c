#include "core/control/commands/release_members.h"

#include "core/control/catalog/name_refs.h"
#include "core/control/catalog/versions.h"
#include "core/control/commands/deploy.h"
#include "core/control/commands/desired_state.h"
#include "core/control/commands/release_revert.h"
#include "core/control/control_internal.h"
#include "core/state/hash.h"

#include <string.h>

/* Well within the time for which commands are kept, since they prove that a user has removed a service. */
#define RESTORE_TIME (KITH_HOUR * 24 * 7)

static bool removes_service(const struct command_row *command, const struct release_service *e)
{
    for (uint32_t k = 0; k < command->changes_n; k++) {
        const struct property_change *change = &command->changes[k];

        if (change->property == PROPERTY_KIND_DESIRED && change->to.number == DESIRED_REMOVED &&
            bytes_equal(change->from.text, e->name))
            return true;
    }
    for (uint32_t k = 0; k < command->services_n && command->kind == COMMAND_KIND_RM; k++) {
        if (ulid_equal(&command->services[k], &e->id))
            return true;
    }
    return false;
}

static bool may_user_have_removed(struct cmd_txn *cmd, const struct release_row *since,
                                  const struct release_service *e)
{
    bool removed = hlc_wall_us(since->hlc) + RESTORE_TIME < cmd->turn->wall_us;
    struct arena mem = {0};

    for (struct row row = {0}; !removed && state_walk(cmd->turn->state, TABLE_ID_COMMAND, &row);) {
        struct command_row command;
        struct wire_error err;
        struct ulid id;

        memcpy(id.b, row.key.data, sizeof(id.b));
        removed = row.version.minor > since->hlc &&
                  !command_row_decode(&command, row.value, &mem, &err) &&
                  removes_service(&command, e) &&
                  !release_read(cmd->turn->state, since->stack, &id, &mem);
        arena_reset(&mem);
    }
    arena_deinit(&mem);
    return removed;
}

/* Every host derives the same id. A deleted one cannot be used again. */
static struct ulid choose_id(const struct cmd_txn *cmd, struct bytes name)
{
    struct ulid id;
    uint32_t index = (uint32_t)hash64(name);

    do
        id = cmd_txn_derive_id(&cmd->id, DERIVED_RESTORED, index++);
    while (state_get_any(cmd->turn->state, TABLE_ID_SERVICE, ulid_bytes(&id)));
    return id;
}

/* Creates a service of `r` again if it was removed, or is being removed. Returns whether it did. */
static bool restore_service(struct cmd_txn *cmd, const struct release_row *r,
                            const struct release_service *e)
{
    const struct service *s = catalog_find_current(&cmd->control->context.catalog, e->name);
    bool is_orphan = e->role == RELEASE_ROLE_REMOVED;
    const struct ulid *version = is_orphan ? &e->previous_version : &e->version;

    if (s && s->row.desired != DESIRED_REMOVED)
        return false;
    const struct service_spec *spec = version_spec(cmd->turn->state, &e->id, version, &cmd->mem);

    if (!spec || cmd_txn_is_standby_service(cmd, e->name) || may_user_have_removed(cmd, r, e))
        return false;
    struct ulid id = choose_id(cmd, e->name);

    if (s)
        desired_state_force_remove(cmd, s);
    desired_state_add_service(cmd, spec, &id, version,
                              is_orphan && e->was_stopped ? DESIRED_STOPPED : DESIRED_RUNNING);
    cmd_txn_put_count(cmd, &id, is_orphan ? e->previous_count : e->count, spec->every_host);
    deploy_rejoin_stack(cmd, &id, spec);
    return true;
}

/* A release inherits the orphans of an unfinished one, which the target may have removed meanwhile. */
static bool is_removed_by(const struct release_row *target, const struct release_service *e)
{
    const struct release_service *own = release_find_service(target, e->name);

    return own && own->role == RELEASE_ROLE_REMOVED && ulid_equal(&own->id, &e->id);
}

static bool restore_services(struct cmd_txn *cmd, const struct release_row *target,
                             const struct release_row *r, enum release_role role)
{
    const struct catalog *c = &cmd->control->context.catalog;
    bool restored = false;

    for (uint32_t k = 0; k < r->services_n; k++) {
        if (r->services[k].role == role && !is_removed_by(target, &r->services[k]))
            restored |= restore_service(cmd, r, &r->services[k]);
    }
    /* Only now is it known which of them others wait for. */
    for (uint32_t k = 0; k < r->services_n && restored; k++) {
        const struct service *s = catalog_find_current(c, r->services[k].name);

        if (r->services[k].role == role && name_refs_is_migration(c, s))
            release_skip_migration(cmd, s, r->fallback_order);
    }
    return restored;
}

static bool has_orphans(const struct release_row *r)
{
    for (uint32_t k = 0; k < r->services_n; k++) {
        if (r->services[k].role == RELEASE_ROLE_REMOVED)
            return true;
    }
    return false;
}

void release_members_reconcile(struct cmd_txn *cmd, const struct release_row *newest)
{
    const struct catalog *c = &cmd->control->context.catalog;
    const struct state *state = cmd->turn->state;
    const struct release_row *target = release_read_target(state, newest->stack, &cmd->mem);
    struct stack_names names = stack_list_owned(state, STACK_SERVICE, newest->stack, &cmd->mem);

    if (!target)
        return;
    /* The failed release knows best what its orphans were, unless a concurrent one has succeeded. */
    if (target->order == newest->fallback_order)
        (void)restore_services(cmd, target, newest, RELEASE_ROLE_REMOVED);
    /* A stopped service can still be examined, but it keeps the names that its predecessor needs back. */
    bool removes =
        restore_services(cmd, target, target, RELEASE_ROLE_DEPLOYED) || has_orphans(newest);

    for (uint32_t k = 0; k < names.count; k++) {
        const struct service *s = catalog_find_current(c, names.items[k]);

        if (!s || s->row.desired != DESIRED_RUNNING || s->row.migrates_for ||
            !release_is_stray(c, state, s))
            continue;
        if (removes)
            desired_state_remove(cmd, s->id);
        else
            desired_state_set(cmd, &s->id, DESIRED_STOPPED);
    }
}
