#include "core/control/host/host_preempt.h"

#include "core/control/common/context.h"
#include "core/control/host/admission.h"
#include "core/control/host/lifecycle.h"
#include "core/control/host/local_instance.h"
#include "core/control/placement/preempt.h"
#include "core/control/placement/slot_data.h"
#include "core/control/services/affinity.h"
#include "core/state/journal.h"

/* Lists the instances that `i` may preempt. */
static struct preempt_candidate *list_candidates(const struct local_instances *locals,
                                                 const struct catalog *c,
                                                 const struct local_instance *i, uint32_t *ret_n,
                                                 struct arena *mem)
{
    struct preempt_candidate *all;
    struct affinity_group group;
    struct local_instance *other;
    uint32_t n = 0;

    TREE_FOREACH_FROM(other, local_tree, local_instances_first(locals))
    n++;
    all = arena_array(mem, n, sizeof(*all));
    *ret_n = 0;
    affinity_collect_group(&(struct affinity_view){.catalog = c}, i->spec, &group);
    TREE_FOREACH_FROM(other, local_tree, local_instances_first(locals))
    {
        bool stoppable = other->phase == PHASE_UP || other->phase == PHASE_IDLE;

        if (admission_is_reserving(other, i) && stoppable && !other->scheduled_run_ms &&
            other->spec->priority < i->spec->priority &&
            !affinity_group_has(c, &group, other->spec->name))
            all[(*ret_n)++] =
                (struct preempt_candidate){.id = other->id,
                                           .priority = other->spec->priority,
                                           .stateful = spec_is_stateful(other->spec),
                                           .uses = admission_reservation_of(c, other)};
    }
    return all;
}

static void evict_instance(struct local_instances *locals, struct context *c, struct turn *t,
                           struct local_instance *other, const struct local_instance *i)
{
    struct buf why = {0};

    buf_printf(&why, "preempted by " BYTES_FMT ", which has priority %u", BYTES_ARG(i->spec->name),
               i->spec->priority);
    journal_add(t->journal, t->wall_us / KITH_MS, "displaced", other->spec->name, "%s %s",
                ulid_text(&other->id).s, buf_cstr(&why));
    if (other->phase == PHASE_UP) {
        lifecycle_stop(c, t, other, /* restart= */ false, buf_cstr(&why));
        other->final_state = INSTANCE_STATE_REFUSED;
    } else {
        local_instance_set_reason(other, "%s", buf_cstr(&why));
        lifecycle_set_idle(locals, c, t, other, INSTANCE_STATE_REFUSED);
    }
    buf_deinit(&why);
}

bool host_preempt_begin(struct local_instances *locals, struct context *c, struct turn *t,
                        struct local_instance *i)
{
    const struct placement *p = local_own_placement(c, i);
    struct resources used = admission_sum_reserved(locals, &c->catalog, i);
    struct resources shortfall = preempt_shortfall(&c->allocatable, &used, &i->spec->resources);
    struct arena mem = {0};
    uint32_t n;

    if (!p || !p->row.preemptions)
        return false;
    struct preempt_candidate *all = list_candidates(locals, &c->catalog, i, &n, &mem);

    i->awaits_preemption = preempt_choose(all, n, &shortfall) > 0;
    for (uint32_t k = 0; k < n && i->awaits_preemption; k++) {
        if (all[k].chosen)
            evict_instance(locals, c, t, local_instance_find(locals, &all[k].id), i);
    }
    arena_deinit(&mem);
    return i->awaits_preemption;
}

bool host_preempt_must_wait(const struct local_instances *locals, struct context *c, struct turn *t,
                            struct local_instance *i)
{
    if (!i->awaits_preemption || admission_admit(locals, c, i)) {
        i->awaits_preemption = false;
        return false;
    }
    local_instance_set_reason(i, "waits until the preempted instances have exited");
    local_instance_publish(c, t, i);
    return true;
}
