#include "core/control/services/progress.h"

#include "core/control/catalog/name_refs.h"
#include "core/control/services/spec_vars.h"

kith_time min_up_us(const struct service_spec *spec)
{
    return spec->min_up_ms ? spec->min_up_ms * KITH_MS : MIN_UP_DEFAULT;
}

/* Returns false if the host's address has changed and the instance still has the old address. */
static bool has_current_address(const struct catalog *c, const struct instance *i,
                                const struct instance_row *row)
{
    const struct member *m = members_get(c->members, instance_node(i));

    return !m || !m->row || !m->row->host.len || !row->addr.len || row->network.address ||
           bytes_equal(m->row->host, row->addr);
}

/* Whether the instance runs the service's desired state. */
static bool is_current(const struct catalog *c, const struct service *s, const struct instance *i,
                       const struct service_spec *spec, uint64_t vars_hash)
{
    struct arena mem = {0};
    const struct instance_row *row = instance_decode(i, &mem);
    bool current = ulid_equal(&row->spec, &s->row.spec) &&
                   row->restart_stamp == s->row.restart_stamp &&
                   (!spec || row->done || spec->on_change != ON_CHANGE_RESTART ||
                    (row->values_hash == vars_hash && has_current_address(c, i, row)));

    arena_deinit(&mem);
    return current;
}

/* Whether the instance has exited successfully. For a stack's service that is not a job, this counts only if no
 * other instance is left to serve the slot: a new version that exits with status 0 cannot take over from a running
 * server. */
static bool has_succeeded(const struct catalog *c, const struct instance *i)
{
    const struct service_spec *spec =
        i->succeeded && instance_is_done(i) ? target_spec(c, i->service) : NULL;
    struct slot slot = instance_slot(i);

    if (spec && spec->stack.name.len && !i->service->is_job)
        return slot_best_instance(c, i->service, &slot) == NULL;
    return i->succeeded && instance_is_done(i);
}

static bool is_healthy(const struct catalog *c, const struct instance *i)
{
    return (!i->warming_up && instance_is_serving(c, i)) || has_succeeded(c, i);
}

/* Whether the instance is trying to run the current version. A stack's service is not restarted by default, so a
 * single exit with an error counts as a failure of the new version. */
static bool is_trying_new_version(const struct catalog *c, const struct service *s,
                                  const struct instance *i)
{
    const struct service_spec *spec = i->done ? target_spec(c, s) : NULL;
    bool finished = i->done && !(spec && spec->stack.name.len && !has_succeeded(c, i));
    struct arena mem = {0};
    bool trying = ulid_equal(instance_spec(i), &s->row.spec) && !finished &&
                  !instance_decode(i, &mem)->waiting_for_n;

    arena_deinit(&mem);
    return trying;
}

static bool is_healthy_and_wanted(const struct catalog *c, const struct service *s,
                                  const struct instance *i)
{
    struct slot slot = instance_slot(i);

    return service_wants_slot(c, s, &slot) && is_healthy(c, i);
}

uint32_t progress_count_healthy(const struct catalog *c, const struct service *s)
{
    uint32_t healthy = 0;
    struct instance *i;

    INSTANCES_FOREACH (i, service_instances(s))
        healthy += is_healthy_and_wanted(c, s, i);
    return healthy;
}

static uint64_t desired_vars_hash(const struct catalog *c, const struct service_spec *spec)
{
    return spec && spec->on_change == ON_CHANGE_RESTART ? spec_vars_hash(c, spec) : 0;
}

static void count_healthy(const struct catalog *c, const struct service *s, struct progress *ret)
{
    const struct service_spec *spec = target_spec(c, s);
    uint64_t vars_hash = desired_vars_hash(c, spec);
    struct instance *i;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (!is_healthy_and_wanted(c, s, i))
            continue;
        ret->healthy_count++;
        if (is_current(c, s, i, spec, vars_hash))
            ret->updated_count++;
        else if (!ret->next_to_update && node_is_alive(c, instance_node(i)))
            ret->next_to_update = i;
    }
}

uint32_t progress_rank(const struct catalog *c, const struct service *s,
                       const struct ulid *instance)
{
    const struct service_spec *spec = target_spec(c, s);
    uint64_t vars_hash = desired_vars_hash(c, spec);
    uint32_t rank = 0;
    struct instance *i;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (!is_healthy_and_wanted(c, s, i) || is_current(c, s, i, spec, vars_hash) ||
            !node_is_alive(c, instance_node(i)))
            continue;
        if (ulid_equal(instance_id(i), instance))
            return rank;
        rank++;
    }
    return PROGRESS_NO_RANK;
}

/* Whether the placed instance has completed successfully, regardless of the state of its host. */
static bool is_completed(const struct catalog *c, const struct placement *p)
{
    const struct instance *i = catalog_placed_instance(c, p);

    return i && i->succeeded && instance_is_done(i);
}

void progress_compute(const struct catalog *c, const struct service *s, struct progress *ret)
{
    struct placement *p;
    uint32_t placed = 0;

    *ret = (struct progress){.desired_count = service_desired_count(c, s)};
    count_healthy(c, s, ret);
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        if (!service_wants_slot(c, s, &p->slot) || ulid_is_zero(&p->row.node) ||
            (!node_is_alive(c, &p->row.node) && !placement_is_responding(c, p) &&
             !is_completed(c, p)))
            continue;
        const struct instance *i = catalog_placed_instance(c, p);

        placed++;
        if (!i || is_healthy(c, i))
            continue;
        if (!ret->unhealthy)
            ret->unhealthy = i;
        if (!ret->unhealthy_new && is_trying_new_version(c, s, i))
            ret->unhealthy_new = i;
    }
    ret->lost_count = ret->desired_count > placed ? ret->desired_count - placed : 0;
}

bool progress_has_converged(const struct catalog *c, const struct service *s,
                            const struct progress *p)
{
    if (s->is_job)
        return target_spec(c, s)->job.kind != JOB_KIND_ONCE || service_has_succeeded(s);
    if (s->row.skipped)
        return !service_count_running(c, s);
    if (name_refs_is_migration(c, s) && service_count_running(c, s))
        return false;
    return p->updated_count == p->desired_count &&
           service_count_running(c, s) + service_count_done(s, /* succeeded= */ true) ==
               p->desired_count;
}
