#include "core/control/requests/score.h"

#include "core/control/alerts/alert_rows.h"
#include "core/control/alerts/memory_series.h"
#include "core/control/catalog/service_status.h"
#include "core/control/endpoints/registration.h"
#include "core/control/services/edges.h"
#include "core/state/loads.h"
#include "core/wire/text.h"
#include "core/wire/wire_metric.h"

#define FULL 100u

/* The maximum points of each part (health_part.most). */
enum { SERVICE_READY = 60, SERVICE_STEADY = 20, SERVICE_DEPENDENCIES = 20 };
enum { HOST_INSTANCES = 50, HOST_DISK = 15, HOST_MEMORY = 15, HOST_CPU = 10, HOST_CHECKS = 10 };
enum { CLUSTER_SERVICES = 60, CLUSTER_HOSTS = 25, CLUSTER_MAJORITY = 15 };

#define LOAD_FULL_SCALE 250u /* 100 % in the units of core/state/loads.h */
#define LOAD_OK_PERCENT 90u  /* utilization up to this percentage costs no points */

struct ratio { /* 0 of 0 earns full points */
    uint64_t count, total;
};

static const struct ratio full_ratio = {1, 1}, zero_ratio = {0, 1};

struct score_inputs score_gather_inputs(const struct context *c,
                                        const struct endpoint_set *endpoints, const struct turn *t,
                                        struct arena *mem)
{
    uint32_t n, leaks_n = 0;
    struct alert *alerts = alert_rows_load(t->state, mem, &n);

    for (uint32_t k = 0; k < n; k++) {
        if (!alerts[k].row.resolved_ms &&
            metric_matches(bytes_str("instance/*/*" MEMORY_SERIES_FULL_IN), alerts[k].row.series))
            alerts[leaks_n++] = alerts[k];
    }
    return (struct score_inputs){c, endpoints, t, mem, alerts, leaks_n};
}

static void add_part(const struct score_inputs *inputs, struct score *s, const char *name,
                     uint32_t max_points, struct ratio ratio, const char *why)
{
    uint32_t points = ratio.count >= ratio.total
                          ? max_points
                          : (uint32_t)(max_points * ratio.count / ratio.total);

    s->parts[s->parts_n++] = (struct health_part){
        .name = bytes_str(name),
        .points = points,
        .max_points = max_points,
        .why = wire_text_sanitize(inputs->mem, bytes_str(why), HEALTH_PART_WHY_MAX),
    };
    s->points += points;
    s->state = s->points == FULL ? HEALTH_STATE_HEALTHY : HEALTH_STATE_DEGRADED;
}

/* A subject that is not serving gets no points in any part. */
static void mark_down(struct score *s)
{
    for (uint32_t k = 0; k < s->parts_n; k++) {
        if (k > 0 && s->parts[k].points == s->parts[k].max_points)
            s->parts[k].why = bytes_str("this counts only while it is serving");
        s->parts[k].points = 0;
    }
    s->points = 0;
    s->state = HEALTH_STATE_DOWN;
}

struct health_item score_summarize(const struct score *s, enum health_subject kind,
                                   struct bytes name)
{
    struct health_item item = {.kind = kind, .name = name, .state = s->state, .score = s->points};
    uint32_t worst_loss = 0;

    for (uint32_t k = 0; k < s->parts_n; k++) {
        if (s->parts[k].max_points - s->parts[k].points > worst_loss) {
            worst_loss = s->parts[k].max_points - s->parts[k].points;
            item.why = s->parts[k].why;
        }
    }
    return item;
}

/* ---- instances and services ---- */

bool score_includes(const struct catalog *c, const struct instance *i)
{
    struct slot slot = instance_slot(i);

    return instance_is_placed(c, i) && service_wants_slot(c, i->service, &slot);
}

static bool is_ready(const struct catalog *c, const struct instance *i)
{
    return instance_is_serving(c, i) ||
           (i->succeeded && instance_is_placed(c, i) && instance_is_done(i));
}

/* Only its host has the forecast, but every host has the alert. */
static bool is_leaking(const struct score_inputs *inputs, const struct instance *i)
{
    struct slot slot = instance_slot(i);
    struct buf subject = {0};
    bool found = false;

    if (!inputs->leaks_n)
        return false;
    buf_printf(&subject, BYTES_FMT "/", BYTES_ARG(i->service->row.name));
    slot_print(&subject, &slot);
    for (uint32_t k = 0; k < inputs->leaks_n && !found; k++)
        found = ulid_equal(&inputs->leaks[k].row.node, instance_node(i)) &&
                bytes_equal(inputs->leaks[k].row.subject, buf_bytes(&subject));
    buf_deinit(&subject);
    return found;
}

