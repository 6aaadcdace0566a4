#include "core/control/scaling/demand.h"

#include "core/control/network/network.h"
#include "core/control/placement/scheduler.h"
#include "core/control/scaling/service_load.h"
#include "lib/base/mem.h"

#include <assert.h>
#include <string.h>

#define ONE_INSTANCE      1000u
#define REPORTED_LOAD_MAX UINT64_C(1000000000000) /* the limit of report_demand.busy */

void demand_deinit(struct demand *d)
{
    queue_load_deinit(&d->queues);
    mem_free(d->items);
    *d = (struct demand){0};
}

const struct scale_spec *demand_scale_spec(const struct catalog *c, const struct service *s)
{
    const struct service_spec *spec =
        s->autoscaled && service_is_active(c, s) ? startable_spec(c, s) : NULL;

    return spec && !service_is_per_host(s) ? &spec->scale : NULL;
}

/* ---- stored reports ---- */

static void store_entry(struct demand *d, const struct demand_entry *entry)
{
    uint32_t i = 0;

    while (i < d->count && (!ulid_equal(&d->items[i].service, &entry->service) ||
                            !ulid_equal(&d->items[i].node, &entry->node)))
        i++;
    if (i == DEMAND_MAX)
        return;
    MEM_RESERVE_ONE(d->items, i, d->capacity);
    kith_time last_load_us = i < d->count ? d->items[i].last_load_us : 0;

    d->count += i == d->count;
    d->items[i] = *entry;
    d->items[i].last_load_us = entry->load ? entry->reported_us : last_load_us;
}

static void drop_expired(struct demand *d, kith_time now_us)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < d->count; i++) {
        if (now_us - d->items[i].reported_us < DEMAND_TTL)
            d->items[kept++] = d->items[i];
    }
    d->count = kept;
}

bool demand_total(const struct demand *d, const struct ulid *service, kith_time now_us,
                  uint64_t *ret_load, bool *ret_slow)
{
    struct service_load_sum sum = {0};
    bool has_report = false;

    *ret_slow = false;
    for (uint32_t i = 0; i < d->count; i++) {
        const struct demand_entry *entry = &d->items[i];

        if (entry->outbound_only || entry->unmeasured || !ulid_equal(&entry->service, service) ||
            now_us - entry->reported_us >= DEMAND_TTL)
            continue;
        has_report = true;
        service_load_add(&sum, entry->load, entry->load_ceiling);
        *ret_slow = *ret_slow || entry->misses_slo;
    }
    *ret_load = service_load_total(&sum);
    return has_report;
}

struct instance_size demand_max_needs(const struct demand *d, const struct ulid *service)
{
    struct instance_size ret = {0};

    for (uint32_t i = 0; i < d->count; i++) {
        const struct instance_size *entry = &d->items[i].needs;

        if (!ulid_equal(&d->items[i].service, service))
            continue;
        ret.cpu_millis = entry->cpu_millis > ret.cpu_millis ? entry->cpu_millis : ret.cpu_millis;
        ret.memory_bytes =
            entry->memory_bytes > ret.memory_bytes ? entry->memory_bytes : ret.memory_bytes;
    }
    return ret;
}

static const struct demand_entry *find_entry(const struct demand *d, const struct ulid *service,
                                             const struct ulid *node)
{
    for (uint32_t i = 0; i < d->count; i++) {
        if (ulid_equal(&d->items[i].service, service) && ulid_equal(&d->items[i].node, node))
            return &d->items[i];
    }
    return NULL;
}

kith_time demand_idle_since(const struct demand *d, const struct ulid *service,
                            const struct ulid *self, kith_time now_us)
{
    const struct demand_entry *own = find_entry(d, service, self);

    return own && own->idle_since_us != KITH_NEVER ? own->idle_since_us : now_us;
}

/* Coordinator and successor receive all reports, and track the start of the idle period. A host that has only just
 * begun to receive them, as after a restart, adopts the other hosts' idle time until it sees load itself. */
