#include "core/control/placement/service_health.h"

#include "core/control/catalog/name_refs.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/stack_holds.h"
#include "core/control/placement/assessment.h"
#include "core/control/placement/job_runs.h"
#include "core/control/services/gateway_status.h"

uint32_t service_count_missing(const struct catalog *c, const struct service *s)
{
    uint32_t wanted = service_desired_count(c, s);
    uint32_t filled = service_count_serving(c, s) + service_count_done(s, /* succeeded= */ true);

    return filled < wanted ? wanted - filled : 0;
}

const struct instance *service_health_find_crashing(const struct catalog *c,
                                                    const struct service *s)
{
    if (s->is_job || !service_is_active(c, s))
        return NULL;
    const struct instance *i = assessment_find_crashing(c, s, BLOCKER_CRASH_LOOP);

    return i ? i : assessment_find_crashing(c, s, BLOCKER_RESTARTING);
}

/* A run that was lost with its host counts as failed. */
static bool last_run_failed(const struct catalog *c, const struct service *s)
{
    const struct instance *i;
    int64_t last_rank = INT64_MIN;
    bool failed = false;

    INSTANCES_FOREACH (i, service_instances(s)) {
        struct arena mem = {0};
        const struct instance_row *reported = instance_decode(i, &mem);
        bool lost = instance_state_has_process(reported->state) &&
                    !node_is_alive(c, instance_node(i)) && !node_is_restarting(c, instance_node(i));
        int64_t rank = job_runs_rank(c->state, startable_spec(c, s), reported->scheduled_ms);

        if (reported->scheduled_ms && rank > last_rank && (reported->done || lost)) {
            last_rank = rank;
            failed = lost || reported->exit_status != 0;
        }
        arena_deinit(&mem);
    }
    return failed;
}

static bool has_active_dependent(const struct catalog *c, const struct service *s)
{
    for (const struct name_ref *m = name_refs_first(c, s->row.name); m; m = name_refs_next(m)) {
        if (m->service != s && service_is_active(c, m->service) &&
            service_depends_on(c, m->service, s))
            return true;
    }
    return false;
}

enum service_condition service_health_condition(const struct catalog *c, const struct service *s)
{
    struct ulid data_host;

    if (s->row.desired == DESIRED_REMOVED)
        return SERVICE_CONDITION_REMOVING;
    if (!service_is_active(c, s))
        return service_count_running(c, s) ? SERVICE_CONDITION_STOPPING : SERVICE_CONDITION_STOPPED;
    if (s->is_job)
        return last_run_failed(c, s) || job_runs_is_waiting_for_data(c, s, &data_host)
                   ? SERVICE_CONDITION_FAILED
                   : SERVICE_CONDITION_HEALTHY;
    uint32_t wanted = service_desired_count(c, s), missing = service_count_missing(c, s);

    if (missing)
        return missing < wanted ? SERVICE_CONDITION_DEGRADED : SERVICE_CONDITION_DOWN;
    if (service_health_find_crashing(c, s) || stack_holds_cover(c->state, serving_spec(c, s)) ||
        gateway_service_problem(c, s))
        return SERVICE_CONDITION_DEGRADED;
    if (wanted && service_count_done(s, /* succeeded= */ true) >= wanted)
        return SERVICE_CONDITION_COMPLETED;
    if (!wanted && !s->autoscaled && !service_is_per_host(s) && has_active_dependent(c, s))
        return SERVICE_CONDITION_SCALED_TO_ZERO;
    return SERVICE_CONDITION_HEALTHY;
}
