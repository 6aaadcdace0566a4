#include "core/control/catalog/transition.h"

#include "core/control/catalog/service_status.h"
#include "core/control/catalog/spec_diff.h"
#include "core/control/catalog/versions.h"

bool service_mounts_volume(const struct catalog *c, const struct service *s, struct bytes name)
{
    return spec_mounts_volume(target_spec(c, s), name) ||
           (s->transition && spec_mounts_volume(startable_spec(c, s), name));
}

struct running_version *transition_find_version(struct running_versions all,
                                                const struct instance *i)
{
    for (uint32_t k = 1; k < all.count; k++) {
        if (ulid_equal(&all.items[k].id, instance_spec(i)))
            return &all.items[k];
    }
    return all.items;
}

static void raise_health(struct running_version *v, enum version_health health)
{
    if (health > v->health)
        v->health = health;
}

struct running_versions transition_list_versions(const struct catalog *c, const struct service *s,
                                                 const struct ulid *base,
                                                 const struct service_spec *base_spec,
                                                 struct arena *mem)
{
    struct running_versions all = {arena_array(mem, 1 + s->instances.count, sizeof(*all.items)), 1};
    const struct instance *i;
    uint32_t kept = 1;

    all.items[0] = (struct running_version){.id = *base, .spec = base_spec};
    INSTANCES_FOREACH (i, service_instances(s)) {
        if (i->state != INSTANCE_STATE_PENDING &&
            !instance_state_has_process((enum instance_state)i->state))
            continue;
        struct running_version *v = transition_find_version(all, i);

        if (!ulid_equal(&v->id, instance_spec(i))) {
            v = &all.items[all.count++];
            v->id = *instance_spec(i);
        }
        if (instance_is_healthy(c, i))
            raise_health(v, i->warming_up ? VERSION_WARMING_UP : VERSION_HEALTHY);
    }
    for (uint32_t k = 1; k < all.count; k++) {
        struct running_version v = all.items[k];

        v.spec = version_spec(c->state, &s->id, &v.id, mem);
        if (v.spec && !spec_same_process(v.spec, base_spec))
            all.items[kept++] = v;
        else
            raise_health(all.items, v.health);
    }
    all.count = kept;
    return all;
}

struct running_versions transition_list_serving(const struct catalog *c, const struct service *s,
                                                struct arena *mem)
{
    if (s->unsettled && service_has_spec(s))
        return transition_list_versions(c, s, serving_version(s), serving_spec(c, s), mem);
    struct running_version *only = arena_alloc(mem, sizeof(*only));

    *only = (struct running_version){.id = *serving_version(s), .spec = serving_spec(c, s)};
    return (struct running_versions){only, 1};
}
