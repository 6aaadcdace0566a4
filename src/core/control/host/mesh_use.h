#ifndef KITH_CONTROL_MESH_USE_H
#define KITH_CONTROL_MESH_USE_H
/*
 * Whether this host uses the mesh: it has an instance that uses ${mesh.SERVICE}, that needs or wants a service with
 * `mesh:` (which it may look up in DNS), or that belongs to such a service. Only then does the daemon receive the mesh
 * configuration and run HAProxy. HAProxy stops after MESH_UNUSED_TIMEOUT without use.
 */
#include "core/control/host/local_instance.h"

#define MESH_UNUSED_TIMEOUT (60 * KITH_SEC)

/* A starting instance waits at most this long for its mesh addresses to accept connections. */
#define MESH_TIMEOUT (5 * KITH_SEC)

struct endpoint_set;

/* Call once a second, and when an instance is about to start. */
void mesh_use_update(struct endpoint_set *ep, const struct context *c,
                     const struct local_instances *locals, kith_time now_us);

/* Whether the start must wait, because nothing listens yet at the mesh address of a service that the instance needs
 * or wants, or because it has `require_tls` and this host accepts none. */
bool mesh_use_must_wait(struct context *c, struct turn *t, struct local_instance *i,
                        kith_time *at_us);

#endif
