#ifndef KITH_SPEC_ROUTE_KEYS_H
#define KITH_SPEC_ROUTE_KEYS_H
/*
 * The key `ingress` of a service document (docs/guides/deploy/routes.md): host names, a route, or a list of routes. One
 * route that version 0.3.0 could express is stored as that version stored it.
 */
#include "core/wire/wire.h"
#include "formats/spec/schema.h"

/* A schema_key.read callback. `field` is the struct service_spec. */
void routes_read(struct schema_context *c, const struct schema_key *key,
                 const struct yaml_node *node, void *field);
/* Call after all keys are read. Checks the routes, and resolves their ports. May set the port of the mesh. */
void routes_check(struct schema_context *c, struct service_spec *spec,
                  const struct yaml_node *ingress);
/* Pairs the start of a daemon's refusals of the service's routes with FILE:LINE:COLUMN. */
struct pair routes_position(struct bytes service, const char *file, struct spec_at at,
                            struct arena *mem);
/* Writes the key in service file syntax, if the service has a route. */
void routes_write(struct buf *out, const struct mesh_spec *m);

extern const struct schema route_schema;

#endif