/* Returns NULL if the instance is steady. */
static const char *unsteady_reason(const struct score_inputs *inputs, const struct instance *i)
{
    struct arena mem = {0};
    const struct instance_row *reported = instance_decode(i, &mem);
    bool recent =
        inputs->turn->wall_us / KITH_MS - reported->started_ms < SCORE_STEADY_AFTER / KITH_MS;
    const char *why = NULL;

    if (reported->flapping)
        why = "flaps";
    else if (reported->exits && !i->done &&
             (recent || !instance_state_has_process(reported->state)))
        why = "exited recently";
    else if (is_leaking(inputs, i))
        why = "will reach its memory limit";
    arena_deinit(&mem);
    return why;
}

static bool is_dependency_up(const struct catalog *c, const struct service *s)
{
    if (s && s->row.skipped)
        return true;
    return s && (service_must_keep_serving(c, s) ? service_count_serving(c, s) > 0
                 : s->is_job                     ? service_has_succeeded(s)
                                                 : service_is_active(c, s));
}

/* `needs` weigh twice as much as the others. An ignored edge counts as unavailable. */
static void add_dependencies(const struct score_inputs *inputs, struct score *ret,
                             const struct service *s)
{
    const struct catalog *c = &inputs->context->catalog;
    const struct service_spec *spec = target_spec(c, s);
    struct ratio ratio = {0};
    struct buf why = {0};

    for (uint32_t k = 0; k < edges_count(spec); k++) {
        struct edge_view e = edges_at(c, s, spec, k);
        enum edge_reliance reliance = edges_reliance(c, &e);
        uint32_t weight = reliance == EDGE_RELIANCE_STRONG ? 2 : 1;

        if (reliance == EDGE_RELIANCE_NONE)
            continue;
        ratio.total += weight;
        if (!e.ignored && is_dependency_up(c, e.to))
            ratio.count += weight;
        else
            buf_printf(&why, "%sit %s " BYTES_FMT ", %s", why.len ? "; " : "", edges_verb(&e),
                       BYTES_ARG(e.name),
                       e.ignored ? "and that dependency is ignored"
                       : e.to    ? "which is not serving"
                                 : "which does not exist");
    }
    if (!why.len)
        buf_str(&why, edges_count(spec) ? "all of its dependencies are available" : "it has none");
    add_part(inputs, ret, "dependencies", SERVICE_DEPENDENCIES, ratio, buf_cstr(&why));
    buf_deinit(&why);
}

struct score score_instance(const struct score_inputs *inputs, const struct instance *i)
{
    const struct catalog *c = &inputs->context->catalog;
    const char *fault = unsteady_reason(inputs, i);
    bool ready = is_ready(c, i) || instance_is_healthy(c, i);
    struct score ret = {0};

    add_part(inputs, &ret, "ready", SERVICE_READY, full_ratio,
             ready || node_is_alive(c, instance_node(i))
                 ? arena_str(inputs->mem, instance_decode(i, inputs->mem)->reason)
                 : "its host does not respond");
    add_part(inputs, &ret, "steady", SERVICE_STEADY, fault ? zero_ratio : full_ratio,
             fault ? arena_printf(inputs->mem, "it %s", fault)
                   : "it is not flapping, and has not exited recently");
    add_dependencies(inputs, &ret, i->service);
    if (!ready)
        mark_down(&ret);
    return ret;
}

struct score score_service(const struct score_inputs *inputs, const struct service *s)
{
    const struct catalog *c = &inputs->context->catalog;
    uint32_t wanted = service_desired_count(c, s), ready = 0, unsteady_n = 0;
    const char *fault = NULL;
    const struct instance *i;
    struct score ret = {0};

    if (!wanted)
        return ret;
    INSTANCES_FOREACH (i, service_instances(s)) {
        const char *reason = score_includes(c, i) ? unsteady_reason(inputs, i) : NULL;

        ready += is_ready(c, i) && ready < wanted;
        unsteady_n += reason && unsteady_n < wanted;
        fault = reason ? reason : fault;
    }
    add_part(inputs, &ret, "ready", SERVICE_READY, (struct ratio){ready, wanted},
             arena_printf(inputs->mem, "%u of %u instances are ready", ready, wanted));
    add_part(inputs, &ret, "steady", SERVICE_STEADY, (struct ratio){wanted - unsteady_n, wanted},
             fault ? arena_printf(inputs->mem, "%u of %u instances are not steady: one %s",
                                  unsteady_n, wanted, fault)
                   : "no instance is flapping or has exited recently");
    add_dependencies(inputs, &ret, s);
    if (!ready)
        mark_down(&ret);
    return ret;
}

/* ---- hosts ---- */

