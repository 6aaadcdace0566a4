#include "core/control/host/step_down.h"

#include "core/control/catalog/lost_hosts.h"
#include "core/control/common/context.h"

/* Updates the instance's row. An instance that steps down is removed from service discovery. */
static void publish_step_down(struct context *c, struct turn *t, struct local_instance *i,
                              bool steps_down)
{
    if (i->step_down.published == steps_down)
        return;
    i->step_down.published = steps_down;
    local_instance_publish(c, t, i);
}

void step_down_cancel(struct context *c, struct turn *t, struct local_instance *i)
{
    publish_step_down(c, t, i, false);
    i->step_down = (struct step_down){0};
}

static void request_confirmation(const struct context *c, struct turn *t,
                                 const struct local_instance *i, const struct placement *p)
{
    const struct member *host = members_get(c->catalog.members, &p->row.node);
    struct bytes uri = host ? member_uri(host, ADDR_ROLE_BULK) : (struct bytes){0};
    struct slot_health_request request = {
        .instance = p->row.instance, .placement = p->hash, .relinquished = i->needs_replacement};
    struct buf out = {0};

    slot_health_request_encode(&out, &request);
    if (uri.len)
        post_send(t->post, t->out, uri, WIRE_SLOT_HEALTH_REQUEST, buf_bytes(&out),
                  /* correlation= */ 0);
    buf_deinit(&out);
}

/* Whether the service would have too few healthy instances without this one, which could then fill another slot.
 * Instances on a restarting host do not count. */
static bool is_needed(const struct context *c, const struct service *s,
                      const struct local_instance *i)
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
    return others < service_desired_count(&c->catalog, s);
}

/* Checks the local rows first, to avoid a pointless request. */
static bool is_worth_asking(const struct context *c, const struct local_instance *i,
                            const struct placement *p)
{
    const struct instance *other = catalog_placed_instance(&c->catalog, p);

    return other && node_is_alive(&c->catalog, &p->row.node) &&
           instance_is_healthy(&c->catalog, other) && !is_needed(c, other->service, i);
}

static void apply_response(struct context *c, struct turn *t, struct local_instance *i)
{
    struct step_down *state = &i->step_down;

    if (state->response == STEP_DOWN_CONFIRMED) {
        publish_step_down(c, t, i, true);
        state->phase = STEP_DOWN_DRAINING;
        state->next_us = t->now_us + STEP_DOWN_DRAIN_TIME;
    } else if (state->response == STEP_DOWN_DENIED) {
        publish_step_down(c, t, i, false);
        state->phase = STEP_DOWN_CONFIRMING;
    }
    state->response = STEP_DOWN_NO_RESPONSE;
}

bool step_down_reconcile(struct context *c, struct turn *t, struct local_instance *i,
                         const struct placement *p, kith_time *at_us)
{
    struct step_down *state = &i->step_down;

    bool may_step_down = is_worth_asking(c, i, p);

    if (state->placement_hash != p->hash || !may_step_down) {
        step_down_cancel(c, t, i);
        if (!may_step_down)
            return false;
        state->placement_hash = p->hash;
    }
    if (state->phase == STEP_DOWN_RECONFIRMING && state->response == STEP_DOWN_CONFIRMED)
        return true;
    apply_response(c, t, i);
    if (t->now_us >= state->next_us) {
        if (state->phase == STEP_DOWN_RECONFIRMING) { /* the second confirmation timed out */
            publish_step_down(c, t, i, false);
            state->timeouts += state->timeouts < STEP_DOWN_DOUBLINGS_MAX;
        }
        state->phase =
            state->phase == STEP_DOWN_DRAINING ? STEP_DOWN_RECONFIRMING : STEP_DOWN_CONFIRMING;
        state->next_us = t->now_us + (STEP_DOWN_RETRY << state->timeouts);
        request_confirmation(c, t, i, p);
    }
    *at_us = kith_time_min(*at_us, state->next_us);
    return false;
}

/* Whether another instance may stop in favour of `i`. If both need a replacement, `i` still qualifies, since it
 * keeps running until it has a successor itself. */
static bool can_replace(const struct local_instance *i, bool other_is_leaving)
{
    return i->phase == PHASE_UP && i->state == INSTANCE_STATE_RUNNING && i->started_ok &&
           (!i->needs_replacement || other_is_leaving) && !i->being_replaced;
}

/* Whether the local instance has priority over the other, healthy one. The older instance wins. */
static bool has_priority(const struct local_instance *i, const struct slot_health_response *other)
{
    if (i->needs_replacement || i->being_replaced || i->state != INSTANCE_STATE_RUNNING)
        return false;
    return i->started_ms != other->started_ms ? i->started_ms < other->started_ms
                                              : ulid_compare(&i->id, &other->instance) < 0;
}

