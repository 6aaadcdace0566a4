#ifndef KITH_CONTROL_VALIDATE_MESH_H
#define KITH_CONTROL_VALIDATE_MESH_H
/*
 * Checks that the services that a specification names for the mesh are in the mesh too: its fallback, its canaries, and
 * those that it reaches by ${mesh.NAME}. Otherwise HAProxy would skip them silently, and nothing would respond at that
 * address.
 */
#include "core/control/commands/validate.h"

/* Returns false with the reason in `why`. */
bool validate_mesh(const struct catalog *c, const struct apply *request,
                   const struct service_spec *spec, struct buf *why);

#endif
