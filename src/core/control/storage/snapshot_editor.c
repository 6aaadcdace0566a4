#include "core/control/storage/snapshot_editor.h"

#include "core/control/catalog/copy_rows.h"
#include "core/control/catalog/versions.h"
#include "core/state/cluster_time.h"
#include "core/state/journal.h"
#include "core/wire/text.h"

void snapshot_editor_init(struct snapshot_editor *editor, struct context *c, struct turn *t,
                          const struct ulid *set)
{
    const struct volume *first = copy_set_first(&c->catalog.volumes, set);

    *editor = (struct snapshot_editor){.context = c, .turn = t, .set = *set};
    editor->first_volume = first && ulid_equal(&first->home, &c->self) ? first : NULL;
    editor->row_existed = snapshot_row_of(&editor->row, t->state, &c->self, set, &editor->mem);
    editor->snapshots =
        arena_array(&editor->mem, SNAPSHOT_ROW_SNAPSHOTS_MAX_ITEMS, sizeof(*editor->snapshots));
    editor->versions =
        arena_array(&editor->mem, SNAPSHOT_ROW_VERSIONS_MAX_ITEMS, sizeof(*editor->versions));
    for (uint32_t k = 0; k < editor->row.snapshots_n; k++)
        editor->snapshots[k] = editor->row.snapshots[k];
    for (uint32_t k = 0; k < editor->row.versions_n; k++)
        editor->versions[k] = editor->row.versions[k];
    editor->row.snapshots = editor->snapshots;
    editor->row.versions = editor->versions;
}

void snapshot_editor_deinit(struct snapshot_editor *editor)
{
    arena_deinit(&editor->mem);
}

bool snapshot_editor_write(struct snapshot_editor *editor)
{
    struct copy_key key = copy_key(&editor->context->self, &editor->set);
    const struct row *existing =
        state_get(editor->turn->state, TABLE_ID_SNAPSHOT, bytes_of(key.b, sizeof(key.b)));
    struct buf value = {0};

    snapshot_row_encode(&value, &editor->row);
    bool changes = !existing || !bytes_equal(existing->value, buf_bytes(&value));
    bool ok = context_put(editor->context, editor->turn, TABLE_ID_SNAPSHOT,
                          bytes_of(key.b, sizeof(key.b)), buf_bytes(&value), /* major= */ 0) == 0;

    editor->context->dirty |= changes && ok;
    buf_deinit(&value);
    return ok;
}

void snapshot_editor_delete(struct snapshot_editor *editor)
{
    struct copy_key key = copy_key(&editor->context->self, &editor->set);

    if (editor->row_existed && context_delete(editor->context, editor->turn, TABLE_ID_SNAPSHOT,
                                              bytes_of(key.b, sizeof(key.b)), /* major= */ 0) == 0)
        editor->context->dirty = true;
}

/* ---- snapshots ---- */

struct volume_snapshot *snapshot_editor_add(struct snapshot_editor *editor,
                                            struct volume_snapshot s)
{
    const struct volumes *volumes = &editor->context->catalog.volumes;
    const struct volume *first = copy_set_first(volumes, &editor->set);
    struct ulid *ids = arena_array(&editor->mem, VOLUME_SNAPSHOT_VOLUMES_MAX_ITEMS, sizeof(*ids));

    if (editor->row.snapshots_n == SNAPSHOT_ROW_SNAPSHOTS_MAX_ITEMS)
        return NULL;
    for (uint32_t k = 0; k < volumes->count && s.volumes_n < VOLUME_SNAPSHOT_VOLUMES_MAX_ITEMS;
         k++) {
        if (first && copy_set_has(first, &volumes->items[k]))
            ids[s.volumes_n++] = volumes->items[k].id;
    }
    s.volumes = ids;
    s.time_ms = cluster_time_now(editor->turn->state) / KITH_MS;
    editor->snapshots[editor->row.snapshots_n] = s;
    return &editor->snapshots[editor->row.snapshots_n++];
}

void snapshot_editor_insert(struct snapshot_editor *editor, const struct volume_snapshot *s)
{
    uint32_t at = editor->row.snapshots_n;

    if (at == SNAPSHOT_ROW_SNAPSHOTS_MAX_ITEMS)
        return;
    for (; at && editor->snapshots[at - 1].time_ms > s->time_ms; at--)
        editor->snapshots[at] = editor->snapshots[at - 1];
    editor->snapshots[at] = *s;
    editor->row.snapshots_n++;
}

static const struct volume_snapshot *find_on_other_host(struct snapshot_editor *editor,
                                                        const struct ulid *id)
{
    const struct catalog *c = &editor->context->catalog;
    struct snapshot_row row;

    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m)) {
        (void)snapshot_row_of(&row, c->state, &m->id, &editor->set, &editor->mem);
        const struct volume_snapshot *s = snapshot_find(&row, id);

        if (s && s->state == SNAPSHOT_STATE_READY)
            return s;
    }
    return NULL;
}

void snapshot_editor_adopt(struct snapshot_editor *editor, const struct snapshot_result *listed)
{
    /* Without a volume they would count as orphans, and be deleted. */
    if (!copy_set_first(&editor->context->catalog.volumes, &editor->set))
        return;
    for (const struct ulid *id = listed->present; id < listed->present + listed->present_n; id++) {
        if (snapshot_find(&editor->row, id))
            continue;
        const struct volume_snapshot *fetched = find_on_other_host(editor, id);

        if (fetched) {
            snapshot_editor_insert(editor, fetched);
            continue;
        }
        struct volume_snapshot *s = snapshot_editor_add(
            editor, (struct volume_snapshot){.id = *id, .state = SNAPSHOT_STATE_READY});

        if (s)
            s->time_ms = ulid_ms(id);
    }
}

