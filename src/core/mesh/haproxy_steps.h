#ifndef KITH_MESH_HAPROXY_STEPS_H
#define KITH_MESH_HAPROXY_STEPS_H
/*
 * Computes the runtime commands that take HAProxy from its current state to the desired one. No reload is needed as
 * long as endpoints are only added, removed or reweighted. See haproxy-management(7), "add server".
 */
#include "core/mesh/mesh.h"

/* Appends newline-terminated commands, and marks them as applied. Servers that are to be deleted are drained. */
void haproxy_steps_write(struct buf *out, struct mesh *m);

/* For the services that wait for a reload: HAProxy may have them from an earlier configuration, even from one that a
 * previous daemon wrote. Appends the commands that take departed servers out, and back in if they return. It adds no
 * server, and HAProxy refuses commands for servers that it lacks. */
void haproxy_steps_write_pre_reload(struct buf *out, struct mesh *m);

/* Call before haproxy_steps_write() during a reload. The worker that still serves may have other weights than the new
 * configuration, so they are sent again before a server leaves. Otherwise all that remain could have a weight of 0. */
void haproxy_steps_distrust_weights(struct mesh *m);

/* Appends the commands for HAProxy's master that end one worker's sessions with the servers at an address, or with the
 * server of that name. `sessions` is that worker's response to `show sess all`. A replaced worker refuses the simpler
 * `shutdown sessions server`. */
void haproxy_steps_write_shutdown(struct buf *out, struct bytes sessions, struct bytes address,
                                  int worker_pid);

/* The cursor of haproxy_delete_next_draining(), zeroed at the start. That function appends the command that deletes the
 * next draining server, or returns false at the end. HAProxy refuses the command while the server has connections.
 * On success call mesh_server_deleted(), and otherwise retry later. */
struct haproxy_drain_cursor {
    struct mesh_service *service;
    struct ulid server;
};
bool haproxy_delete_next_draining(struct buf *out, const struct mesh *m,
                                  struct haproxy_drain_cursor *at);

#endif
