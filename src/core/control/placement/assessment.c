#include "core/control/placement/assessment.h"

#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/snapshot_rows.h"
#include "core/control/catalog/stack_holds.h"
#include "core/control/catalog/versions.h"
#include "core/control/placement/host_fit.h"
#include "core/control/placement/host_select.h"
#include "core/control/placement/slot_data.h"
#include "core/control/placement/version_check.h"
#include "core/control/stacks/release_rows.h"
#include "core/control/stacks/start_order.h"

#define FEATURE_CRASH_STREAKS 6

/* Crashes in a row. The times are with the backoff of Compose services. */
#define CRASHES_SUSPECT   3u
#define CRASHES_OF_UPDATE 7u /* about 10 s: the previous instance may have stopped already */
#define CRASHES_MAX       9u /* about 50 s, which leaves time for a dependency to come up */

#define DEPENDENCY_DEPTH_MAX 16u

static const struct {
    enum progress_phase phase;
    const char *verb; /* precedes the cause */
} blockers[] = {
    [BLOCKER_NONE] = {PROGRESS_PHASE_COMPLETE, ""},
    [BLOCKER_INSTANCES] = {PROGRESS_PHASE_PROGRESSING, ""},
    [BLOCKER_DEPENDENCY] = {PROGRESS_PHASE_PROGRESSING, "cannot start:"},
    [BLOCKER_RESTARTING] = {PROGRESS_PHASE_PROGRESSING, "has crashed repeatedly"},
    [BLOCKER_CONVERSION] = {PROGRESS_PHASE_PROGRESSING, ""},
    [BLOCKER_FIRST_COPY] = {PROGRESS_PHASE_PROGRESSING, ""},
    [BLOCKER_NOT_LISTENING] = {PROGRESS_PHASE_PROGRESSING, "is unreachable"},
    [BLOCKER_LOOPBACK_ONLY] = {PROGRESS_PHASE_BLOCKED, "is unreachable"},
    [BLOCKER_UNHEALTHY] = {PROGRESS_PHASE_BLOCKED, "unhealthy"},
    [BLOCKER_UNSCHEDULABLE] = {PROGRESS_PHASE_BLOCKED, "cannot start:"},
    [BLOCKER_REFUSED] = {PROGRESS_PHASE_BLOCKED, "cannot start:"},
    [BLOCKER_DATA_HOST_DOWN] = {PROGRESS_PHASE_BLOCKED, "cannot start:"},
    [BLOCKER_START_ERROR] = {PROGRESS_PHASE_FAILED, "failed"},
    [BLOCKER_EXITED] = {PROGRESS_PHASE_FAILED, "failed"},
    [BLOCKER_CRASH_LOOP] = {PROGRESS_PHASE_FAILED, "keeps exiting"},
    [BLOCKER_ROLLED_BACK] = {PROGRESS_PHASE_FAILED, "rolled back:"},
};

struct subject {
    const struct catalog *catalog;
    const struct turn *turn;
    const struct service *service;
    struct ranking *ranking;
    struct arena *mem;
};

static void set_blocker(struct assessment *a, enum blocker blocker, const char *cause,
                        struct arena *mem)
{
    a->blocker = a->root_blocker = blocker;
    a->phase = blockers[blocker].phase;
    a->cause = cause;
    a->problem = *cause ? arena_printf(mem, "%s %s", blockers[blocker].verb, cause) : "";
}

/* ---- versions ---- */

bool assessment_awaits_verdict(const struct state *state, const struct service *s)
{
    struct ulid before;

    return s->row.healthy_baseline && !s->has_verdict && !s->row.migrates_for &&
           version_find_previous(state, &s->id, &s->row.spec, &before);
}

struct bytes assessment_rollback_reason(const struct state *state, const struct service *s,
                                        struct arena *mem)
{
    struct ulid applied = service_applied_version(s);
    struct version_row verdict;

    if (ulid_equal(&applied, &s->row.spec) ||
        !version_read_verdict(state, &s->id, &applied, &verdict, mem))
        return (struct bytes){0};
    return verdict.why.len ? arena_bytes(mem, verdict.why) : bytes_str("it did not become healthy");
}

/* ---- instances ---- */

