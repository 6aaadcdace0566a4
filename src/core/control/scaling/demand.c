#include "core/control/scaling/demand.h"

#include "core/control/placement/place.h"
#include "core/control/scaling/work.h"
#include "lib/base/mem.h"

#include <assert.h>
#include <string.h>

#define WHOLE     1000u
#define BUSY_MOST UINT64_C(1000000000000) /* the limit of tell_demand.busy */

void demand_deinit(struct demand *d)
{
    mem_free(d->items);
    *d = (struct demand){0};
}

const struct scale_spec *demand_scales(const struct catalog *c, const struct service *s)
{
    const struct service_spec *spec = s->scaled && service_active(c, s) ? service_spec(c, s) : NULL;

    return spec && !service_every_host(s) ? &spec->scale : NULL;
}

/* ---- stored reports ---- */

static void put(struct demand *d, const struct demand_entry *one)
{
    uint32_t i = 0;

    while (i < d->count && (!ulid_equal(&d->items[i].service, &one->service) ||
                            !ulid_equal(&d->items[i].node, &one->node)))
        i++;
    if (i == DEMAND_MAX)
        return;
    if (i == d->room) {
        d->room = d->room * 2 + 16;
        d->items = mem_grow(d->items, d->room, sizeof(*d->items));
    }
    kith_time worked_us = i < d->count ? d->items[i].work_us : 0;

    d->count += i == d->count;
    d->items[i] = *one;
    d->items[i].work_us = one->busy ? one->at_us : worked_us;
}

static void drop_old(struct demand *d, kith_time now_us)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < d->count; i++) {
        if (now_us - d->items[i].at_us < DEMAND_FRESH)
            d->items[kept++] = d->items[i];
    }
    d->count = kept;
}

bool demand_of(const struct demand *d, const struct ulid *service, kith_time now_us,
               uint64_t *ret_busy, bool *ret_slow)
{
    struct work_sum sum = {0};
    bool known = false;

    *ret_slow = false;
    for (uint32_t i = 0; i < d->count; i++) {
        const struct demand_entry *one = &d->items[i];

        if (one->elsewhere || one->blind || !ulid_equal(&one->service, service) ||
            now_us - one->at_us >= DEMAND_FRESH)
            continue;
        known = true;
        work_add(&sum, one->busy, one->ceiling);
        *ret_slow = *ret_slow || one->slow;
    }
    *ret_busy = work_total(&sum);
    return known;
}

struct instance_size demand_needs(const struct demand *d, const struct ulid *service)
{
    struct instance_size ret = {0};

    for (uint32_t i = 0; i < d->count; i++) {
        const struct instance_size *one = &d->items[i].needs;

        if (!ulid_equal(&d->items[i].service, service))
            continue;
        ret.cpu_millis = one->cpu_millis > ret.cpu_millis ? one->cpu_millis : ret.cpu_millis;
        ret.memory_bytes =
            one->memory_bytes > ret.memory_bytes ? one->memory_bytes : ret.memory_bytes;
    }
    return ret;
}

static const struct demand_entry *entry_of(const struct demand *d, const struct ulid *service,
                                           const struct ulid *node)
{
    for (uint32_t i = 0; i < d->count; i++) {
        if (ulid_equal(&d->items[i].service, service) && ulid_equal(&d->items[i].node, node))
            return &d->items[i];
    }
    return NULL;
}

kith_time demand_quiet(const struct demand *d, const struct ulid *service, const struct ulid *self,
                       kith_time now_us)
{
    const struct demand_entry *own = entry_of(d, service, self);

    return own && own->quiet_us != KITH_NEVER ? own->quiet_us : now_us;
}

/* Coordinator and successor receive all reports, and track the start of the idle period. A host that has only just
 * begun to receive them, as after a restart, adopts the other hosts' idle time until it sees load itself. */
