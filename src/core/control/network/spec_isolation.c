#include "core/control/network/spec_isolation.h"

#include "core/auth/authority.h"
#include "core/control/secrets/image_logins.h"
#include "core/control/services/dedicated_uid.h"

/* A deploy token keeps the host's network as an administrator has deployed it. */
static bool is_approved_unconfined(const struct catalog *c, const struct authority_subject *who,
                                   struct bytes name)
{
    const struct service *s = catalog_find_current(c, name);
    const struct service_spec *current =
        s && s->row.desired != DESIRED_REMOVED ? target_spec(c, s) : NULL;

    return current && current->network.mode == NETWORK_MODE_HOST && !current->network.confined &&
           authority_only_releases(who, current->stack.name);
}

const struct service_spec *spec_isolation_apply(const struct catalog *c, struct turn *t,
                                                const struct incoming *in,
                                                const struct service_spec *specs, uint32_t n,
                                                struct arena *mem)
{
    bool restricted = in && in->permissions &&
                      members_feature_level(c->members) >= FEATURE_NETWORKS &&
                      !authority_allows(in->permissions, ACCESS_PERMISSION_RUN,
                                        authority_wildcard(OBJECT_KIND_NODE),
                                        /* why= */ NULL);
    struct service_spec *copy = arena_array(mem, n, sizeof(*copy));

    for (uint32_t k = 0; k < n; k++) {
        copy[k] = specs[k];
        image_logins_assign(c, t, in, &copy[k], mem);
        if (restricted && !is_approved_unconfined(c, in->permissions, specs[k].name))
            copy[k].network.confined = specs[k].network.mode == NETWORK_MODE_HOST;
    }
    dedicated_uid_assign(c, t->rng, copy, n, restricted);
    return copy;
}
