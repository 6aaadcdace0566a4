#include "core/control/services/gateway_status.h"

#include "core/control/catalog/service_status.h"
#include "core/control/services/bus.h"

static const struct service *find_existing(const struct catalog *c, const char *name)
{
    const struct service *s = catalog_find(c, bytes_str(name));

    return s && service_exists(c, s) ? s : NULL;
}

const struct service *gateway_find(const struct catalog *c)
{
    const struct service *s = find_existing(c, BUS_GATEWAY);
    const struct service_spec *spec = s ? target_spec(c, s) : NULL;

    return spec && spec->argv_n && bytes_equal_str(spec->argv[0], "kith-bus") ? s : NULL;
}

static bool is_name_taken(const struct catalog *c)
{
    return find_existing(c, BUS_GATEWAY) && !gateway_find(c);
}

bool gateway_is_wanted(const struct catalog *c)
{
    const struct service *s;

    if (!c->gateway_users_n || !find_existing(c, BUS_SERVICE) || is_name_taken(c))
        return false;
    SERVICES_FOREACH(s, c)
    {
        if (s->uses_gateway && service_exists(c, s))
            return true;
    }
    return false;
}

const char *gateway_bus_problem(const struct catalog *c)
{
    return find_existing(c, BUS_SERVICE)
               ? NULL
               : "its functions and queues need the message bus: run `kith bus on`";
}

const char *gateway_host_problem(const struct catalog *c, const struct ulid *node)
{
    const struct service *bus = find_existing(c, BUS_SERVICE);
    const struct instance *i;

    if (!bus)
        return gateway_bus_problem(c);
    if (is_name_taken(c))
        return "its functions and queues need the name " BUS_GATEWAY ", which another service has";
    INSTANCES_FOREACH (i, service_instances(gateway_find(c))) {
        if (ulid_equal(instance_node(i), node) && instance_is_healthy(c, i))
            return NULL;
    }
    return service_count_healthy(c, bus)
               ? "its functions and queues wait for the gateway of its host: see `kith why " BUS_GATEWAY
                 "`"
               : "its functions and queues wait for the message bus: see `kith why " BUS_SERVICE
                 "`";
}

const char *gateway_service_problem(const struct catalog *c, const struct service *s)
{
    const struct instance *i;
    const char *problem;

    if (!s->uses_gateway || !service_is_active(c, s))
        return NULL;
    if (gateway_bus_problem(c))
        return gateway_bus_problem(c);
    INSTANCES_FOREACH (i, service_instances(s)) {
        if (instance_is_running(c, i) && (problem = gateway_host_problem(c, instance_node(i))))
            return problem;
    }
    return NULL;
}
