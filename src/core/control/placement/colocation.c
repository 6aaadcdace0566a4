#include "core/control/placement/colocation.h"

#include "core/control/catalog/tags.h"
#include "core/control/placement/hold.h"
#include "core/control/services/affinity.h"
#include "core/control/services/references.h"

#define REASONS_SAID 3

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

/* ---- locating the other service ---- */

static bool meet(const struct tally *t, const struct ulid *node)
{
    struct tally_host *h = tally_find(t, node);

    if (h)
        h->met++;
    return h != NULL;
}

/* The instance neither runs nor will start, although its placement remains until another host is found. */
static bool is_over(const struct instance *i)
{
    return i && (i->state == INSTANCE_STATE_REFUSED || i->state == INSTANCE_STATE_FAILED ||
                 instance_done(i));
}

/* Counts the slot on the host that has its data, since it will restart there. */
static bool meet_data(const struct counting *n, const struct service *other,
                      const struct placement *p)
{
    const struct catalog *c = n->view.catalog;
    uint32_t count = other->job ? 1 : other->counted ? other->count.count : other->stated.count;

    if (!hold_counts(service_spec(c, other)) || p->slot.len == SLOT_NODE_LEN ||
        slot_number(&p->slot) >= count)
        return false;
    struct holding data = hold_of(c, p);

    return meet(n->tally, &data.node);
}

/* Counts one slot of the other service. For affinity, its host must have accepted the instance; for anti-affinity, a
 * planned location is enough. Returns true if there is no need to wait for this slot to be placed. */
static bool meet_slot(const struct counting *n, const struct service *other,
                      const struct placement *p, bool draws)
{
    const struct catalog *c = n->view.catalog;
    const struct instance *i = catalog_placed(c, p);
    bool wanted = other->job ? service_active(c, other) : service_wants_slot(c, other, &p->slot);
    bool met = wanted && !is_over(i) && (i || !draws) && meet(n->tally, &p->row.node);

    if (!draws && !met)
        (void)meet_data(n, other, p);
    if (!draws && wanted && placement_moves(p))
        (void)meet(n->tally, &p->row.to);
    return met || (wanted && is_over(i));
}

static bool goes_first(const struct counting *n, const struct service *other)
{
    const struct catalog *c = n->view.catalog;
    uint64_t rank = affinity_rank(&n->view, service_spec(c, other), service_wanted(c, other));

    return rank != n->rank ? rank < n->rank : ulid_compare(&other->id, &n->service->id) < 0;
}

/* Sets `other_count` of each host to the number of slots that service `name` has there. */
static void meet_all(const struct counting *n, struct bytes name, bool draws)
{
    const struct catalog *c = n->view.catalog;
    const struct service *other = catalog_find(c, name);
    struct tally *t = n->tally;
    struct placement *p;
    uint32_t settled = 0;

    for (size_t k = 0; k < t->count; k++)
        t->hosts[k].met = 0;
    for (const struct supposed *one = t->supposed; one; one = one->next) {
        if (references_are_one(c, one->spec->name, name))
            (void)meet(t, &one->node);
    }
    if (!other || !service_kept(c, other))
        return;
    TREE_FOREACH_FROM(p, placement_tree, service_placements(other))
    settled += meet_slot(n, other, p, draws);
    if (settled < service_wanted(c, other) && goes_first(n, other))
        t->awaits = true;
}

/* ---- applying the rules ---- */

static bool draws(enum affinity_kind kind)
{
    return kind == AFFINITY_KIND_WITH || kind == AFFINITY_KIND_NEAR;
}

static void prefer(const struct counting *n, enum affinity_kind kind, struct bytes other)
{
    meet_all(n, other, draws(kind));
    for (size_t k = 0; k < n->tally->count; k++)
        n->tally->hosts[k].liked += (n->tally->hosts[k].met > 0) == draws(kind);
}

static void insist(const struct counting *n, struct objection rule)
{
    meet_all(n, rule.other, draws(rule.kind));
    for (size_t k = 0; k < n->tally->count; k++) {
        struct tally_host *h = &n->tally->hosts[k];

        if ((h->met > 0) != draws(rule.kind) && !h->objection.other.len)
            h->objection = rule;
        h->shunned += draws(rule.kind) ? 0 : h->met;
    }
}

