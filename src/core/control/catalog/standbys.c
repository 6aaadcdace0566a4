#include "core/control/catalog/standbys.h"

#include "core/control/catalog/catalog.h"
#include "core/control/catalog/replicas.h"

static const struct ulid standby_cluster;

/* All hosts must derive the same faults, and earlier versions do not consider the standby cluster. */
const struct ulid *standbys_next(const struct catalog *c, const struct volume *v,
                                 const struct ulid *after)
{
    if (after == &standby_cluster)
        return NULL;
    size_t next = after ? (size_t)(after - v->pool.standbys) + 1 : 0;

    if (next < v->pool.standbys_n)
        return &v->pool.standbys[next];
    return v->pool.realm.len && members_feature_level(c->members) >= FEATURE_RESILIENCE
               ? &standby_cluster
               : NULL;
}

/* A report outlives its realm, and a change of roles. */
static struct replica_progress read_progress(const struct catalog *c, const struct volume *v,
                                             struct realm *ret_realm, struct arena *mem)
{
    if (!v->pool.realm.len || !realm_rows_find(c->state, v->pool.realm, ret_realm, mem) ||
        !ret_realm->row.active)
        return (struct replica_progress){0};
    struct replica_report report = replicas_read_data(c->state, v->pool.realm, mem).report;

    return replicas_is_current(&ret_realm->row, report.epoch)
               ? replicas_find_progress(&report, &v->pool.set)
               : (struct replica_progress){0};
}

static struct copy_row convert_progress(const struct volume *v, const struct replica_progress *p)
{
    struct copy_row row = {
        .snapshot = {.id = p->snapshot, .time_ms = p->time_ms, .generation = p->generation},
        .fetching = p->fetching};

    if (p->check)
        row.check = *p->check;
    else if (ulid_compare(&p->snapshot, &v->pool.generation) > 0)
        row.snapshot.generation = v->pool.generation; /* release 0.4.0 does not report it */
    return row;
}

struct copy_row standbys_read_row(const struct catalog *c, const struct volume *v,
                                  const struct ulid *id, struct arena *mem)
{
    struct realm realm;

    if (!standbys_is_cluster(id))
        return copy_row_of(c->state, id, &v->pool.set, mem);
    struct replica_progress progress = read_progress(c, v, &realm, mem);

    return convert_progress(v, &progress);
}

bool standbys_is_ahead(const struct copy_snapshot *copy, const struct ulid *generation,
                       const struct history_gap *gap)
{
    return ulid_equal(&copy->generation, generation) && ulid_compare(&copy->id, &gap->after) > 0 &&
           ulid_compare(&copy->id, &gap->before) < 0;
}

struct copy_info standbys_describe_copy(const struct copy_row *row, bool has_copy,
                                        bool is_requested, int64_t now_ms)
{
    return (struct copy_info){.time_ms = has_copy ? row->snapshot.time_ms : 0,
                              .age_ms = has_copy ? copy_age_ms(&row->snapshot, now_ms) : 0,
                              .verified_ms = row->check.error.len ? 0 : row->check.time_ms,
                              .verifying = is_requested && !copy_needs_repair(row),
                              .error = row->error.len ? row->error : row->check.error};
}

struct copy_info *standbys_describe_cluster(const struct catalog *c, const struct volume *v,
                                            int64_t now_ms, struct arena *mem)
{
    struct realm realm = {0};
    struct replica_progress progress = read_progress(c, v, &realm, mem);

    if (!progress.check || members_feature_level(c->members) < FEATURE_RESILIENCE)
        return NULL;
    struct copy_row row = convert_progress(v, &progress);
    struct copy_info *info = arena_alloc(mem, sizeof(*info));

    *info = standbys_describe_copy(&row, !ulid_is_zero(&row.snapshot.id),
                                   !ulid_equal(&row.check.request, &v->pool.verify), now_ms);
    info->host = realm.row.bridge;
    /* The last report stays when the bridge is lost. */
    info->up = !progress.down && (realm.row.in_sync || realm.row.restricted ||
                                  now_ms - COPIES_GRACE_MS < realm.row.since_ms);
    return info;
}
