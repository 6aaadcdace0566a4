#include "core/control/healing/heal_pass.h"
#include "core/control/placement/coordinator.h"
#include "core/control/placement/slot_data.h"
#include "core/control/services/edges.h"
#include "core/wire/text.h"
#include "lib/base/rehearsal_names.h"

#include <string.h>

/* Auto-remediation of slots (service replicas), see heal_pass.h. Samples each slot of the services that this host
 * coordinates, detects crash loops and hangs (slot_monitor.h), and runs the matching workflow. */
/* Whether a dependency has no healthy instance. Fixing the dependency comes first, and should fix this service too. */
static bool has_unhealthy_dependency(const struct catalog *c, const struct service *dependent)
{
    const struct service_spec *spec = target_spec(c, dependent);

    for (uint32_t k = 0; k < edges_count(spec); k++) {
        const struct service *s = edges_at(c, dependent, spec, k).to;

        if (s && !s->is_job && service_desired_count(c, s) && !service_count_healthy(c, s) &&
            !service_count_done(s, /* succeeded= */ true))
            return true;
    }
    return false;
}

/* SERVICE/0, or SERVICE/HOST for a service that runs on every host. */
static struct bytes format_slot_name(const struct catalog *c, const struct service *s,
                                     const struct slot *slot, struct arena *mem)
{
    struct buf text = {0};
    struct ulid node;

    buf_printf(&text, BYTES_FMT "/", BYTES_ARG(s->row.name));
    if (slot->len == SLOT_NODE_LEN) {
        memcpy(node.b, slot->b, sizeof(node.b));
        buf_printf(&text, BYTES_FMT, BYTES_ARG(node_name(c, &node)));
    } else {
        slot_print(&text, slot);
    }
    struct bytes ret = arena_bytes(mem, wire_text_clip(buf_bytes(&text), HEAL_ROW_SUBJECT_MAX));

    buf_deinit(&text);
    return ret;
}

static bool is_healthy(const struct catalog *c, const struct instance *i)
{
    return (i->state == INSTANCE_STATE_RUNNING && !i->warming_up && instance_is_healthy(c, i)) ||
           instance_is_done(i);
}

static struct slot_sample sample_slot(const struct catalog *c, const struct service *s,
                                      const struct slot *slot, const struct instance *i,
                                      const struct instance_row *row)
{
    const struct placement *p = catalog_placement(s, slot);

    return (struct slot_sample){.service = s->id,
                                .instance = *instance_id(i),
                                .slot = *slot,
                                .exits = row->exits,
                                .previous_failed = p && p->row.failed,
                                .state = (enum instance_state)i->state,
                                .healthy = is_healthy(c, i),
                                .partitioned = !ulid_is_zero(&row->unreachable_dep),
                                .stateful = startable_spec(c, s)->data == DATA_KIND_PERSISTENT,
                                .blocked = row->waiting_for_n > 0 ||
                                           (!is_healthy(c, i) && has_unhealthy_dependency(c, s))};
}

/* Prefers the workflow for the specific problem if `is_specific`, unless it is disabled. */
static const struct heal_flow *pick_flow(const struct heal_pass *pass, bool is_specific,
                                         enum heal_trigger specific, enum heal_trigger general)
{
    const struct flow_set *flows = &pass->healing->flows;
    const struct heal_flow *flow = is_specific ? flow_set_find_by_problem(flows, specific) : NULL;

    return flow ? flow : flow_set_find_by_problem(flows, general);
}

static const struct heal_flow *choose_slot_flow(const struct heal_pass *pass,
                                                const struct service_spec *spec,
                                                const struct slot_monitor *monitor,
                                                const struct instance_row *row)
{
    if (slot_monitor_is_crash_looping(monitor))
        return pick_flow(pass, spec->data == DATA_KIND_CACHE && slot_data_is_tracked(spec),
                         HEAL_TRIGGER_STALE_DATA, HEAL_TRIGGER_CRASH_LOOP);
    const struct heal_flow *flow = pick_flow(pass, !ulid_is_zero(&row->unreachable_dep),
                                             HEAL_TRIGGER_UNREACHABLE, HEAL_TRIGGER_HUNG);
    kith_time timeout_us = flow && flow->for_ms ? flow->for_ms * KITH_MS : SLOT_MONITOR_HUNG_AFTER;

    return flow && slot_monitor_is_hung(monitor, timeout_us, pass->turn->now_us) ? flow : NULL;
}

/* Uses the reason that the instance's host reported. */
static struct bytes describe_problem(struct heal_pass *pass, const struct placement *p,
                                     const struct instance_row *row)
{
    const struct catalog *c = &pass->deps->context->catalog;
    const struct service *unreachable =
        ulid_is_zero(&row->unreachable_dep) ? NULL : catalog_get(c, &row->unreachable_dep);
    struct buf text = {0};

    buf_printf(&text, "on " BYTES_FMT ": " BYTES_FMT, BYTES_ARG(node_name(c, &p->row.node)),
               BYTES_ARG(row->reason));
    if (unreachable && unreachable->has_row)
        buf_printf(&text, "; its host does not reach " BYTES_FMT, BYTES_ARG(unreachable->row.name));
    struct bytes ret = arena_bytes(&pass->mem, wire_text_clip(buf_bytes(&text), HEAL_ROW_TEXT_MAX));

    buf_deinit(&text);
    return ret;
}

