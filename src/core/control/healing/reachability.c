#include "core/control/healing/reachability.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"

#define FAILURE_THRESHOLD 2u /* consecutive failures */
/* Check results are matched to their module by number. This range lies between those of outage_check.c and
 * gateway_probe.c. */
#define CHECK_NUMBER_BASE (UINT64_C(2) << 62)

static bool is_unhealthy(const struct local_instance *i)
{
    return i->phase == PHASE_UP && i->spec && !i->scheduled_run_ms &&
           (i->state == INSTANCE_STATE_UNHEALTHY ||
            (i->state == INSTANCE_STATE_STARTING && i->failed_checks));
}

static struct dependency_probe *ensure_probe(struct reachability *r, const struct ulid *instance)
{
    for (uint32_t k = 0; k < r->count; k++) {
        if (ulid_equal(&r->items[k].instance, instance))
            return &r->items[k];
    }
    if (r->count == REACHABILITY_MAX)
        return NULL;
    r->items[r->count] = (struct dependency_probe){.instance = *instance};
    return &r->items[r->count++];
}

static void set_unreachable_dependency(struct context *c, struct turn *t, struct local_instance *i,
                                       const struct ulid *dependency)
{
    if (ulid_equal(&i->unreachable_dep, dependency))
        return;
    i->unreachable_dep = *dependency;
    local_instance_publish(c, t, i);
}

/* Returns the first healthy instance that has a port, or NULL. */
static const struct instance *pick_instance(const struct catalog *c, const struct service *s)
{
    const struct instance *i;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (i->ports_n && instance_is_healthy(c, i))
            return i;
    }
    return NULL;
}

/* Returns the next dependency in round-robin order, or NULL if none can be probed. */
static const struct service *next_dependency(const struct catalog *c,
                                             const struct service_spec *spec, uint32_t *cursor)
{
    uint32_t total = spec->needs_n + spec->wants_n;

    for (uint32_t k = 0; k < total; k++) {
        uint32_t at = (*cursor)++ % total;
        const struct service *s =
            catalog_find(c, at < spec->needs_n ? spec->needs[at] : spec->wants[at - spec->needs_n]);

        if (s && pick_instance(c, s))
            return s;
    }
    return NULL;
}

static void send_probe(struct dependency_probe *probe, const struct context *c, struct turn *t,
                       const struct service_spec *spec)
{
    struct arena mem = {0};
    const struct service *s = probe->fails ? catalog_get(&c->catalog, &probe->target) : NULL;

    probe->next_us = t->now_us + REACHABILITY_INTERVAL;
    if (!s || !pick_instance(&c->catalog, s))
        s = next_dependency(&c->catalog, spec, &probe->cursor);
    if (!s)
        return;
    const struct instance_row *row = instance_decode(pick_instance(&c->catalog, s), &mem);

    probe->target = s->id;
    probe->check_number = CHECK_NUMBER_BASE | rng_u64(t->rng) >> 2;
    effects_add(t->out, &(struct effect){.kind = EFFECT_CHECK,
                                         .check = {.number = probe->check_number,
                                                   .kind = CHECK_KIND_TCP,
                                                   .addr = row->addr,
                                                   .port = row->ports[0].port,
                                                   .timeout_ms = REACHABILITY_TIMEOUT / KITH_MS}});
    arena_deinit(&mem);
}

void reachability_tick(struct reachability *r, struct local_instances *locals, struct context *c,
                       struct turn *t)
{
    uint32_t kept = 0;
    struct local_instance *i;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        struct dependency_probe *probe = is_unhealthy(i) ? ensure_probe(r, &i->id) : NULL;

        if (probe && t->now_us >= probe->next_us)
            send_probe(probe, c, t, i->spec);
    }
    for (uint32_t k = 0; k < r->count; k++) {
        i = local_instance_find(locals, &r->items[k].instance);
        if (i && is_unhealthy(i))
            r->items[kept++] = r->items[k];
        else if (i)
            set_unreachable_dependency(c, t, i, &(struct ulid){0});
    }
    r->count = kept;
}

bool reachability_on_check_result(struct reachability *r, struct local_instances *locals,
                                  struct context *c, struct turn *t, const struct event_checked *e)
{
    struct dependency_probe *probe = r->items;

    while (probe < r->items + r->count && probe->check_number != e->number)
        probe++;
    if (probe == r->items + r->count || !ulid_is_zero(&e->instance))
        return false;
    struct local_instance *i = local_instance_find(locals, &probe->instance);

    probe->check_number = 0;
    probe->fails = e->ok ? 0 : probe->fails + 1;
    if (i && probe->fails >= FAILURE_THRESHOLD)
        set_unreachable_dependency(c, t, i, &probe->target);
    else if (i && e->ok && ulid_equal(&i->unreachable_dep, &probe->target))
        set_unreachable_dependency(c, t, i, &(struct ulid){0});
    return true;
}
