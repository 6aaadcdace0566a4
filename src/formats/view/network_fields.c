#include "formats/view/network_fields.h"

#include "core/wire/gen/dns_records.h"
#include "core/wire/gen/firewall.h"
#include "core/wire/gen/https.h"
#include "core/wire/gen/ingress.h"
#include "core/wire/gen/network.h"

static const struct published_port *get_published(const void *item)
{
    return &((const struct port_info *)item)->published;
}

/* `more` is the number of ports after the first. */
static json_t *format_port_range(unsigned first, unsigned more)
{
    if (!first)
        return json_null();
    return more ? json_sprintf("%u-%u", first, first + more) : json_sprintf("%u", first);
}

static json_t *make_address(const void *item)
{
    struct bytes text = get_published(item)->address;

    return text.len ? json_stringn((const char *)text.data, text.len) : json_string("0.0.0.0");
}

static json_t *make_port(const void *item)
{
    return format_port_range(get_published(item)->port, get_published(item)->extra_ports);
}

static json_t *make_container_port(const void *item)
{
    return format_port_range(get_published(item)->container_port, get_published(item)->extra_ports);
}

static json_t *make_protocol(const void *item)
{
    return json_string(port_protocol_name(get_published(item)->protocol));
}

static json_t *make_hosts(const void *item)
{
    return json_string(get_published(item)->local ? "local" : "all");
}

static const struct column port_items[] = {
    {.name = "service", .title = "SERVICE", .field = "service"},
    {.name = "stack", .title = "STACK", .wide = true, .field = "stack"},
    {.name = "hosts", .title = "HOSTS", .as = COLUMN_COMPUTED, .make = make_hosts},
    {.name = "address", .title = "ADDRESS", .as = COLUMN_COMPUTED, .make = make_address},
    {.name = "port", .title = "PORT", .as = COLUMN_COMPUTED, .make = make_port},
    {.name = "inside", .title = "INSIDE", .as = COLUMN_COMPUTED, .make = make_container_port},
    {.name = "protocol", .title = "PROTOCOL", .as = COLUMN_COMPUTED, .make = make_protocol},
    {.name = "service_address",
     .title = "SERVICE ADDRESS",
     .wide = true,
     .field = "service_address"},
    {.name = "problem", .title = "PROBLEM", .field = "problem"},
};
COLUMNS(port, port_info);

static const struct column firewall_items[] = {
    {.name = "enabled", .title = "ENABLED", .field = "enabled"},
    {.name = "allowed", .title = "ALLOWED", .field = "allowed"},
    {.name = "openings", .title = "OPENINGS", .field = "openings"},
    {.name = "problems", .title = "PROBLEMS", .field = "problems"},
};
COLUMNS(firewall, firewall_info);

static const struct column ingress_items[] = {
    {.name = "hosts", .title = "HOSTS", .field = "hosts"},
    {.name = "selected", .title = "SELECTED", .field = "selected"},
    {.name = "http_port", .title = "HTTP PORT", .field = "http_port"},
    {.name = "https_port", .title = "HTTPS PORT", .field = "https_port"},
    {.name = "trusted_proxies", .title = "TRUSTED PROXIES", .field = "trusted_proxies"},
    {.name = "proxy_protocol", .title = "PROXY PROTOCOL", .field = "proxy_protocol"},
    {.name = "problems", .title = "PROBLEMS", .field = "problems"},
};
COLUMNS(ingress, ingress_info);

static const struct column dns_record_items[] = {
    {.name = "host", .title = "HOST", .field = "host"},
    {.name = "address", .title = "ADDRESS", .field = "address"},
    {.name = "published", .title = "PUBLISHED", .field = "published"},
    {.name = "note", .title = "NOTE", .field = "note"},
};
static COLUMNS(dns_record, dns_record_info);

static const struct column ingress_dns_items[] = {
    {.name = "name", .title = "NAME", .field = "name"},
    {.name = "provider", .title = "PROVIDER", .field = "provider"},
    {.name = "ttl", .title = "TTL", .field = "ttl_s"},
    {.name = "read", .title = "READ", .field = "read_ms", .as = COLUMN_TIME},
    {.name = "error", .title = "ERROR", .field = "error"},
    {.name = "records",
     .title = "RECORDS",
     .field = "records",
     .as = COLUMN_ROWS,
     .rows = &dns_record_columns},
};
COLUMNS(ingress_dns, ingress_dns);

static const struct column certificate_items[] = {
    {.name = "name", .title = "NAME", .field = "name"},
    {.name = "service", .title = "SERVICE", .field = "service"},
    {.name = "state", .title = "STATE", .field = "state"},
    {.name = "source", .title = "SOURCE", .field = "source", .wide = true},
    {.name = "issuer", .title = "ISSUER", .field = "issuer"},
    {.name = "expires", .title = "EXPIRES", .field = "expires_ms", .as = COLUMN_TIME},
    {.name = "next_attempt", .title = "NEXT ATTEMPT", .field = "next_ms", .as = COLUMN_TIME},
    {.name = "message", .title = "MESSAGE", .field = "message"},
};
COLUMNS(certificate, certificate_info);

static const struct column https_items[] = {
    {.name = "enabled", .title = "ENABLED", .field = "enabled"},
    {.name = "email", .title = "EMAIL", .field = "email"},
    {.name = "directory", .title = "CA", .field = "directory"},
    {.name = "provider", .title = "DNS PROVIDER", .field = "provider"},
    {.name = "zones", .title = "DNS ZONES", .field = "zones"},
};
COLUMNS(https, https_info);

static const struct column certificate_imported_items[] = {
    {.name = "imported", .title = "IMPORTED", .field = "imported"},
    {.name = "kept", .title = "KEPT", .field = "kept"},
};
COLUMNS(certificate_imported, certificate_imported);