bool step_down_reconcile_local(struct local_instances *locals, struct context *c, struct turn *t,
                               struct local_instance *i, const struct placement *p,
                               kith_time *at_us)
{
    const struct local_instance *other = local_instance_find(locals, &p->row.instance);
    struct step_down *state = &i->step_down;

    if (!other || !can_replace(other, i->needs_replacement) ||
        is_needed(c, catalog_get(&c->catalog, &i->service), i) ||
        has_priority(i, &(struct slot_health_response){.instance = other->id,
                                                       .started_ms = other->started_ms})) {
        step_down_cancel(c, t, i);
        return false;
    }
    if (state->phase != STEP_DOWN_DRAINING) {
        publish_step_down(c, t, i, true);
        state->phase = STEP_DOWN_DRAINING;
        state->next_us = t->now_us + STEP_DOWN_DRAIN_TIME;
    }
    *at_us = kith_time_min(*at_us, state->next_us);
    return t->now_us >= state->next_us;
}

/* ---- messages ---- */

void step_down_on_request(struct local_instances *locals, struct context *c, struct turn *t,
                          const struct incoming *in)
{
    struct slot_health_request request;
    struct slot_health_response response;
    struct arena mem = {0};
    struct buf out = {0};
    struct wire_error err;

    if (!slot_health_request_decode(&request, in->payload, &mem, &err)) {
        const struct local_instance *i = local_instance_find(locals, &request.instance);
        const struct placement *p = i ? local_own_placement(c, i) : NULL;

        response = (struct slot_health_response){.instance = request.instance,
                                                 .placement = request.placement};
        if (p && p->hash == request.placement && can_replace(i, request.relinquished) &&
            !c->leaving) {
            response.healthy = true;
            response.started_ms = i->started_ms;
        }
        slot_health_response_encode(&out, &response);
        post_reply(t->post, t->out, in->route, WIRE_SLOT_HEALTH_RESPONSE, buf_bytes(&out),
                   in->envelope->correlation);
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

void step_down_on_response(struct local_instances *locals, struct context *c,
                           const struct incoming *in)
{
    struct slot_health_response response;
    struct arena mem = {0};
    struct wire_error err;
    struct local_instance *i;

    if (!slot_health_response_decode(&response, in->payload, &mem, &err)) {
        TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
        {
            const struct placement *p = local_slot_placement(c, i);

            if (p && i->step_down.placement_hash == response.placement &&
                p->hash == response.placement && ulid_equal(&p->row.instance, &response.instance) &&
                ulid_equal(&p->row.node, &in->who.id))
                i->step_down.response = response.healthy && !has_priority(i, &response)
                                            ? STEP_DOWN_CONFIRMED
                                            : STEP_DOWN_DENIED;
        }
        c->dirty = true;
    }
    arena_deinit(&mem);
}

/* ---- before a start ---- */

static bool still_responds(struct lost_hosts *lost_hosts, const struct context *c, struct turn *t,
                           const struct instance *i, kith_time *at_us)
{
    const struct member *host = members_get(c->catalog.members, instance_node(i));
    struct arena mem = {0};

    if (!host || host->forgotten || i->state != INSTANCE_STATE_RUNNING || i->abandoned ||
        i->being_replaced)
        return false;
    if (host->state == MEMBER_STATE_ALIVE && !ulid_equal(&host->id, &c->self))
        return true; /* the host is back, and the placement will name its instance */
    if (host->state != MEMBER_STATE_DEAD || !i->ports_n)
        return false;
    const struct instance_row *row = instance_decode(i, &mem);
    enum port_reach response =
        lost_hosts_probe_port(lost_hosts, t, host, row->addr, row->ports[0].port, at_us);

    arena_deinit(&mem);
    return response == REACH_ACCEPTED || response == REACH_PENDING;
}

bool step_down_must_delay_start(struct lost_hosts *lost_hosts, const struct context *c,
                                struct turn *t, const struct local_instance *i, kith_time *at_us)
{
    const struct service *s = catalog_get(&c->catalog, &i->service);
    const struct placement *p = local_slot_placement(c, i);
    const struct member *placer = p ? members_get(c->catalog.members, &p->row.coordinator) : NULL;
    const struct instance *other;

    if (!s || !placer || !placer->row || placer->row->feature_level >= FEATURE_HOST_QUERY)
        return false;
    struct sorted_list_pos at = instances_seek_slot(service_instances(s), &i->slot);

    for (; (other = sorted_list_at(service_instances(s), at)) != NULL &&
           instance_is_in_slot(other, &i->slot);
         at = sorted_list_next(service_instances(s), at)) {
        if (still_responds(lost_hosts, c, t, other, at_us))
            return true;
    }
    return false;
}
