#ifndef KITH_MESH_HAPROXY_ACCESS_H
#define KITH_MESH_HAPROXY_ACCESS_H
/*
 * Who may call a service through the mesh, as parts of HAProxy's file. Who calls is known by the address that it was
 * given (control/catalog/mesh_addresses.h), and told to other hosts, which look once more whether that one may.
 */
#include "mesh/mesh.h"

/* In the service's frontend. */
void haproxy_callers(struct buf *out, const struct mesh_service *s);
/* Where other hosts come in. */
void haproxy_allowed(struct buf *out, const struct mesh *m);

#endif
