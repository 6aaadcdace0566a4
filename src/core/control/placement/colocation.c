#include "core/control/placement/colocation.h"

#include "core/control/catalog/tags.h"
#include "core/control/placement/slot_data.h"
#include "core/control/services/affinity.h"
#include "core/control/services/references.h"

#define REASONS_PRINTED_MAX 3

struct assumed_placement {
    const struct service_spec *spec;
    struct ulid node;
    struct assumed_placement *next;
};

struct affinity_pass {
    struct ranking *ranking;
    struct affinity_view view;
    const struct service *service;
    const struct service_spec *spec;
    uint64_t rank;
};

void colocation_assume(struct ranking *t, const struct service_spec *spec, const struct ulid *node)
{
    struct assumed_placement *one = arena_alloc(t->mem, sizeof(*one));

    *one = (struct assumed_placement){.spec = spec, .node = *node, .next = t->assumed};
    t->assumed = one;
}

/* ---- locating the other service ---- */

static bool count_on_host(const struct ranking *t, const struct ulid *node)
{
    struct ranked_host *h = ranking_find_host(t, node);

    if (h)
        h->other_count++;
    return h != NULL;
}

/* The instance neither runs nor will start, although its placement remains until another host is found. */
static bool is_terminated(const struct instance *i)
{
    return i && (i->state == INSTANCE_STATE_REFUSED || i->state == INSTANCE_STATE_FAILED ||
                 instance_is_done(i));
}

/* Counts the slot on the host that has its data, since it will restart there. */
static bool count_data_host(const struct affinity_pass *pass, const struct service *other,
                            const struct placement *p)
{
    const struct catalog *c = pass->view.catalog;
    uint32_t count = other->is_job      ? 1
                     : other->has_count ? other->count.count
                                        : other->spec_count.count;

    if (!slot_data_follows_slot(c, startable_spec(c, other), p) || p->slot.len == SLOT_NODE_LEN ||
        slot_number(&p->slot) >= count)
        return false;
    struct data_location data = slot_data_locate(c, p);

    return count_on_host(pass->ranking, &data.node);
}

/* Counts one slot of the other service. For affinity, its host must have accepted the instance; for anti-affinity, a
 * planned location is enough. Returns true if there is no need to wait for this slot to be placed. */
static bool count_slot(const struct affinity_pass *pass, const struct service *other,
                       const struct placement *p, bool attracts)
{
    const struct catalog *c = pass->view.catalog;
    const struct instance *i = catalog_placed_instance(c, p);
    bool wanted =
        other->is_job ? service_is_active(c, other) : service_wants_slot(c, other, &p->slot);
    bool counted = wanted && !is_terminated(i) && (i || !attracts) &&
                   count_on_host(pass->ranking, &p->row.node);

    if (!attracts && !counted)
        (void)count_data_host(pass, other, p);
    if (!attracts && wanted && placement_is_moving(p))
        (void)count_on_host(pass->ranking, &p->row.move_to);
    return counted || (wanted && is_terminated(i));
}

static bool is_placed_first(const struct affinity_pass *pass, const struct service *other)
{
    const struct catalog *c = pass->view.catalog;
    uint64_t rank =
        affinity_rank(&pass->view, startable_spec(c, other), service_desired_count(c, other));

    return rank != pass->rank ? rank < pass->rank
                              : ulid_compare(&other->id, &pass->service->id) < 0;
}

/* Sets `other_count` of each host to the number of slots that service `name` has there. */
static void locate_service(const struct affinity_pass *pass, struct bytes name, bool attracts)
{
    const struct catalog *c = pass->view.catalog;
    const struct service *other = catalog_find(c, name);
    struct ranking *t = pass->ranking;
    struct placement *p;
    uint32_t decided_slots = 0;

    for (size_t k = 0; k < t->count; k++)
        t->hosts[k].other_count = 0;
    for (const struct assumed_placement *one = t->assumed; one; one = one->next) {
        if (references_same_service(c, one->spec->name, name))
            (void)count_on_host(t, &one->node);
    }
    if (!other || !service_exists(c, other))
        return;
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(other))
    decided_slots += count_slot(pass, other, p, attracts);
    if (decided_slots < service_desired_count(c, other) && is_placed_first(pass, other))
        t->awaits_other = true;
}

/* ---- applying the rules ---- */

static bool is_attracting(enum affinity_kind kind)
{
    return kind == AFFINITY_KIND_WITH || kind == AFFINITY_KIND_NEAR;
}

static void apply_soft_rule(const struct affinity_pass *pass, enum affinity_kind kind,
                            struct bytes other)
{
    locate_service(pass, other, is_attracting(kind));
    for (size_t k = 0; k < pass->ranking->count; k++)
        pass->ranking->hosts[k].preferences +=
            (pass->ranking->hosts[k].other_count > 0) == is_attracting(kind);
}

static void apply_hard_rule(const struct affinity_pass *pass, struct affinity_exclusion rule)
{
    locate_service(pass, rule.other, is_attracting(rule.kind));
    for (size_t k = 0; k < pass->ranking->count; k++) {
        struct ranked_host *h = &pass->ranking->hosts[k];

        if ((h->other_count > 0) != is_attracting(rule.kind) && !h->conflict.other.len)
            h->conflict = rule;
        h->blockers += is_attracting(rule.kind) ? 0 : h->other_count;
    }
}

static bool is_hard_rule(enum affinity_kind kind)
{
    return kind == AFFINITY_KIND_WITH || kind == AFFINITY_KIND_NOT_WITH;
}