/* An older host reports only the exits of the instance's whole life. The release has their earlier number. */
static uint32_t count_crashes(const struct catalog *c, const struct instance *i,
                              const struct instance_row *row, struct arena *mem)
{
    const struct member *host = members_get(c->members, instance_node(i));

    if (row->crashes || !row->exit_status || i->state != INSTANCE_STATE_PENDING || !host ||
        !host->row || host->row->feature_level >= FEATURE_CRASH_STREAKS ||
        !service_has_spec(i->service))
        return row->crashes;
    const struct release_service *e = release_find_service(
        release_read_newest(c->state, target_spec(c, i->service)->stack.name, mem),
        i->service->row.name);
    uint32_t earlier = e ? e->previous_exits : 0;

    return row->exits > earlier ? row->exits - earlier : 0;
}

static enum blocker classify_instance(const struct catalog *c, const struct instance *i,
                                      struct arena *mem)
{
    const struct instance_row *row = instance_decode(i, mem);
    uint32_t crashes = count_crashes(c, i, row, mem);

    if (row->config_error)
        return BLOCKER_START_ERROR;
    if (i->state == INSTANCE_STATE_FAILED || (i->done && !i->succeeded))
        return BLOCKER_EXITED;
    if (i->state == INSTANCE_STATE_STOPPED || i->state == INSTANCE_STATE_REFUSED)
        return BLOCKER_NONE;
    if (crashes >= CRASHES_MAX ||
        (crashes >= CRASHES_OF_UPDATE && assessment_awaits_verdict(c->state, i->service)))
        return BLOCKER_CRASH_LOOP;
    if (row->blocker == BLOCKER_LOOPBACK_ONLY)
        return BLOCKER_LOOPBACK_ONLY;
    if (i->state == INSTANCE_STATE_UNHEALTHY)
        return BLOCKER_UNHEALTHY;
    if (crashes >= CRASHES_SUSPECT)
        return BLOCKER_RESTARTING;
    return row->blocker == BLOCKER_NOT_LISTENING ? BLOCKER_NOT_LISTENING : BLOCKER_NONE;
}

enum blocker assessment_of_instance(const struct catalog *c, const struct instance *i)
{
    struct arena mem = {0};
    enum blocker blocker = classify_instance(c, i, &mem);

    arena_deinit(&mem);
    return blocker;
}

const char *assessment_describe_instance(const struct catalog *c, const struct instance *i,
                                         struct arena *mem)
{
    const struct instance_row *row = instance_decode(i, mem);
    struct bytes what =
        row->crashes && i->state != INSTANCE_STATE_FAILED ? row->last_exit : row->reason;

    return arena_printf(mem, "on " BYTES_FMT ": " BYTES_FMT,
                        BYTES_ARG(node_name(c, instance_node(i))), BYTES_ARG(what));
}

/* The row of an instance on a lost host is outdated, unless it has ended. */
static bool is_evidence(const struct catalog *c, const struct instance *i)
{
    return instance_is_placed(c, i) && (i->done || node_is_alive(c, instance_node(i)));
}

const struct instance *assessment_find_crashing(const struct catalog *c, const struct service *s,
                                                enum blocker blocker)
{
    const struct instance *i;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (i->has_crashes && is_evidence(c, i) && assessment_of_instance(c, i) == blocker)
            return i;
    }
    return NULL;
}

/* Blockers are numbered by their severity. Of equal instances, the one with the most exits has the most to show. */
static void assess_instances(struct assessment *a, const struct subject *x, bool has_converged)
{
    const struct service *s = x->service;
    const struct instance *i, *worst = NULL;
    enum blocker worst_blocker = BLOCKER_NONE;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if ((has_converged && (s->is_job || !i->has_crashes)) || i->succeeded ||
            !ulid_equal(instance_spec(i), &s->row.spec) || !is_evidence(x->catalog, i))
            continue;
        const struct instance_row *row = instance_decode(i, x->mem);
        enum blocker blocker = assessment_of_instance(x->catalog, i);

        if (row->restart_stamp != s->row.restart_stamp || blocker < worst_blocker ||
            (worst && blocker == worst_blocker && row->exits <= a->exits))
            continue;
        worst = i;
        worst_blocker = blocker;
        a->instance = *instance_id(i);
        a->exits = row->exits;
    }
    if (worst && worst_blocker != BLOCKER_NONE)
        set_blocker(a, worst_blocker, assessment_describe_instance(x->catalog, worst, x->mem),
                    x->mem);
}

