#include "core/control/host/launch.h"

#include "core/control/catalog/graceful_stop.h"
#include "core/control/host/lease.h"
#include "core/control/host/lifecycle.h"
#include "core/control/host/net_attach.h"
#include "core/control/host/rebind.h"
#include "core/control/network/attachment.h"
#include "core/control/network/network.h"
#include "core/control/services/dedicated_uid.h"
#include "core/control/services/spec_vars.h"

const struct bound_port *launch_find_port(const struct local_instance *i, struct bytes name)
{
    for (uint32_t k = 0; k < i->ports_n; k++) {
        if (bytes_equal(i->ports[k].name, name))
            return &i->ports[k];
    }
    return NULL;
}

/* Returns the fixed port, the instance's previous port, or the next free one; 0 if there is none. */
static uint16_t choose_port(struct local_instances *locals, const struct turn *t,
                            const struct local_instance *i, const struct port_spec *spec)
{
    struct ports *ports = &locals->ports;
    const struct bound_port *previous = launch_find_port(i, spec->name);

    if (net_attach_has_namespace(i->spec) && (spec->container_port || spec->port))
        return spec->container_port ? spec->container_port : spec->port;
    if (spec->port)
        return ports_reserve(ports, spec->port, &i->id, t->now_us) ? spec->port : 0;
    if (previous && previous->port >= ports->low && previous->port <= ports->high &&
        ports_reserve(ports, previous->port, &i->id, t->now_us))
        return previous->port;
    return ports_allocate(ports, &i->id, t->now_us);
}

bool launch_choose_ports(struct local_instances *locals, const struct turn *t,
                         struct local_instance *i)
{
    struct arena mem = {0};
    struct bound_port *ports = arena_array(&mem, i->spec->ports_n, sizeof(*ports));
    bool ok = true;

    ports_release(&locals->ports, &i->id);
    for (uint32_t k = 0; k < i->spec->ports_n && ok; k++) {
        ports[k].name = i->spec->ports[k].name;
        ports[k].port = choose_port(locals, t, i, &i->spec->ports[k]);
        if (!ports[k].port) {
            local_instance_set_reason(i, "this host has no free port for " BYTES_FMT,
                                      BYTES_ARG(i->spec->ports[k].name));
            ok = false;
        }
    }
    if (ok)
        local_instance_set_ports(i, ports, i->spec->ports_n);
    arena_deinit(&mem);
    return ok;
}

struct spec_vars launch_get_values(const struct context *c, const struct local_instance *i)
{
    return (struct spec_vars){
        .catalog = &c->catalog,
        .mesh = c->mesh_addrs,
        .mesh_ipv4 = i->network.address ? range_mesh(c->network->range) : 0,
        .bus_key = &c->bus_key,
        .token_origin = &c->token_origin,
        .token_key = &c->token_key,
        .token_ms = i->token_created_ms,
        .service = i->spec ? i->spec->name : (struct bytes){0},
        .spec = i->spec,
        .spec_id = i->spec_id,
        .restart_stamp = i->restart_stamp,
        .addr = rebind_bound_addr(c, i),
        .ports = i->ports,
        .ports_n = i->ports_n,
        .instance = i->id,
        .slot = i->slot,
        .devices = i->devices,
    };
}

struct hook_spec launch_resolve_hook(const struct spec_vars *v, const struct hook_spec *hook,
                                     struct arena *mem)
{
    struct bytes *argv = arena_array(mem, hook->argv_n, sizeof(*argv));

    for (uint32_t k = 0; k < hook->argv_n; k++)
        argv[k] = spec_vars_expand(v, hook->argv[k], mem);
    return (struct hook_spec){.argv = argv,
                              .argv_n = hook->argv_n,
                              .timeout_ms =
                                  hook->timeout_ms ? hook->timeout_ms : LAUNCH_HOOK_TIMEOUT_MS};
}

void launch_resolve(struct context *c, struct local_instance *i)
{
    const struct service_spec *spec = i->spec;
    struct spec_vars v = launch_get_values(c, i);
    struct buf slot = {0};

    arena_reset(&i->launch_mem);
    struct bytes *argv = arena_array(&i->launch_mem, spec->argv_n, sizeof(*argv));
    struct pair *env = arena_array(&i->launch_mem, spec->env_n + 1, sizeof(*env));
    uint32_t env_n = spec->env_n;

    for (uint32_t k = 0; k < spec->argv_n; k++)
        argv[k] = spec_vars_expand(&v, spec->argv[k], &i->launch_mem);
    for (uint32_t k = 0; k < spec->env_n; k++)
        env[k] = (struct pair){.key = spec->env[k].key,
                               .value = spec_vars_expand(&v, spec->env[k].value, &i->launch_mem)};
    if (lease_is_needed(i))
        env[env_n++] =
            (struct pair){.key = bytes_str(LAUNCH_FENCE_ENV),
                          .value = bytes_str(arena_printf(&i->launch_mem, "%llu",
                                                          (unsigned long long)i->lease.fence))};
    struct port_map *port_maps = arena_array(&i->launch_mem, spec->ports_n, sizeof(*port_maps));
    uint32_t port_maps_n = 0;

    for (uint32_t k = 0; k < spec->ports_n && k < i->ports_n; k++) {
        if (spec->ports[k].container_port && !net_attach_has_namespace(spec))
            port_maps[port_maps_n++] =
                (struct port_map){spec->ports[k].container_port, i->ports[k].port};
    }
    slot_print(&slot, &i->slot);
    i->launch = (struct effect_start){
        .instance = i->id,
        .service = spec_data_dir(spec),
        .slot = arena_bytes(&i->launch_mem, buf_bytes(&slot)),
        .argv = argv,
        .argv_n = spec->argv_n,
        .env = env,
        .env_n = env_n,
        .user = dedicated_uid_format_user(spec, &i->launch_mem),
        .stop = graceful_stop_policy(spec),
        .limits = spec->limits,
        .before_start = launch_resolve_hook(&v, &spec->before_start, &i->launch_mem),
        .before_stop = launch_resolve_hook(&v, &spec->before_stop, &i->launch_mem),
        .container = spec->container,
        .artifact = spec->artifact,
        .network = net_attach_get_settings(c, i),
    };
    i->launch.container.hardened |= spec->container.hardened_default;
    i->launch.container.in_stack = spec->stack.name.len > 0;
    if (spec->limits.oom_kill == OOM_KILL_DEFAULT && spec->stack.docker_defaults)
        i->launch.limits.oom_kill = OOM_KILL_PROCESS;
    if (net_attach_has_namespace(spec) && !spec->container.hostname.len)
        i->launch.container.hostname = attachment_hostname(
            i->network.netns_pid ? &i->network.netns_instance : &i->id, &i->launch_mem);
    i->launch.container.extra_hosts_n = 0; /* rendered as a file instead (file_templates.h) */
    i->launch.container.port_maps = port_maps;
    i->launch.container.port_maps_n = port_maps_n;
    buf_deinit(&slot);
}
