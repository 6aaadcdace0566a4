#include "control/network/confining.h"

#include "auth/authority.h"

const struct service_spec *confining_apply(const struct catalog *c, const struct incoming *in,
                                           const struct service_spec *specs, uint32_t n,
                                           struct arena *mem)
{
    if (!in || !in->rights || members_feature(c->members) < FEATURE_NETWORKS ||
        may(in->rights, ACCESS_RIGHT_RUN, authority_all(OBJECT_KIND_NODE), /* why= */ NULL))
        return specs;
    struct service_spec *copy = arena_array(mem, n, sizeof(*copy));

    for (uint32_t k = 0; k < n; k++) {
        copy[k] = specs[k];
        copy[k].network.confined = specs[k].network.mode == NETWORK_MODE_HOST;
    }
    return copy;
}