/* ---- hosts ---- */

const struct ulid *assessment_find_down_data_host(const struct catalog *c, const struct service *s)
{
    bool stateful = spec_is_stateful(startable_spec(c, s));
    struct placement *p;

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        const struct ulid *node = &p->row.node;

        if (service_wants_slot(c, s, &p->slot) && !ulid_is_zero(node) && !node_is_alive(c, node) &&
            !node_is_restarting(c, node) && (stateful || slot_data_is_pinned(c, p)))
            return node;
    }
    return NULL;
}

static bool can_fail_over(const struct subject *x)
{
    const struct volume *v = snapshot_volume_of(x->catalog, startable_spec(x->catalog, x->service));
    struct ulid standby;

    return v && !copy_status_why_no_failover(x->catalog, x->turn, v, &standby, x->mem);
}

/* Returns whether the instance's host refuses to start the target version. */
static bool print_refusal(struct buf *out, const struct subject *x, const struct instance *i)
{
    const struct instance_row *row = instance_decode(i, x->mem);
    bool keeps_running = ulid_equal(&row->refused_version, &x->service->row.spec);

    if (!keeps_running && i->state != INSTANCE_STATE_REFUSED)
        return false;
    buf_printf(out, "refused by " BYTES_FMT ": " BYTES_FMT,
               BYTES_ARG(node_name(x->catalog, instance_node(i))),
               BYTES_ARG(keeps_running ? row->refusal : row->reason));
    return true;
}

static enum blocker find_host_blocker(struct buf *cause, const struct subject *x)
{
    const struct catalog *c = x->catalog;
    const struct service *s = x->service;
    const struct ulid *down = assessment_find_down_data_host(c, s);
    uint32_t placed = 0;
    struct placement *p;

    if (down) {
        buf_printf(cause, "its data is on " BYTES_FMT ", which is down",
                   BYTES_ARG(node_name(c, down)));
        return can_fail_over(x) ? BLOCKER_NONE : BLOCKER_DATA_HOST_DOWN;
    }
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        if (!service_wants_slot(c, s, &p->slot) || ulid_is_zero(&p->row.node))
            continue;
        const struct instance *i = catalog_placed_instance(c, p);

        if (i && print_refusal(cause, x, i))
            return BLOCKER_REFUSED;
        placed += !(i && i->being_replaced);
    }
    if (placed >= service_desired_count(c, s) ||
        (!spec_is_one_per_host(startable_spec(c, s)) && host_fit_exists(c, s, x->ranking)))
        return BLOCKER_NONE;
    host_fit_explain(cause, c, s, x->ranking);
    return BLOCKER_UNSCHEDULABLE;
}

static void assess_hosts(struct assessment *a, const struct subject *x)
{
    struct buf cause = {0};
    enum blocker blocker = find_host_blocker(&cause, x);

    if (blocker > a->blocker) {
        set_blocker(a, blocker, arena_str(x->mem, buf_bytes(&cause)), x->mem);
        a->instance = (struct ulid){0};
    }
    buf_deinit(&cause);
}

/* ---- the service ---- */

static enum blocker find_storage_blocker(const struct subject *x, const struct progress *counts)
{
    const struct service_spec *spec = target_spec(x->catalog, x->service);

    if (service_count_running(x->catalog, x->service) &&
        start_order_awaits_conversion(x->catalog, spec))
        return BLOCKER_CONVERSION;
    if (stack_holds_cover(x->turn->state, spec)) /* the clients of an import would wait too */
        return BLOCKER_NONE;
    const struct volume *v =
        spec->copies && spec->copies->count ? snapshot_volume_of(x->catalog, spec) : NULL;

    return v && counts->healthy_count && copy_status_awaits_first(x->catalog, x->turn, v, x->mem)
               ? BLOCKER_FIRST_COPY
               : BLOCKER_NONE;
}

