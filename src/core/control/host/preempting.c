#include "core/control/host/preempting.h"

#include "core/control/common/context.h"
#include "core/control/host/admission.h"
#include "core/control/host/lifecycle.h"
#include "core/control/host/local.h"
#include "core/control/placement/hold.h"
#include "core/control/placement/preempt.h"
#include "core/control/services/affinity.h"
#include "core/state/journal.h"

/* Lists the instances that `i` may preempt. */
static struct displaceable *list_lower(const struct locals *locals, const struct catalog *c,
                                       const struct local *i, uint32_t *ret_n, struct arena *mem)
{
    struct displaceable *all;
    struct affinity_group group;
    struct local *other;
    uint32_t n = 0;

    TREE_FOREACH_FROM(other, local_tree, locals_first(locals))
    n++;
    all = arena_array(mem, n, sizeof(*all));
    *ret_n = 0;
    affinity_group(&(struct affinity_view){.catalog = c}, i->spec, &group);
    TREE_FOREACH_FROM(other, local_tree, locals_first(locals))
    {
        bool ready = other->phase == PHASE_UP || other->phase == PHASE_IDLE;

        if (admission_counts(other, i) && ready && !other->run_ms &&
            other->spec->priority < i->spec->priority &&
            !affinity_group_has(c, &group, other->spec->name))
            all[(*ret_n)++] = (struct displaceable){.id = other->id,
                                                    .priority = other->spec->priority,
                                                    .stays = hold_ties(other->spec),
                                                    .uses = other->spec->resources};
    }
    return all;
}

static void end(struct locals *locals, struct context *c, struct turn *t, struct local *other,
                const struct local *i)
{
    struct buf why = {0};

    buf_printf(&why, "preempted by " BYTES_FMT ", which has priority %u", BYTES_ARG(i->spec->name),
               i->spec->priority);
    journal_add(t->journal, t->wall_us / KITH_MS, "displaced", other->spec->name, "%s %s",
                ulid_text(&other->id).s, buf_cstr(&why));
    if (other->phase == PHASE_UP) {
        lifecycle_stop(c, t, other, /* again= */ false, buf_cstr(&why));
        other->ends_as = INSTANCE_STATE_REFUSED;
    } else {
        local_say(other, "%s", buf_cstr(&why));
        lifecycle_rest(locals, c, t, other, INSTANCE_STATE_REFUSED);
    }
    buf_deinit(&why);
}

bool preempting_begin(struct locals *locals, struct context *c, struct turn *t, struct local *i)
{
    const struct placement *p = local_named(c, i);
    struct resources used = admission_used(locals, i);
    struct resources lack = preempt_lack(&c->claims, &used, &i->spec->resources);
    struct arena mem = {0};
    uint32_t n;

    if (!p || !p->row.displaces)
        return false;
    struct displaceable *all = list_lower(locals, &c->catalog, i, &n, &mem);

    i->displaces = preempt_choose(all, n, &lack) > 0;
    for (uint32_t k = 0; k < n && i->displaces; k++) {
        if (all[k].chosen)
            end(locals, c, t, local_find(locals, &all[k].id), i);
    }
    arena_deinit(&mem);
    return i->displaces;
}

bool preempting_awaits(const struct locals *locals, struct context *c, struct turn *t,
                       struct local *i)
{
    if (!i->displaces || admission_admit(locals, c, i)) {
        i->displaces = false;
        return false;
    }
    local_say(i, "waits until the preempted instances have exited");
    local_write(c, t, i);
    return true;
}
