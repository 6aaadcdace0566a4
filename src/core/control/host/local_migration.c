#include "core/control/host/local_migration.h"

#include "core/control/host/lifecycle.h"
#include "core/control/services/run_grants.h"
#include "core/control/stacks/migration_lock.h"
#include "core/control/stacks/migration_snapshots.h"
#include "core/control/stacks/release_rows.h"
#include "core/control/stacks/stack_rows.h"
#include "core/control/stacks/start_order.h"

/* The release's coordinator stops it. */
static bool is_past(const struct catalog *c, const struct service *s, struct local_instance *i)
{
    if (!start_order_is_past_migration(c, s))
        return false;
    local_instance_set_reason(i, "does not run again, because its release has ended");
    return true;
}

static bool awaits_previous_run(const struct catalog *c, const struct service *s,
                                struct local_instance *i)
{
    const struct instance *running = start_order_running_migration(c, s, &i->slot);

    if (!running || ulid_equal(instance_id(running), &i->id))
        return false;
    local_instance_set_reason(i, "waits until its previous run on " BYTES_FMT " has exited",
                              BYTES_ARG(node_name(c, instance_node(running))));
    return true;
}

/* A renamed migration is another service, with a lock of its own. */
static bool awaits_earlier_release(const struct catalog *c, const struct turn *t,
                                   const struct service *s, struct local_instance *i)
{
    struct arena mem = {0};
    struct stack_names names = stack_list_owned(t->state, STACK_SERVICE, i->spec->stack.name, &mem);
    bool waits = false;

    for (uint32_t k = 0; k < names.count && !waits; k++) {
        const struct service *other = catalog_find_current(c, names.items[k]);

        waits = other && other->row.migrates_for && other->row.migrates_for < s->row.migrates_for &&
                service_count_running(c, other);
        if (waits)
            local_instance_set_reason(i, "waits until the migration " BYTES_FMT " has exited",
                                      BYTES_ARG(names.items[k]));
    }
    arena_deinit(&mem);
    return waits;
}

static bool awaits_snapshot(const struct catalog *c, const struct turn *t, const struct service *s,
                            struct local_instance *i)
{
    struct arena mem = {0};
    const struct volume *v = migration_snapshots_find_awaited(c, t->state, s, &mem).volume;

    if (v)
        local_instance_set_reason(i,
                                  "waits for a snapshot of the volume " BYTES_FMT
                                  "; `kith restart " BYTES_FMT "` runs it without",
                                  BYTES_ARG(v->name), BYTES_ARG(s->row.name));
    arena_deinit(&mem);
    return v != NULL;
}

/* Returns the last holder of the lock, if that has succeeded with the present version. */
static const struct instance *find_successful_run(const struct catalog *c, const struct turn *t,
                                                  const struct service *s)
{
    struct job_run lock = migration_lock_read(t->state, &s->id);
    const struct instance *i, *found = NULL;
    struct arena mem = {0};

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (!i->succeeded || !instance_is_done(i) || !node_is_alive(c, instance_node(i)))
            continue;
        const struct instance_row *row = instance_decode(i, &mem);

        if (row->attempt && run_grants_same_series(row->attempt, lock.attempt) &&
            row->started_ms > start_order_takeover_ms(c, s))
            found = i;
    }
    arena_deinit(&mem);
    return found;
}

/* The slot can be placed again while its migration runs, as when a partition heals. */
static bool adopt_result(struct local_instances *locals, struct context *c, struct turn *t,
                         const struct service *s, struct local_instance *i)
{
    const struct instance *run = find_successful_run(&c->catalog, t, s);

    if (!run || ulid_equal(instance_id(run), &i->id) ||
        !ulid_equal(&i->spec_id, instance_spec(run)))
        return false;
    local_instance_set_reason(i, "has completed on " BYTES_FMT,
                              BYTES_ARG(node_name(&c->catalog, instance_node(run))));
    i->exit_status = 0;
    i->done = true;
    i->ended_ms = t->wall_us / KITH_MS;
    lifecycle_set_idle(locals, c, t, i, INSTANCE_STATE_STOPPED);
    return true;
}

static bool awaits_lock(struct local_instances *locals, const struct catalog *c, struct turn *t,
                        const struct service *s, struct local_instance *i)
{
    struct job_run lock = migration_lock_read(t->state, &s->id);

    if (!i->run_attempt)
        i->run_attempt = run_grants_new_series(t->rng);
    if (lock.attempt == i->run_attempt)
        return false;
    if (!ulid_equal(&lock.node, &c->self) && migration_lock_is_held(c, s, &lock)) {
        local_instance_set_reason(i,
                                  "waits for the result of its run on " BYTES_FMT
                                  "; if that host is down, `kith restart " BYTES_FMT
                                  "` runs it anyway",
                                  BYTES_ARG(node_name(c, &lock.node)), BYTES_ARG(s->row.name));
        return true;
    }
    if (migration_lock_is_waived(c, s))
        return false;
    i->run_previous_host = lock.node;
    i->run_previous_attempt = lock.attempt;
    locals->has_requests = i->awaits_grant = true;
    local_instance_set_reason(
        i,
        "waits for a majority of the voters; if they are down, `kith restart " BYTES_FMT
        "` runs it anyway",
        BYTES_ARG(s->row.name));
    return true;
}

bool local_migration_must_wait(struct local_instances *locals, struct context *c, struct turn *t,
                               struct local_instance *i)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);

    if (migration_lock_applies(s) && adopt_result(locals, c, t, s, i))
        return true;
    bool waits = is_past(&c->catalog, s, i) || awaits_previous_run(&c->catalog, s, i) ||
                 awaits_snapshot(&c->catalog, t, s, i) ||
                 (migration_lock_applies(s) && (awaits_earlier_release(&c->catalog, t, s, i) ||
                                                awaits_lock(locals, &c->catalog, t, s, i)));

    if (waits)
        local_instance_publish(c, t, i);
    return waits;
}

bool local_migration_is_superseded(const struct turn *t, const struct service *s,
                                   const struct local_instance *i)
{
    if (!s->row.migrates_for || !i->spec)
        return false;
    struct arena mem = {0};
    const struct release_row *r = release_read_newest(t->state, i->spec->stack.name, &mem);
    const struct release_service *e = release_find_service(r, s->row.name);
    bool is_superseded = e && e->role == RELEASE_ROLE_MIGRATION &&
                         r->stage == RELEASE_STAGE_ROLLING && r->order > s->row.migrates_for &&
                         release_read(t->state, r->stack, &s->row.command, &mem);

    arena_deinit(&mem);
    return is_superseded;
}

void local_migration_unlock(struct local_instance *i)
{
    if (i->run_attempt && !i->scheduled_run_ms)
        i->run_attempt++;
}

bool local_migration_was_last_holder(const struct turn *t, const struct local_instance *i)
{
    return i->run_attempt && !i->scheduled_run_ms &&
           run_grants_same_series(migration_lock_read(t->state, &i->service).attempt,
                                  i->run_attempt);
}
