#include "core/control/host/yield.h"

#include "core/control/catalog/lost.h"
#include "core/control/common/context.h"

/* Updates the instance's row. An instance that steps down is removed from service discovery. */
static void publish_yield(struct context *c, struct turn *t, struct local *i, bool yields)
{
    if (i->yield.published == yields)
        return;
    i->yield.published = yields;
    local_write(c, t, i);
}

void yield_cancel(struct context *c, struct turn *t, struct local *i)
{
    publish_yield(c, t, i, false);
    i->yield = (struct yield){0};
}

static void request_confirmation(const struct context *c, struct turn *t, const struct local *i,
                                 const struct placement *p)
{
    const struct member *host = members_get(c->catalog.members, &p->row.node);
    struct bytes uri = host ? member_uri(host, ADDR_ROLE_BULK) : (struct bytes){0};
    struct slot_ask request = {
        .instance = p->row.instance, .placement = p->hash, .given_up = i->given_up};
    struct buf out = {0};

    slot_ask_encode(&out, &request);
    if (uri.len)
        post_send(t->post, t->out, uri, WIRE_SLOT_ASK, buf_bytes(&out), /* correlation= */ 0);
    buf_deinit(&out);
}

/* Whether the service would have too few healthy instances without this one, which could then fill another slot.
 * Instances on a restarting host do not count. */
static bool is_needed(const struct context *c, const struct service *s, const struct local *i)
{
    struct instance *other;
    uint32_t others = 0;

    /* An outdated instance cannot fill another slot. */
    if (i->state != INSTANCE_STATE_RUNNING || i->being_replaced)
        return false;
    INSTANCES_FOREACH (other, service_instances(s))
        others += instance_is_healthy(&c->catalog, other) &&
                  !ulid_equal(instance_id(other), &i->id) &&
                  !node_is_restarting(&c->catalog, instance_node(other));
    return others < service_wanted_count(&c->catalog, s);
}

/* Checks the local rows first, to avoid a pointless request. */
static bool is_worth_asking(const struct context *c, const struct local *i,
                            const struct placement *p)
{
    const struct instance *other = catalog_placed_instance(&c->catalog, p);

    return other && node_is_alive(&c->catalog, &p->row.node) &&
           instance_is_healthy(&c->catalog, other) && !is_needed(c, other->service, i);
}

static void apply_response(struct context *c, struct turn *t, struct local *i)
{
    struct yield *y = &i->yield;

    if (y->response == YIELD_YES) {
        publish_yield(c, t, i, true);
        y->step = YIELD_DRAINING;
        y->next_us = t->now_us + YIELD_AFTER;
    } else if (y->response == YIELD_NO) {
        publish_yield(c, t, i, false);
        y->step = YIELD_CONFIRMING;
    }
    y->response = YIELD_NO_RESPONSE;
}

bool yield_reconcile(struct context *c, struct turn *t, struct local *i, const struct placement *p,
                     kith_time *at_us)
{
    struct yield *y = &i->yield;

    bool worth = is_worth_asking(c, i, p);

    if (y->placement != p->hash || !worth) {
        yield_cancel(c, t, i);
        if (!worth)
            return false;
        y->placement = p->hash;
    }
    if (y->step == YIELD_RECONFIRMING && y->response == YIELD_YES)
        return true;
    apply_response(c, t, i);
    if (t->now_us >= y->next_us) {
        if (y->step == YIELD_RECONFIRMING) { /* the second confirmation timed out */
            publish_yield(c, t, i, false);
            y->timeouts += y->timeouts < YIELD_DOUBLINGS_MAX;
        }
        y->step = y->step == YIELD_DRAINING ? YIELD_RECONFIRMING : YIELD_CONFIRMING;
        y->next_us = t->now_us + (YIELD_RETRY << y->timeouts);
        request_confirmation(c, t, i, p);
    }
    *at_us = kith_time_min(*at_us, y->next_us);
    return false;
}

/* Whether another instance may stop in favour of `i`. If both need a replacement, `i` still qualifies, since it
 * keeps running until it has a successor itself. */
static bool can_replace(const struct local *i, bool other_given_up)
{
    return i->phase == PHASE_UP && i->state == INSTANCE_STATE_RUNNING && i->started_ok &&
           (!i->given_up || other_given_up) && !i->being_replaced;
}

