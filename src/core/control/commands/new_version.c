#include "core/control/commands/new_version.h"

#include "core/control/catalog/versions.h"
#include "core/control/commands/desired_state.h"
#include "core/control/commands/resize.h"
#include "core/control/commands/rollback_data.h"
#include "core/control/commands/spec_ownership.h"
#include "core/control/commands/validate.h"
#include "core/control/commands/validate_network.h"
#include "core/control/commands/validate_volumes.h"
#include "core/control/control_internal.h"
#include "core/control/placement/slot_data.h"
#include "core/control/services/dedicated_uid.h"
#include "core/control/services/progress.h"
#include "core/control/stacks/release_rows.h"
#include "core/control/stacks/serving.h"
#include "core/control/stacks/stack_contents.h"
#include "core/wire/route_lookup.h"

bool new_version_specs_equal(const struct service_spec *a, const struct service_spec *b)
{
    struct buf one = {0}, two = {0};

    service_spec_encode(&one, a);
    service_spec_encode(&two, b);
    bool same = bytes_equal(buf_bytes(&one), buf_bytes(&two));

    buf_deinit(&one);
    buf_deinit(&two);
    return same;
}

uint32_t new_version_health_baseline(const struct cmd_txn *cmd, const struct service *s)
{
    struct progress p;

    progress_compute(&cmd->control->context.catalog, s, &p);
    return p.next_to_update && s->row.healthy_baseline > p.healthy_count + 1
               ? s->row.healthy_baseline
               : p.healthy_count + 1;
}

void new_version_apply(struct cmd_txn *cmd, const struct service *s,
                       const struct service_spec *spec, const struct ulid *spec_id)
{
    struct service_row row = s->row;
    struct ulid id = s->id;

    row.name = arena_bytes(&cmd->mem, s->row.name); /* Writing the row frees the catalog's copy. */
    row.spec = *spec_id;
    row.healthy_baseline = new_version_health_baseline(cmd, s);
    /* The process may stay the same, and would then count as updated before its data are restored. */
    if (!ulid_is_zero(&cmd->snapshot))
        row.restart_stamp = desired_state_restart_stamp(cmd, s);
    cmd_txn_put_spec(cmd, &id, spec_id, spec);
    cmd_txn_put_service(cmd, &id, &row);
}

void new_version_derive(struct cmd_txn *cmd, const struct service *s, const struct ulid *source,
                        const struct service_spec *spec, const struct ulid *spec_id)
{
    const struct state *state = cmd->turn->state;
    const struct spec_row *from = version_read(state, &s->id, source, &cmd->mem),
                          *target = version_read(state, &s->id, &s->row.spec, &cmd->mem);
    uint64_t own = cmd->awaited_release;

    if (service_is_held(s) && from && target && from->awaited_release == target->awaited_release)
        cmd->awaited_release = from->awaited_release;
    new_version_apply(cmd, s, spec, spec_id);
    cmd->awaited_release = own;
}

struct service_spec new_version_inherit(struct cmd_txn *cmd, const struct service *s,
                                        const struct service_spec *spec)
{
    const struct service_spec *current = target_spec(&cmd->control->context.catalog, s);
    struct service_spec ret = current ? resize_inherit(current, spec) : *spec;
    bool has_data = current && (current->dir_name.len || slot_data_is_tracked(current));

    ret.name = arena_bytes(&cmd->mem, s->row.name);
    if (current && !ret.container.architectures_n &&
        bytes_equal(current->container.image, ret.container.image) &&
        bytes_equal(current->container.digest, ret.container.digest)) {
        struct container_spec kept = {.architectures = current->container.architectures,
                                      .architectures_n = current->container.architectures_n},
                              copy;

        wire_copy(&cmd->mem, &container_spec_struct, &copy, &kept);
        ret.container.architectures = copy.architectures;
        ret.container.architectures_n = copy.architectures_n;
    }
    if (current)
        ret.dedicated_uid = dedicated_uid_inherit(current, spec);
    ret.dir_name = has_data && !bytes_equal(spec_data_dir(current), ret.name)
                       ? arena_bytes(&cmd->mem, spec_data_dir(current))
                       : (struct bytes){0};
    return ret;
}

bool new_version_matches_current(struct cmd_txn *cmd, const struct service *s,
                                 const struct service_spec *spec)
{
    struct service_spec current =
        new_version_inherit(cmd, s, target_spec(&cmd->control->context.catalog, s));
    struct service_spec other = new_version_inherit(cmd, s, spec);

    return new_version_specs_equal(&current, &other);
}

/* Returns the newest earlier version that differs from the current one, in cmd->mem, and its id; NULL if there is
 * none. */
static const struct service_spec *find_previous(struct cmd_txn *cmd, const struct service *s,
                                                struct ulid *ret_id)
{
    const struct service_spec *current = target_spec(&cmd->control->context.catalog, s);
    const struct state *state = cmd->turn->state;
    struct ulid at = s->row.spec, before;

