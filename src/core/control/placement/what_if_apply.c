#include "core/control/placement/what_if_apply.h"

#include "core/control/catalog/spec_cache.h"
#include "core/control/common/context.h"
#include "core/control/placement/colocation.h"
#include "core/control/placement/descheduler.h"
#include "core/control/placement/host_fit.h"
#include "core/control/placement/preempt.h"
#include "core/control/services/affinity.h"

#include <stdlib.h>

struct apply_simulation {
    struct scheduler *scheduler;
    struct context *context;
    const struct turn *turn;
    const struct service_spec *spec;
    struct service service; /* a private copy of the service as it would be after the apply */
    struct ranking ranking;
    bool has_rules; /* an existing or applied service has affinity rules */
    struct arena mem;
    what_if_report_fn *report;
    void *arg;
};

static void report_slot(struct apply_simulation *sim, const struct slot *slot,
                        enum what_if_placement outcome, const struct ulid *host, struct bytes why)
{
    if (host && sim->has_rules)
        colocation_assume(&sim->ranking, sim->spec, host);
    sim->report(sim->arg, sim->spec->name, slot, outcome, host, why);
}

/* If the slot would keep its current host, reports that and returns true. */
static bool try_keep_host(struct apply_simulation *sim, const struct slot *slot)
{
    const struct placement *p = catalog_placement(&sim->service, slot);

    if (!p || ulid_is_zero(&p->row.node) || !node_is_alive(&sim->context->catalog, &p->row.node))
        return false;
    const struct ranked_host *h = ranking_find_host(&sim->ranking, &p->row.node);
    struct slot_eval v = {.service = &sim->service, .slot = *slot};
    struct buf why = {0};
    uint32_t fitting;

    if (h && h->conflict.other.len) {
        if (descheduler_can_move(sim->spec) &&
            host_select_best(sim->scheduler, sim->context, sim->turn, &v, &sim->ranking, &fitting))
            return false;
        const struct service_spec *other = affinity_find(
            &(struct affinity_view){&sim->context->catalog, sim->ranking.dry_run_specs,
                                    sim->ranking.dry_run_specs_n},
            h->conflict.other);

        colocation_print(&why, &h->conflict);
        if (h->conflict.kind == AFFINITY_KIND_NOT_WITH && other && descheduler_can_move(other))
            buf_str(&why, "; that one moves if another host can run it");
    }
    report_slot(sim, slot, WHAT_IF_STAYS, &p->row.node, buf_bytes(&why));
    buf_deinit(&why);
    return true;
}

static void simulate_slot(struct apply_simulation *sim, const struct slot *slot)
{
    struct slot_eval v = {.service = &sim->service, .slot = *slot};
    uint32_t n;

    if (try_keep_host(sim, slot))
        return;
    const struct ranked_host *h =
        host_select_best(sim->scheduler, sim->context, sim->turn, &v, &sim->ranking, &n);
    enum what_if_placement outcome = WHAT_IF_STARTS;

    if (!h) {
        h = preempt_find_host(sim->scheduler, sim->context, sim->turn, &v, &sim->ranking, &n);
        outcome = WHAT_IF_PREEMPTS;
    }
    if (h) {
        struct ulid node = h->node;

        ranking_reserve(&sim->ranking, &node, sim->spec);
        report_slot(sim, slot, outcome, &node, (struct bytes){0});
        return;
    }
    struct buf why = {0};

    host_fit_explain(&why, &sim->context->catalog, &sim->service, &sim->ranking);
    report_slot(sim, slot, WHAT_IF_NOWHERE, /* host= */ NULL, buf_bytes(&why));
    buf_deinit(&why);
}

static void simulate_all_slots(struct apply_simulation *sim)
{
    uint32_t count = sim->spec->job.kind != JOB_KIND_NONE ? 1 : sim->spec->count;
    struct slot slot;

    for (size_t k = 0; sim->spec->every_host && k < sim->ranking.count; k++) {
        slot = slot_node(&sim->ranking.hosts[k].node);
        simulate_slot(sim, &slot);
    }
    for (uint32_t k = 0; !sim->spec->every_host && k < count; k++) {
        slot = slot_ordinal(k);
        simulate_slot(sim, &slot);
    }
}

struct ranked_spec {
    uint64_t rank;
    uint32_t index;
};

static int compare_ranks(const void *a, const void *b)
{
    const struct ranked_spec *x = a, *y = b;

    if (x->rank != y->rank)
        return x->rank < y->rank ? -1 : 1;
    return (x->index > y->index) - (x->index < y->index);
}

static const struct ranked_spec *sort_by_affinity_rank(struct apply_simulation *sim,
                                                       const struct service_spec *specs, uint32_t n)
{
    struct affinity_view view = {&sim->context->catalog, specs, n};
    struct ranked_spec *all = arena_array(&sim->mem, n, sizeof(*all));

    for (uint32_t k = 0; k < n; k++)
        all[k] = (struct ranked_spec){
            sim->has_rules ? affinity_rank(&view, &specs[k], specs[k].count) : 0, k};
    if (n)
        qsort(all, n, sizeof(*all), compare_ranks);
    return all;
}

void what_if_simulate_apply(struct scheduler *scheduler, struct context *c, const struct turn *t,
                            const struct service_spec *specs, uint32_t n, what_if_report_fn *report,
                            void *arg)
{
    struct apply_simulation sim = {
        .scheduler = scheduler, .context = c, .turn = t, .report = report, .arg = arg};
    /* a simulation must not change the scheduler's deadline */
    kith_time at_us = scheduler->recheck_us;

    sim.has_rules = affinity_is_used(&c->catalog);
    for (uint32_t k = 0; k < n; k++)
        sim.has_rules = sim.has_rules || specs[k].affinity_n;
    sim.ranking = (struct ranking){
        .mem = &sim.mem, .dry_run_specs = specs, .dry_run_specs_n = sim.has_rules ? n : 0};
    const struct ranked_spec *order = sort_by_affinity_rank(&sim, specs, n);

    for (uint32_t at = 0; at < n; at++) {
        uint32_t k = order[at].index;
        const struct service *existing = catalog_find(&c->catalog, specs[k].name);

        /* Build the service as the apply would leave it. A new service gets a made-up, nonzero id. */
        sim.spec = &specs[k];
        sim.service =
            existing ? *existing : (struct service){.id = {{(uint8_t)(k >> 8), (uint8_t)k, 1}}};
        sim.service.has_row = true;
        sim.service.row.name = specs[k].name;
        sim.service.row.desired = DESIRED_RUNNING;
        sim.service.has_count = false;
        sim.service.transition = NULL;
        sim.service.spec_count = (struct service_count){specs[k].count, specs[k].every_host};
        sim.service.contents[1] = spec_cache_placeholder(c->catalog.spec_cache, &specs[k]);
        ranking_select_service(&sim.ranking, &c->catalog, &sim.service);
        simulate_all_slots(&sim);
        spec_cache_placeholder(c->catalog.spec_cache, NULL);
    }
    scheduler->recheck_us = at_us;
    arena_deinit(&sim.mem);
}
