#include "core/control/requests/score.h"

#include "core/control/catalog/service_status.h"
#include "core/control/endpoints/registration.h"
#include "core/control/services/edges.h"
#include "core/state/loads.h"
#include "core/wire/text.h"

#define FULL 100u

enum { SERVICE_READY = 60, SERVICE_STEADY = 20, SERVICE_DEPENDENCIES = 20 };
enum {
    HOST_INSTANCES = 50,
    HOST_DISK = 15,
    HOST_MEMORY = 15,
    HOST_PROCESSOR = 10,
    HOST_CHECKS = 10
};
enum { CLUSTER_SERVICES = 60, CLUSTER_HOSTS = 25, CLUSTER_MAJORITY = 15 };

#define LOAD_WHOLE 250u /* 100 % in the units of core/state/loads.h */
#define LOAD_FREE  90u  /* utilization up to this percentage costs no points */

struct share { /* 0 of 0 earns full points */
    uint64_t has, of;
};

static const struct share all_of_it = {1, 1}, none_of_it = {0, 1};

static void add(const struct score_sight *by, struct score *s, const char *name, uint32_t most,
                struct share share, const char *why)
{
    uint32_t points = share.has >= share.of ? most : (uint32_t)(most * share.has / share.of);

    s->parts[s->parts_n++] = (struct health_part){
        .name = bytes_str(name),
        .points = points,
        .most = most,
        .why = wire_text_make(by->mem, bytes_str(why), HEALTH_PART_WHY_MAX),
    };
    s->points += points;
    s->state = s->points == FULL ? HEALTH_STATE_HEALTHY : HEALTH_STATE_DEGRADED;
}

/* A subject that is not serving gets no points in any part. */
static void take_down(struct score *s)
{
    for (uint32_t k = 0; k < s->parts_n; k++) {
        if (k > 0 && s->parts[k].points == s->parts[k].most)
            s->parts[k].why = bytes_str("this counts only while it is serving");
        s->parts[k].points = 0;
    }
    s->points = 0;
    s->state = HEALTH_STATE_DOWN;
}

struct health_item score_item(const struct score *s, enum health_subject kind, struct bytes name)
{
    struct health_item item = {.kind = kind, .name = name, .state = s->state, .score = s->points};
    uint32_t most = 0;

    for (uint32_t k = 0; k < s->parts_n; k++) {
        if (s->parts[k].most - s->parts[k].points > most) {
            most = s->parts[k].most - s->parts[k].points;
            item.why = s->parts[k].why;
        }
    }
    return item;
}

/* ---- instances and services ---- */

bool score_counts(const struct catalog *c, const struct instance *i)
{
    struct slot slot = instance_slot(i);

    return instance_placed(c, i) && service_wants_slot(c, i->service, &slot);
}

static bool is_ready(const struct catalog *c, const struct instance *i)
{
    return instance_serves(c, i) || (i->succeeded && instance_placed(c, i) && instance_done(i));
}

/* Returns NULL if the instance is steady. */
static const char *unsteady(const struct score_sight *by, const struct instance *i)
{
    struct arena mem = {0};
    const struct instance_row *says = instance_says(i, &mem);
    bool lately = by->turn->wall_us / KITH_MS - says->started_ms < SCORE_STEADY / KITH_MS;
    const char *why = NULL;

    if (says->flaps)
        why = "flaps";
    else if (says->ends && !i->done && (lately || !instance_state_runs(says->state)))
        why = "exited recently";
    arena_deinit(&mem);
    return why;
}

static bool is_there(const struct catalog *c, const struct service *s)
{
    return s && (service_can_be_lost(c, s) ? service_serving(c, s) > 0
                 : s->job                  ? service_succeeded(s)
                                           : service_active(c, s));
}

/* `needs` weigh twice as much as `wants`. An ignored edge counts as unavailable. */
static void add_dependencies(const struct score_sight *by, struct score *ret,
                             const struct service *s)
{
    const struct catalog *c = &by->context->catalog;
    const struct service_spec *spec = service_spec(c, s);
    struct share share = {0};
    struct buf why = {0};

    for (uint32_t k = 0; k < edges_count(spec); k++) {
        struct edge_view e = edges_at(c, s, spec, k);
        uint32_t weight = e.optional ? 1 : 2;

        share.of += weight;
        if (!e.held && is_there(c, e.to))
            share.has += weight;
        else
            buf_printf(&why, "%sit %s " BYTES_FMT ", %s", why.len ? "; " : "",
                       e.optional ? "wants" : "needs", BYTES_ARG(e.name),
                       e.held ? "and that dependency is ignored"
                       : e.to ? "which is not serving"
                              : "which does not exist");
    }
    if (!why.len)
        buf_str(&why, share.of ? "all of its dependencies are available" : "it has none");
    add(by, ret, "dependencies", SERVICE_DEPENDENCIES, share, buf_cstr(&why));
    buf_deinit(&why);
}

struct score score_instance(const struct score_sight *by, const struct instance *i)
{
    const struct catalog *c = &by->context->catalog;
    const char *fault = unsteady(by, i);
    bool ready = is_ready(c, i) || instance_healthy(c, i);
    struct score ret = {0};

    add(by, &ret, "ready", SERVICE_READY, all_of_it,
        ready || node_lives(c, instance_node(i))
            ? arena_str(by->mem, instance_says(i, by->mem)->reason)
            : "its host does not respond");
    add(by, &ret, "steady", SERVICE_STEADY, fault ? none_of_it : all_of_it,
        fault ? arena_printf(by->mem, "it %s", fault)
              : "it is not flapping, and has not exited recently");
    add_dependencies(by, &ret, i->service);
    if (!ready)
        take_down(&ret);
    return ret;
}