static void look_back(const struct demand *d, struct demand_entry *own, kith_time now_us)
{
    const struct demand_entry *before = entry_of(d, &own->service, &own->node);
    bool told = before && !before->elsewhere;

    own->worked = told && before->worked;
    own->quiet_us = told ? before->quiet_us : now_us;
    kith_time others_us = now_us; /* the earliest idle start that others report */

    assert(d->items || !d->count);
    for (uint32_t i = 0; i < d->count; i++) {
        const struct demand_entry *one = &d->items[i];

        if (one == before || !ulid_equal(&one->service, &own->service))
            continue;
        others_us = kith_time_min(others_us, one->quiet_us);
        own->worked = own->worked || one->work_us;
        own->quiet_us = one->work_us > own->quiet_us ? one->work_us : own->quiet_us;
    }
    if (own->busy) {
        own->worked = true;
        own->quiet_us = now_us;
    }
    if (!own->worked)
        own->quiet_us = kith_time_min(own->quiet_us, others_us);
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
static bool look(const struct context *c, const struct facts *facts, const struct mesh_status *mesh,
                 const struct service *s, struct demand_entry *ret)
{
    const struct service_spec *spec = service_spec(&c->catalog, s);
    bool seen = work_seen(spec, facts->measured, facts->measured_n, &ret->busy, &ret->slow);

    if (resizing_bounded(&spec->scale))
        ret->needs = work_needs(spec, facts->measured, facts->measured_n);
    const struct mesh_info *info =
        spec->scale.by == SCALE_BY_CPU ? NULL : find_in_mesh(mesh, spec->name);

    if (!info)
        return seen;
    /* A request may have been logged since the mesh took its last sample. */
    ret->busy = info->load ? info->load : ret->busy > 0;
    ret->ceiling = info->load_ceiling;
    ret->slow = spec->scale.by == SCALE_BY_LATENCY && info->load &&
                info->p95_us > spec->sla.latency_p95_ms * UINT64_C(1000);
    return seen || info->load || info->requests;
}

/* ---- reporting to the coordinator ---- */

static void send_to(const struct context *c, struct turn *t, const struct ulid *to,
                    const struct demand_entry *one)
{
    bool knows = !one->elsewhere && one->quiet_us < t->now_us;
    const struct member *m = members_get(c->catalog.members, to);
    struct bytes uri = m ? member_uri(m, ADDR_ROLE_BULK) : (struct bytes){0};
    struct tell_demand message = {.service = one->service,
                                  .busy = one->busy < BUSY_MOST ? one->busy : BUSY_MOST,
                                  .ceiling = one->ceiling,
                                  .slow = one->slow,
                                  .blind = one->blind,
                                  .cpu_millis = one->needs.cpu_millis,
                                  .memory_bytes = one->needs.memory_bytes,
                                  .quiet_ms =
                                      knows ? (uint64_t)(t->now_us - one->quiet_us) / KITH_MS : 0};
    struct buf out = {0};

    tell_demand_encode(&out, &message);
    if (uri.len)
        post_send(t->post, t->out, uri, WIRE_TELL_DEMAND, buf_bytes(&out), /* correlation= */ 0);
    buf_deinit(&out);
}

static void tell(struct demand *d, const struct context *c, struct turn *t,
                 struct demand_entry *one)
{
    struct ulid first, next;

    if (!place_coordinator(&c->catalog, &one->service, &first))
        return;
    bool more = place_next_coordinator(&c->catalog, &one->service, &first, 1, &next);

    one->elsewhere = !ulid_equal(&first, &c->self) && !(more && ulid_equal(&next, &c->self));
    put(d, one);
    if (!ulid_equal(&first, &c->self))
        send_to(c, t, &first, one);
    if (more && !ulid_equal(&next, &c->self))
        send_to(c, t, &next, one);
}

/* Whether this host holds an unexpired measurement of the service, even one of zero load. */
static bool is_told(const struct demand *d, const struct ulid *service, kith_time now_us)
{
    uint64_t busy;
    bool slow;

    return demand_of(d, service, now_us, &busy, &slow);
}

void demand_measure(struct demand *d, struct context *c, const struct facts *facts,
                    const struct mesh_status *mesh, struct turn *t)
{
    const struct service *s;

    drop_old(d, t->now_us);
    if (!c->catalog.scaled)
        return;
    SERVICES_FOREACH(s, &c->catalog)
    {
        struct demand_entry own = {.service = s->id, .node = c->self, .at_us = t->now_us};

        const struct scale_spec *spec = demand_scales(&c->catalog, s);

        if (!spec)
            continue;
        own.blind = !look(c, facts, mesh, s, &own);
        if (own.blind && (spec->min || !is_told(d, &s->id, t->now_us)))
            continue;
        look_back(d, &own, t->now_us);
        tell(d, c, t, &own);
    }
}

void demand_hurry(struct demand *d, struct context *c, const struct facts *facts,
                  const struct mesh_status *mesh, struct turn *t)
{
    const struct service *s;

    if (!c->catalog.scaled)
        return;
    SERVICES_FOREACH(s, &c->catalog)
    {
        struct demand_entry own = {.service = s->id, .node = c->self, .at_us = t->now_us};
        const struct scale_spec *spec = demand_scales(&c->catalog, s);

        if (!spec || spec->by == SCALE_BY_CPU || !look(c, facts, mesh, s, &own))
            continue;
        const struct demand_entry *told = entry_of(d, &s->id, &c->self);
        uint64_t before = told ? told->busy : 0;

        if (own.busy <= before + before / 4 + WHOLE / 2 && (!own.busy || before))
            continue;
        look_back(d, &own, t->now_us);
        tell(d, c, t, &own);
    }
}

void demand_receive(struct demand *d, const struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct tell_demand message;
    struct wire_error err;

    if (!tell_demand_decode(&message, in->payload, &mem, &err))
        put(d, &(struct demand_entry){
                   .service = message.service,
                   .node = in->who.id,
                   .busy = message.busy,
                   .ceiling = message.ceiling,
                   .slow = message.slow,
                   .blind = message.blind,
                   .needs = {message.cpu_millis, message.memory_bytes},
                   .quiet_us = message.quiet_ms ? t->now_us - (kith_time)message.quiet_ms * KITH_MS
                                                : KITH_NEVER,
                   .at_us = t->now_us});
    arena_deinit(&mem);
}
