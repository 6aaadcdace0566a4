#include "core/control/services/bus_series.h"

#include "core/control/catalog/service_status.h"
#include "core/control/services/bus.h"

bool bus_series_matches(struct bytes series)
{
    return bytes_starts(series, bytes_str("queue/")) || bytes_starts(series, bytes_str("stream/"));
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
