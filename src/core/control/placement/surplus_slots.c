#include "core/control/placement/surplus_slots.h"

#include "core/control/common/context.h"
#include "core/control/placement/scheduler.h"
#include "core/control/placement/spare_instance.h"

static bool withdraw_slot(struct context *c, struct turn *t, const struct service *s,
                          const struct slot *slot, const char *why)
{
    struct bytes reason = bytes_str(why);
    struct placement_row row = {.reasons = &reason, .reasons_n = 1};

    c->counters.placements_withdrawn++;
    return scheduler_write_placement(c, t, s, slot, &row);
}

/* Reassigns a healthy instance of `from` to a lower slot that lacks one. Returns false if no slot lacks one. */
static bool reassign_to_lower_slot(struct context *c, struct turn *t, struct service *s,
                                   const struct slot *from)
{
    struct slot_eval v = {.service = s,
                          .action = SLOT_ACTION_ADOPT,
                          .why = "the instance of a higher slot takes it over here"};

    if (!spare_instance_find_slot(&c->catalog, s, &v.slot))
        return false;
    v.running_instance = spare_instance_find(&c->catalog, s, from);
    if (v.running_instance)
        scheduler_adopt_instance(c, t, &v);
    return true;
}

/* Searches downwards from `p` for a slot that is placed but not wanted. Returns NULL if there is none. */
static struct placement *find_highest_surplus(const struct catalog *c, const struct service *s,
                                              struct placement *p)
{
    while (p && (ulid_is_zero(&p->row.node) || service_wants_slot(c, s, &p->slot)))
        p = TREE_PREV(placement_tree, &s->placements, p);
    return p;
}

void surplus_slots_withdraw(struct context *c, struct turn *t, struct service *s)
{
    struct placement *p = TREE_LAST(placement_tree, &s->placements);
    bool written = true, has_gaps = true;

    s->due_slots->out_of_range = false;
    while (written && (p = find_highest_surplus(&c->catalog, s, p)) != NULL) {
        struct slot slot = p->slot;

        has_gaps = has_gaps && reassign_to_lower_slot(c, t, s, &slot);
        written = withdraw_slot(c, t, s, &slot, "exceeds the service's count");
        p = catalog_placement(s, &slot); /* the write has replaced the placement */
    }
}

void surplus_slots_withdraw_all(struct context *c, struct turn *t, struct service *s,
                                const char *why)
{
    struct placement *p, *next;

    TREE_FOREACH_SAFE(p, placement_tree, &s->placements, next)
    {
        struct slot slot = p->slot;

        if (!ulid_is_zero(&p->row.node))
            (void)withdraw_slot(c, t, s, &slot, why);
    }
}