static bool binds(enum affinity_kind kind)
{
    return kind == AFFINITY_KIND_WITH || kind == AFFINITY_KIND_NOT_WITH;
}

/* `follower` must run with this service, so prefer hosts that also suit the follower. */
static void suit(const struct counting *n, const struct service_spec *follower)
{
    const struct catalog *c = n->view.catalog;
    struct service_spec both = {.resources = follower->resources};

    for (uint32_t k = 0; k < follower->affinity_n; k++) {
        const struct affinity_rule *rule = &follower->affinity[k];

        if (binds(rule->kind) && !references_are_one(c, rule->service, n->spec->name))
            prefer(n, rule->kind, rule->service);
    }
    both.resources.cpu_millis += n->spec->resources.cpu_millis;
    both.resources.memory_bytes += n->spec->resources.memory_bytes;
    meet_all(n, follower->name, /* draws= */ true);
    for (size_t k = 0; k < n->tally->count; k++) {
        struct tally_host *h = &n->tally->hosts[k];
        const struct member *m = members_get(c->members, &h->node);

        h->liked += h->met > 0;
        h->liked += m && tags_allow(m, follower) && (h->met || !tally_crowds(h, &both)) &&
                    (h->capacity.devices || !follower->resources.devices);
    }
}

static void heed(const struct counting *n, const struct service_spec *other)
{
    for (uint32_t k = 0; other && k < other->affinity_n; k++) {
        enum affinity_kind kind = other->affinity[k].kind;

        if (!references_are_one(n->view.catalog, other->affinity[k].service, n->spec->name))
            continue;
        if (kind == AFFINITY_KIND_WITH)
            suit(n, other);
        else if (kind == AFFINITY_KIND_NOT_WITH)
            insist(n, (struct objection){.other = other->name, .kind = kind});
        else
            prefer(n, kind, other->name);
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
    for (uint32_t k = 0; k < n.spec->affinity_n; k++) {
        const struct affinity_rule *rule = &n.spec->affinity[k];

        if (binds(rule->kind))
            insist(&n, (struct objection){.other = rule->service, .kind = rule->kind, .own = true});
        else
            prefer(&n, rule->kind, rule->service);
    }
    while ((other = affinity_next_namer(c, &namers)) != NULL) {
        if (!is_applied(&n.view, other))
            heed(&n, service_spec(c, other));
    }
    for (uint32_t k = 0; k < t->applied_n; k++)
        heed(&n, &t->applied[k]);
}

/* ---- messages ---- */

void colocation_print(struct buf *out, const struct objection *o)
{
    if (o->kind == AFFINITY_KIND_WITH)
        buf_printf(out, "has no " BYTES_FMT ", which place.with names", BYTES_ARG(o->other));
    else
        buf_printf(out, "has " BYTES_FMT ", %s", BYTES_ARG(o->other),
                   o->own ? "which place.not_with names"
                          : "whose place.not_with names this service");
}

static bool is_ruled_out_alike(const struct tally_host *a, const struct tally_host *b)
{
    return a->barred == b->barred &&
           (a->barred || bytes_equal(a->objection.other, b->objection.other));
}

static void print_alike(struct buf *out, const struct catalog *c, const struct tally *t,
                        const struct tally_host *h)
{
    uint32_t alike = 0;

    for (size_t k = 0; k < t->count; k++)
        alike += is_ruled_out_alike(h, &t->hosts[k]);
    buf_printf(out, BYTES_FMT " ", BYTES_ARG(node_name(c, &h->node)));
    if (alike > 1)
        buf_printf(out, "(and %u more) ", alike - 1);
    if (h->barred)
        buf_str(out, "lacks a tag that place.require names");
    else
        colocation_print(out, &h->objection);
}

void colocation_print_hosts(struct buf *out, const struct catalog *c, const struct tally *t)
{
    const struct tally_host *said[REASONS_SAID];
    uint32_t n = 0;

    for (size_t k = 0; k < t->count && n < REASONS_SAID; k++) {
        const struct tally_host *h = &t->hosts[k];
        uint32_t before = 0;

        while (before < n && !is_ruled_out_alike(h, said[before]))
            before++;
        if (before < n || (!h->barred && !h->objection.other.len))
            continue;
        buf_str(out, n ? "; " : "");
        print_alike(out, c, t, h);
        said[n++] = h;
    }
}
