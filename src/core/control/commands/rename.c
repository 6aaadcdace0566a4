#include "core/control/commands/rename.h"

#include "core/auth/access_text.h"
#include "core/control/catalog/realm_rows.h"
#include "core/control/commands/new_version.h"
#include "core/control/commands/rewrite_references.h"
#include "core/control/commands/validate.h"
#include "core/control/commands/validate_affinity.h"
#include "core/control/control_internal.h"
#include "core/control/federation/egress_policy.h"
#include "core/control/federation/residency.h"
#include "core/control/placement/slot_data.h"
#include "core/control/services/bus.h"
#include "core/control/services/name_rules.h"
#include "core/control/services/references.h"
#include "lib/base/name_syntax.h"

bool rename_is_name_free(struct cmd_txn *cmd, struct bytes name, const struct service *taker)
{
    const struct catalog *c = &cmd->control->context.catalog;
    const struct service *owner = catalog_find(c, name), *referrer;
    const char *key;

    if (!owner || owner == taker || bytes_equal(owner->row.name, name))
        return true;
    referrer = references_find_referrer(c, name, &key);
    if (!referrer)
        return true;
    const struct service_spec *spec = target_spec(c, owner);

    buf_printf(&cmd->text, BYTES_FMT " is a previous name of " BYTES_FMT, BYTES_ARG(name),
               BYTES_ARG(owner->row.name));
    if (spec && slot_data_is_tracked(spec) && bytes_equal(spec_data_dir(spec), name))
        buf_printf(&cmd->text,
                   ", whose data is stored under it: write " BYTES_FMT ", or choose another name",
                   BYTES_ARG(owner->row.name));
    else
        buf_printf(&cmd->text,
                   ", and " BYTES_FMT " still lists it under `%s:`. Write " BYTES_FMT
                   ", or free the name with `kith cluster state migrate`",
                   BYTES_ARG(referrer->row.name), key, BYTES_ARG(owner->row.name));
    return false;
}

/* ---- rename ---- */

static bool contains_name(const struct bytes *names, uint32_t n, struct bytes name)
{
    while (n > 0 && !bytes_equal(names[n - 1], name))
        n--;
    return n > 0;
}

static bool validate_allow_lists(struct cmd_txn *cmd, const struct service *s, struct bytes name)
{
    const struct catalog *c = &cmd->control->context.catalog;
    const struct service *other;

    SERVICES_FOREACH(other, c)
    {
        const struct service_spec *spec = target_spec(c, other);
        const struct mesh_spec *m = spec && spec->mesh.allow_n ? &spec->mesh : NULL;

        if (m && other == s) {
            buf_str(
                &cmd->text,
                "it has `allow:`, and its callers' addresses depend on its name: apply it without `allow:` first");
            return false;
        }
        if (m &&
            validate_has_permission(cmd->in->permissions, ACCESS_PERMISSION_RUN, other->row.name) &&
            contains_name(m->allow, m->allow_n, s->row.name) &&
            !contains_name(m->allow, m->allow_n, name)) {
            buf_printf(&cmd->text,
                       BYTES_FMT " allows it by its name: add " BYTES_FMT " to that list first",
                       BYTES_ARG(other->row.name), BYTES_ARG(name));
            return false;
        }
    }
    return true;
}

static bool validate_realms(struct cmd_txn *cmd, const struct service *s, struct bytes name)
{
    struct row row = {0};
    struct realm realm;

    while (realm_rows_next(cmd->turn->state, &row, &realm, &cmd->mem)) {
        if (!realm_has_service(&realm.row, s->row.name) && !realm_has_service(&realm.row, name))
            continue;
        buf_printf(&cmd->text, "the realm " BYTES_FMT " shares it with another cluster by its name",
                   BYTES_ARG(realm.name));
        return false;
    }
    return true;
}

/* Refuses a rename that would bypass a role's restriction on the old or the new name. */
static bool validate_roles(struct cmd_txn *cmd, const struct service *s, struct bytes name)
{
    struct authority_verdict verdict;
    struct arena mem = {0};
    struct role_row role;
    struct wire_error err;
    bool restricted = false, by_new_name = false;

    for (struct row row = {0}; !restricted && state_walk(cmd->turn->state, TABLE_ID_ROLE, &row);) {
        arena_reset(&mem);
        restricted = role_row_decode(&role, row.value, &mem, &err) == 0 &&
                     (name_rules_is_bypassed(&role, s->row.name, name, &verdict) ||
                      (by_new_name = name_rules_is_bypassed(&role, name, s->row.name, &verdict)));
    }
    if (restricted) {
        buf_printf(&cmd->text, "the role " BYTES_FMT " restricts it by its %sname (",
                   BYTES_ARG(verdict.role), by_new_name ? "new " : "");
        access_print_rule(&cmd->text, &verdict.rule);
        buf_printf(&cmd->text, "): give that role the same rule for service:" BYTES_FMT " first",
                   BYTES_ARG(by_new_name ? s->row.name : name));
    }
    arena_deinit(&mem);
    return !restricted;
}

static bool validate_residency(struct cmd_txn *cmd, const struct service *s, struct bytes name)
{
    struct residency_row rules;
    struct arena mem = {0};

    residency_read(cmd->turn, &rules, &mem);
    struct bytes rule = egress_find_evaded_rule(s->row.name, name, &rules);

    if (rule.len)
        buf_printf(&cmd->text,
                   "the residency rule " BYTES_FMT " selects it by its name: add " BYTES_FMT
                   " to that rule first",
                   BYTES_ARG(rule), BYTES_ARG(name));
    arena_deinit(&mem);
    return !rule.len;
}

