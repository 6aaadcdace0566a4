#include "core/control/storage/snapshot_ledger.h"

#include "core/control/catalog/copy_rows.h"
#include "core/control/catalog/versions.h"
#include "core/state/journal.h"
#include "core/wire/text.h"

void snapshot_ledger_init(struct snapshot_ledger *l, struct context *c, struct turn *t,
                          const struct ulid *set)
{
    const struct volume *first = copy_set_first(&c->catalog.volumes, set);

    *l = (struct snapshot_ledger){.context = c, .turn = t, .set = *set};
    l->first = first && ulid_equal(&first->home, &c->self) ? first : NULL;
    l->existed = snapshot_row_of(&l->row, t->state, &c->self, set, &l->mem);
    l->snapshots = arena_array(&l->mem, SNAPSHOT_ROW_SNAPSHOTS_MAX_ITEMS, sizeof(*l->snapshots));
    l->versions = arena_array(&l->mem, SNAPSHOT_ROW_VERSIONS_MAX_ITEMS, sizeof(*l->versions));
    for (uint32_t k = 0; k < l->row.snapshots_n; k++)
        l->snapshots[k] = l->row.snapshots[k];
    for (uint32_t k = 0; k < l->row.versions_n; k++)
        l->versions[k] = l->row.versions[k];
    l->row.snapshots = l->snapshots;
    l->row.versions = l->versions;
}

void snapshot_ledger_deinit(struct snapshot_ledger *l)
{
    arena_deinit(&l->mem);
}

bool snapshot_ledger_write(struct snapshot_ledger *l)
{
    struct copy_key key = copy_key(&l->context->self, &l->set);
    const struct row *existing =
        state_get(l->turn->state, TABLE_ID_SNAPSHOT, bytes_of(key.b, sizeof(key.b)));
    struct buf value = {0};

    snapshot_row_encode(&value, &l->row);
    bool changes = !existing || !bytes_equal(existing->value, buf_bytes(&value));
    bool ok = context_put(l->context, l->turn, TABLE_ID_SNAPSHOT, bytes_of(key.b, sizeof(key.b)),
                          buf_bytes(&value), /* major= */ 0) == 0;

    l->context->dirty |= changes && ok;
    buf_deinit(&value);
    return ok;
}

void snapshot_ledger_delete(struct snapshot_ledger *l)
{
    struct copy_key key = copy_key(&l->context->self, &l->set);

    if (l->existed && context_delete(l->context, l->turn, TABLE_ID_SNAPSHOT,
                                     bytes_of(key.b, sizeof(key.b)), /* major= */ 0) == 0)
        l->context->dirty = true;
}

/* ---- snapshots ---- */

struct volume_snapshot *snapshot_ledger_add(struct snapshot_ledger *l, struct volume_snapshot s)
{
    const struct volumes *all = &l->context->catalog.volumes;
    struct ulid *ids = arena_array(&l->mem, VOLUME_SNAPSHOT_VOLUMES_MAX_ITEMS, sizeof(*ids));

    if (l->row.snapshots_n == SNAPSHOT_ROW_SNAPSHOTS_MAX_ITEMS)
        return NULL;
    for (uint32_t k = 0; k < all->count && s.volumes_n < VOLUME_SNAPSHOT_VOLUMES_MAX_ITEMS; k++) {
        if (copy_set_has(l->first, &all->items[k]))
            ids[s.volumes_n++] = all->items[k].id;
    }
    s.volumes = ids;
    s.time_ms = l->turn->wall_us / KITH_MS;
    l->snapshots[l->row.snapshots_n] = s;
    return &l->snapshots[l->row.snapshots_n++];
}

static struct volume_snapshot *as_mutable(struct snapshot_ledger *l,
                                          const struct volume_snapshot *s)
{
    return s ? &l->snapshots[s - l->snapshots] : NULL;
}

struct volume_snapshot *snapshot_ledger_find(struct snapshot_ledger *l, const struct ulid *id)
{
    return as_mutable(l, snapshot_find(&l->row, id));
}

struct volume_snapshot *snapshot_ledger_find_creating(struct snapshot_ledger *l)
{
    return as_mutable(l, snapshot_find_creating(&l->row));
}