    while (current && version_find_previous(state, &s->id, &at, &before)) {
        const struct service_spec *spec = version_spec(state, &s->id, &before, &cmd->mem);

        if (spec && !new_version_matches_current(cmd, s, spec)) {
            *ret_id = before;
            return spec;
        }
        at = before;
    }
    return NULL;
}

bool new_version_is_rolled_back(const struct service *s, const struct ulid *version)
{
    struct ulid applied = service_applied_version(s);

    return ulid_is_zero(version) && !ulid_equal(&applied, &s->row.spec);
}

const struct service_spec *new_version_rollback_spec(struct cmd_txn *cmd, const struct service *s,
                                                     const struct ulid *version)
{
    struct ulid id;

    return ulid_is_zero(version) ? find_previous(cmd, s, &id)
                                 : version_spec(cmd->turn->state, &s->id, version, &cmd->mem);
}

bool new_version_is_acyclic(struct cmd_txn *cmd, const struct service_spec *specs,
                            const struct ulid *ids, uint32_t count)
{
    struct validate_error why = {0};
    bool ok = validate_cycles(&cmd->control->context.catalog,
                              &(struct apply){.specs = specs, .specs_n = count}, ids, &why);

    if (!ok)
        buf_printf(&cmd->text, "with the previous version of " BYTES_FMT " %s",
                   BYTES_ARG(why.service), buf_cstr(&why.text));
    buf_deinit(&why.text);
    return ok;
}

/* Makes the running version the applied one. The user may not have seen the automatic rollback, so going back
 * further could undo a good version. */
static void confirm_rollback(struct cmd_txn *cmd, const struct service *s,
                             const struct ulid *applied)
{
    struct service_row row = s->row;
    struct ulid id = s->id, earlier;

    row.name = arena_bytes(&cmd->mem, s->row.name);
    buf_printf(&cmd->text, BYTES_FMT " was already rolled back automatically, because ",
               BYTES_ARG(row.name));
    version_describe(&cmd->text, cmd->turn->state, &id, applied);
    buf_str(&cmd->text, " failed. It keeps ");
    version_describe(&cmd->text, cmd->turn->state, &id, &row.spec);
    if (find_previous(cmd, s, &earlier)) {
        buf_str(&cmd->text, ", and nothing restarts. Repeat the command to roll back to ");
        version_describe(&cmd->text, cmd->turn->state, &id, &earlier);
    } else {
        buf_str(&cmd->text, ", and nothing restarts. There is no earlier version");
    }
    cmd_txn_put_service(cmd, &id, &row);
}

/* Claims the specification's ingress names and ports again. Another service may have taken one since the previous
 * version released it. */
static bool reclaim_names_and_ports(struct cmd_txn *cmd, struct service_spec *spec)
{
    const struct catalog *c = &cmd->control->context.catalog;
    struct spec_ownership owner = {
        .catalog = c, .turn = cmd->turn, .who = cmd->in->permissions, .mem = &cmd->mem};
    struct apply request = {.specs = spec, .specs_n = 1};
    struct validate_error why = {0};

    *spec = *spec_ownership_record(&owner, spec, 1);
    bool ok = spec_ownership_validate(c, &request, &why) &&
              validate_network(c, &request, spec, &why.text);

    if (!ok)
        buf_printf(&cmd->text, "with the previous version %s", buf_cstr(&why.text));
    buf_deinit(&why.text);
    return ok;
}

static bool copy_protection(const struct catalog *c, struct service_spec *spec,
                            const struct service_spec *from, struct arena *mem)
{
    struct service_spec settings, kept = *spec;
    struct validate_error why = {0};

    wire_copy(mem, &service_spec_struct, &settings,
              &(struct service_spec){.backup = from->backup, .copies = from->copies});
    if (settings.backup)
        kept.backup = settings.backup;
    if (settings.copies && (!spec->copies || settings.copies->count >= spec->copies->count))
        kept.copies = settings.copies;
    kept.disposable_files = spec->disposable_files && from->disposable_files;
    bool changes = !new_version_specs_equal(&kept, spec) &&
                   validate_volumes(c, &(struct apply){.specs = &kept, .specs_n = 1}, &why);

    if (changes)
        *spec = kept;
    buf_deinit(&why.text);
    return changes;
}

bool new_version_keep_additions(const struct catalog *c, struct service_spec *spec,
                                const struct service_spec *from, struct arena *mem)
{
    struct service_spec added = *from;
    struct copies_spec copies;

    if (spec->backup)
        added.backup = NULL;
    if (spec->copies && from->copies) {
        const struct copies_spec *own = spec->copies, *next = from->copies;

        copies = own->count || !next->count ? *own : *next;
        copies.count = own->count > next->count ? own->count : next->count;
        copies.snapshots = own->snapshots > next->snapshots ? own->snapshots : next->snapshots;
        copies.sync = own->sync;
        added.copies = &copies;
    } else if (spec_syncs_postgres(from)) { /* a move into the pool would restart it too */
        added.copies = NULL;
    }
    return copy_protection(c, spec, &added, mem);
}

