#ifndef KITH_CONTROL_LOOKUPS_MESH_H
#define KITH_CONTROL_LOOKUPS_MESH_H
/* What this host's mesh receives with the endpoints of services: how to reach those that are in the mesh. */
#include "core/control/endpoints/lookups.h"
#include "core/wire/effect.h"

struct catalog;

/* Of the services in *e. */
void lookups_fill_mesh(struct endpoint_set *ep, const struct context *c, const struct turn *t,
                       struct effect_lookup *e, struct arena *mem);

/* Once a second: whether services that everybody may still call can be closed. */
void lookups_close_mesh(struct lookups *l, const struct catalog *c);

#endif
