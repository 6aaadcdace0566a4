#include "core/control/healing/reaching.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"

#define ENOUGH 2u /* consecutive failures */

static bool is_ill(const struct local *i)
{
    return i->phase == PHASE_UP && i->spec && !i->run_ms &&
           (i->state == INSTANCE_STATE_UNHEALTHY ||
            (i->state == INSTANCE_STATE_STARTING && i->fails));
}

static struct reach *entry(struct reaching *r, const struct ulid *instance)
{
    for (uint32_t k = 0; k < r->count; k++) {
        if (ulid_equal(&r->items[k].instance, instance))
            return &r->items[k];
    }
    if (r->count == REACHING_MAX)
        return NULL;
    r->items[r->count] = (struct reach){.instance = *instance};
    return &r->items[r->count++];
}

static void say(struct context *c, struct turn *t, struct local *i, const struct ulid *unreached)
{
    if (ulid_equal(&i->unreached, unreached))
        return;
    i->unreached = *unreached;
    local_write(c, t, i);
}

/* Returns the first healthy instance that has a port, or NULL. */
static const struct instance *one_of(const struct catalog *c, const struct service *s)
{
    const struct instance *i;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (i->ports_n && instance_healthy(c, i))
            return i;
    }
    return NULL;
}

/* Returns the next dependency in round-robin order, or NULL if none can be probed. */
static const struct service *next_used(const struct catalog *c, const struct service_spec *spec,
                                       uint32_t *turn)
{
    uint32_t all = spec->needs_n + spec->wants_n;

    for (uint32_t k = 0; k < all; k++) {
        uint32_t at = (*turn)++ % all;
        const struct service *s =
            catalog_find(c, at < spec->needs_n ? spec->needs[at] : spec->wants[at - spec->needs_n]);

        if (s && one_of(c, s))
            return s;
    }
    return NULL;
}

static void ask(struct reach *one, const struct context *c, struct turn *t,
                const struct service_spec *spec)
{
    struct arena mem = {0};
    const struct service *s = one->fails ? catalog_get(&c->catalog, &one->to) : NULL;

    one->next_us = t->now_us + REACHING_EVERY;
    if (!s || !one_of(&c->catalog, s))
        s = next_used(&c->catalog, spec, &one->turn);
    if (!s)
        return;
    const struct instance_row *says = instance_says(one_of(&c->catalog, s), &mem);

    one->to = s->id;
    one->number = rng_u64(t->rng) | 1;
    effects_add(t->out, &(struct effect){.kind = EFFECT_CHECK,
                                         .check = {.number = one->number,
                                                   .kind = CHECK_KIND_TCP,
                                                   .addr = says->addr,
                                                   .port = says->ports[0].port,
                                                   .timeout_ms = REACHING_TIMEOUT / KITH_MS}});
    arena_deinit(&mem);
}

void reaching_look(struct reaching *r, struct locals *locals, struct context *c, struct turn *t)
{
    uint32_t kept = 0;
    struct local *i;

    TREE_FOREACH_FROM(i, local_tree, locals_first(locals))
    {
        struct reach *one = is_ill(i) ? entry(r, &i->id) : NULL;

        if (one && t->now_us >= one->next_us)
            ask(one, c, t, i->spec);
    }
    for (uint32_t k = 0; k < r->count; k++) {
        i = local_find(locals, &r->items[k].instance);
        if (i && is_ill(i))
            r->items[kept++] = r->items[k];
        else if (i)
            say(c, t, i, &(struct ulid){0});
    }
    r->count = kept;
}

bool reaching_checked(struct reaching *r, struct locals *locals, struct context *c, struct turn *t,
                      const struct event_checked *e)
{
    struct reach *one = r->items;

    while (one < r->items + r->count && one->number != e->number)
        one++;
    if (one == r->items + r->count || !ulid_is_zero(&e->instance))
        return false;
    struct local *i = local_find(locals, &one->instance);

    one->number = 0;
    one->fails = e->ok ? 0 : one->fails + 1;
    if (i && one->fails >= ENOUGH)
        say(c, t, i, &one->to);
    else if (i && e->ok && ulid_equal(&i->unreached, &one->to))
        say(c, t, i, &(struct ulid){0});
    return true;
}
