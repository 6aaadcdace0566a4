#include "core/control/catalog/service_status.h"

#include "core/control/catalog/lost_hosts.h"
#include "core/control/catalog/tags.h"
#include "core/control/catalog/transition.h"

bool node_is_alive(const struct catalog *c, const struct ulid *node)
{
    if (ulid_equal(node, &c->self))
        return true;
    const struct member *m = members_get(c->members, node);

    return m && m->state == MEMBER_STATE_ALIVE && !m->forgotten;
}

bool node_is_restarting(const struct catalog *c, const struct ulid *node)
{
    const struct member *m = members_get(c->members, node);

    return m && m->restarting && !lost_hosts_is_unreachable(c->lost_hosts, node);
}

struct bytes node_name(const struct catalog *c, const struct ulid *node)
{
    const struct member *m = members_get(c->members, node);

    return m && m->row ? m->row->name : bytes_str("?");
}

struct bytes node_display_name(const struct catalog *c, const struct ulid *node)
{
    const struct member *m = members_get(c->members, node);

    return m && m->row ? m->row->name : bytes_str("a host that was forgotten");
}

bool instance_is_running(const struct catalog *c, const struct instance *i)
{
    return instance_state_has_process((enum instance_state)i->state) && !i->unconfirmed &&
           node_is_alive(c, instance_node(i));
}

/* Returns the placement that names this instance, or NULL. */
static const struct placement *placement_of(const struct instance *i)
{
    struct slot slot = instance_slot(i);
    const struct placement *p = catalog_placement(i->service, &slot);

    return p && ulid_equal(&p->row.instance, instance_id(i)) &&
                   ulid_equal(&p->row.node, instance_node(i))
               ? p
               : NULL;
}

bool instance_is_placed(const struct catalog *c, const struct instance *i)
{
    (void)c;
    return placement_of(i) != NULL;
}

bool instance_is_done(const struct instance *i)
{
    struct arena mem = {0};
    bool done = i->done && ulid_equal(instance_spec(i), &i->service->row.spec) &&
                instance_decode(i, &mem)->restart_stamp == i->service->row.restart_stamp;

    arena_deinit(&mem);
    return done;
}

uint32_t service_count_done(const struct service *s, bool succeeded)
{
    struct instance *i;
    uint32_t count = 0;

    INSTANCES_FOREACH (i, service_instances(s))
        count += (succeeded ? i->succeeded : i->done) && placement_of(i) && instance_is_done(i);
    return count;
}

bool placement_is_responding(const struct catalog *c, const struct placement *p)
{
    const struct member *host = members_get(c->members, &p->row.node);

    return p->row.serving_incarnation && host && host->state == MEMBER_STATE_DEAD &&
           host->incarnation == p->row.serving_incarnation;
}

bool instance_is_healthy(const struct catalog *c, const struct instance *i)
{
    const struct placement *p;

    if (i->state != INSTANCE_STATE_RUNNING || i->superseded || i->unconfirmed)
        return false;
    return node_is_alive(c, instance_node(i)) ||
           ((p = placement_of(i)) != NULL &&
            (node_is_restarting(c, instance_node(i)) || placement_is_responding(c, p)));
}

bool instance_is_being_probed(const struct catalog *c, const struct instance *i)
{
    return i->state == INSTANCE_STATE_RUNNING && !i->superseded &&
           lost_hosts_is_recent(c->lost_hosts, instance_node(i)) && placement_of(i) != NULL;
}

/* ---- several instances of one slot ---- */

int64_t instance_started_ms(const struct instance *i)
{
    struct arena mem = {0};
    int64_t ms = instance_decode(i, &mem)->started_ms;

    arena_deinit(&mem);
    return ms;
}

static bool ranks_before(const struct instance *a, const struct instance *b)
{
    bool healthy_a = a->state == INSTANCE_STATE_RUNNING;

    if (a->abandoned != b->abandoned)
        return b->abandoned;
    if (healthy_a != (b->state == INSTANCE_STATE_RUNNING))
        return healthy_a;
    int64_t ms_a = instance_started_ms(a), ms_b = instance_started_ms(b);

    /* Both are being replaced by a newer version, so keep the more recent instance, which is serving. */
    if (a->being_replaced && b->being_replaced && ms_a != ms_b)
        return ms_a > ms_b;
    return ms_a != ms_b ? ms_a < ms_b : ulid_compare(instance_id(a), instance_id(b)) < 0;
}

/* Returns the slot's best instance among those that satisfy `matches`, or NULL. */
static const struct instance *
find_best_matching(const struct catalog *c, const struct service *s, const struct slot *slot,
                   bool (*matches)(const struct catalog *, const struct instance *))
{
    struct sorted_list_pos at = instances_seek_slot(service_instances(s), slot);
    const struct instance *i, *best = NULL;

    for (; (i = sorted_list_at(service_instances(s), at)) != NULL && instance_is_in_slot(i, slot);
         at = sorted_list_next(service_instances(s), at)) {
        if (matches(c, i) && (!best || ranks_before(i, best)))
            best = i;
    }
    return best;
}

static bool is_running_not_stopping(const struct catalog *c, const struct instance *i)
{
    return i->state != INSTANCE_STATE_STOPPING && instance_is_running(c, i);
}

const struct instance *slot_best_instance(const struct catalog *c, const struct service *s,
                                          const struct slot *slot)
{
    return find_best_matching(c, s, slot, is_running_not_stopping);
}

