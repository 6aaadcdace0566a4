#include "core/control/stacks/migration_snapshots.h"

#include "core/control/catalog/copy_rows.h"
#include "core/control/catalog/name_refs.h"
#include "core/control/stacks/serving.h"
#include "core/control/stacks/start_order.h"

/* The pooled volume of a dependency, or with depends_on_n as the index, of the migration itself. May be NULL. */
static const struct volume *volume_at(const struct catalog *c, const struct service_spec *migration,
                                      uint32_t index)
{
    if (index == migration->depends_on_n)
        return snapshot_volume_of(c, migration);
    const struct service *s = catalog_find(c, migration->depends_on[index].service);

    return s && service_has_spec(s) ? snapshot_volume_of(c, target_spec(c, s)) : NULL;
}

bool migration_snapshots_cover(const struct catalog *c, const struct service_spec *migration,
                               const struct volume *v)
{
    for (uint32_t k = 0; k <= migration->depends_on_n; k++) {
        const struct volume *used = volume_at(c, migration, k);

        if (used && copy_set_has(v, used))
            return true;
    }
    return false;
}

/* NULL if the migration needs no snapshots. While the row of its release is on its way, this is an earlier one. */
static const struct release_row *find_release(const struct catalog *c, const struct state *state,
                                              const struct service *migration, struct arena *mem)
{
    if (!migration->row.migrates_for || migration->row.forced || !service_has_spec(migration))
        return NULL;
    const struct release_row *r =
        release_read_newest(state, target_spec(c, migration)->stack.name, mem);

    if (!r || r->order < migration->row.migrates_for)
        return r;
    return r->order == migration->row.migrates_for && r->fallback && r->stage != RELEASE_STAGE_LIVE
               ? r
               : NULL;
}

static const struct volume_snapshot *find_snapshot(const struct state *state,
                                                   const struct volume *v,
                                                   const struct release_row *r, struct arena *mem)
{
    struct snapshot_row row;

    (void)snapshot_row_of(&row, state, &v->home, &v->pool.set, mem);
    for (uint32_t k = 0; k < row.snapshots_n; k++) {
        if (ulid_equal(&row.snapshots[k].next_version, &r->id))
            return &row.snapshots[k];
    }
    return NULL;
}

static bool is_about_to_start(const struct catalog *c, const struct service *migration)
{
    return !service_count_running(c, migration) && !start_order_has_completed(c, migration) &&
           !start_order_find_unmet(c, target_spec(c, migration));
}

struct ulid migration_snapshots_find_due(const struct catalog *c, const struct state *state,
                                         const struct volume *v)
{
    struct arena mem = {0};
    struct ulid due = {0};

    for (const struct name_ref *ref = name_refs_first_any_migration(c); ref && ulid_is_zero(&due);
         ref = name_refs_next_any(ref)) {
        const struct service *s = catalog_find(c, ref->name);

        if (!s || !service_is_active(c, s) || !is_about_to_start(c, s) ||
            !migration_snapshots_cover(c, target_spec(c, s), v))
            continue;
        const struct release_row *r = find_release(c, state, s, &mem);

        if (r && r->order == s->row.migrates_for && !find_snapshot(state, v, r, &mem))
            due = r->id;
    }
    arena_deinit(&mem);
    return due;
}

const struct volume_snapshot *migration_snapshots_find_last_good(const struct state *state,
                                                                 struct bytes stack,
                                                                 const struct snapshot_row *row,
                                                                 struct arena *mem)
{
    struct releases all = releases_read(state, stack, mem);
    const struct volume_snapshot *oldest = NULL;

    for (uint32_t k = 0; k < all.count && all.items[k].stage != RELEASE_STAGE_LIVE; k++) {
        for (uint32_t j = 0; j < row->snapshots_n; j++) {
            const struct volume_snapshot *s = &row->snapshots[j];

            if (s->state == SNAPSHOT_STATE_READY && ulid_equal(&s->next_version, &all.items[k].id))
                oldest = s;
        }
    }
    return oldest;
}

struct awaited_snapshot migration_snapshots_find_awaited(const struct catalog *c,
                                                         const struct state *state,
                                                         const struct service *migration,
                                                         struct arena *mem)
{
    const struct release_row *r =
        name_refs_is_migration(c, migration) ? find_release(c, state, migration, mem) : NULL;
    const struct service_spec *spec = r ? target_spec(c, migration) : NULL;

    for (uint32_t k = 0; spec && k <= spec->depends_on_n; k++) {
        const struct volume *v = volume_at(c, spec, k);

        if (!v)
            continue;
        struct volume_group group = volumes_group(c, v->name, mem);
        const struct volume_snapshot *s =
            r->order == migration->row.migrates_for ? find_snapshot(state, v, r, mem) : NULL;

        if (serving_takes_snapshots(c, v, &group) && (!s || s->state != SNAPSHOT_STATE_READY))
            return (struct awaited_snapshot){v, s ? s->error : (struct bytes){0}};
    }
    return (struct awaited_snapshot){0};
}
