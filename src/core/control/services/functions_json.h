#ifndef KITH_CONTROL_FUNCTIONS_JSON_H
#define KITH_CONTROL_FUNCTIONS_JSON_H
/*
 * Prints the RPC functions that a service offers on the message bus, as JSON: {"service": NAME, "functions": [...]}.
 * Each entry has the function's name and its settings from the service file. This is the value of
 * ${messages.functions}, for the program that provides the functions.
 *
 * "needs_range" marks a version that does not get the calls without a range (addons/bus/rpc/call_route.h). The list
 * "callable" has the versions of the functions that the service may call.
 */
#include "core/control/catalog/catalog.h"
#include "lib/base/buf.h"

/* Whether Kith runs the service's programs, and shares the results of some among its instances. */
bool functions_json_uses_cache(const struct service_spec *spec);

/* Such a service also gets "cache_secret", unless that is NULL. It must differ for other code. */
void functions_json_print(struct buf *out, const struct catalog *c, const struct service_spec *spec,
                          const struct key32 *cache_secret);

/* The value of ${messages.callable}: the functions of all services, as many as fit into a file. Each entry has only
 * the name, version and media types, whether it is pure or idempotent, and whether each call runs a "program". */
void functions_json_print_all(struct buf *out, const struct catalog *c);

#endif
