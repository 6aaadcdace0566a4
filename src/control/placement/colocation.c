#include "control/placement/colocation.h"

#include "control/catalog/affinity.h"
#include "control/catalog/references.h"

struct supposed {
    const struct service_spec *spec;
    struct ulid node;
    struct supposed *next;
};

struct counting {
    struct tally *tally;
    struct affinity_view view;
    const struct service *service;
    const struct service_spec *spec;
    uint64_t rank;
};

void colocation_suppose(struct tally *t, const struct service_spec *spec, const struct ulid *node)
{
    struct supposed *one = arena_alloc(t->mem, sizeof(*one));

    *one = (struct supposed){.spec = spec, .node = *node, .next = t->supposed};
    t->supposed = one;
}

/* ---- where the other one is ---- */

static bool mark(const struct tally *t, const struct ulid *node)
{
    struct tally_host *h = tally_find(t, node);

    if (h)
        h->marked = true;
    return h != NULL;
}

/* Its placement stays while there is no other host, but nothing of it runs there or is about to. */
static bool is_over(const struct catalog *c, const struct placement *p)
{
    const struct instance *i = catalog_placed(c, p);

    return i && (i->state == INSTANCE_STATE_REFUSED || i->state == INSTANCE_STATE_FAILED ||
                 instance_done(i));
}

/* Returns how many of its slots have a live host. */
static uint32_t mark_placed(const struct counting *n, const struct service *other, bool coming_too)
{
    const struct catalog *c = n->view.catalog;
    struct placement *p;
    uint32_t placed = 0;

    TREE_FOREACH_FROM(p, placement_tree, service_placements(other))
    {
        if (!other->job && !service_wants_slot(c, other, &p->slot))
            continue;
        placed += is_over(c, p) || mark(n->tally, &p->row.node);
        if (coming_too && placement_moves(p))
            (void)mark(n->tally, &p->row.to);
    }
    return placed;
}

static bool goes_first(const struct counting *n, const struct service *other)
{
    const struct catalog *c = n->view.catalog;
    uint64_t rank = affinity_rank(&n->view, service_spec(c, other), service_wanted(c, other));

    return rank != n->rank ? rank < n->rank : ulid_compare(&other->id, &n->service->id) < 0;
}

/* `coming_too`: also hosts that it is moving to. */
static void mark_hosts(const struct counting *n, struct bytes name, bool coming_too)
{
    const struct catalog *c = n->view.catalog;
    const struct service *other = catalog_find(c, name);
    struct tally *t = n->tally;

    for (size_t k = 0; k < t->count; k++)
        t->hosts[k].marked = false;
    if (other && service_active(c, other) &&
        mark_placed(n, other, coming_too) < service_wanted(c, other) && goes_first(n, other))
        t->awaits = true;
    for (const struct supposed *one = t->supposed; one; one = one->next) {
        if (references_are_one(c, one->spec->name, name))
            (void)mark(t, &one->node);
    }
}

/* ---- what follows from it ---- */

/* `own`: the rule is this service's, about the other one; else it is the other one's. */
static void follow(const struct counting *n, enum affinity_kind kind, struct bytes other, bool own)
{
    bool draws = kind == AFFINITY_KIND_WITH || kind == AFFINITY_KIND_NEAR;
    bool binds = kind == AFFINITY_KIND_NOT_WITH || (kind == AFFINITY_KIND_WITH && own);

    mark_hosts(n, other, /* coming_too= */ !draws);
    for (size_t k = 0; k < n->tally->count; k++) {
        struct tally_host *h = &n->tally->hosts[k];

        if (!binds)
            h->liked += h->marked == draws;
        else if (h->marked != draws && !h->objection.other.len)
            h->objection = (struct objection){.kind = kind, .other = other, .own = own};
    }
}

static void follow_other(const struct counting *n, const struct service_spec *other)
{
    for (uint32_t k = 0; other && k < other->affinity_n; k++) {
        if (references_are_one(n->view.catalog, other->affinity[k].service, n->spec->name))
            follow(n, other->affinity[k].kind, other->name, /* own= */ false);
    }
}

static bool is_applied(const struct affinity_view *v, const struct service *s)
{
    for (uint32_t k = 0; k < v->applied_n; k++) {
        if (bytes_equal(v->applied[k].name, s->row.name))
            return true;
    }
    return false;
}

void colocation_count(struct tally *t, const struct catalog *c, const struct service *s)
{
    struct counting n = {t, {c, t->applied, t->applied_n}, s, service_spec(c, s), 0};
    struct affinity_namers namers = {.name = s->row.name};
    const struct service *other;

    n.rank = affinity_rank(&n.view, n.spec, service_wanted(c, s));
    for (uint32_t k = 0; k < n.spec->affinity_n; k++)
        follow(&n, n.spec->affinity[k].kind, n.spec->affinity[k].service, /* own= */ true);
    while ((other = affinity_next_namer(c, &namers)) != NULL) {
        if (!is_applied(&n.view, other))
            follow_other(&n, service_spec(c, other));
    }
    for (uint32_t k = 0; k < t->applied_n; k++)
        follow_other(&n, &t->applied[k]);
}

void colocation_print(struct buf *out, const struct objection *o)
{
    if (o->kind == AFFINITY_KIND_WITH)
        buf_printf(out, "has no " BYTES_FMT ", which place.with names", BYTES_ARG(o->other));
    else
        buf_printf(out, "has " BYTES_FMT ", %s", BYTES_ARG(o->other),
                   o->own ? "which place.not_with names"
                          : "whose place.not_with names this service");
}
