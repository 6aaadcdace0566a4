#include "core/control/services/bus_series.h"

#include "core/control/catalog/service_status.h"
#include "core/control/services/bus.h"
#include "core/wire/handlers.h"

#include <string.h>

bool bus_series_matches(struct bytes series)
{
    return bytes_starts(series, bytes_str("queue/")) || bytes_starts(series, bytes_str("stream/"));
}

static bool is_declared(const struct catalog *c, struct bytes queue)
{
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        if (s->has_functions && service_exists(c, s) &&
            (handlers_consume(target_spec(c, s), queue) ||
             handlers_consume(serving_spec(c, s), queue)))
            return true;
    }
    return false;
}

struct bytes bus_series_undeclared_queue(const struct catalog *c, struct bytes series)
{
    const struct bytes prefix = bytes_str("queue/"), suffix = bytes_str("/jobs");

    if (series.len <= prefix.len + suffix.len || !bytes_starts(series, prefix) ||
        memcmp(series.data + series.len - suffix.len, suffix.data, suffix.len) != 0)
        return (struct bytes){0};
    struct bytes queue = bytes_of(series.data + prefix.len, series.len - prefix.len - suffix.len);

    return is_declared(c, queue) ? (struct bytes){0} : queue;
}

const struct ulid *bus_series_host(const struct catalog *c)
{
    const struct instance *i;

    INSTANCES_FOREACH (i, service_instances(catalog_find(c, bytes_str(BUS_SERVICE)))) {
        if (instance_is_running(c, i) && instance_is_healthy(c, i))
            return instance_node(i);
    }
    return NULL;
}
