#include "core/control/healing/heal_look.h"
#include "core/control/placement/hold.h"
#include "core/wire/text.h"

#include <string.h>

/* Whether a dependency has no healthy instance. Fixing the dependency comes first, and should fix this service too. */
static bool relies_on_ill(const struct catalog *c, const struct service_spec *spec)
{
    const struct bytes *names[] = {spec->needs, spec->wants};
    const uint32_t count[] = {spec->needs_n, spec->wants_n};

    for (unsigned k = 0; k < 2; k++) {
        for (uint32_t i = 0; i < count[k]; i++) {
            const struct service *s = catalog_find(c, names[k][i]);

            if (s && !s->job && service_wanted(c, s) && !service_healthy(c, s) &&
                !service_finished(s, /* well= */ true))
                return true;
        }
    }
    return false;
}

/* SERVICE/0, or SERVICE/HOST for a service that runs on every host. */
static struct bytes subject_of(const struct catalog *c, const struct service *s,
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

static bool is_well(const struct catalog *c, const struct instance *i)
{
    return (i->state == INSTANCE_STATE_RUNNING && !i->young && instance_healthy(c, i)) ||
           instance_done(i);
}

static struct slot_now now_of(const struct catalog *c, const struct service *s,
                              const struct slot *slot, const struct instance *i,
                              const struct instance_row *says)
{
    const struct placement *p = catalog_placement(s, slot);

    return (struct slot_now){.service = s->id,
                             .instance = *instance_id(i),
                             .slot = *slot,
                             .ends = says->ends,
                             .failed = p && p->row.failed,
                             .state = (enum instance_state)i->state,
                             .well = is_well(c, i),
                             .cut = !ulid_is_zero(&says->unreached),
                             .slow = service_spec(c, s)->data == DATA_KIND_STATE,
                             .waits = says->waits_n > 0 ||
                                      (!is_well(c, i) && relies_on_ill(c, service_spec(c, s)))};
}

/* Prefers the workflow for the specific problem if `is_specific`, unless it is disabled. */
static const struct heal_flow *flow_of(const struct heal_look *l, bool special,
                                       enum heal_trouble more, enum heal_trouble less)
{
    const struct flow_set *flows = &l->c->healing.flows;
    const struct heal_flow *flow = special ? flows_for(flows, more) : NULL;

    return flow ? flow : flows_for(flows, less);
}

static const struct heal_flow *flow_for(const struct heal_look *l, const struct service_spec *spec,
                                        const struct slot_watch *w, const struct instance_row *says)
{
    if (slot_watch_crashes(w))
        return flow_of(l, spec->data == DATA_KIND_CACHE && hold_counts(spec),
                       HEAL_TROUBLE_STALE_DATA, HEAL_TROUBLE_CRASH_LOOP);
    const struct heal_flow *flow =
        flow_of(l, !ulid_is_zero(&says->unreached), HEAL_TROUBLE_UNREACHABLE, HEAL_TROUBLE_HUNG);
    kith_time for_us = flow && flow->for_ms ? flow->for_ms * KITH_MS : SLOT_WATCH_ILL;

    return flow && slot_watch_hangs(w, for_us, l->t->now_us) ? flow : NULL;
}

/* Uses the reason that the instance's host reported. */
static struct bytes what_is_wrong(struct heal_look *l, const struct placement *p,
                                  const struct instance_row *says)
{
    const struct catalog *c = &l->c->context.catalog;
    const struct service *cut =
        ulid_is_zero(&says->unreached) ? NULL : catalog_get(c, &says->unreached);
    struct buf text = {0};

    buf_printf(&text, "on " BYTES_FMT ": " BYTES_FMT, BYTES_ARG(node_name(c, &p->row.node)),
               BYTES_ARG(says->reason));
    if (cut && cut->known)
        buf_printf(&text, "; its host does not reach " BYTES_FMT, BYTES_ARG(cut->row.name));
    struct bytes ret = arena_bytes(&l->mem, wire_text_clip(buf_bytes(&text), HEAL_ROW_TEXT_MAX));

    buf_deinit(&text);
    return ret;
}

static struct patient patient_of(struct heal_look *l, const struct service *s,
                                 const struct placement *p, const struct slot_watch *w,
                                 const struct instance_row *says)
{
    const struct catalog *c = &l->c->context.catalog;
    const struct service_spec *spec = service_spec(c, s);
    struct patient ret = {.flow = flow_for(l, spec, w, says)};

    ret.names = (struct heal_row){
        .subject = subject_of(c, s, &p->slot, &l->mem),
        .service = s->id,
        .slot = arena_bytes(&l->mem, slot_bytes(&p->slot)),
        .node = p->row.node,
        .text = what_is_wrong(l, p, says),
    };
    ret.id = heal_id(ret.names.subject);
    ret.sight = (struct heal_sight){
        .how = slot_watch_is_healthy(w, l->t->now_us) ? HEAL_HEALTHY : HEAL_UNHEALTHY,
        .since_ms = l->now_ms - (l->t->now_us - w->well_us) / KITH_MS,
        .waits = l->t->now_us < w->waits_us,
    };
    return ret;
}

/* Whether the slot has an open remediation. */
static bool is_open(const struct heal_look *l, const struct service *s, const struct slot *slot)
{
    for (uint32_t k = 0; k < l->rows_n; k++) {
        const struct heal_row *row = &l->rows[k].row;

        if (!row->over_ms && ulid_equal(&row->service, &s->id) &&
            bytes_equal(row->slot, slot_bytes(slot)))
            return true;
    }
    return false;
}

/* Counts the unexpected exits since the last pass. */
static void take_ends(struct heal_look *l)
{
    struct ends *ends = &l->c->context.ends;
    const struct catalog *c = &l->c->context.catalog;

    for (uint32_t k = 0; k < ends->count; k++) {
        const struct instance *i = catalog_instance(c, &ends->node[k], &ends->instance[k]);

        /* A failed instance may already have lost its slot to another host. Its exit still counts against the slot. */
        if (!i || (!instance_placed(c, i) && i->state != INSTANCE_STATE_FAILED) ||
            !place_coordinates(c, &i->service->id))
            continue;
        struct slot slot = instance_slot(i);
        struct slot_now now = now_of(c, i->service, &slot, i, instance_says(i, &l->mem));

        slot_watch_ended(&l->c->healing.watches, &now, l->t->now_us);
    }
    ends->count = 0;
}

struct patients { /* collected before any step runs, because steps change placements */
    struct patient *items;
    uint32_t count;
};

static void look_at_slot(struct heal_look *l, const struct service *s, const struct placement *p,
                         struct patients *ret)
{
    const struct catalog *c = &l->c->context.catalog;
    struct slot_watches *watches = &l->c->healing.watches;
    const struct instance *i = catalog_placed(c, p);
    bool open = is_open(l, s, &p->slot);

    if (!i || !node_lives(c, &p->row.node) || !service_wants_slot(c, s, &p->slot) ||
        (is_well(c, i) && !open && !slot_watch_has(watches, &s->id, &p->slot)))
        return;
    const struct instance_row *says = instance_says(i, &l->mem);
    struct slot_now now = now_of(c, s, &p->slot, i, says);
    const struct slot_watch *w = slot_watch_look(watches, &now, open, l->t->now_us);

    if (!w || ret->count == SLOT_WATCH_MAX)
        return;
    ret->items[ret->count] = patient_of(l, s, p, w, says);
    ret->count += open || ret->items[ret->count].flow;
}

void heal_slots(struct heal_look *l)
{
    const struct catalog *c = &l->c->context.catalog;
    struct patients all = {.items = arena_array(&l->mem, SLOT_WATCH_MAX, sizeof(*all.items))};
    const struct service *s;
    struct placement *p;

    take_ends(l);
    SERVICES_FOREACH(s, c)
    {
        if (s->job || !service_has_spec(s) || !service_active(c, s) ||
            !place_coordinates(c, &s->id))
            continue;
        TREE_FOREACH_FROM(p, placement_tree, service_placements(s))
        look_at_slot(l, s, p, &all);
    }
    slot_watch_sweep(&l->c->healing.watches, l->t->now_us);
    for (uint32_t k = 0; k < all.count; k++)
        heal_look_at(l, &all.items[k]);
}
