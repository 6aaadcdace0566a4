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

static void report_slot(struct apply_simulation *w, const struct slot *slot,
                        enum what_if_place place, const struct ulid *host, struct bytes why)
{
    if (host && w->has_rules)
        colocation_assume(&w->tally, w->spec, host);
    w->report(w->arg, w->spec->name, slot, place, host, why);
}

/* If the slot would keep its current host, reports that and returns true. */
static bool try_keep_host(struct apply_simulation *w, const struct slot *slot)
{
    const struct placement *p = catalog_placement(&w->service, slot);

    if (!p || ulid_is_zero(&p->row.node) || !node_is_alive(&w->context->catalog, &p->row.node))
        return false;
    const struct tally_host *h = tally_find(&w->tally, &p->row.node);
    struct vacancy v = {.service = &w->service, .slot = *slot};
    struct buf why = {0};
    uint32_t fitting;

    if (h && h->conflict.other.len) {
        if (regroup_can_move(w->spec) &&
            choice_best(w->place, w->context, w->turn, &v, &w->tally, &fitting))
            return false;
        const struct service_spec *other = affinity_find(
            &(struct affinity_view){&w->context->catalog, w->tally.applied, w->tally.applied_n},
            h->conflict.other);

        colocation_print(&why, &h->conflict);
        if (h->conflict.kind == AFFINITY_KIND_NOT_WITH && other && regroup_can_move(other))
            buf_str(&why, "; that one moves if another host can run it");
    }
    report_slot(w, slot, WHAT_IF_STAYS, &p->row.node, buf_bytes(&why));
    buf_deinit(&why);
    return true;
}

static void simulate_slot(struct apply_simulation *w, const struct slot *slot)
{
    struct vacancy v = {.service = &w->service, .slot = *slot};
    uint32_t n;

    if (try_keep_host(w, slot))
        return;
    const struct tally_host *h = choice_best(w->place, w->context, w->turn, &v, &w->tally, &n);
    enum what_if_place place = WHAT_IF_STARTS;

    if (!h) {
        h = preempt_best(w->place, w->context, w->turn, &v, &w->tally, &n);
        place = WHAT_IF_PREEMPTS;
    }
    if (h) {
        struct ulid node = h->node;

        tally_add(&w->tally, &node, w->spec);
        report_slot(w, slot, place, &node, (struct bytes){0});
        return;
    }
    struct buf why = {0};

    host_fit_explain(&why, &w->context->catalog, &w->service, &w->tally);
    report_slot(w, slot, WHAT_IF_NOWHERE, /* host= */ NULL, buf_bytes(&why));
    buf_deinit(&why);
}

static void simulate_all_slots(struct apply_simulation *w)
{
    uint32_t count = w->spec->job.kind != JOB_KIND_NONE ? 1 : w->spec->count;
    struct slot slot;

    for (size_t k = 0; w->spec->every_host && k < w->tally.count; k++) {
        slot = slot_node(&w->tally.hosts[k].node);
        simulate_slot(w, &slot);
    }
    for (uint32_t k = 0; !w->spec->every_host && k < count; k++) {
        slot = slot_ordinal(k);
        simulate_slot(w, &slot);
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

static const struct ranked *sort_by_affinity_rank(struct apply_simulation *w,
                                                  const struct service_spec *specs, uint32_t n)
{
    struct affinity_view view = {&w->context->catalog, specs, n};
    struct ranked *all = arena_array(&w->mem, n, sizeof(*all));

    for (uint32_t k = 0; k < n; k++)
        all[k] =
            (struct ranked){w->has_rules ? affinity_rank(&view, &specs[k], specs[k].count) : 0, k};
    if (n)
        qsort(all, n, sizeof(*all), compare_ranks);
    return all;
}

void what_if_applied(struct place *place, struct context *c, const struct turn *t,
                     const struct service_spec *specs, uint32_t n, what_if_report_fn *report,
                     void *arg)
{
    struct apply_simulation w = {
        .place = place, .context = c, .turn = t, .report = report, .arg = arg};
    kith_time at_us = place->at_us; /* a simulation must not change the scheduler's deadline */

    w.has_rules = affinity_is_used(&c->catalog);
    for (uint32_t k = 0; k < n; k++)
        w.has_rules = w.has_rules || specs[k].affinity_n;
    w.tally = (struct tally){.mem = &w.mem, .applied = specs, .applied_n = w.has_rules ? n : 0};
    const struct ranked *order = sort_by_affinity_rank(&w, specs, n);

    for (uint32_t at = 0; at < n; at++) {
        uint32_t k = order[at].index;
        const struct service *existing = catalog_find(&c->catalog, specs[k].name);

        w.spec = &specs[k];
        w.service =
            existing ? *existing : (struct service){.id = {{(uint8_t)(k >> 8), (uint8_t)k, 1}}};
        w.service.known = true;
        w.service.row.name = specs[k].name;
        w.service.row.desired = DESIRED_RUNNING;
        w.service.has_count = false;
        w.service.spec_count = (struct service_count){specs[k].count, specs[k].every_host};
        w.service.contents[1] = specs_placeholder(c->catalog.specs, &specs[k]);
        tally_service(&w.tally, &c->catalog, &w.service);
        simulate_all_slots(&w);
        specs_placeholder(c->catalog.specs, NULL);
    }
    place->at_us = at_us;
    arena_deinit(&w.mem);
}