static struct bytes first_volume_name(const struct snapshot_ledger *l,
                                      const struct volume_snapshot *s)
{
    const struct volume *v =
        s->volumes_n ? volumes_get(&l->context->catalog.volumes, &s->volumes[0]) : NULL;

    return v ? v->name : bytes_str("");
}

void snapshot_ledger_succeed(struct snapshot_ledger *l, struct volume_snapshot *s)
{
    int64_t now_ms = l->turn->wall_us / KITH_MS;

    s->state = SNAPSHOT_STATE_READY;
    if (s->reason == SNAPSHOT_REASON_RESTORE)
        journal_add(l->turn->journal, now_ms, "snapshot-restored", first_volume_name(l, s),
                    "%s; the former data are the snapshot %s", ulid_text(&s->source).s,
                    ulid_text(&s->id).s);
    else
        journal_add(l->turn->journal, now_ms, "snapshot", first_volume_name(l, s), "%s, %s",
                    ulid_text(&s->id).s,
                    s->reason == SNAPSHOT_REASON_UPDATE ? "before an update" : "on request");
}

void snapshot_ledger_fail(struct snapshot_ledger *l, struct volume_snapshot *s, const char *why)
{
    const char *what = s->reason == SNAPSHOT_REASON_RESTORE ? "a restore" : "a snapshot";
    uint32_t failed = 0;

    s->state = SNAPSHOT_STATE_FAILED;
    s->error = wire_text_sanitize(&l->mem, bytes_str(why), VOLUME_SNAPSHOT_ERROR_MAX);
    l->row.unsynced = true;
    journal_add(l->turn->journal, l->turn->wall_us / KITH_MS, "snapshot-failed",
                first_volume_name(l, s), "%s has failed: %s", what, why);
    effect_log(l->turn->out, LOG_WARN_, "%s of the volume " BYTES_FMT " has failed: %s", what,
               BYTES_ARG(first_volume_name(l, s)), why);
    for (uint32_t k = l->row.snapshots_n; k-- > 0;) {
        if (l->snapshots[k].state == SNAPSHOT_STATE_FAILED && ++failed > SNAPSHOTS_FAILED_MAX)
            snapshot_ledger_remove(l, &l->snapshots[k]);
    }
}

void snapshot_ledger_remove(struct snapshot_ledger *l, struct volume_snapshot *s)
{
    s->state = SNAPSHOT_STATE_REMOVING;
    l->row.unsynced = true;
}

void snapshot_ledger_prune(struct snapshot_ledger *l, uint32_t keep)
{
    uint32_t seen = 0;

    for (uint32_t k = l->row.snapshots_n; k-- > 0;) {
        struct volume_snapshot *s = &l->snapshots[k];

        if (s->reason == SNAPSHOT_REASON_UPDATE && s->state == SNAPSHOT_STATE_READY &&
            ++seen > keep)
            snapshot_ledger_remove(l, s);
    }
}

/* ---- versions ---- */

static struct data_version *get_or_add_version(struct snapshot_ledger *l,
                                               const struct ulid *service)
{
    const struct data_version *found = snapshot_version_of(&l->row, service);

    if (found)
        return &l->versions[found - l->versions];
    if (l->row.versions_n == SNAPSHOT_ROW_VERSIONS_MAX_ITEMS)
        return NULL;
    l->versions[l->row.versions_n] = (struct data_version){.service = *service};
    return &l->versions[l->row.versions_n++];
}

void snapshot_ledger_admit(struct snapshot_ledger *l, const struct ulid *service,
                           const struct ulid *version)
{
    kith_time applied_us = version_applied_us(l->turn->state, service, version);
    struct data_version *own = get_or_add_version(l, service);

    if (!own)
        return;
    own->version = *version;
    own->obstacle = (struct bytes){0};
    if (applied_us > own->newest_us)
        own->newest_us = applied_us;
    l->row.unsynced = true;
}

void snapshot_ledger_block(struct snapshot_ledger *l, const struct ulid *service, const char *why)
{
    get_or_add_version(l, service)->obstacle =
        wire_text_sanitize(&l->mem, bytes_str(why), DATA_VERSION_OBSTACLE_MAX);
}
