#ifndef KITH_MESH_HAPROXY_ACCESS_H
#define KITH_MESH_HAPROXY_ACCESS_H
/*
 * The parts of HAProxy's configuration that control who may call a service through the mesh. A caller is identified by
 * its assigned address (core/control/services/mesh_addresses.h). Its identity is passed to other hosts, which check the
 * permission again.
 */
#include "core/mesh/mesh.h"

/* Writes the rules of a service's frontend that identify the caller, and reject unknown ones if `allow` is set. */
void haproxy_access_write_local(struct buf *out, const struct mesh_service *s);
/* Writes the rules that check the caller in the frontend for other hosts. */
void haproxy_access_write_inbound(struct buf *out, const struct mesh *m);

#endif