/* Whether the local instance has priority over the other, healthy one. The older instance wins. */
static bool has_priority(const struct local *i, const struct slot_told *other)
{
    if (i->given_up || i->being_replaced || i->state != INSTANCE_STATE_RUNNING)
        return false;
    return i->started_ms != other->started_ms ? i->started_ms < other->started_ms
                                              : ulid_compare(&i->id, &other->instance) < 0;
}

bool yield_reconcile_local(struct locals *locals, struct context *c, struct turn *t,
                           struct local *i, const struct placement *p, kith_time *at_us)
{
    const struct local *other = local_find(locals, &p->row.instance);
    struct yield *y = &i->yield;

    if (!other || !can_replace(other, i->given_up) ||
        is_needed(c, catalog_get(&c->catalog, &i->service), i) ||
        has_priority(i,
                     &(struct slot_told){.instance = other->id, .started_ms = other->started_ms})) {
        yield_cancel(c, t, i);
        return false;
    }
    if (y->step != YIELD_DRAINING) {
        publish_yield(c, t, i, true);
        y->step = YIELD_DRAINING;
        y->next_us = t->now_us + YIELD_AFTER;
    }
    *at_us = kith_time_min(*at_us, y->next_us);
    return t->now_us >= y->next_us;
}

/* ---- messages ---- */

void yield_on_request(struct locals *locals, struct context *c, struct turn *t,
                      const struct incoming *in)
{
    struct slot_ask request;
    struct slot_told response;
    struct arena mem = {0};
    struct buf out = {0};
    struct wire_error err;

    if (!slot_ask_decode(&request, in->payload, &mem, &err)) {
        const struct local *i = local_find(locals, &request.instance);
        const struct placement *p = i ? local_own_placement(c, i) : NULL;

        response = (struct slot_told){.instance = request.instance, .placement = request.placement};
        if (p && p->hash == request.placement && can_replace(i, request.given_up) && !c->leaving) {
            response.healthy = true;
            response.started_ms = i->started_ms;
        }
        slot_told_encode(&out, &response);
        post_reply(t->post, t->out, in->route, WIRE_SLOT_TOLD, buf_bytes(&out),
                   in->envelope->correlation);
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

void yield_on_response(struct locals *locals, struct context *c, const struct incoming *in)
{
    struct slot_told response;
    struct arena mem = {0};
    struct wire_error err;
    struct local *i;

    if (!slot_told_decode(&response, in->payload, &mem, &err)) {
        TREE_FOREACH_FROM(i, local_tree, locals_first(locals))
        {
            const struct placement *p = local_placement(c, i);

            if (p && i->yield.placement == response.placement && p->hash == response.placement &&
                ulid_equal(&p->row.instance, &response.instance) &&
                ulid_equal(&p->row.node, &in->who.id))
                i->yield.response =
                    response.healthy && !has_priority(i, &response) ? YIELD_YES : YIELD_NO;
        }
        c->dirty = true;
    }
    arena_deinit(&mem);
}

/* ---- before a start ---- */

static bool still_responds(struct lost *lost, const struct context *c, struct turn *t,
                           const struct instance *i, kith_time *at_us)
{
    const struct member *host = members_get(c->catalog.members, instance_node(i));
    struct arena mem = {0};

    if (!host || host->forgotten || i->state != INSTANCE_STATE_RUNNING || i->given_up || i->renews)
        return false;
    if (host->state == MEMBER_STATE_ALIVE && !ulid_equal(&host->id, &c->self))
        return true; /* the host is back, and the placement will name its instance */
    if (host->state != MEMBER_STATE_DEAD || !i->ports_n)
        return false;
    const struct instance_row *row = instance_decode(i, &mem);
    enum port_reach response = lost_probe_port(lost, t, host, row->addr, row->ports[0].port, at_us);

    arena_deinit(&mem);
    return response == REACH_ACCEPTED || response == REACH_PENDING;
}

bool yield_must_delay_start(struct lost *lost, const struct context *c, struct turn *t,
                            const struct local *i, kith_time *at_us)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);
    const struct placement *p = local_placement(c, i);
    const struct member *placer = p ? members_get(c->catalog.members, &p->row.coordinator) : NULL;
    const struct instance *other;

    if (!s || !placer || !placer->row || placer->row->feature >= FEATURE_HOST_QUERY)
        return false;
    struct sorted_list_pos at = instances_seek_slot(service_instances(s), &i->slot);

    for (; (other = sorted_list_at(service_instances(s), at)) != NULL &&
           instance_is_in_slot(other, &i->slot);
         at = sorted_list_next(service_instances(s), at)) {
        if (still_responds(lost, c, t, other, at_us))
            return true;
    }
    return false;
}
