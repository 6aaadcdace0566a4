#include "core/control/catalog/sync_status.h"

#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/transition.h"
#include "lib/base/plant.h"

bool sync_status_has_commits(const struct catalog *c, const struct volume *v,
                             const struct ulid *node)
{
    const struct sync_record *record = &v->pool.sync;

    if (!sync_record_is_protected(record) || !ulid_equal(&record->standby, node))
        return false;
    struct arena mem = {0};
    struct copy_row row = copy_row_stored(c->state, node, &v->pool.set, &mem);
    bool has_wal = ulid_equal(&row.sync.offer.session, &record->id) && !row.sync.lost;
    bool has_all =
        (ulid_equal(&row.snapshot.session, &record->id) || PLANTED(PLANT_SYNC_OLD_SNAPSHOT)) &&
        (row.snapshot.at_rest || has_wal) && !copy_is_damaged(&row) &&
        !copy_row_stored(c->state, &v->home, &v->pool.set, &mem).thaw;

    arena_deinit(&mem);
    return has_all;
}

bool sync_status_is_lossless(const struct catalog *c, const struct volume *v,
                             const struct ulid *node)
{
    uint32_t count = 0;

    if (!sync_status_has_commits(c, v, node))
        return false;
    for (uint32_t k = 0; k < c->volumes.count; k++)
        count += copy_set_has(v, &c->volumes.items[k]);
    return count == 1;
}

bool sync_status_is_candidate(const struct catalog *c, const struct volume *v,
                              const struct ulid *node, struct arena *mem)
{
    struct copy_row row = copy_row_stored(c->state, node, &v->pool.set, mem);

    return copy_is_standby(v, node) && node_is_alive(c, node) && !row.unfit &&
           !copy_is_damaged(&row) && ulid_equal(&row.snapshot.generation, &v->pool.generation) &&
           !copy_status_find_disk_fault(c, v, node, mem);
}

static bool has_candidate(const struct catalog *c, const struct volume *v, struct arena *mem)
{
    for (uint32_t k = 0; k < v->pool.standbys_n; k++) {
        if (sync_status_is_candidate(c, v, &v->pool.standbys[k], mem))
            return true;
    }
    return false;
}

const struct service *sync_status_find_service(const struct catalog *c, const struct volume *v,
                                               uint32_t *ret_count, struct arena *mem)
{
    struct volume_group group = volumes_group(c, v->name, mem);
    const struct service *found = NULL;

    *ret_count = 0;
    for (uint32_t k = 0; k < group.services_n; k++) {
        const struct service *s = group.services[k];

        if (!spec_syncs_postgres(startable_spec(c, s)) && !spec_syncs_postgres(target_spec(c, s)))
            continue;
        found = found ? found : s;
        ++*ret_count;
    }
    return found;
}

/* Returns why no admission can succeed now, or NULL. */
static const char *find_obstacle(const struct catalog *c, const struct volume *v, struct arena *mem)
{
    struct copy_row home = copy_row_stored(c->state, &v->home, &v->pool.set, mem);

    if (home.thaw)
        return "an operator has thawed it";
    if (members_feature_level(c->members) < FEATURE_RESILIENCE)
        return "a host runs a version without data.sync";
    if (c->voters.n < COPY_VOTERS_MIN)
        return "it needs three voters";
    if (v->pool.policy.manual)
        return "a service that mounts it has `failover: manual`";
    if (home.sync.error.len)
        return arena_str(mem, home.sync.error);
    if (!node_is_alive(c, &v->home))
        return "no standby had all commits when its host went down";
    return has_candidate(c, v, mem) ? NULL : "no live standby has a copy";
}

bool sync_status_is_admitting(const struct catalog *c, const struct volume *v, struct arena *mem)
{
    return sync_status_applies(v) && !sync_record_is_protected(&v->pool.sync) &&
           !find_obstacle(c, v, mem);
}

const char *sync_status_why_unprotected(const struct catalog *c, const struct volume *v,
                                        struct arena *mem)
{
    const struct ulid *standby = &v->pool.sync.standby;

    if (!sync_record_is_protected(&v->pool.sync) ||
        copy_row_stored(c->state, &v->home, &v->pool.set, mem).thaw) {
        const char *why = find_obstacle(c, v, mem);

        return why ? why : "a standby is being admitted";
    }
    struct copy_row row = copy_row_stored(c->state, standby, &v->pool.set, mem);
    const char *why = copy_status_find_disk_fault(c, v, standby, mem);

    if (!node_is_alive(c, standby) || !copy_is_standby(v, standby))
        why = "it is down";
    else if (!why && !sync_status_has_commits(c, v, standby))
        why = row.sync.lost ? arena_str(mem, row.sync.error) : "its copy is not complete";
    return why ? arena_printf(mem, "the standby " BYTES_FMT ": %s",
                              BYTES_ARG(node_display_name(c, standby)), why)
               : NULL;
}
