#ifndef KITH_MESH_HAPROXY_STEPS_H
#define KITH_MESH_HAPROXY_STEPS_H
/*
 * Computes the runtime commands that take HAProxy from its current state to the desired one. No reload is needed as
 * long as endpoints are only added, removed or reweighted. See haproxy-management(7), "add server".
 */
#include "core/mesh/mesh.h"

/* Appends commands, each with its newline, and takes them as done. What is to be deleted gets no new connections. */
void haproxy_steps(struct buf *out, struct mesh *m);

/* For the services that wait for a reload: HAProxy may have them from an earlier configuration, even from one that a
 * previous daemon wrote. Appends the commands that take departed servers out, and back in if they return. It adds no
 * server, and HAProxy refuses commands for servers that it lacks. */
void haproxy_steps_before_reload(struct buf *out, struct mesh *m);

/* The command that deletes the next server after `after` (zeroed: of all) that is to go, and whose it is. HAProxy
 * refuses as long as somebody is connected to it: mesh_left() once it does not, else it is asked again later. False:
 * there is none. */
struct haproxy_leaving {
    struct mesh_service *service;
    struct ulid server;
};
bool haproxy_next_leaving(struct buf *out, const struct mesh *m, struct haproxy_leaving *at);

#endif
