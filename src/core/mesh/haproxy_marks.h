#ifndef KITH_MESH_HAPROXY_MARKS_H
#define KITH_MESH_HAPROXY_MARKS_H
/*
 * The settings that change when a service is in trouble: retries are disabled, or a canary is withdrawn. HAProxy looks
 * these up in a map, because a reload would drop its connections to endpoints.
 */
#include "core/mesh/mesh.h"

#define HAPROXY_MARKS "marks.map"

/* A condition of HAProxy's: requests to the service are not tried again; this trial of it (from 0) is withdrawn. */
void haproxy_marks_bare(struct buf *out, const struct mesh_service *s);
void haproxy_marks_withdrawn(struct buf *out, const struct mesh_service *s, uint32_t trial);

/* The map, as it is with the configuration that was written last. */
void haproxy_marks_file(struct buf *out, const struct mesh *m);

/* Appends the commands that bring it up to date, and takes them as done. */
void haproxy_marks_steps(struct buf *out, struct mesh_service *s);

#endif