static kith_time choose_timeout_us(const struct assessment *a, const struct subject *x)
{
    const struct service *s = x->service;

    /* A slow start looks the same. */
    if (a->blocker == BLOCKER_UNHEALTHY || a->blocker == BLOCKER_NOT_LISTENING ||
        a->blocker == BLOCKER_LOOPBACK_ONLY)
        return version_check_timeout_us(target_spec(x->catalog, s));
    /* The new version may be halfway through an upgrade of its data, which the previous one could not read. */
    if (a->blocker == BLOCKER_DATA_HOST_DOWN && assessment_awaits_verdict(x->turn->state, s) &&
        start_order_has_begun(x->catalog, s, &s->row.spec, /* self= */ NULL))
        return KITH_NEVER;
    return a->phase == PROGRESS_PHASE_BLOCKED || a->phase == PROGRESS_PHASE_FAILED
               ? ASSESSMENT_TIMEOUT
               : KITH_NEVER;
}

/* Does not follow dependencies. */
static struct assessment assess_service(const struct subject *x)
{
    const struct catalog *c = x->catalog;
    const struct service *s = x->service;
    struct assessment a = {.timeout_us = KITH_NEVER};

    progress_compute(c, s, &a.counts);
    bool has_converged = progress_has_converged(c, s, &a.counts);

    set_blocker(&a, has_converged ? BLOCKER_NONE : BLOCKER_INSTANCES, "", x->mem);
    if (!service_has_spec(s) || !service_is_active(c, s))
        return a;
    assess_instances(&a, x, has_converged);
    if (!has_converged && !s->is_job)
        assess_hosts(&a, x);
    if (a.blocker == BLOCKER_NONE)
        set_blocker(&a, find_storage_blocker(x, &a.counts), "", x->mem);
    else if (a.blocker == BLOCKER_INSTANCES && start_order_find_unmet(c, target_spec(c, s)) &&
             !start_order_has_begun(c, s, &s->row.spec, /* self= */ NULL))
        set_blocker(&a, BLOCKER_DEPENDENCY, "", x->mem);
    a.timeout_us = choose_timeout_us(&a, x);
    return a;
}

/* A service is blocked if the one that it ultimately waits for is blocked or has failed. The search stays within
 * the stack, because its users may not be allowed to see other services. */
static void follow_dependencies(struct assessment *a, struct subject x)
{
    struct bytes stack = arena_bytes(x.mem, target_spec(x.catalog, x.service)->stack.name);
    struct assessment root = *a;

    for (uint32_t depth = 0; root.blocker == BLOCKER_DEPENDENCY; depth++) {
        const struct start_dependency *unmet =
            start_order_find_unmet(x.catalog, target_spec(x.catalog, x.service));

        x.service = unmet ? catalog_find_current(x.catalog, unmet->service) : NULL;
        if (!x.service || !service_has_spec(x.service) || depth == DEPENDENCY_DEPTH_MAX ||
            !stack.len || !bytes_equal(target_spec(x.catalog, x.service)->stack.name, stack))
            return;
        root = assess_service(&x);
    }
    if (root.phase != PROGRESS_PHASE_BLOCKED && root.phase != PROGRESS_PHASE_FAILED)
        return;
    set_blocker(a, BLOCKER_DEPENDENCY,
                arena_printf(x.mem, "it waits for " BYTES_FMT " (%s)",
                             BYTES_ARG(x.service->row.name), root.problem),
                x.mem);
    a->phase = PROGRESS_PHASE_BLOCKED;
    a->root_blocker = root.blocker;
    a->timeout_us = root.timeout_us;
    a->instance = (struct ulid){0};
}

struct assessment assessment_of_target(const struct catalog *c, const struct turn *t,
                                       const struct service *s, struct ranking *ranking)
{
    struct subject x = {c, t, s, ranking, ranking->mem};
    struct assessment a = assess_service(&x);

    if (a.blocker == BLOCKER_DEPENDENCY)
        follow_dependencies(&a, x);
    return a;
}

struct assessment assessment_make(const struct catalog *c, const struct turn *t,
                                  const struct service *s, struct ranking *ranking)
{
    struct bytes why = assessment_rollback_reason(t->state, s, ranking->mem);
    struct ulid applied = service_applied_version(s);
    struct version_row verdict;

    if (!why.len || !version_read_verdict(t->state, &s->id, &applied, &verdict, ranking->mem))
        return assessment_of_target(c, t, s, ranking);
    struct assessment a = {.instance = verdict.instance};

    progress_compute(c, s, &a.counts);
    set_blocker(&a, BLOCKER_ROLLED_BACK, arena_str(ranking->mem, why), ranking->mem);
    return a;
}
