#ifndef KITH_MESH_HAPROXY_ACCESS_H
#define KITH_MESH_HAPROXY_ACCESS_H
/*
 * The parts of HAProxy's configuration that control who may call a service through the mesh. A caller is identified by
 * its assigned address (core/control/services/mesh_addresses.h). Its identity is passed to other hosts, which check the
 * permission again.
 */
#include "core/mesh/mesh.h"

/* In the service's frontend. */
void haproxy_callers(struct buf *out, const struct mesh_service *s);
/* Where other hosts come in. */
void haproxy_allowed(struct buf *out, const struct mesh *m);

#endif