static void update_idle_since(const struct demand *d, struct demand_entry *own, kith_time now_us)
{
    const struct demand_entry *before = find_entry(d, &own->service, &own->node);
    bool was_receiving = before && !before->outbound_only;

    own->seen_load = was_receiving && before->seen_load;
    own->idle_since_us = was_receiving ? before->idle_since_us : now_us;
    kith_time others_us = now_us; /* the earliest idle start that others report */

    assert(d->items || !d->count);
    for (uint32_t i = 0; i < d->count; i++) {
        const struct demand_entry *entry = &d->items[i];

        if (entry == before || !ulid_equal(&entry->service, &own->service))
            continue;
        others_us = kith_time_min(others_us, entry->idle_since_us);
        own->seen_load = own->seen_load || entry->last_load_us;
        own->idle_since_us =
            entry->last_load_us > own->idle_since_us ? entry->last_load_us : own->idle_since_us;
    }
    if (own->load) {
        own->seen_load = true;
        own->idle_since_us = now_us;
    }
    if (!own->seen_load)
        own->idle_since_us = kith_time_min(own->idle_since_us, others_us);
}

static const struct mesh_info *find_in_mesh(const struct mesh_status *mesh, struct bytes name)
{
    for (uint32_t i = 0; i < mesh->services_n; i++) {
        if (bytes_equal(mesh->services[i].service, name))
            return &mesh->services[i];
    }
    return NULL;
}

/* Returns false if this host has no measurements of the service. */
static bool measure_requests(const struct context *c, const struct alert_inputs *facts,
                             const struct mesh_status *mesh, const struct service *s,
                             struct demand_entry *ret)
{
    const struct service_spec *spec = startable_spec(&c->catalog, s);
    bool seen =
        service_load_measure(spec, facts->samples, facts->samples_n, &ret->load, &ret->misses_slo);

    const struct mesh_info *info =
        spec->scale.metric == SCALE_BY_CPU ? NULL : find_in_mesh(mesh, spec->name);

    if (!info)
        return seen;
    /* A request may have been logged since the mesh took its last sample. */
    ret->load = info->load ? info->load : ret->load > 0;
    ret->load_ceiling = info->load_ceiling;
    ret->misses_slo = spec->scale.metric == SCALE_BY_LATENCY && info->load &&
                      info->p95_us > spec->sla.latency_p95_ms * UINT64_C(1000);
    return seen || info->load || info->requests;
}

/* Adds the connections to published ports, which bypass the mesh. Each counts as one request. */
static bool measure_traffic(const struct context *c, const struct alert_inputs *facts,
                            const struct mesh_status *mesh, const struct service *s,
                            struct demand_entry *ret)
{
    const struct service_spec *spec = startable_spec(&c->catalog, s);
    const struct port_loads *ports = &c->network->loads;
    bool seen = measure_requests(c, facts, mesh, s, ret);

    for (uint32_t i = 0; i < ports->items_n; i++) {
        const struct port_load *port = &ports->items[i];

        if (!ulid_equal(&port->service, &s->id))
            continue;
        uint64_t load = (uint64_t)port->connections * ONE_INSTANCE /
                        (spec->scale.concurrency ? spec->scale.concurrency : 1);

        /* An application's own reports include these requests. */
        if (load && !(seen && spec->mesh.kind == MESH_KIND_NONE)) {
            ret->load =
                load + (ret->load_ceiling && ret->load_ceiling < ret->load ? ret->load_ceiling
                                                                           : ret->load);
            ret->load_ceiling = 0;
        }
        ret->load = ret->load ? ret->load : port->used;
        return true;
    }
    return seen;
}

/* `ret` has the time of the measurement. */
static bool measure_service(const struct demand *d, const struct context *c,
                            const struct alert_inputs *facts, const struct mesh_status *mesh,
                            const struct service *s, struct demand_entry *ret)
{
    const struct service_spec *spec = startable_spec(&c->catalog, s);

    if (vertical_scale_is_enabled(&spec->scale))
        ret->needs = service_load_max_needs(spec, facts->samples, facts->samples_n);
    if (spec->scale.metric != SCALE_BY_QUEUE)
        return measure_traffic(c, facts, mesh, s, ret);
    bool known = queue_load_find(&d->queues, &s->id, ret->reported_us, &ret->load);

    /* Each host measures the whole load, so their reports must not add up. */
    ret->load = ret->load < UINT32_MAX ? ret->load : UINT32_MAX;
    ret->load_ceiling = (uint32_t)ret->load;
    return known;
}

/* ---- reporting to the coordinator ---- */

