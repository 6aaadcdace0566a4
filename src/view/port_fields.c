#include "view/port_fields.h"

#include "wire/gen/network.h"

static const struct published_port *published(const void *item)
{
    return &((const struct port_info *)item)->published;
}

static json_t *range(unsigned first, unsigned more)
{
    if (!first)
        return json_null();
    return more ? json_sprintf("%u-%u", first, first + more) : json_sprintf("%u", first);
}

static json_t *address(const void *item)
{
    struct bytes text = published(item)->address;

    return text.len ? json_stringn((const char *)text.data, text.len) : json_string("0.0.0.0");
}

static json_t *port(const void *item)
{
    return range(published(item)->port, published(item)->more);
}

static json_t *inside(const void *item)
{
    return range(published(item)->inside, published(item)->more);
}

static json_t *protocol(const void *item)
{
    return json_string(port_protocol_name(published(item)->protocol));
}

static json_t *hosts(const void *item)
{
    return json_string(published(item)->local ? "local" : "all");
}

static const struct column port_items[] = {
    {.name = "service", .title = "SERVICE", .field = "service"},
    {.name = "stack", .title = "STACK", .wide = true, .field = "stack"},
    {.name = "hosts", .title = "HOSTS", .as = COLUMN_MADE, .make = hosts},
    {.name = "address", .title = "ADDRESS", .as = COLUMN_MADE, .make = address},
    {.name = "port", .title = "PORT", .as = COLUMN_MADE, .make = port},
    {.name = "inside", .title = "INSIDE", .as = COLUMN_MADE, .make = inside},
    {.name = "protocol", .title = "PROTOCOL", .as = COLUMN_MADE, .make = protocol},
    {.name = "service_address",
     .title = "SERVICE ADDRESS",
     .wide = true,
     .field = "service_address"},
    {.name = "problem", .title = "PROBLEM", .field = "problem"},
};
COLUMNS(port, port_info);