bool new_version_is_unproven(const struct state *state, struct bytes stack, const struct service *s,
                             const struct ulid *version, struct arena *mem)
{
    const struct spec_row *row = stack.len ? version_read(state, &s->id, version, mem) : NULL;

    if (!row || (!row->awaited_release && !release_read(state, stack, &row->command, mem)))
        return false;
    struct releases all = releases_read(state, stack, mem);
    bool is_from_release = false;

    for (const struct release_row *r = all.items; r < all.items + all.count; r++) {
        const struct release_service *e = release_find_service(r, s->row.name);
        bool is_live = r->stage == RELEASE_STAGE_LIVE;

        if (e && is_live && ulid_equal(&e->version, version))
            return false;
        is_from_release |=
            ulid_equal(&r->id, &row->command) || (r->order == row->awaited_release && !is_live);
    }
    return is_from_release;
}

bool new_version_keep_protection(const struct catalog *c, struct service_spec *spec,
                                 const struct service *s, struct arena *mem)
{
    const struct service_spec *from = version_spec(c->state, &s->id, &s->row.spec, mem);

    if (!from)
        return false;
    return new_version_is_unproven(c->state, from->stack.name, s, &s->row.spec, mem) ||
                   serving_find_held_retention(c, s, mem)
               ? new_version_keep_additions(c, spec, from, mem)
               : copy_protection(c, spec, from, mem);
}

static void warn_of_lost_protection(struct cmd_txn *cmd, const struct service_spec *current,
                                    const struct service_spec *next)
{
    const char *exposed = route_lookup_exposed(&current->mesh, &next->mesh, &cmd->mem);

    if (current->copies && current->copies->count && !(next->copies && next->copies->count))
        buf_str(&cmd->text, "; warning: that version has no standby copies, so they are removed");
    if (current->backup && !next->backup)
        buf_str(&cmd->text, "; warning: that version makes no backups");
    if (exposed)
        buf_printf(&cmd->text, "; warning: that version drops protection of %s", exposed);
}

bool new_version_roll_back(struct cmd_txn *cmd, const struct service *s, const struct ulid *version,
                           bool with_data)
{
    struct ulid applied = service_applied_version(s),
                spec_id = cmd_txn_derive_id(&cmd->id, DERIVED_SPEC, 0);
    const struct service_spec *current = target_spec(&cmd->control->context.catalog, s);
    bool auto_rolled_back = new_version_is_rolled_back(s, version);
    struct ulid target = auto_rolled_back ? s->row.spec : *version;
    bool has_target = !ulid_is_zero(&target);

    if (auto_rolled_back && !with_data) {
        confirm_rollback(cmd, s, &applied);
        return true;
    }
    const struct service_spec *spec =
        has_target ? new_version_rollback_spec(cmd, s, &target) : find_previous(cmd, s, &target);

    if (!spec || !current) {
        buf_str(&cmd->text,
                has_target
                    ? "it has no such version: `kith service rollout` lists those that are kept"
                    : "it has no other version to roll back to");
        return false;
    }
    struct service_spec next = new_version_inherit(cmd, s, spec), kept = next;

    /* If only the protection differs, that is what the user wants back. */
    if (new_version_keep_protection(&cmd->control->context.catalog, &kept, s, &cmd->mem) &&
        !new_version_matches_current(cmd, s, &kept))
        next = kept;
    /* A rollback keeps the confinement if that version uses the host's network. */
    if (current->network.confined)
        next.network.confined = next.network.mode == NETWORK_MODE_HOST;
    if (validate_becomes_job(s, &next)) {
        buf_str(&cmd->text, VALIDATE_BECOMES_JOB_TEXT);
        return false;
    }
    if (stack_contents_describe_missing(&cmd->control->context.catalog, cmd->turn->state, &next,
                                        &cmd->text) ||
        !new_version_is_acyclic(cmd, &next, &s->id, 1) || !reclaim_names_and_ports(cmd, &next) ||
        (with_data && !rollback_data_find(cmd, s, &target, &next)))
        return false;
    buf_printf(&cmd->text, BYTES_FMT ": back to ", BYTES_ARG(s->row.name));
    version_describe(&cmd->text, cmd->turn->state, &s->id, &target);
    if (cmd->upgrade) {
        buf_str(&cmd->text, ", with the data that were retained when its major version changed "
                            "(the present data are retained in their place)");
    } else if (with_data) {
        buf_printf(&cmd->text, ", with the data of the snapshot %s (%s)",
                   ulid_text(&cmd->snapshot).s,
                   rollback_data_describe(&cmd->control->context.catalog, &next, &cmd->snapshot,
                                          &cmd->mem));
        rollback_data_mark_good(cmd, &s->id, &spec_id);
    }
    if (with_data)
        cmd->undo_log.why_irreversible =
            "it has replaced data: use `kith service rollback --with-data` again";
    warn_of_lost_protection(cmd, current, &next);
    new_version_derive(cmd, s, &target, &next, &spec_id);
    cmd->upgrade = DATA_UPGRADE_NONE;
    return true;
}