static void add_instances(const struct score_inputs *inputs, struct score *ret,
                          const struct ulid *node)
{
    const struct catalog *c = &inputs->context->catalog;
    const struct state *state = inputs->turn->state;
    uint32_t ready = 0, placed = 0;

    for (const struct row *row = state_first(state, TABLE_ID_INSTANCE, ulid_bytes(node)); row;
         row = state_next(state, row, ulid_bytes(node))) {
        const struct instance *i = catalog_instance_of(c, row);

        if (i && score_includes(c, i)) {
            placed++;
            ready += is_ready(c, i) || instance_is_healthy(c, i);
        }
    }
    add_part(inputs, ret, "instances", HOST_INSTANCES, (struct ratio){ready, placed},
             arena_printf(inputs->mem, "%u of its %u instances are ready", ready, placed));
}

static void add_load(const struct score_inputs *inputs, struct score *ret, const char *name,
                     uint32_t max_points, const uint32_t *used)
{
    uint32_t percent =
        used ? (*used < LOAD_FULL_SCALE ? *used : LOAD_FULL_SCALE) * FULL / LOAD_FULL_SCALE : 0;

    add_part(inputs, ret, name, max_points, (struct ratio){FULL - percent, FULL - LOAD_OK_PERCENT},
             used ? arena_printf(inputs->mem, "%u %% of its %s is in use", percent, name)
                  : "it has not reported its load recently");
}

struct score score_host(const struct score_inputs *inputs, const struct member *m)
{
    const struct turn *t = inputs->turn;
    enum endpoint_health checks = registrations_host_health(inputs->endpoints, &m->id);
    bool stalled = loads_host_is_stalled(t->loads, &m->id, t->now_us);
    struct load_value load = {0};
    bool has_load = !stalled && loads_get_host(t->loads, &m->id, t->now_us, &load);
    uint32_t cpu = load.value >> 8, memory = load.value & 0xffu;
    struct score ret = {0};

    if (!node_is_alive(&inputs->context->catalog, &m->id)) {
        add_part(inputs, &ret, "alive", FULL, zero_ratio,
                 m->restarting ? "its daemon is restarting" : "its daemon does not respond");
        mark_down(&ret);
        return ret;
    }
    add_instances(inputs, &ret, &m->id);
    add_part(inputs, &ret, "disk", HOST_DISK, stalled ? zero_ratio : full_ratio,
             stalled ? "its disk is not writable" : "its disk is writable");
    add_load(inputs, &ret, "memory", HOST_MEMORY, has_load ? &memory : NULL);
    add_load(inputs, &ret, "processor", HOST_CPU, has_load ? &cpu : NULL);
    add_part(inputs, &ret, "checks", HOST_CHECKS,
             (struct ratio){ENDPOINT_HEALTH_CRITICAL - checks, ENDPOINT_HEALTH_CRITICAL},
             checks == ENDPOINT_HEALTH_PASSING
                 ? "no check of the host itself fails"
                 : arena_printf(inputs->mem, "a check of the host itself is %s",
                                endpoint_health_name(checks)));
    return ret;
}

/* ---- the cluster ---- */

/* Adds the mean score of the non-idle items of `kind`. Returns true if there are such items and all are down. */
static bool add_mean(const struct score_inputs *inputs, struct score *ret, enum health_subject kind,
                     const struct health_item *items, uint32_t n)
{
    uint32_t states[HEALTH_STATE_DOWN + 1] = {0};
    bool hosts = kind == HEALTH_SUBJECT_HOST;
    struct ratio ratio = {0};

    for (uint32_t k = 0; k < n; k++) {
        if (items[k].kind != kind || items[k].state == HEALTH_STATE_IDLE)
            continue;
        states[items[k].state]++;
        ratio.count += items[k].score;
        ratio.total += FULL;
    }
    add_part(
        inputs, ret, hosts ? "hosts" : "services", hosts ? CLUSTER_HOSTS : CLUSTER_SERVICES, ratio,
        arena_printf(inputs->mem, "%u healthy, %u degraded, %u down", states[HEALTH_STATE_HEALTHY],
                     states[HEALTH_STATE_DEGRADED], states[HEALTH_STATE_DOWN]));
    return ratio.total && !ratio.count;
}

struct score score_cluster(const struct score_inputs *inputs, const struct health_item *items,
                           uint32_t n)
{
    struct quorum votes = quorum_of(&inputs->context->catalog);
    struct score ret = {0};
    bool down = add_mean(inputs, &ret, HEALTH_SUBJECT_SERVICE, items, n);

    (void)add_mean(inputs, &ret, HEALTH_SUBJECT_HOST, items, n);
    add_part(inputs, &ret, "majority", CLUSTER_MAJORITY,
             quorum_has_majority(votes) ? full_ratio : zero_ratio,
             arena_printf(inputs->mem, "%u of %u voters are alive", votes.alive, votes.total));
    if (down)
        ret.state = HEALTH_STATE_DOWN;
    return ret;
}
