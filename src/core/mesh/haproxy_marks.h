#ifndef KITH_MESH_HAPROXY_MARKS_H
#define KITH_MESH_HAPROXY_MARKS_H
/*
 * Flags ("marks") that are set when a service is in trouble: retries are disabled, or a canary is withdrawn. HAProxy
 * reads them from a map, because a reload would drop its connections to endpoints.
 */
#include "core/mesh/mesh.h"

#define HAPROXY_MARKS "marks.map"

/* These write an ACL condition: the service's retries are disabled, or its canary with this 0-based index is
 * withdrawn. */
void haproxy_marks_write_no_retries(struct buf *out, const struct mesh_service *s);
void haproxy_marks_write_withdrawn(struct buf *out, const struct mesh_service *s, uint32_t canary);

/* Writes the condition that the service has lost its `allow` since the configuration was written. */
void haproxy_marks_write_opened(struct buf *out, const struct mesh_service *s);
/* Appends the command that sets that mark, if it is due. Callers on other hosts do not wait for this host's reload. */
void haproxy_marks_open(struct buf *out, struct mesh_service *s);

/* Writes the map file that matches the last written configuration. */
void haproxy_marks_write_file(struct buf *out, const struct mesh *m);

/* Appends the runtime commands that update the map, and marks them as applied. */
void haproxy_marks_write_commands(struct buf *out, struct mesh_service *s);

#endif
