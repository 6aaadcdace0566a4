#include "core/control/catalog/snapshot_rows.h"

#include "core/control/catalog/copy_rows.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/spec_diff.h"
#include "core/control/catalog/versions.h"

#include <stdlib.h>
#include <string.h>

bool snapshot_row_of(struct snapshot_row *ret, const struct state *state, const struct ulid *node,
                     const struct ulid *set, struct arena *mem)
{
    struct copy_key key = copy_key(node, set);
    const struct row *row = state_get(state, TABLE_ID_SNAPSHOT, bytes_of(key.b, sizeof(key.b)));
    struct wire_error err;

    if (row && snapshot_row_decode(ret, arena_bytes(mem, row->value), mem, &err) == 0)
        return true;
    *ret = (struct snapshot_row){0};
    return false;
}

const struct volume_snapshot *snapshot_find(const struct snapshot_row *row, const struct ulid *id)
{
    for (uint32_t k = 0; k < row->snapshots_n; k++) {
        if (ulid_equal(&row->snapshots[k].id, id))
            return &row->snapshots[k];
    }
    return NULL;
}

const struct data_version *snapshot_version_of(const struct snapshot_row *row,
                                               const struct ulid *service)
{
    for (uint32_t k = 0; k < row->versions_n; k++) {
        if (ulid_equal(&row->versions[k].service, service))
            return &row->versions[k];
    }
    return NULL;
}

const struct volume_snapshot *snapshot_find_creating(const struct snapshot_row *row)
{
    for (uint32_t k = 0; k < row->snapshots_n; k++) {
        if (row->snapshots[k].state == SNAPSHOT_STATE_CREATING)
            return &row->snapshots[k];
    }
    return NULL;
}

/* ---- on all hosts ---- */

static bool has_volume(const struct volume_snapshot *s, const struct ulid *volume)
{
    return copy_has_volume(
        &(struct copy_snapshot){.volumes = s->volumes, .volumes_n = s->volumes_n}, volume);
}

static int compare_times(const void *a, const void *b)
{
    const struct volume_snapshot *x = ((const struct snapshot_location *)a)->snapshot;
    const struct volume_snapshot *y = ((const struct snapshot_location *)b)->snapshot;

    if (x->time_ms != y->time_ms)
        return x->time_ms < y->time_ms ? -1 : 1;
    return ulid_compare(&x->id, &y->id);
}

/* Only a home's row has a generation. */
static void add_location(struct buf *found, const struct snapshot_location *loc,
                         const struct snapshot_row *row)
{
    struct snapshot_location other;

    for (size_t at = 0; at < found->len; at += sizeof(other)) {
        memcpy(&other, found->data + at, sizeof(other));
        if (!ulid_equal(&other.snapshot->id, &loc->snapshot->id))
            continue;
        if (loc->snapshot->state == SNAPSHOT_STATE_READY &&
            (other.snapshot->state != SNAPSHOT_STATE_READY || !ulid_is_zero(&row->generation)))
            memcpy(found->data + at, loc, sizeof(*loc));
        return;
    }
    buf_append(found, loc, sizeof(*loc));
}

uint32_t snapshots_of_volume(const struct snapshot_location **ret, const struct state *state,
                             const struct ulid *volume, struct arena *mem)
{
    struct buf found = {0};
    struct snapshot_location loc;
    struct snapshot_row decoded;

    for (struct row row = {0}; state_walk(state, TABLE_ID_SNAPSHOT, &row);) {
        memcpy(loc.node.b, row.key.data, sizeof(loc.node.b));
        memcpy(loc.set.b, row.key.data + sizeof(loc.node.b), sizeof(loc.set.b));
        (void)snapshot_row_of(&decoded, state, &loc.node, &loc.set, mem);
        for (uint32_t k = 0; k < decoded.snapshots_n; k++) {
            loc.snapshot = &decoded.snapshots[k];
            if (has_volume(loc.snapshot, volume))
                add_location(&found, &loc, &decoded);
        }
    }
    uint32_t count = (uint32_t)(found.len / sizeof(loc));
    struct snapshot_location *all = arena_array(mem, count + 1, sizeof(*all));

    if (count)
        memcpy(all, found.data, found.len);
    qsort(all, count, sizeof(*all), compare_times);
    buf_deinit(&found);
    *ret = all;
    return count;
}

/* ---- obstacles ---- */

const char *snapshot_why_unavailable(const struct catalog *c, const struct volume *v,
                                     const struct snapshot_location *loc, struct arena *mem)
{
    if (!volume_is_pooled(v) || !ulid_equal(&v->pool.set, &loc->set))
        return "the volume has left the copy set that the snapshot is of";
    if (ulid_equal(&v->home, &loc->node))
        return NULL;
    const char *holder = arena_str(mem, node_display_name(c, &loc->node));
    const char *home = arena_str(mem, node_display_name(c, &v->home));
    struct snapshot_row row;

    if (members_feature_level(c->members) < FEATURE_RESILIENCE)
        return arena_printf(
            mem, "it is on %s, and the volume is on %s until `kith volume move` brings it back",
            holder, home);
    if (!node_is_alive(c, &loc->node))
        return arena_printf(mem, "it is on %s, and follows the volume when that host is back",
                            holder);
    (void)snapshot_row_of(&row, c->state, &v->home, &v->pool.set, mem);
    if (row.fetch_error.len)
        return arena_printf(mem, "%s cannot fetch it from %s: " BYTES_FMT, home, holder,
                            BYTES_ARG(row.fetch_error));
    return arena_printf(mem, "it is on its way from %s to %s: try again when it is ready", holder,
                        home);
}

