#ifndef KITH_CONTROL_DISCOVERY_MESH_H
#define KITH_CONTROL_DISCOVERY_MESH_H
/* Adds each service's mesh configuration to the published discovery data (discovery.h), from which this host's proxy
 * is configured. A service's `allow:` list names the services that may call it. */
#include "core/control/endpoints/discovery.h"
#include "core/wire/effect.h"

struct catalog;

/* Fills in e->mesh for the services in *e. */
void discovery_mesh_fill(struct endpoint_set *ep, const struct context *c, const struct turn *t,
                         struct effect_lookup *e, struct arena *mem);

/* Call once a second. While some `allow:` list is not enforced yet, has all such lists evaluated again. */
void discovery_mesh_recheck_allow(struct discovery *d, const struct catalog *c);

#endif
