#include "core/control/services/affinity.h"

#include "core/control/catalog/name_refs.h"
#include "core/control/catalog/service_names.h"
#include "core/control/services/references.h"

const struct service_spec *affinity_find(const struct affinity_view *v, struct bytes name)
{
    const struct service *s = catalog_find(v->catalog, name);
    struct bytes current_name = s ? s->row.name : name;

    for (uint32_t k = 0; k < v->applied_n; k++) {
        if (bytes_equal(v->applied[k].name, current_name))
            return &v->applied[k];
    }
    return s && s->row.desired != DESIRED_REMOVED ? target_spec(v->catalog, s) : NULL;
}

bool affinity_is_used(const struct catalog *c)
{
    return name_refs_first_any_affinity(c) != NULL;
}

bool affinity_concerns(const struct catalog *c, const struct service *s)
{
    return affinity_is_used(c) &&
           (s->affinity_refs_n ||
            affinity_next_referrer(c, &(struct affinity_referrers){.name = s->row.name}));
}

bool affinity_has_rule(const struct catalog *c, const struct service_spec *spec,
                       enum affinity_kind kind, struct bytes name)
{
    for (uint32_t k = 0; k < spec->affinity_n; k++) {
        if (spec->affinity[k].kind == kind &&
            references_same_service(c, spec->affinity[k].service, name))
            return true;
    }
    return false;
}

bool affinity_has_conflict(const struct catalog *c, const struct service_spec *a,
                           const struct service_spec *b)
{
    return affinity_has_rule(c, a, AFFINITY_KIND_NOT_WITH, b->name) ||
           affinity_has_rule(c, b, AFFINITY_KIND_NOT_WITH, a->name);
}

const struct service *affinity_next_referrer(const struct catalog *c, struct affinity_referrers *it)
{
    const struct service *named = catalog_find(c, it->name);

    if (!it->started)
        it->at = name_refs_first_affinity(c, named ? named->row.name : it->name);
    else if (it->at)
        it->at = name_refs_next(it->at);
    it->started = true;
    while (!it->at && named && service_names_next(c, &named->id, &it->previous_name)) {
        if (!bytes_equal(it->previous_name, named->row.name))
            it->at = name_refs_first_affinity(c, it->previous_name);
    }
    return it->at ? it->at->service : NULL;
}

bool affinity_group_has(const struct catalog *c, const struct affinity_group *g, struct bytes name)
{
    for (uint32_t k = 0; k < g->count; k++) {
        if (references_same_service(c, g->members[k]->name, name))
            return true;
    }
    return false;
}

static void add_member(const struct affinity_view *v, struct affinity_group *g,
                       const struct service_spec *referrer, struct bytes name)
{
    if (references_same_service(v->catalog, g->members[0]->name, name))
        g->cycle = referrer->name;
    const struct service_spec *spec =
        affinity_group_has(v->catalog, g, name) ? NULL : affinity_find(v, name);

    if (spec && g->count == AFFINITY_GROUP_MAX)
        g->too_many = true;
    else if (spec)
        g->members[g->count++] = spec;
}

/* `preferred`: also follow the soft rules near and not_near. */
static void collect_closure(const struct affinity_view *v, const struct service_spec *spec,
                            bool preferred, struct affinity_group *ret)
{
    *ret = (struct affinity_group){.members = {spec}, .count = 1};
    for (uint32_t k = 0; k < ret->count && !ret->too_many; k++) {
        const struct service_spec *member = ret->members[k];

        for (uint32_t j = 0; j < member->affinity_n; j++) {
            enum affinity_kind kind = member->affinity[j].kind;

            if (kind == AFFINITY_KIND_WITH || (preferred && kind != AFFINITY_KIND_NOT_WITH))
                add_member(v, ret, member, member->affinity[j].service);
        }
    }
}

void affinity_collect_group(const struct affinity_view *v, const struct service_spec *spec,
                            struct affinity_group *ret)
{
    collect_closure(v, spec, /* preferred= */ false, ret);
}

/* A service reaches the target of its rule and everything that the target reaches. So its closure is larger than the
 * target's, except in a cycle. */
uint64_t affinity_rank(const struct affinity_view *v, const struct service_spec *spec,
                       uint32_t slots)
{
    struct affinity_group reached;

    collect_closure(v, spec, /* preferred= */ true, &reached);
    return (uint64_t)reached.count << 32 | slots;
}