struct score score_service(const struct score_sight *by, const struct service *s)
{
    const struct catalog *c = &by->context->catalog;
    uint32_t wanted = service_wanted(c, s), ready = 0, shaky = 0;
    const char *fault = NULL;
    const struct instance *i;
    struct score ret = {0};

    if (!wanted)
        return ret;
    INSTANCES_FOREACH (i, service_instances(s)) {
        const char *one = score_counts(c, i) ? unsteady(by, i) : NULL;

        ready += is_ready(c, i) && ready < wanted;
        shaky += one && shaky < wanted;
        fault = one ? one : fault;
    }
    add(by, &ret, "ready", SERVICE_READY, (struct share){ready, wanted},
        arena_printf(by->mem, "%u of %u instances are ready", ready, wanted));
    add(by, &ret, "steady", SERVICE_STEADY, (struct share){wanted - shaky, wanted},
        fault ? arena_printf(by->mem, "%u of %u instances are not steady: one %s", shaky, wanted,
                             fault)
              : "no instance is flapping or has exited recently");
    add_dependencies(by, &ret, s);
    if (!ready)
        take_down(&ret);
    return ret;
}

/* ---- hosts ---- */

static void add_instances(const struct score_sight *by, struct score *ret, const struct ulid *node)
{
    const struct catalog *c = &by->context->catalog;
    const struct state *state = by->turn->state;
    uint32_t ready = 0, placed = 0;

    for (const struct row *row = state_first(state, TABLE_ID_INSTANCE, ulid_bytes(node)); row;
         row = state_next(state, row, ulid_bytes(node))) {
        const struct instance *i = catalog_instance_of(c, row);

        if (i && score_counts(c, i)) {
            placed++;
            ready += is_ready(c, i) || instance_healthy(c, i);
        }
    }
    add(by, ret, "instances", HOST_INSTANCES, (struct share){ready, placed},
        arena_printf(by->mem, "%u of its %u instances are ready", ready, placed));
}

static void add_load(const struct score_sight *by, struct score *ret, const char *name,
                     uint32_t most, const uint32_t *used)
{
    uint32_t percent = used ? (*used < LOAD_WHOLE ? *used : LOAD_WHOLE) * FULL / LOAD_WHOLE : 0;

    add(by, ret, name, most, (struct share){FULL - percent, FULL - LOAD_FREE},
        used ? arena_printf(by->mem, "%u %% of its %s is in use", percent, name)
             : "it has not reported its load recently");
}

struct score score_host(const struct score_sight *by, const struct member *m)
{
    const struct turn *t = by->turn;
    enum endpoint_health checks = registrations_host_health(by->endpoints, &m->id);
    bool still = loads_host_is_still(t->loads, &m->id, t->now_us);
    struct load_value load = {0};
    bool known = !still && loads_host(t->loads, &m->id, t->now_us, &load);
    uint32_t processor = load.value >> 8, memory = load.value & 0xffu;
    struct score ret = {0};

    if (!node_lives(&by->context->catalog, &m->id)) {
        add(by, &ret, "alive", FULL, none_of_it,
            m->restarting ? "its daemon is restarting" : "its daemon does not respond");
        take_down(&ret);
        return ret;
    }
    add_instances(by, &ret, &m->id);
    add(by, &ret, "disk", HOST_DISK, still ? none_of_it : all_of_it,
        still ? "its disk is not writable" : "its disk is writable");
    add_load(by, &ret, "memory", HOST_MEMORY, known ? &memory : NULL);
    add_load(by, &ret, "processor", HOST_PROCESSOR, known ? &processor : NULL);
    add(by, &ret, "checks", HOST_CHECKS,
        (struct share){ENDPOINT_HEALTH_CRITICAL - checks, ENDPOINT_HEALTH_CRITICAL},
        checks == ENDPOINT_HEALTH_PASSING
            ? "no check of the host itself fails"
            : arena_printf(by->mem, "a check of the host itself is %s",
                           endpoint_health_name(checks)));
    return ret;
}

/* ---- the cluster ---- */

/* Adds the mean score of the non-idle items of `kind`. Returns true if there are such items and all are down. */
static bool add_mean(const struct score_sight *by, struct score *ret, enum health_subject kind,
                     const struct health_item *items, uint32_t n)
{
    uint32_t states[HEALTH_STATE_DOWN + 1] = {0};
    bool hosts = kind == HEALTH_SUBJECT_HOST;
    struct share share = {0};

    for (uint32_t k = 0; k < n; k++) {
        if (items[k].kind != kind || items[k].state == HEALTH_STATE_IDLE)
            continue;
        states[items[k].state]++;
        share.has += items[k].score;
        share.of += FULL;
    }
    add(by, ret, hosts ? "hosts" : "services", hosts ? CLUSTER_HOSTS : CLUSTER_SERVICES, share,
        arena_printf(by->mem, "%u healthy, %u degraded, %u down", states[HEALTH_STATE_HEALTHY],
                     states[HEALTH_STATE_DEGRADED], states[HEALTH_STATE_DOWN]));
    return share.of && !share.has;
}

struct score score_cluster(const struct score_sight *by, const struct health_item *items,
                           uint32_t n)
{
    struct quorum votes = quorum_of(&by->context->catalog);
    struct score ret = {0};
    bool down = add_mean(by, &ret, HEALTH_SUBJECT_SERVICE, items, n);

    (void)add_mean(by, &ret, HEALTH_SUBJECT_HOST, items, n);
    add(by, &ret, "majority", CLUSTER_MAJORITY, quorum_lives(votes) ? all_of_it : none_of_it,
        arena_printf(by->mem, "%u of %u voters are alive", votes.alive, votes.known));
    if (down)
        ret.state = HEALTH_STATE_DOWN;
    return ret;
}
