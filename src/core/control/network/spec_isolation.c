#include "core/control/network/spec_isolation.h"

#include "core/auth/authority.h"
#include "core/control/secrets/image_logins.h"
#include "core/control/services/dedicated_uid.h"
#include "core/control/stacks/approvals.h"

static bool is_approved_unconfined(const struct catalog *c, const struct service_spec *next)
{
    const struct service_spec *approved = approvals_find(c, next);

    return approved && approved->network.mode == NETWORK_MODE_HOST && !approved->network.confined;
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
        if (restricted && !is_approved_unconfined(c, &specs[k]))
            copy[k].network.confined = specs[k].network.mode == NETWORK_MODE_HOST;
    }
    dedicated_uid_assign(c, t->rng, copy, n, restricted);
    return copy;
}
