#include "core/control/commands/rollback_data.h"

#include "core/control/catalog/data_upgrade.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/snapshot_rows.h"
#include "core/control/catalog/spec_diff.h"
#include "core/control/catalog/tied_volumes.h"
#include "core/control/catalog/versions.h"
#include "core/control/control_internal.h"

/* Returns when the successor of `previous` was applied: the first later version that was not rolled back, or else
 * the newest version. */
static kith_time successor_applied_us(const struct state *state, const struct service *s,
                                      const struct ulid *previous)
{
    kith_time previous_us = version_applied_us(state, &s->id, previous);
    struct ulid at = service_applied_version(s), before;

    while (version_find_previous(state, &s->id, &at, &before) &&
           version_applied_us(state, &s->id, &before) > previous_us)
        at = before;
    return version_applied_us(state, &s->id, &at);
}

/* Skips snapshots taken for earlier, failed updates: they lack the data that `previous` wrote afterwards. */
static const struct volume_snapshot *find_snapshot(struct cmd_txn *cmd, const struct service *s,
                                                   const struct volume *v,
                                                   const struct ulid *previous)
{
    const struct state *state = cmd->turn->state;
    struct ulid target_version =
        version_oldest_equivalent(state, &s->id, previous, /* checks= */ false);
    kith_time since_us = successor_applied_us(state, s, previous);
    const struct snapshot_location *all;

    for (uint32_t k = snapshots_of_volume(&all, state, &v->id, &cmd->mem); k-- > 0;) {
        const struct volume_snapshot *snapshot = all[k].snapshot;

        if (!ulid_equal(&snapshot->service, &s->id) ||
            (snapshot->reason == SNAPSHOT_REASON_RESTORE &&
             snapshot->state != SNAPSHOT_STATE_READY) ||
            version_applied_us(state, &s->id, &snapshot->next_version) < since_us)
            continue;
        struct ulid snapshot_version =
            version_oldest_equivalent(state, &s->id, &snapshot->version, false);

        if (ulid_equal(&snapshot_version, &target_version))
            return snapshot;
    }
    return NULL;
}

static bool has_snapshots(const struct service_spec *spec)
{
    return spec->copies && spec->copies->snapshots;
}

/* Stores the snapshot's id in *ret. Returns why the data cannot be rolled back, or NULL. */
static const char *select_snapshot(struct cmd_txn *cmd, const struct service *s,
                                   const struct ulid *previous, const struct service_spec *next,
                                   struct ulid *ret)
{
    const struct catalog *c = &cmd->control->context.catalog;
    const struct service_spec *current = target_spec(c, s);
    const struct volume *v = snapshot_volume_of(c, current),
                        *next_volume = snapshot_volume_of(c, next);

    if (!v)
        return "it has no volume with snapshots: they need `data: {snapshots: N}`";
    if (!next_volume || !ulid_equal(&next_volume->pool.set, &v->pool.set))
        return "the previous version mounts other volumes";
    if (has_snapshots(current) && !has_snapshots(next))
        return "the previous version has no snapshots: use `kith volume revert`";
    if (!ulid_equal(previous, &s->row.spec) && spec_same_process(current, next))
        return "the previous version starts the same process, so no snapshot was taken between them";
    const struct volume_snapshot *snapshot = find_snapshot(cmd, s, next_volume, previous);

    if (!snapshot && ulid_equal(previous, &s->row.spec))
        return "no snapshot is left from before the update that has failed. To go further back, name a version that `kith service rollout` lists";
    if (!snapshot)
        return "no snapshot is left from the end of the previous version: `kith volume snapshots` lists those that exist";
    *ret = snapshot->id;
    return snapshot_why_blocked(c, cmd->turn->state, next_volume, ret, &cmd->mem);
}

bool rollback_data_find(struct cmd_txn *cmd, const struct service *s, const struct ulid *previous,
                        const struct service_spec *next)
{
    struct ulid snapshot;
    const char *why = select_snapshot(cmd, s, previous, next, &snapshot);

    if (!why)
        cmd->snapshot = snapshot;
    else if (data_upgrade_has_retained(cmd->turn->state, &s->id, previous))
        cmd->upgrade = DATA_UPGRADE_RESTORE;
    else
        buf_printf(&cmd->text, "its data cannot be rolled back, and nothing has changed: %s", why);
    return !why || cmd->upgrade;
}

const char *rollback_data_describe(const struct catalog *c, const struct service_spec *spec,
                                   const struct ulid *snapshot, struct arena *mem)
{
    const struct volume *v = snapshot_volume_of(c, spec);
    const char *effect = tied_volumes_describe_snapshot(c, v, snapshot, mem);

    if (*effect)
        effect = arena_printf(mem, "the rollback %s; ", effect);
    return arena_printf(mem, "%s`kith volume snapshots " BYTES_FMT "` will list the replaced data",
                        effect, BYTES_ARG(v->name));
}

void rollback_data_mark_good(struct cmd_txn *cmd, const struct ulid *service,
                             const struct ulid *version)
{
    struct buf key = {0}, value = {0};

    version_append_key(&key, service, version);
    version_row_encode(&value, &(struct version_row){.why = bytes_str("rolled back with its data"),
                                                     .at_ms = cmd->turn->wall_us / KITH_MS});
    (void)context_put(&cmd->control->context, cmd->turn, TABLE_ID_VERSION, buf_bytes(&key),
                      buf_bytes(&value), /* major= */ 0);
    buf_deinit(&key);
    buf_deinit(&value);
}
