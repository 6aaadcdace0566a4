#include "core/control/commands/release_data.h"

#include "core/control/catalog/copy_rows.h"
#include "core/control/catalog/spec_diff.h"
#include "core/control/catalog/versions.h"
#include "core/control/stacks/migration_snapshots.h"

struct search {
    const struct catalog *catalog;
    const struct state *state;
    const struct volume *volume;
    const struct snapshot_location *snapshots; /* the oldest first */
    uint32_t snapshots_n;
    struct arena *mem;
};

enum data_change { DATA_UNCHANGED, DATA_UPDATED, DATA_MIGRATED };

/* `spec` is NULL if that version of the migration is no longer kept. */
static bool may_have_migrated(const struct search *s, const struct release_row *r,
                              const struct release_service *e, const struct service_spec *spec)
{
    const struct service *migration = catalog_get(s->catalog, &e->id);

    /* Retries soon evict the versions of failed releases, which must not implicate every volume of the stack. */
    if (!spec && migration && r->stage == RELEASE_STAGE_FAILED)
        spec = target_spec(s->catalog, migration);
    return !spec || migration_snapshots_cover(s->catalog, spec, s->volume);
}

static enum data_change classify_release(const struct search *s, const struct release_row *r)
{
    enum data_change change = DATA_UNCHANGED;

    for (uint32_t k = 0; k < r->services_n; k++) {
        const struct release_service *e = &r->services[k];
        const struct service_spec *spec = version_spec(s->state, &e->id, &e->version, s->mem);
        const struct service_spec *before =
            version_spec(s->state, &e->id, &e->previous_version, s->mem);
        const struct volume *v = spec ? snapshot_volume_of(s->catalog, spec) : NULL;

        if (e->role == RELEASE_ROLE_MIGRATION && may_have_migrated(s, r, e, spec))
            return DATA_MIGRATED;
        if (e->role == RELEASE_ROLE_DEPLOYED && v && copy_set_has(s->volume, v) &&
            (!before || !spec_same_process(before, spec)))
            change = DATA_UPDATED;
    }
    return change;
}

/* The first snapshot that the release caused, or NULL. Without that of its migration, the others may be too late. */
static const struct volume_snapshot *
find_first_snapshot(const struct search *s, const struct release_row *r, bool has_migrated)
{
    const struct volume_snapshot *first = NULL;

    for (uint32_t k = 0; k < s->snapshots_n; k++) {
        const struct volume_snapshot *one = s->snapshots[k].snapshot;
        struct ulid command = version_command(s->state, &one->service, &one->next_version);
        bool precedes_migration = ulid_equal(&one->next_version, &r->id);

        if (one->state != SNAPSHOT_STATE_READY ||
            (!precedes_migration && !ulid_equal(&command, &r->id)))
            continue;
        if (!first)
            first = one;
        if (precedes_migration || !has_migrated)
            return first;
    }
    return NULL;
}

/* Then the release's migration has not started. */
static bool has_failed_snapshot(const struct search *s, const struct release_row *r)
{
    for (uint32_t k = 0; k < s->snapshots_n; k++) {
        const struct volume_snapshot *one = s->snapshots[k].snapshot;

        if (ulid_equal(&one->next_version, &r->id))
            return one->state == SNAPSHOT_STATE_FAILED;
    }
    return false;
}

/* The first release that migrated the volume while the target stayed live, other than the newest. May be NULL. */
static const struct release_row *find_failed_migration(const struct search *s,
                                                       const struct releases *all,
                                                       const struct release_row *target)
{
    for (uint32_t k = (uint32_t)(target - all->items);
         k-- > 1 && all->items[k].stage != RELEASE_STAGE_LIVE;) {
        const struct release_row *r = &all->items[k];

        if (classify_release(s, r) == DATA_MIGRATED && !has_failed_snapshot(s, r))
            return r;
    }
    return NULL;
}

static bool has_successor_migrated(const struct search *s, const struct releases *all,
                                   const struct release_row *target)
{
    for (uint32_t k = (uint32_t)(target - all->items); k-- > 0;) {
        if (all->items[k].stage == RELEASE_STAGE_LIVE)
            return classify_release(s, &all->items[k]) == DATA_MIGRATED;
    }
    return false;
}

struct release_data release_data_find(const struct catalog *c, const struct state *state,
                                      const struct releases *all, const struct release_row *target,
                                      const struct volume *v, struct arena *mem)
{
    struct search s = {.catalog = c, .state = state, .volume = v, .mem = mem};
    struct release_data found = {0};
    bool target_has_ended = false;

    s.snapshots_n = snapshots_of_volume(&s.snapshots, state, &v->id, mem);
    const struct release_row *failed = find_failed_migration(&s, all, target);

    if (failed && !has_successor_migrated(&s, all, target))
        return (struct release_data){.changed_by = failed,
                                     .snapshot =
                                         find_first_snapshot(&s, failed, /* has_migrated= */ true)};
    for (uint32_t k = (uint32_t)(target - all->items); k-- > 0;) {
        const struct release_row *r = &all->items[k];

        if (k && r->stage == RELEASE_STAGE_FAILED && r->fallback && !target_has_ended) {
            found = (struct release_data){0};
        } else if (!found.changed_by) {
            /* Nothing has pruned the snapshots of the newest release. If it has none, it has not got that far. */
            enum data_change change =
                k || r->stage == RELEASE_STAGE_LIVE ? classify_release(&s, r) : DATA_UNCHANGED;
            const struct volume_snapshot *snapshot =
                find_first_snapshot(&s, r, change == DATA_MIGRATED);

            if (change != DATA_UNCHANGED || snapshot)
                found = (struct release_data){.changed_by = r, .snapshot = snapshot};
        }
        target_has_ended |= r->stage == RELEASE_STAGE_LIVE;
    }
    if (failed && found.changed_by && failed->order < found.changed_by->order)
        found.failed_migration = failed;
    return found;
}

static bool has_number(const struct releases *all, uint32_t number)
{
    for (uint32_t k = 0; k < all->count; k++) {
        if (all->items[k].number == number)
            return true;
    }
    return false;
}

uint32_t release_data_find_pruned(const struct releases *all, const struct release_row *target,
                                  const struct release_row *later)
{
    for (uint32_t number = target->number + 1; number < later->number; number++) {
        if (!has_number(all, number))
            return number;
    }
    return 0;
}