static bool is_stable(const struct catalog *c, const struct instance *i)
{
    return !i->warming_up && instance_is_healthy(c, i);
}

bool instance_is_serving(const struct catalog *c, const struct instance *i)
{
    struct slot slot = instance_slot(i);
    const struct placement *p = catalog_placement(i->service, &slot);

    if (!instance_is_healthy(c, i) || !p || ulid_is_zero(&p->row.node))
        return false;
    const struct instance *placed = catalog_placed_instance(c, p), *stable = NULL;

    if (placed && instance_is_healthy(c, placed)) {
        if (placed->warming_up)
            stable = find_best_matching(c, i->service, &slot, is_stable);
        return i == (stable ? stable : placed);
    }
    return find_best_matching(c, i->service, &slot, instance_is_healthy) == i;
}

bool service_exists(const struct catalog *c, const struct service *s)
{
    return s->has_row && service_has_spec(s) && s->row.desired != DESIRED_REMOVED &&
           !service_is_alias(c, s);
}

bool service_is_active(const struct catalog *c, const struct service *s)
{
    return s->row.desired == DESIRED_RUNNING && service_exists(c, s);
}

bool service_blocks_stop(const struct catalog *c, const struct service *user,
                         const struct service *s)
{
    const struct service_spec *spec = service_depends_on(c, user, s) ? target_spec(c, user) : NULL;

    for (uint32_t k = 0; spec && k < spec->needs_n; k++) {
        if (!(spec->foreign_needs >> k & 1) && catalog_find(c, spec->needs[k]) == s)
            return true;
    }
    return false;
}

bool service_is_placed_on(const struct service *s, const struct ulid *node)
{
    struct placement *p;

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        if (ulid_equal(&p->row.node, node))
            return true;
    }
    return false;
}

bool service_is_per_host(const struct service *s)
{
    return service_count_in_effect(s).every_host;
}

uint32_t service_desired_count(const struct catalog *c, const struct service *s)
{
    uint32_t alive = 0;

    if (!service_is_active(c, s) || s->is_job)
        return 0;
    if (!service_is_per_host(s))
        return service_count_in_effect(s).count;
    const struct service_spec *spec = startable_spec(c, s);

    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m))
        alive += node_is_alive(c, &m->id) && tags_allow_service(m, spec);
    return alive;
}

bool service_wants_slot(const struct catalog *c, const struct service *s, const struct slot *slot)
{
    if (!service_is_active(c, s) || s->is_job)
        return false;
    if (service_is_per_host(s))
        return slot->len == SLOT_NODE_LEN;
    return slot->len == SLOT_ORDINAL_LEN && slot_number(slot) < service_desired_count(c, s);
}

static uint32_t count_matching(const struct catalog *c, const struct service *s,
                               bool (*matches)(const struct catalog *, const struct instance *))
{
    struct instance *i;
    uint32_t count = 0;

    INSTANCES_FOREACH (i, service_instances(s))
        count += matches(c, i);
    return count;
}

uint32_t service_count_healthy(const struct catalog *c, const struct service *s)
{
    return count_matching(c, s, instance_is_healthy);
}

uint32_t service_count_serving(const struct catalog *c, const struct service *s)
{
    return count_matching(c, s, instance_is_serving);
}

uint32_t service_count_running(const struct catalog *c, const struct service *s)
{
    return count_matching(c, s, instance_is_running);
}

bool service_is_one_shot(const struct catalog *c, const struct service *s)
{
    const struct service_spec *spec = service_has_spec(s) ? startable_spec(c, s) : NULL;

    /* In a stack, no restart is the default, so it does not indicate a one-shot task. */
    return spec && !spec->stack.name.len && spec->on_exit != ON_EXIT_RESTART &&
           spec->check.kind == CHECK_KIND_NONE;
}

bool service_must_keep_serving(const struct catalog *c, const struct service *s)
{
    bool scaled_to_zero = s->autoscaled && service_is_active(c, s) && !service_desired_count(c, s);

    return !s->is_job && !scaled_to_zero && !service_is_one_shot(c, s) &&
           !service_count_done(s, /* succeeded= */ true);
}

bool service_has_succeeded(const struct service *s)
{
    const struct instance *i;
    bool has = false;

    INSTANCES_FOREACH (i, service_instances(s))
        has = has || (i->succeeded && ulid_equal(instance_spec(i), &s->row.spec));
    return has;
}

bool service_is_ready(const struct catalog *c, const struct service *s, kith_time now_us,
                      kith_time *ret_at_us)
{
    if (s->is_job)
        return service_has_succeeded(s);
    uint32_t serving = service_count_done(s, /* succeeded= */ true) +
                       (service_is_one_shot(c, s) ? 0 : service_count_serving(c, s));
    kith_time at_us = s->healthy_changed_us + SERVICE_STABLE_TIME;

    if (!serving)
        return false;
    if (serving >= service_desired_count(c, s) || now_us >= at_us)
        return true;
    if (ret_at_us)
        *ret_at_us = kith_time_min(*ret_at_us, at_us);
    return false;
}

bool service_depends_on(const struct catalog *c, const struct service *from,
                        const struct service *to)
{
    return graph_edge_state(c->graph, &from->id, &to->id) == 0;
}

struct ulid service_applied_version(const struct service *s)
{
    struct service_row row;

    wire_decode_trusted(&row, &service_row_struct, content_value(s->contents[0]), /* mem= */ NULL);
    return row.spec;
}
