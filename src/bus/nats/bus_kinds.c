/* Which kind of stream one is. */
#include "bus/nats/bus_link.h"

#include <string.h>

bool bus_is_own(const char *stream)
{
    return strcmp(stream, BUS_DEAD) == 0 || strncmp(stream, "KITH-", 5) == 0 ||
           strncmp(stream, "KV_KITH-", 8) == 0 || strncmp(stream, "$MQTT_", 6) == 0;
}

bool bus_is_queue(const json_t *info)
{
    const char *kept =
        json_string_value(json_object_get(json_object_get(info, "config"), "retention"));

    return kept && strcmp(kept, "workqueue") == 0;
}
