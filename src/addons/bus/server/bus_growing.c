#include "addons/bus/server/bus_growing.h"

#include "client/connection/connection.h"
#include "core/wire/gen/key.h"

#include <stdlib.h>
#include <string.h>

#define TIMEOUT_MS 2000

struct bytes bus_growing_read(struct connection *conn)
{
    struct key_op op = {.kind = KEY_OP_KIND_GET_OR_EMPTY, .key = bytes_str(BUS_GROWING_KEY)};

    if (getenv("KITH_MESSAGES")) /* There is no daemon to query. */
        return (struct bytes){0};
    struct conn_result res = connection_try(
        conn, WIRE_CHANGE_KEYS, &(struct change_keys){.ops = &op, .ops_n = 1}, TIMEOUT_MS);
    const struct keys_changed *response = res.response;

    return res.result == KITH_CLIENT_OK && res.kind == WIRE_KEYS_CHANGED && response->results_n
               ? response->results[0].value
               : (struct bytes){0};
}

struct bytes bus_growing_id(struct bytes value)
{
    const uint8_t *space = value.len ? memchr(value.data, ' ', value.len) : NULL;

    return space ? bytes_of(value.data, (size_t)(space - value.data)) : value;
}

struct bytes bus_growing_location(struct bytes value)
{
    size_t before = bus_growing_id(value).len + 1;

    return before < value.len ? bytes_of(value.data + before, value.len - before)
                              : bytes_str("FOLDER");
}

void bus_growing_warn(struct bytes value)
{
    if (value.len)
        kith_progress(
            "warning: the message bus is growing, so queues and streams are closed or missing. "
            "If that was interrupted, run again: kith bus grow " BYTES_FMT,
            BYTES_ARG(bus_growing_location(value)));
}