static void send_report(const struct context *c, struct turn *t, const struct ulid *to,
                        const struct demand_entry *entry)
{
    bool has_idle_time = !entry->outbound_only && entry->idle_since_us < t->now_us;
    const struct member *m = members_get(c->catalog.members, to);
    struct bytes uri = m ? member_uri(m, ADDR_ROLE_BULK) : (struct bytes){0};
    struct report_demand message = {
        .service = entry->service,
        .load = entry->load < REPORTED_LOAD_MAX ? entry->load : REPORTED_LOAD_MAX,
        .load_ceiling = entry->load_ceiling,
        .slow = entry->misses_slo,
        .unmeasured = entry->unmeasured,
        .cpu_millis = entry->needs.cpu_millis,
        .memory_bytes = entry->needs.memory_bytes,
        .idle_ms = has_idle_time ? (uint64_t)(t->now_us - entry->idle_since_us) / KITH_MS : 0};
    struct buf out = {0};

    report_demand_encode(&out, &message);
    if (uri.len)
        post_send(t->post, t->out, uri, WIRE_REPORT_DEMAND, buf_bytes(&out), /* correlation= */ 0);
    buf_deinit(&out);
}

static void publish_report(struct demand *d, const struct context *c, struct turn *t,
                           struct demand_entry *entry)
{
    struct ulid coordinator, successor;

    if (!coordinator_find(&c->catalog, &entry->service, &coordinator))
        return;
    bool has_successor =
        coordinator_find_next(&c->catalog, &entry->service, &coordinator, 1, &successor);

    entry->outbound_only =
        !ulid_equal(&coordinator, &c->self) && !(has_successor && ulid_equal(&successor, &c->self));
    store_entry(d, entry);
    if (!ulid_equal(&coordinator, &c->self))
        send_report(c, t, &coordinator, entry);
    if (has_successor && !ulid_equal(&successor, &c->self))
        send_report(c, t, &successor, entry);
}

/* Whether this host holds an unexpired measurement of the service, even one of zero load. */
static bool has_reports(const struct demand *d, const struct ulid *service, kith_time now_us)
{
    uint64_t load;
    bool slow;

    return demand_total(d, service, now_us, &load, &slow);
}

void demand_measure(struct demand *d, struct context *c, const struct alert_inputs *facts,
                    const struct mesh_status *mesh, struct turn *t)
{
    const struct service *s;

    drop_expired(d, t->now_us);
    if (!c->catalog.autoscaled_n)
        return;
    SERVICES_FOREACH(s, &c->catalog)
    {
        struct demand_entry own = {.service = s->id, .node = c->self, .reported_us = t->now_us};

        const struct scale_spec *spec = demand_scale_spec(&c->catalog, s);

        if (!spec)
            continue;
        own.unmeasured = !measure_service(d, c, facts, mesh, s, &own);
        bool has_needs = own.needs.cpu_millis || own.needs.memory_bytes;

        /* Without a load, report only the needs, or the idle time of a service that may scale to zero. */
        if (own.unmeasured && !has_needs && (spec->min || !has_reports(d, &s->id, t->now_us)))
            continue;
        update_idle_since(d, &own, t->now_us);
        publish_report(d, c, t, &own);
    }
}

void demand_report_spikes(struct demand *d, struct context *c, const struct alert_inputs *facts,
                          const struct mesh_status *mesh, struct turn *t)
{
    const struct service *s;

    if (!c->catalog.autoscaled_n)
        return;
    SERVICES_FOREACH(s, &c->catalog)
    {
        struct demand_entry own = {.service = s->id, .node = c->self, .reported_us = t->now_us};
        const struct scale_spec *spec = demand_scale_spec(&c->catalog, s);

        if (!spec || spec->metric == SCALE_BY_CPU || !measure_service(d, c, facts, mesh, s, &own))
            continue;
        const struct demand_entry *last = find_entry(d, &s->id, &c->self);
        uint64_t before = last ? last->load : 0;

        /* A spike is a rise by more than 25 % plus half an instance, or any rise from zero. */
        if (own.load <= before + before / 4 + ONE_INSTANCE / 2 && (!own.load || before))
            continue;
        update_idle_since(d, &own, t->now_us);
        publish_report(d, c, t, &own);
    }
}

void demand_receive(struct demand *d, const struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct report_demand message;
    struct wire_error err;

    if (!report_demand_decode(&message, in->payload, &mem, &err))
        store_entry(d, &(struct demand_entry){
                           .service = message.service,
                           .node = in->who.id,
                           .load = message.load,
                           .load_ceiling = message.load_ceiling,
                           .misses_slo = message.slow,
                           .unmeasured = message.unmeasured,
                           .needs = {message.cpu_millis, message.memory_bytes},
                           .idle_since_us = message.idle_ms
                                                ? t->now_us - (kith_time)message.idle_ms * KITH_MS
                                                : KITH_NEVER,
                           .reported_us = t->now_us});
    arena_deinit(&mem);
}