bool rename_validate(struct cmd_txn *cmd, const struct service *s, struct bytes name)
{
    const struct catalog *c = &cmd->control->context.catalog;
    const struct service_spec *spec = target_spec(c, s);
    size_t text_len = cmd->text.len;

    if (!label_is_valid(name))
        buf_str(&cmd->text, VALIDATE_NAME_RULE);
    else if (spec && spec->stack.name.len)
        buf_str(&cmd->text,
                "a service of a stack cannot be renamed: change its name in the stack's file");
    else if (bytes_equal(s->row.name, name))
        buf_str(&cmd->text, "it already has that name");
    else if (catalog_find_current(c, name))
        buf_printf(&cmd->text, "the service " BYTES_FMT " already exists", BYTES_ARG(name));
    else if (bytes_equal_str(s->row.name, BUS_SERVICE) || bytes_equal_str(name, BUS_SERVICE))
        buf_str(&cmd->text, "the message bus must have the name " BUS_SERVICE);
    else if (!catalog_find(c, name) && spec && references_use_name(spec, name))
        buf_printf(&cmd->text, "it refers to " BYTES_FMT ", and would then refer to itself",
                   BYTES_ARG(name));
    else if (!catalog_find(c, name) && validate_rename_has_cycle(c, s, name))
        buf_printf(&cmd->text,
                   "one of its dependencies needs a service " BYTES_FMT ": that would be a cycle",
                   BYTES_ARG(name));
    else if (!catalog_find(c, name) && spec && validate_affinity_closes_cycle(c, spec, name))
        buf_printf(&cmd->text,
                   "a service in its place.with waits for a service " BYTES_FMT
                   ": that would be a cycle",
                   BYTES_ARG(name));
    return cmd->text.len == text_len && rename_is_name_free(cmd, name, s) &&
           validate_realms(cmd, s, name) && validate_allow_lists(cmd, s, name) &&
           validate_roles(cmd, s, name) && validate_residency(cmd, s, name);
}

void rename_service(struct cmd_txn *cmd, const struct service *s, struct bytes name)
{
    struct bytes previous = arena_bytes(&cmd->mem, s->row.name);
    struct service_row row = s->row;
    struct ulid id = s->id;
    bool is_new = catalog_find(&cmd->control->context.catalog, name) != s;

    row.name = name;
    row.spec = service_applied_version(s);
    cmd_txn_put_name(cmd, previous, &id, /* renamed= */ true);
    cmd_txn_put_name(cmd, name, &id, /* renamed= */ true);
    cmd_txn_put_service(cmd, &id, &row);
    if (is_new)
        undo_log_add(&cmd->undo_log,
                     &(struct property_change){.subject = id,
                                               .property = PROPERTY_KIND_NAME,
                                               .from = {.text = previous},
                                               .to = {.text = name, .number = RENAME_NEW_NAME}});
    buf_printf(&cmd->text, "%s" BYTES_FMT " is renamed to " BYTES_FMT, cmd->text.len ? ", " : "",
               BYTES_ARG(previous), BYTES_ARG(name));
}

/* ---- migrate ---- */

static struct bytes current_name(const void *catalog, struct bytes name)
{
    const struct service *s = catalog_find(catalog, name);

    return s ? s->row.name : name;
}

struct service_spec rename_update_references(const struct catalog *c,
                                             const struct service_spec *spec, struct arena *mem)
{
    struct service_spec ret = rewrite_references(
        &(struct name_mapping){.name_of = current_name, .arg = c, .mem = mem}, spec);

    ret.mesh.allow = spec->mesh.allow; /* `allow:` matches the name that a caller runs under. */
    return ret;
}

/* A new version would run such a service again. */
static bool runs_once(const struct service_spec *spec)
{
    return spec->job.kind == JOB_KIND_ONCE ||
           (spec->job.kind == JOB_KIND_NONE && spec->on_exit != ON_EXIT_RESTART);
}

static void migrate_service(struct cmd_txn *cmd, const struct service *s, struct buf *skipped)
{
    const struct catalog *c = &cmd->control->context.catalog;
    const struct service_spec *current = target_spec(c, s);
    struct service_spec updated = rename_update_references(c, current, &cmd->mem);
    struct service_spec spec = new_version_inherit(cmd, s, &updated);
    struct ulid spec_id = cmd_txn_derive_id(&cmd->id, DERIVED_SPEC, cmd->services_n);
    struct wire_error err;
    struct realm realm;

    if (new_version_specs_equal(current, &spec) ||
        realm_is_standby_service(cmd->turn->state, s->row.name, &realm, &cmd->mem))
        return;
    if (runs_once(current) || wire_check(&service_spec_struct, &spec, &err) ||
        cmd->services_n == COMMAND_ROW_SERVICES_MAX_ITEMS) {
        buf_printf(skipped, "%s" BYTES_FMT, skipped->len ? ", " : "", BYTES_ARG(s->row.name));
        return;
    }
    cmd_txn_add_service(cmd, &s->id);
    cmd_txn_report(cmd, "changed", s->row.name);
    new_version_derive(cmd, s, &s->row.spec, &spec, &spec_id);
}

void rename_migrate_references(struct cmd_txn *cmd)
{
    const struct catalog *c = &cmd->control->context.catalog;
    const struct service *s;
    struct buf skipped = {0};

    SERVICES_FOREACH(s, c)
    {
        if (c->renamed.count && service_exists(c, s))
            migrate_service(cmd, s, &skipped);
    }
    if (!cmd->services_n)
        buf_str(&cmd->text,
                skipped.len ? "nothing was changed" : "no service uses a previous name");
    if (skipped.len)
        buf_printf(&cmd->text,
                   "; apply these yourself, since a new version would run them again: %s",
                   buf_cstr(&skipped));
    buf_deinit(&skipped);
    cmd_txn_accept(cmd);
}
