#include "core/control/placement/what_if_apply.h"

#include "core/control/catalog/specs.h"
#include "core/control/common/context.h"
#include "core/control/placement/colocation.h"
#include "core/control/placement/host_fit.h"
#include "core/control/placement/preempt.h"
#include "core/control/placement/regroup.h"
#include "core/control/services/affinity.h"

#include <stdlib.h>

struct apply_simulation {
    struct place *place;
    struct context *context;
    const struct turn *turn;
    const struct service_spec *spec;
    struct service service; /* a private copy of the service as it would be after the apply */
    struct tally tally;
    bool has_rules; /* an existing or applied service has affinity rules */
    struct arena mem;
    what_if_report_fn *report;
    void *arg;
};

static void report_slot(struct apply_simulation *sim, const struct slot *slot,
                        enum what_if_place place, const struct ulid *host, struct bytes why)
{
    if (host && sim->has_rules)
        colocation_assume(&sim->tally, sim->spec, host);
    sim->report(sim->arg, sim->spec->name, slot, place, host, why);
}

/* If the slot would keep its current host, reports that and returns true. */
static bool try_keep_host(struct apply_simulation *sim, const struct slot *slot)
{
    const struct placement *p = catalog_placement(&sim->service, slot);

    if (!p || ulid_is_zero(&p->row.node) || !node_is_alive(&sim->context->catalog, &p->row.node))
        return false;
    const struct tally_host *h = tally_find(&sim->tally, &p->row.node);
    struct vacancy v = {.service = &sim->service, .slot = *slot};
    struct buf why = {0};
    uint32_t fitting;

    if (h && h->conflict.other.len) {
        if (regroup_can_move(sim->spec) &&
            choice_find_best(sim->place, sim->context, sim->turn, &v, &sim->tally, &fitting))
            return false;
        const struct service_spec *other =
            affinity_find(&(struct affinity_view){&sim->context->catalog, sim->tally.applied,
                                                  sim->tally.applied_n},
                          h->conflict.other);

        colocation_print(&why, &h->conflict);
        if (h->conflict.kind == AFFINITY_KIND_NOT_WITH && other && regroup_can_move(other))
            buf_str(&why, "; that one moves if another host can run it");
    }
    report_slot(sim, slot, WHAT_IF_STAYS, &p->row.node, buf_bytes(&why));
    buf_deinit(&why);
    return true;
}

static void simulate_slot(struct apply_simulation *sim, const struct slot *slot)
{
    struct vacancy v = {.service = &sim->service, .slot = *slot};
    uint32_t n;

    if (try_keep_host(sim, slot))
        return;
    const struct tally_host *h =
        choice_find_best(sim->place, sim->context, sim->turn, &v, &sim->tally, &n);
    enum what_if_place place = WHAT_IF_STARTS;

    if (!h) {
        h = preempt_find_host(sim->place, sim->context, sim->turn, &v, &sim->tally, &n);
        place = WHAT_IF_PREEMPTS;
    }
    if (h) {
        struct ulid node = h->node;

        tally_add(&sim->tally, &node, sim->spec);
        report_slot(sim, slot, place, &node, (struct bytes){0});
        return;
    }
    struct buf why = {0};

    host_fit_explain(&why, &sim->context->catalog, &sim->service, &sim->tally);
    report_slot(sim, slot, WHAT_IF_NOWHERE, /* host= */ NULL, buf_bytes(&why));
    buf_deinit(&why);
}

static void simulate_all_slots(struct apply_simulation *sim)
{
    uint32_t count = sim->spec->job.kind != JOB_KIND_NONE ? 1 : sim->spec->count;
    struct slot slot;

    for (size_t k = 0; sim->spec->every_host && k < sim->tally.count; k++) {
        slot = slot_node(&sim->tally.hosts[k].node);
        simulate_slot(sim, &slot);
    }
    for (uint32_t k = 0; !sim->spec->every_host && k < count; k++) {
        slot = slot_ordinal(k);
        simulate_slot(sim, &slot);
    }
}

struct ranked {
    uint64_t rank;
    uint32_t index;
};

static int compare_ranks(const void *a, const void *b)
{
    const struct ranked *x = a, *y = b;

    if (x->rank != y->rank)
        return x->rank < y->rank ? -1 : 1;
    return (x->index > y->index) - (x->index < y->index);
}

static const struct ranked *sort_by_affinity_rank(struct apply_simulation *sim,
                                                  const struct service_spec *specs, uint32_t n)
{
    struct affinity_view view = {&sim->context->catalog, specs, n};
    struct ranked *all = arena_array(&sim->mem, n, sizeof(*all));

    for (uint32_t k = 0; k < n; k++)
        all[k] = (struct ranked){
            sim->has_rules ? affinity_rank(&view, &specs[k], specs[k].count) : 0, k};
    if (n)
        qsort(all, n, sizeof(*all), compare_ranks);
    return all;
}

void what_if_simulate_apply(struct place *place, struct context *c, const struct turn *t,
                            const struct service_spec *specs, uint32_t n, what_if_report_fn *report,
                            void *arg)
{
    struct apply_simulation sim = {
        .place = place, .context = c, .turn = t, .report = report, .arg = arg};
    kith_time at_us = place->recheck_us; /* a simulation must not change the scheduler's deadline */

    sim.has_rules = affinity_is_used(&c->catalog);
    for (uint32_t k = 0; k < n; k++)
        sim.has_rules = sim.has_rules || specs[k].affinity_n;
    sim.tally =
        (struct tally){.mem = &sim.mem, .applied = specs, .applied_n = sim.has_rules ? n : 0};
    const struct ranked *order = sort_by_affinity_rank(&sim, specs, n);

    for (uint32_t at = 0; at < n; at++) {
        uint32_t k = order[at].index;
        const struct service *existing = catalog_find(&c->catalog, specs[k].name);

        /* Build the service as the apply would leave it. A new service gets a made-up, nonzero id. */
        sim.spec = &specs[k];
        sim.service =
            existing ? *existing : (struct service){.id = {{(uint8_t)(k >> 8), (uint8_t)k, 1}}};
        sim.service.known = true;
        sim.service.row.name = specs[k].name;
        sim.service.row.desired = DESIRED_RUNNING;
        sim.service.has_count = false;
        sim.service.spec_count = (struct service_count){specs[k].count, specs[k].every_host};
        sim.service.contents[1] = specs_placeholder(c->catalog.specs, &specs[k]);
        tally_select_service(&sim.tally, &c->catalog, &sim.service);
        simulate_all_slots(&sim);
        specs_placeholder(c->catalog.specs, NULL);
    }
    place->recheck_us = at_us;
    arena_deinit(&sim.mem);
}