/* `follower` must run with this service, so prefer hosts that also suit the follower. */
static void prefer_follower_hosts(const struct affinity_pass *pass,
                                  const struct service_spec *follower)
{
    const struct catalog *c = pass->view.catalog;
    struct service_spec combined = {.resources = follower->resources};

    for (uint32_t k = 0; k < follower->affinity_n; k++) {
        const struct affinity_rule *rule = &follower->affinity[k];

        if (is_hard_rule(rule->kind) &&
            !references_same_service(c, rule->service, pass->spec->name))
            apply_soft_rule(pass, rule->kind, rule->service);
    }
    combined.resources.cpu_millis += pass->spec->resources.cpu_millis;
    combined.resources.memory_bytes += pass->spec->resources.memory_bytes;
    locate_service(pass, follower->name, /* attracts= */ true);
    for (size_t k = 0; k < pass->ranking->count; k++) {
        struct ranked_host *h = &pass->ranking->hosts[k];
        const struct member *m = members_get(c->members, &h->node);

        h->preferences += h->other_count > 0;
        h->preferences += m && tags_allow_service(m, follower) &&
                          (h->other_count || !ranking_overcommits(h, &combined)) &&
                          (h->capacity.devices || !follower->resources.devices);
    }
}

static void apply_reverse_rules(const struct affinity_pass *pass, const struct service_spec *other)
{
    for (uint32_t k = 0; other && k < other->affinity_n; k++) {
        enum affinity_kind kind = other->affinity[k].kind;

        if (!references_same_service(pass->view.catalog, other->affinity[k].service,
                                     pass->spec->name))
            continue;
        if (kind == AFFINITY_KIND_WITH)
            prefer_follower_hosts(pass, other);
        else if (kind == AFFINITY_KIND_NOT_WITH)
            apply_hard_rule(pass, (struct affinity_exclusion){.other = other->name, .kind = kind});
        else
            apply_soft_rule(pass, kind, other->name);
    }
}

static bool is_being_applied(const struct affinity_view *v, const struct service *s)
{
    for (uint32_t k = 0; k < v->applied_n; k++) {
        if (bytes_equal(v->applied[k].name, s->row.name))
            return true;
    }
    return false;
}

void colocation_apply_rules(struct ranking *t, const struct catalog *c, const struct service *s)
{
    struct affinity_pass pass = {
        t, {c, t->dry_run_specs, t->dry_run_specs_n}, s, startable_spec(c, s), 0};
    struct affinity_referrers referrers = {.name = s->row.name};
    const struct service *other;

    pass.rank = affinity_rank(&pass.view, pass.spec, service_desired_count(c, s));
    for (uint32_t k = 0; k < pass.spec->affinity_n; k++) {
        const struct affinity_rule *rule = &pass.spec->affinity[k];

        if (is_hard_rule(rule->kind))
            apply_hard_rule(&pass, (struct affinity_exclusion){.other = rule->service,
                                                               .kind = rule->kind,
                                                               .is_own_rule = true});
        else
            apply_soft_rule(&pass, rule->kind, rule->service);
    }
    while ((other = affinity_next_referrer(c, &referrers)) != NULL) {
        if (!is_being_applied(&pass.view, other))
            apply_reverse_rules(&pass, startable_spec(c, other));
    }
    for (uint32_t k = 0; k < t->dry_run_specs_n; k++)
        apply_reverse_rules(&pass, &t->dry_run_specs[k]);
}

/* ---- messages ---- */

void colocation_print(struct buf *out, const struct affinity_exclusion *o)
{
    if (o->kind == AFFINITY_KIND_WITH)
        buf_printf(out, "has no " BYTES_FMT ", which place.with names", BYTES_ARG(o->other));
    else
        buf_printf(out, "has " BYTES_FMT ", %s", BYTES_ARG(o->other),
                   o->is_own_rule ? "which place.not_with names"
                                  : "whose place.not_with names this service");
}

static bool has_same_exclusion(const struct ranked_host *a, const struct ranked_host *b)
{
    return a->fails_constraints == b->fails_constraints &&
           (a->fails_constraints || bytes_equal(a->conflict.other, b->conflict.other));
}

static void print_exclusion(struct buf *out, const struct catalog *c, const struct ranking *t,
                            const struct ranked_host *h)
{
    uint32_t matches = 0;

    for (size_t k = 0; k < t->count; k++)
        matches += has_same_exclusion(h, &t->hosts[k]);
    buf_printf(out, BYTES_FMT " ", BYTES_ARG(node_name(c, &h->node)));
    if (matches > 1)
        buf_printf(out, "(and %u more) ", matches - 1);
    if (h->fails_constraints)
        buf_str(out, "lacks a tag that place.require names");
    else
        colocation_print(out, &h->conflict);
}

void colocation_print_hosts(struct buf *out, const struct catalog *c, const struct ranking *t)
{
    const struct ranked_host *printed[REASONS_PRINTED_MAX];
    uint32_t n = 0;

    for (size_t k = 0; k < t->count && n < REASONS_PRINTED_MAX; k++) {
        const struct ranked_host *h = &t->hosts[k];
        uint32_t before = 0;

        while (before < n && !has_same_exclusion(h, printed[before]))
            before++;
        if (before < n || (!h->fails_constraints && !h->conflict.other.len))
            continue;
        buf_str(out, n ? "; " : "");
        print_exclusion(out, c, t, h);
        printed[n++] = h;
    }
}
