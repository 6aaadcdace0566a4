#include "core/control/commands/isolated_spec.h"

#include "core/control/network/attachment.h"
#include "core/wire/ingress_names.h"

static void isolate_networks(struct service_spec *spec, struct bytes prefix, struct arena *mem)
{
    struct network_spec *network = &spec->network;
    bool in_stack = spec->stack.name.len > 0;

    if (in_stack && spec_is_private(spec)) { /* an implied default network is not internal */
        struct network_attachment attachment = attachment_of(spec, mem);

        network->networks = attachment.networks;
        network->networks_n = attachment.networks_n;
    }
    struct network_use *uses = arena_array(mem, network->networks_n, sizeof(*uses));
    struct pair *links = arena_array(mem, network->links_n, sizeof(*links));
    uint32_t links_n = 0;

    for (uint32_t k = 0; k < network->networks_n; k++) {
        uses[k] = network->networks[k];
        uses[k].name = bytes_str(
            arena_printf(mem, BYTES_FMT BYTES_FMT, BYTES_ARG(prefix), BYTES_ARG(uses[k].name)));
        uses[k].internal |= in_stack;
        uses[k].external = false;
    }
    network->networks = uses;
    network->publish_n = 0;
    for (uint32_t k = 0; k < network->links_n; k++) {
        if (!in_stack || bytes_starts(network->links[k].value, prefix))
            links[links_n++] = network->links[k];
    }
    network->links = links;
    network->links_n = links_n;
}

/* A migration that was skipped, or a job, takes no part. */
static void drop_absent_dependencies(struct service_spec *spec, struct bytes prefix,
                                     struct arena *mem)
{
    struct start_dependency *kept = arena_array(mem, spec->depends_on_n, sizeof(*kept));
    uint32_t n = 0;

    for (uint32_t k = 0; k < spec->depends_on_n; k++) {
        if (bytes_starts(spec->depends_on[k].service, prefix))
            kept[n++] = spec->depends_on[k];
    }
    spec->depends_on = kept;
    spec->depends_on_n = n;
}

struct service_spec isolated_spec_make(const struct service_spec *from,
                                       const struct name_mapping *copies, struct bytes prefix)
{
    struct service_spec spec = rewrite_references(copies, from);
    struct pair *env = arena_array(copies->mem, spec.env_n + 1, sizeof(*env));

    for (uint32_t i = 0; i < spec.env_n; i++)
        env[i] = spec.env[i];
    if (spec.env_n < SERVICE_SPEC_ENV_MAX_ITEMS)
        env[spec.env_n++] = (struct pair){bytes_str("KITH_DRILL"), bytes_str("1")};
    spec.env = env;
    spec.name = copies->name_of(copies->arg, from->name);
    ingress_routes_clear(&spec.mesh);
    spec.mesh.route_secrets = (struct sealed_bundle){0};
    spec.remote = (struct remote_spec){0};
    spec.backup = NULL;
    spec.copies = NULL;
    isolate_networks(&spec, prefix, copies->mem);
    drop_absent_dependencies(&spec, prefix, copies->mem);
    return spec;
}
