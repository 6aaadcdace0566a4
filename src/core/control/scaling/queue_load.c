#include "core/control/scaling/queue_load.h"

#include "core/control/catalog/transition.h"
#include "core/control/common/reply.h"
#include "core/control/placement/coordinator.h"
#include "core/control/scaling/demand.h"
#include "core/wire/gen/queue_depth.h"
#include "core/wire/handlers.h"
#include "lib/base/mem.h"

#define ONE_INSTANCE 1000u
#define QUEUES_MAX   4096u /* the limit of measured_queues.queues */

void queue_load_deinit(struct queue_loads *q)
{
    mem_free(q->items);
    *q = (struct queue_loads){0};
}

bool queue_load_find(const struct queue_loads *q, const struct ulid *service, kith_time now_us,
                     uint64_t *ret)
{
    for (uint32_t i = 0; i < q->count && now_us - q->reported_us < QUEUE_LOAD_TTL; i++) {
        if (ulid_equal(&q->items[i].service, service)) {
            *ret = q->items[i].load;
            return true;
        }
    }
    return false;
}

static bool is_measured_here(const struct context *c, const struct service *s)
{
    const struct scale_spec *scale = demand_scale_spec(&c->catalog, s);
    struct ulid first, next;

    if (!scale || scale->metric != SCALE_BY_QUEUE || !coordinator_find(&c->catalog, &s->id, &first))
        return false;
    return ulid_equal(&first, &c->self) ||
           (coordinator_find_next(&c->catalog, &s->id, &first, 1, &next) &&
            ulid_equal(&next, &c->self));
}

static const struct queue_depth *find_depth(const struct report_queue_depths *report,
                                            struct bytes queue)
{
    for (uint32_t i = 0; i < report->items_n; i++) {
        if (bytes_equal(report->items[i].queue, queue))
            return &report->items[i];
    }
    return NULL;
}

/* Short jobs can come and go between two measurements. They still keep the service from being idle. */
static uint64_t load_of(const struct handler_spec *h, const struct queue_depth *depth)
{
    uint32_t concurrency = h->concurrency ? h->concurrency : HANDLER_DEFAULT_CONCURRENCY;
    uint64_t load = (depth->jobs * ONE_INSTANCE + concurrency - 1) / concurrency;

    return load ? load : depth->used;
}

/* Appends the names of the service's queues to `names`, an array of struct bytes. */
static void add_service(struct queue_loads *q, struct buf *names, const struct service *s,
                        const struct service_spec *spec, const struct report_queue_depths *report,
                        struct arena *mem)
{
    struct queue_load sum = {.service = s->id};
    bool complete = true;

    for (uint32_t i = 0; i < spec->handlers_n; i++) {
        const struct handler_spec *h = &spec->handlers[i];

        if (h->kind != HANDLER_KIND_QUEUE)
            continue;
        struct bytes name = handler_bus_name(spec->stack.name, h->name, mem);
        const struct queue_depth *depth = find_depth(report, name);

        if (names->len < QUEUES_MAX * sizeof(name))
            buf_append(names, &name, sizeof(name));
        complete = complete && depth;
        sum.load += depth ? load_of(h, depth) : 0;
    }
    if (!complete)
        return;
    MEM_RESERVE_ONE(q->items, q->count, q->capacity);
    q->items[q->count++] = sum;
}

void queue_load_receive(struct queue_loads *q, const struct context *c, struct turn *t,
                        const struct incoming *in)
{
    struct report_queue_depths report;
    struct buf names = {0}, out = {0};
    struct arena mem = {0};
    struct wire_error err;
    const struct service *s;

    if (report_queue_depths_decode(&report, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
        arena_deinit(&mem);
        return;
    }
    q->count = 0;
    q->reported_us = t->now_us;
    SERVICES_FOREACH(s, &c->catalog)
    {
        if (is_measured_here(c, s))
            add_service(q, &names, s, startable_spec(&c->catalog, s), &report, &mem);
    }
    measured_queues_encode(
        &out, &(struct measured_queues){.queues = (void *)names.data,
                                        .queues_n = (uint32_t)(names.len / sizeof(struct bytes))});
    reply_send(t, in, WIRE_MEASURED_QUEUES, &out);
    buf_deinit(&names);
    buf_deinit(&out);
    arena_deinit(&mem);
}
