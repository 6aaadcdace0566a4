#include "core/control/stacks/migration_lock.h"

#include "core/control/catalog/service_status.h"
#include "core/control/services/run_grants.h"
#include "lib/base/plant.h"

bool migration_lock_applies(const struct service *s)
{
    return s && s->row.migrates_for && s->count.count == 1 && !service_is_per_host(s) &&
           !PLANTED(PLANT_NO_MIGRATION_LOCK);
}

struct job_run migration_lock_read(const struct state *state, const struct ulid *service)
{
    struct arena mem = {0};
    struct job_row row = run_grants_read(state, service, &mem);
    const struct job_run *lock = run_grants_find(&row, service);
    struct job_run ret = lock ? *lock : (struct job_run){0};

    arena_deinit(&mem);
    return ret;
}

bool migration_lock_is_held(const struct catalog *c, const struct service *s,
                            const struct job_run *lock)
{
    const struct member *host = members_get(c->members, &lock->node);
    bool is_lost = !node_is_alive(c, &lock->node);

    if (!host || !host->row || host->forgotten || host->state == MEMBER_STATE_LEFT ||
        (is_lost && s->row.forced))
        return false;
    struct arena mem = {0};
    const struct instance *i;
    /* An instance is published before it asks for the lock, so a live host without one has lost its disk. */
    bool held = is_lost;

    INSTANCES_FOREACH (i, service_instances(s)) {
        uint64_t attempt = instance_decode(i, &mem)->attempt;
        bool is_active = i->state == INSTANCE_STATE_PENDING ||
                         instance_state_has_process((enum instance_state)i->state);

        if (run_grants_same_series(attempt, lock->attempt))
            held = attempt <= lock->attempt && (is_active || is_lost);
    }
    arena_deinit(&mem);
    return held;
}

bool migration_lock_is_waived(const struct catalog *c, const struct service *s)
{
    struct quorum voters = quorum_of(c);

    return !quorum_has_majority(voters) && (voters.total <= 2 || s->row.forced);
}

bool migration_lock_is_lost(const struct catalog *c, const struct state *state,
                            const struct service *s)
{
    if (!migration_lock_applies(s))
        return false;
    struct job_run lock = migration_lock_read(state, &s->id);

    return !node_is_alive(c, &lock.node) && migration_lock_is_held(c, s, &lock);
}

bool migration_lock_pins_slot(const struct catalog *c, const struct state *state,
                              const struct service *s)
{
    /* A minority does not know who holds the lock. */
    return migration_lock_is_lost(c, state, s) ||
           (migration_lock_applies(s) && !quorum_has_majority(quorum_of(c)) &&
            !migration_lock_is_waived(c, s));
}