static struct volume_snapshot *as_mutable(struct snapshot_editor *editor,
                                          const struct volume_snapshot *s)
{
    return s ? &editor->snapshots[s - editor->snapshots] : NULL;
}

struct volume_snapshot *snapshot_editor_find(struct snapshot_editor *editor, const struct ulid *id)
{
    return as_mutable(editor, snapshot_find(&editor->row, id));
}

struct volume_snapshot *snapshot_editor_find_creating(struct snapshot_editor *editor)
{
    return as_mutable(editor, snapshot_find_creating(&editor->row));
}

static struct bytes first_volume_name(const struct snapshot_editor *editor,
                                      const struct volume_snapshot *s)
{
    const struct volume *v =
        s->volumes_n ? volumes_get(&editor->context->catalog.volumes, &s->volumes[0]) : NULL;

    return v ? v->name : bytes_str("");
}

void snapshot_editor_set_ready(struct snapshot_editor *editor, struct volume_snapshot *s)
{
    int64_t now_ms = editor->turn->wall_us / KITH_MS;

    s->state = SNAPSHOT_STATE_READY;
    if (s->reason == SNAPSHOT_REASON_RESTORE)
        journal_add(editor->turn->journal, now_ms, "snapshot-restored",
                    first_volume_name(editor, s), "%s; the former data are the snapshot %s",
                    ulid_text(&s->source).s, ulid_text(&s->id).s);
    else
        journal_add(editor->turn->journal, now_ms, "snapshot", first_volume_name(editor, s),
                    "%s, %s", ulid_text(&s->id).s,
                    s->reason == SNAPSHOT_REASON_UPDATE ? "before an update" : "on request");
}

void snapshot_editor_set_failed(struct snapshot_editor *editor, struct volume_snapshot *s,
                                const char *why)
{
    const char *what = s->reason == SNAPSHOT_REASON_RESTORE ? "a restore" : "a snapshot";
    uint32_t failed = 0;

    s->state = SNAPSHOT_STATE_FAILED;
    s->error = wire_text_sanitize(&editor->mem, bytes_str(why), VOLUME_SNAPSHOT_ERROR_MAX);
    editor->row.unsynced = true;
    journal_add(editor->turn->journal, editor->turn->wall_us / KITH_MS, "snapshot-failed",
                first_volume_name(editor, s), "%s has failed: %s", what, why);
    effect_log(editor->turn->out, LOG_WARN_, "%s of the volume " BYTES_FMT " has failed: %s", what,
               BYTES_ARG(first_volume_name(editor, s)), why);
    for (uint32_t k = editor->row.snapshots_n; k-- > 0;) {
        if (editor->snapshots[k].state == SNAPSHOT_STATE_FAILED && ++failed > SNAPSHOTS_FAILED_MAX)
            snapshot_editor_remove(editor, &editor->snapshots[k]);
    }
}

void snapshot_editor_remove(struct snapshot_editor *editor, struct volume_snapshot *s)
{
    s->state = SNAPSHOT_STATE_REMOVING;
    editor->row.unsynced = true;
}

/* Returns how many are left. */
static uint32_t prune_kind(struct snapshot_editor *editor, uint32_t keep, bool of_migrations,
                           const struct volume_snapshot *spared)
{
    uint32_t seen = 0;

    for (uint32_t k = editor->row.snapshots_n; k-- > 0;) {
        struct volume_snapshot *s = &editor->snapshots[k];

        if (s->reason == SNAPSHOT_REASON_UPDATE && s->state == SNAPSHOT_STATE_READY &&
            snapshot_precedes_migration(s) == of_migrations && ++seen > keep && s != spared)
            snapshot_editor_remove(editor, s);
    }
    return seen < keep ? seen : keep;
}

void snapshot_editor_prune(struct snapshot_editor *editor, uint32_t keep,
                           const struct volume_snapshot *spared)
{
    uint32_t room = keep - prune_kind(editor, keep, /* of_migrations= */ false, spared);

    (void)prune_kind(editor, keep && !room ? 1 : room, /* of_migrations= */ true, spared);
}

/* ---- versions ---- */

static struct data_version *get_or_add_version(struct snapshot_editor *editor,
                                               const struct ulid *service)
{
    const struct data_version *found = snapshot_version_of(&editor->row, service);

    if (found)
        return &editor->versions[found - editor->versions];
    if (editor->row.versions_n == SNAPSHOT_ROW_VERSIONS_MAX_ITEMS)
        return NULL;
    editor->versions[editor->row.versions_n] = (struct data_version){.service = *service};
    return &editor->versions[editor->row.versions_n++];
}

void snapshot_editor_admit(struct snapshot_editor *editor, const struct ulid *service,
                           const struct ulid *version)
{
    kith_time applied_us = version_applied_us(editor->turn->state, service, version);
    struct data_version *entry = get_or_add_version(editor, service);

    if (!entry)
        return;
    entry->version = *version;
    entry->restore_error = (struct bytes){0};
    if (applied_us > entry->newest_us)
        entry->newest_us = applied_us;
    editor->row.unsynced = true;
}

void snapshot_editor_block(struct snapshot_editor *editor, const struct ulid *service,
                           const char *why)
{
    get_or_add_version(editor, service)->restore_error =
        wire_text_sanitize(&editor->mem, bytes_str(why), DATA_VERSION_RESTORE_ERROR_MAX);
}