static const char *check_source(const struct catalog *c, const struct state *state,
                                const struct volume *v, const struct ulid *source,
                                struct arena *mem)
{
    const struct snapshot_location *all;

    for (uint32_t k = 0, n = snapshots_of_volume(&all, state, &v->id, mem); k < n; k++) {
        const struct volume_snapshot *s = all[k].snapshot;
        const char *why;

        if (!ulid_equal(&s->id, source))
            continue;
        if (s->state == SNAPSHOT_STATE_FAILED)
            return arena_printf(mem, "the snapshot %s has failed: " BYTES_FMT, ulid_text(source).s,
                                BYTES_ARG(s->error));
        if (s->state != SNAPSHOT_STATE_READY)
            why = s->state == SNAPSHOT_STATE_CREATING ? "it is being taken" : "it is being removed";
        else
            why = snapshot_why_unavailable(c, v, &all[k], mem);
        return why ? arena_printf(mem, "the snapshot %s is unavailable: %s", ulid_text(source).s,
                                  why)
                   : NULL;
    }
    return arena_printf(mem, BYTES_FMT " has no snapshot %s", BYTES_ARG(v->name),
                        ulid_text(source).s);
}

static const char *check_capacity(const struct state *state, const struct volume *v,
                                  struct arena *mem)
{
    struct snapshot_row row;
    uint32_t pinned = 0;

    (void)snapshot_row_of(&row, state, &v->home, &v->pool.set, mem);
    for (uint32_t k = 0; k < row.snapshots_n; k++)
        pinned += row.snapshots[k].reason != SNAPSHOT_REASON_UPDATE &&
                  row.snapshots[k].state == SNAPSHOT_STATE_READY;
    if (pinned < SNAPSHOTS_PINNED_MAX && row.snapshots_n < SNAPSHOT_ROW_SNAPSHOTS_MAX_ITEMS)
        return NULL;
    return arena_printf(mem,
                        BYTES_FMT " has as many snapshots as it can keep: remove some with "
                                  "`kith volume snapshot --remove`",
                        BYTES_ARG(v->name));
}

const char *snapshot_why_blocked(const struct catalog *c, const struct state *state,
                                 const struct volume *v, const struct ulid *source,
                                 struct arena *mem)
{
    if (!volume_is_pooled(v))
        return arena_printf(mem,
                            BYTES_FMT " is not in the pool: give a service that mounts it "
                                      "`data: {snapshots: N}`",
                            BYTES_ARG(v->name));
    if (!node_is_alive(c, &v->home))
        return arena_printf(mem, BYTES_FMT " is on " BYTES_FMT ", which is down",
                            BYTES_ARG(v->name), BYTES_ARG(node_display_name(c, &v->home)));
    const char *why = source ? check_source(c, state, v, source, mem) : NULL;

    for (uint32_t k = 0; !why && k < c->volumes.count; k++) {
        const struct volume *other = &c->volumes.items[k];

        if (copy_set_has(v, other) && (other->state != VOLUME_STATE_READY || other->incoming.len))
            why = arena_printf(
                mem, BYTES_FMT " is %s: wait until it is ready", BYTES_ARG(other->name),
                other->incoming.len ? "being synced" : volume_state_name(other->state));
    }
    return why ? why : check_capacity(state, v, mem);
}

/* ---- versions ---- */

const struct volume *snapshot_volume_of(const struct catalog *c, const struct service_spec *spec)
{
    VOLUME_USES_FOREACH (m, &c->volumes, spec) {
        const struct volume *v = volumes_find(&c->volumes, m->volume);

        if (v && volume_is_pooled(v))
            return v;
    }
    return NULL;
}

struct ulid snapshot_of_rollback(const struct state *state, const struct service *s,
                                 kith_time after_us)
{
    struct ulid first = version_oldest_equivalent(state, &s->id, &s->row.spec, /* checks= */ false);
    struct ulid at = s->row.spec, snapshot = {0}, before;

    while (version_applied_us(state, &s->id, &at) > after_us) {
        snapshot = version_snapshot(state, &s->id, &at);
        if (!ulid_is_zero(&snapshot) || ulid_equal(&at, &first) ||
            !version_find_previous(state, &s->id, &at, &before))
            break;
        at = before;
    }
    return snapshot;
}

const char *snapshot_wait_reason(const struct state *state, const struct volume *v,
                                 const struct service *s, struct arena *mem)
{
    struct snapshot_row row;

    if (!volume_is_pooled(v) || !snapshot_row_of(&row, state, &v->home, &v->pool.set, mem))
        return NULL;
    const struct volume_snapshot *creating = snapshot_find_creating(&row);
    const struct data_version *allowed = snapshot_version_of(&row, &s->id);

    if (!ulid_equal(&row.generation, &v->pool.generation))
        return ", whose snapshots are being read";
    if (creating && creating->reason == SNAPSHOT_REASON_RESTORE)
        return ", which is being restored";
    if (allowed ? ulid_equal(&allowed->version, &s->row.spec)
                : row.versions_n == SNAPSHOT_ROW_VERSIONS_MAX_ITEMS)
        return NULL;
    if (allowed && allowed->restore_error.len)
        return arena_printf(
            mem,
            ", whose data cannot be rolled back: " BYTES_FMT
            "; to keep the present data, take a `kith volume snapshot` and `kith volume revert` it",
            BYTES_ARG(allowed->restore_error));
    return ": a snapshot is taken before a new version starts";
}
