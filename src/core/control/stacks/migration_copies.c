#include "core/control/stacks/migration_copies.h"

#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/snapshot_rows.h"
#include "core/state/cluster_time.h"

/* 0 if it has not completed. */
static int64_t completed_ms(const struct service *s)
{
    struct arena mem = {0};
    const struct instance *i;
    int64_t last_ms = 0;

    INSTANCES_FOREACH (i, service_instances(s)) {
        int64_t ended_ms =
            i->succeeded && instance_is_done(i) ? instance_decode(i, &mem)->ended_ms : 0;

        last_ms = ended_ms > last_ms ? ended_ms : last_ms;
    }
    arena_deinit(&mem);
    return last_ms;
}

/* Whether the time lies between the copy that a failover has promoted and that failover. A daemon's ids stay in the
 * future after its clock was ahead, so the recorded loss stands in for such an id. */
static bool is_in_failover_gap(const struct state *state, const struct volume *v, int64_t at_ms)
{
    const struct volume_pool *pool = &v->pool;
    int64_t from_ms = ulid_ms(&pool->base), until_ms = ulid_ms(&pool->generation);

    if (ulid_is_zero(&pool->base) || !ulid_is_zero(&pool->superseded) ||
        !ulid_is_zero(&pool->replaced))
        return false;
    if (v->loss && cluster_time_is_future(state, from_ms))
        from_ms = v->loss->from_ms;
    if (v->loss && cluster_time_is_future(state, until_ms))
        until_ms = v->loss->until_ms;
    return from_ms < at_ms && at_ms < until_ms && !cluster_time_is_future(state, until_ms);
}

static enum migration_copy check_data(const struct catalog *c, const struct turn *t,
                                      const struct service *owner, int64_t ended_ms)
{
    const struct volume *v =
        owner && service_has_spec(owner) ? snapshot_volume_of(c, target_spec(c, owner)) : NULL;
    struct ulid standby;

    if (!v)
        return MIGRATION_COPY_NOT_DUE;
    const struct volume_pool *pool = &v->pool;

    if (is_in_failover_gap(t->state, v, ended_ms))
        return MIGRATION_COPY_LOST;
    if (t->wall_us > ended_ms * KITH_MS + MIGRATION_COPY_WAIT ||
        pool->policy.interval_ms * KITH_MS > MIGRATION_COPY_WAIT / 2 ||
        !copy_status_find_best(c, t, v, &standby))
        return MIGRATION_COPY_NOT_DUE;
    struct arena mem = {0};
    bool is_behind = copy_row_of(t->state, &standby, &pool->set, &mem).snapshot.time_ms < ended_ms;

    arena_deinit(&mem);
    return is_behind ? MIGRATION_COPY_DUE : MIGRATION_COPY_NOT_DUE;
}

enum migration_copy migration_copies_check(const struct catalog *c, const struct turn *t,
                                           const struct service *migration)
{
    const struct service_spec *spec = target_spec(c, migration);
    int64_t ended_ms = spec && c->with_copies_n ? completed_ms(migration) : 0;

    if (!ended_ms)
        return MIGRATION_COPY_NOT_DUE;
    enum migration_copy worst = check_data(c, t, migration, ended_ms);

    for (uint32_t k = 0; k < spec->depends_on_n; k++) {
        enum migration_copy one =
            check_data(c, t, catalog_find(c, spec->depends_on[k].service), ended_ms);

        worst = one > worst ? one : worst;
    }
    return worst;
}
