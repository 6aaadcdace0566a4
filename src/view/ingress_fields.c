#include "view/ingress_fields.h"

#include "wire/gen/https.h"
#include "wire/gen/ingress.h"

static const struct column ingress_items[] = {
    {.name = "hosts", .title = "HOSTS", .field = "hosts"},
    {.name = "selected", .title = "SELECTED", .field = "selected"},
    {.name = "http_port", .title = "HTTP PORT", .field = "http_port"},
    {.name = "https_port", .title = "HTTPS PORT", .field = "https_port"},
    {.name = "trusted_proxies", .title = "TRUSTED PROXIES", .field = "trusted_proxies"},
    {.name = "problems", .title = "PROBLEMS", .field = "problems"},
};
COLUMNS(ingress, ingress_info);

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