static struct heal_target make_target(struct heal_pass *pass, const struct service *s,
                                      const struct placement *p, const struct slot_monitor *monitor,
                                      const struct instance_row *row)
{
    const struct catalog *c = &pass->deps->context->catalog;
    const struct service_spec *spec = startable_spec(c, s);
    struct heal_target ret = {.flow = choose_slot_flow(pass, spec, monitor, row)};

    ret.problem = (struct heal_row){
        .subject = format_slot_name(c, s, &p->slot, &pass->mem),
        .service = s->id,
        .slot = arena_bytes(&pass->mem, slot_bytes(&p->slot)),
        .node = p->row.node,
        .text = describe_problem(pass, p, row),
    };
    ret.id = heal_id(ret.problem.subject);
    ret.observed = (struct heal_observation){
        .health =
            slot_monitor_is_healthy(monitor, pass->turn->now_us) ? HEAL_HEALTHY : HEAL_UNHEALTHY,
        .since_ms = pass->now_ms - (pass->turn->now_us - monitor->healthy_since_us) / KITH_MS,
        .blocked = pass->turn->now_us < monitor->blocked_until_us,
    };
    return ret;
}

static bool has_open_remediation(const struct heal_pass *pass, const struct service *s,
                                 const struct slot *slot)
{
    for (uint32_t k = 0; k < pass->rows_n; k++) {
        const struct heal_row *row = &pass->rows[k].row;

        if (!row->resolved_ms && ulid_equal(&row->service, &s->id) &&
            bytes_equal(row->slot, slot_bytes(slot)))
            return true;
    }
    return false;
}

/* Counts the unexpected exits since the last pass. */
static void record_exits(struct heal_pass *pass)
{
    struct recent_exits *exits = &pass->deps->context->recent_exits;
    const struct catalog *c = &pass->deps->context->catalog;

    for (uint32_t k = 0; k < exits->count; k++) {
        const struct instance *i = catalog_instance(c, &exits->node[k], &exits->instance[k]);

        /* A failed instance may already have lost its slot to another host. Its exit still counts against the slot. */
        if (!i || (!instance_is_placed(c, i) && i->state != INSTANCE_STATE_FAILED) ||
            !coordinator_is_self(c, &i->service->id))
            continue;
        struct slot slot = instance_slot(i);
        struct slot_sample sample =
            sample_slot(c, i->service, &slot, i, instance_decode(i, &pass->mem));

        slot_monitor_on_exit(&pass->healing->monitors, &sample, pass->turn->now_us);
    }
    exits->count = 0;
}

struct target_list { /* collected before any step runs, because steps change placements */
    struct heal_target *items;
    uint32_t count;
};

static void check_slot(struct heal_pass *pass, const struct service *s, const struct placement *p,
                       struct target_list *ret)
{
    const struct catalog *c = &pass->deps->context->catalog;
    struct slot_monitors *monitors = &pass->healing->monitors;
    const struct instance *i = catalog_placed_instance(c, p);
    bool in_remediation = has_open_remediation(pass, s, &p->slot);

    if (!i || !node_is_alive(c, &p->row.node) || !service_wants_slot(c, s, &p->slot) ||
        (is_healthy(c, i) && !in_remediation && !slot_monitor_has(monitors, &s->id, &p->slot)))
        return;
    const struct instance_row *row = instance_decode(i, &pass->mem);
    struct slot_sample sample = sample_slot(c, s, &p->slot, i, row);
    const struct slot_monitor *monitor =
        slot_monitor_update(monitors, &sample, in_remediation, pass->turn->now_us);

    if (!monitor || ret->count == SLOT_MONITOR_MAX)
        return;
    ret->items[ret->count] = make_target(pass, s, p, monitor, row);
    /* Keep the target only if its remediation is open, or a workflow applies. */
    ret->count += in_remediation || ret->items[ret->count].flow;
}

void heal_slots(struct heal_pass *pass)
{
    const struct catalog *c = &pass->deps->context->catalog;
    struct target_list targets = {
        .items = arena_array(&pass->mem, SLOT_MONITOR_MAX, sizeof(*targets.items))};
    const struct service *s;
    struct placement *p;

    record_exits(pass);
    SERVICES_FOREACH(s, c)
    {
        if (s->is_job || !service_has_spec(s) || !service_is_active(c, s) ||
            rehearsal_name_matches(s->row.name) || !coordinator_is_self(c, &s->id))
            continue;
        TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
        check_slot(pass, s, p, &targets);
    }
    slot_monitor_sweep(&pass->healing->monitors, pass->turn->now_us);
    for (uint32_t k = 0; k < targets.count; k++)
        heal_advance(pass, &targets.items[k]);
}
